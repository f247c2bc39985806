//! Chooses the shard of a campaign that this machine runs: from `--shard`, or from the variables of a scheduler. The
//! number of shards is always given by `--shard`, so that it stays the same when only some shards are started again.

use interregnum_sim::campaign::fuzz::Shard;
use std::num::NonZeroU32;

/// The variable with the number of a task in a Slurm array.
const SLURM_TASK: &str = "SLURM_ARRAY_TASK_ID";

/// The variables that number the machines, and the number of the first machine in each.
const VARIABLES: [(&str, u32); 8] = [
    (SLURM_TASK, 0),
    ("JOB_COMPLETION_INDEX", 0),
    ("CI_NODE_INDEX", 1),
    ("CIRCLE_NODE_INDEX", 0),
    ("BUILDKITE_PARALLEL_JOB", 0),
    ("AWS_BATCH_JOB_ARRAY_INDEX", 0),
    ("PBS_ARRAY_INDEX", 0),
    ("SGE_TASK_ID", 1),
];

/// The shard to run here, and the variable that it was read from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct ShardChoice {
    pub(crate) shard: Shard,
    pub(crate) variable: Option<&'static str>,
    /// True if a Slurm array repeats only some shards. The number of a task may then differ from that of its shard.
    pub(crate) is_guess: bool,
}

impl Default for ShardChoice {
    fn default() -> Self {
        Self { shard: Shard::WHOLE, variable: None, is_guess: false }
    }
}

/// Parses `K/N` or `auto/N`.
pub(super) fn parse_shard(text: &str) -> Result<ShardChoice, String> {
    parse(text, |name| std::env::var(name).ok())
}

fn parse(
    text: &str,
    read_variable: impl Fn(&str) -> Option<String>,
) -> Result<ShardChoice, String> {
    let Some(part_count) = text.strip_prefix("auto/") else {
        return Ok(ShardChoice { shard: text.parse()?, variable: None, is_guess: false });
    };
    let read = |(name, first)| Some((name, first, read_variable(name)?));
    let Some((name, first, value)) = VARIABLES.into_iter().find_map(read) else {
        let names = VARIABLES.map(|(name, _)| name).join(", ");
        return Err(format!(
            "auto/N needs one of these variables with the number of the shard: {names}"
        ));
    };
    let is_guess = name == SLURM_TASK
        && read_variable("SLURM_ARRAY_TASK_COUNT").is_some_and(|count| count != part_count);
    let (first, step) = match name {
        SLURM_TASK if !is_guess => slurm_numbering(read_variable),
        _ => (first, NonZeroU32::MIN),
    };
    let offset = value.parse::<u32>().ok().and_then(|number| number.checked_sub(first));
    let index = offset.filter(|offset| *offset % step == 0).map(|offset| offset / step);
    let shard = index.and_then(|index| format!("{index}/{part_count}").parse().ok());
    let shard = shard.ok_or_else(|| {
        let steps =
            if step > NonZeroU32::MIN { format!(" in steps of {step}") } else { String::new() };
        format!(
            "{name} is {value}, which is not one of {part_count} shards counted from {first}{steps}; name the shard with K/{part_count}"
        )
    })?;
    Ok(ShardChoice { shard, variable: Some(name), is_guess })
}

/// Returns the number of the first task of a Slurm array, and the step to the next one.
fn slurm_numbering(read_variable: impl Fn(&str) -> Option<String>) -> (u32, NonZeroU32) {
    let first = read_variable("SLURM_ARRAY_TASK_MIN").and_then(|first| first.parse().ok());
    let step = read_variable("SLURM_ARRAY_TASK_STEP").and_then(|step| step.parse().ok());
    (first.unwrap_or(0), step.unwrap_or(NonZeroU32::MIN))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_part_is_given_or_read_from_the_scheduler() {
        let none = |_: &str| None;
        assert_eq!(parse("3/20", none).unwrap().shard, Shard { index: 3, of: 20 });
        assert!(parse("auto/20", none).unwrap_err().contains("SLURM_ARRAY_TASK_ID"));
        let of = |wanted: &'static str, value: &'static str| {
            move |name: &str| (name == wanted).then(|| value.to_owned())
        };
        for (name, value, index) in [
            ("SLURM_ARRAY_TASK_ID", "0", 0),
            ("JOB_COMPLETION_INDEX", "19", 19),
            ("CI_NODE_INDEX", "1", 0),
        ] {
            let choice = parse("auto/20", of(name, value)).unwrap();
            assert_eq!(
                choice,
                ShardChoice {
                    shard: Shard { index, of: 20 },
                    variable: Some(name),
                    is_guess: false
                }
            );
        }
        for (name, value) in
            [("SLURM_ARRAY_TASK_ID", "20"), ("CI_NODE_INDEX", "0"), ("SGE_TASK_ID", "x")]
        {
            assert!(parse("auto/20", of(name, value)).unwrap_err().starts_with(name));
        }
    }

    /// Returns the shard of a task, or an error. The array is given as Slurm describes it: the number of its tasks, the
    /// lowest number and the step.
    fn part_of_task(task: &str, [count, min, step]: [&str; 3]) -> Result<u32, String> {
        let choice = parse("auto/4", |name| {
            let value = match name {
                "SLURM_ARRAY_TASK_ID" => task,
                "SLURM_ARRAY_TASK_COUNT" => count,
                "SLURM_ARRAY_TASK_MIN" => min,
                "SLURM_ARRAY_TASK_STEP" => step,
                _ => return None,
            };
            Some(value.to_owned())
        });
        choice.map(|choice| choice.shard.index)
    }

    #[test]
    fn an_array_of_slurm_may_begin_at_any_number() {
        for (tasks, array) in [
            (["0", "1", "2", "3"], ["4", "0", "1"]),
            (["1", "2", "3", "4"], ["4", "1", "1"]),
            (["10", "15", "20", "25"], ["4", "10", "5"]),
        ] {
            let parts = tasks.map(|task| part_of_task(task, array).unwrap());
            assert_eq!(parts, [0, 1, 2, 3], "{array:?}");
        }
        // Only shard 3 is started again, so its number stays the same.
        assert_eq!(part_of_task("3", ["1", "3", "1"]), Ok(3));
        // `--array=1,2,4,8`
        let error = part_of_task("8", ["4", "1", "1"]).unwrap_err();
        assert!(error.contains("one of 4 shards counted from 1"), "{error}");
        let error = part_of_task("12", ["4", "10", "5"]).unwrap_err();
        assert!(error.contains("counted from 10 in steps of 5"), "{error}");
    }
}
