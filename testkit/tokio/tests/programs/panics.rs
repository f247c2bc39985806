//! A panic fails the run unless its own task or thread catches it.

use super::*;
use tokio::task::spawn_blocking;

fn catches() -> bool {
    catch_unwind(|| panic!("expected")).is_err()
}

#[test]
fn a_task_or_job_may_catch_its_own_panic() {
    as_in_a_real_runtime(async || {
        let in_task = tokio::spawn(async { catches() }).await.unwrap();
        [catches(), in_task, spawn_blocking(catches).await.unwrap()]
    });
}

#[test]
fn threads_and_tasks_without_spans_may_catch_their_own_panics() {
    as_in_a_real_runtime(async || {
        let _guard = own_subscriber();
        let catches = std::hint::black_box::<fn() -> bool>(catches);
        let in_thread = std::thread::spawn(catches).join().unwrap();
        let in_task = tokio::spawn(async move { catches() }).await.unwrap();
        [in_thread, in_task, catches(), spawn_blocking(catches).await.unwrap()]
    });
}

#[test]
fn a_caught_panic_does_not_hide_the_one_that_ends_a_thread() {
    let work = || {
        let _guard = OnDrop(|| _ = catches());
        panic!("lost");
    };
    let main = move |_| async move { drop(std::thread::spawn(work)) };
    failure(seeing(1, main, &[]), &["panicked"]);
}

#[test]
fn a_panic_in_the_destructor_of_an_unused_result_fails_the_run() {
    let main = async |_| {
        let task = tokio::spawn(async { OnDrop(|| panic!("lost")) });
        sleep(1).await;
        drop(task);
        catches();
    };
    failure(seeing(1, main, &[]), &["n0: lost"]);
}

#[test]
fn the_destructor_of_an_unused_result_may_catch_its_own_panic() {
    as_in_a_real_runtime(async || {
        let task = tokio::spawn(async { OnDrop(|| _ = catches()) });
        sleep(1).await;
        drop(task);
    });
}

#[test]
fn a_panic_that_a_thread_catches_and_resumes_fails_the_run() {
    let main = async |_| drop(std::thread::spawn(|| std::thread::scope(|_| panic!("lost"))));
    failure(seeing(1, main, &[]), &["n0: lost"]);
}

#[test]
fn a_panic_after_a_caught_one_fails_the_run() {
    let main = async |_| assert!(!catches(), "the second");
    failure(seeing(1, main, &[]), &["n0: the second"]);
}

#[test]
fn panics_are_noticed_without_the_hook_and_without_the_subscriber() {
    let unwinds = async |_| drop(tokio::spawn(async { std::panic::resume_unwind(Box::new(())) }));
    failure(seeing(1, unwinds, &[]), &["a task or thread panicked"]);
    let in_thread = async |_| drop(std::thread::spawn(|| panic!("lost")));
    failure(seeing(1, in_thread, &[]), &["n0: lost"]);
    let with_own_subscriber = async |_| {
        let _guard = own_subscriber();
        tokio::spawn(async { panic!("lost") });
        sleep(10).await;
    };
    failure(seeing(1, with_own_subscriber, &[]), &["n0: lost"]);
}

#[test]
fn another_hook_hides_no_panic() {
    if std::env::var("REPLACES_HOOK").is_ok() {
        seeing(1, async |_| (), &[]).assert_holds(0..1);
        std::panic::set_hook(Box::new(|_| ()));
        let main = async |_| drop(tokio::spawn(async { panic!("lost") }));
        failure(seeing(1, main, &[]), &["`set_hook` has replaced"]);
        failure(seeing(1, async |_| assert!(!catches()), &[]), &["`set_hook` has replaced"]);
    } else {
        let output = output_of("another_hook_hides", &[("REPLACES_HOOK", "1")]);
        assert!(output.contains("1 passed"), "{output}");
    }
}

#[test]
fn a_panic_that_only_the_simulation_causes_is_a_refusal() {
    let in_place = async |_| tokio::task::block_in_place(|| ());
    let second_runtime =
        async |_| tokio::runtime::Builder::new_current_thread().build().unwrap().block_on(async {});
    // The rehearsal sets the subscriber, so the first run cannot.
    let logger = async |_| {
        tracing::subscriber::set_global_default(tracing::subscriber::NoSubscriber::new()).unwrap()
    };
    for message in [
        failure(seeing(1, in_place, &[]), &["n0 calls `block_in_place`"]),
        failure(seeing(1, second_runtime, &[]), &["n0 builds a runtime of its own"]),
        failure(seeing(1, logger, &[]), &["n0 sets a global logger or subscriber"]),
    ] {
        assert!(!message.contains("a process panicked"), "{message}");
    }
}
