//! The processor time of runs is split into starting, computing and system calls.

use super::*;
use interregnum_sim::cluster::ProcessorTime;

const COUNTS: &str = "i=0; while [ $i -lt 200000 ]; do i=$((i + 1)); done";
const CALLS: &str = "i=0; while [ $i -lt 20000 ]; do i=$((i + 1)); [ ! -e absent ]; done";

fn processor_time(script: String) -> ProcessorTime {
    let program = Program::new("sh").arg("-c").raw_arg(script).ready_when_prints("ready");
    let test = without_faults(program.may_finish());
    let scenario = scenario_of(&test);
    let system = register(test);
    let outcome = system.prepare(&scenario).unwrap().run(0);
    assert_eq!(outcome.violation.map(|violation| violation.what), None);
    let time = system.take_processor_time().unwrap();
    assert_eq!((time.runs, system.take_processor_time()), (1, None));
    time
}

/// Only the parts of one run are compared, and the largest is several times the others on any computer.
#[test]
fn the_largest_part_is_where_the_program_works() {
    let time = processor_time(format!("{COUNTS}; sleep 0.1; echo ready"));
    assert!(time.starting > time.computing + time.system_calls, "{time}");
    let time = processor_time(format!("echo ready; sleep 0.1; {COUNTS}"));
    assert!(time.computing > time.starting + time.system_calls, "{time}");
    let time = processor_time(format!("echo ready; sleep 0.1; {CALLS}"));
    assert!(time.system_calls > time.starting.max(time.computing), "{time}");
}
