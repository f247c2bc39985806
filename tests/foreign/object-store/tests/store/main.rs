//! The store agrees with the crate `object_store`, and each of its faults does what it says.
#![cfg(all(target_os = "linux", target_env = "gnu", target_pointer_width = "64"))]

mod details;
mod memory;

use futures_util::TryStreamExt;
use interregnum_testkit::store::{faults, store_fault};
use interregnum_tokio::AsyncMain;
use interregnum_tokio::prelude::*;
use object_store::memory::InMemory;
use object_store::path::Path;
use object_store::*;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::atomic::{AtomicU8, Ordering};
use std::time::Duration;

/// The nodes show what they have seen.
type Seen = Vec<String>;

fn see(node: Node<Seen>, value: impl std::fmt::Debug) {
    node.show(|seen| seen.push(format!("{value:?}")));
}

async fn sleep(millis: u64) {
    tokio::time::sleep(Duration::from_millis(millis)).await;
}

/// Requires that the test fails with a message that contains all these parts.
#[track_caller]
fn failure<M: Machine>(test: Simulation<M>, parts: &[&str]) {
    let panic = catch_unwind(AssertUnwindSafe(|| test.assert_holds(0..200))).unwrap_err();
    let message = *panic.downcast::<String>().unwrap();
    for part in parts {
        assert!(message.contains(part), "no `{part}` in: {message}");
    }
}

fn with_store(
    main: impl AsyncMain<Seen, (), ()>,
    expected: &'static str,
) -> Simulation<Mixed<Tokio<Seen>>> {
    Tokio::of_kind("user", 1, main).store().random_faults([]).eventually(
        "seen",
        Span::secs(600),
        move |cluster| cluster.of::<Tokio<Seen>>().all(|(_, seen)| seen.join("; ") == expected),
    )
}

fn variant(error: Error) -> String {
    format!("{error:?}").split(' ').next().unwrap().to_owned()
}

#[test]
fn the_suite_of_the_crate_passes() {
    use integration::*;
    let main = async |node: Node<Seen>| {
        let store = &*node.object_store();
        put_get_delete_list(store).await;
        list_with_offset_exclusivity(store).await;
        get_opts(store).await;
        list_uses_directories_correctly(store).await;
        list_with_delimiter(store).await;
        rename_and_copy(store).await;
        copy_if_not_exists(store).await;
        copy_rename_nonexistent_object(store).await;
        stream_get(store).await;
        put_opts(store, true).await;
        put_get_attributes(store).await;
        multipart_race_condition(store, true).await;
        multipart_out_of_order(store).await;
        see(node, ());
    };
    with_store(main, "()").assert_holds(0..1);
}

const KEYS: [&str; 8] = ["a", "a/b", "a/b/c", "a/c", "a-b", "ab", "b/ä b", "b"];

fn sizes(all: Vec<ObjectMeta>) -> Vec<(Path, u64)> {
    all.into_iter().map(|it| (it.location, it.size)).collect()
}

/// Makes the operation that `dice` chooses. Tags differ between stores, so each has its own list, and no bytes are written twice.
async fn operate(
    store: &dyn ObjectStore,
    tags: &mut Vec<(Path, PutResult)>,
    dice: [u8; 8],
) -> Result<String> {
    let [path, other] = [dice[1], dice[2]].map(|it| Path::from(KEYS[usize::from(it % 8)]));
    let payload = PutPayload::from(dice.to_vec());
    let [low, high] = [dice[3], dice[4]].map(|it| u64::from(it % 12));
    let old = tags.iter().rev().filter(|it| it.0 == path).nth((dice[3] % 2).into());
    let prefix = (low > 3).then_some(&path);
    let written = match (dice[0] % 12, old) {
        (0, _) => store.put(&path, payload).await?,
        (1 | 2, Some((_, old))) => {
            store.put_opts(&path, payload, PutMode::Update(old.clone().into()).into()).await?
        }
        (1..=3, _) => store.put_opts(&path, payload, PutMode::Create.into()).await?,
        (4, _) => {
            let mut upload = store.put_multipart(&path).await?;
            tokio::try_join!(upload.put_part(payload), upload.put_part("end".into()))?;
            upload.complete().await?
        }
        (5, _) => return store.delete(&path).await.map(|()| String::new()),
        (6, _) => {
            // A copy can bring an old tag back, which `InMemory` never does.
            tags.retain(|it| it.0 != other);
            let mode = if low < 6 { CopyMode::Create } else { CopyMode::Overwrite };
            store.copy_opts(&path, &other, CopyOptions::new().with_mode(mode)).await?;
            return Ok(String::new());
        }
        (7, _) => {
            return Ok(format!(
                "{:?}",
                sizes(store.list_with_offset(prefix, &other).try_collect().await?)
            ));
        }
        (8, _) => {
            return store
                .list_with_delimiter(prefix)
                .await
                .map(|it| format!("{:?}", (it.common_prefixes, sizes(it.objects))));
        }
        _ => {
            let range =
                [GetRange::Bounded(low..high), GetRange::Offset(low), GetRange::Suffix(low)]
                    .into_iter()
                    .nth((dice[5] % 4).into());
            let if_match = if high < 4 { old.and_then(|it| it.1.e_tag.clone()) } else { None };
            let found = store
                .get_opts(&path, GetOptions { range, if_match, ..GetOptions::default() })
                .await?;
            return Ok(format!(
                "{:?}",
                (found.range.clone(), found.meta.size, found.bytes().await?)
            ));
        }
    };
    tags.push((path, written));
    Ok(String::new())
}

#[test]
fn random_operations_give_the_answers_of_in_memory() {
    let main = async |node: Node<Seen>| {
        let simulated = node.object_store();
        let memory = InMemory::new();
        let mut tags = [Vec::new(), Vec::new()];
        for dice in (0..200).map(|_| rand::random()) {
            let expected = operate(&memory, &mut tags[0], dice).await.map_err(variant);
            assert_eq!(
                operate(&simulated, &mut tags[1], dice).await.map_err(variant),
                expected,
                "{dice:?}"
            );
        }
        see(node, ());
    };
    with_store(main, "()").assert_holds(0..100);
    // The network alone changes no answer.
    with_store(main, "()")
        .random_faults([ChaosKind::Duplication, ChaosKind::Partition])
        .assert_holds(0..30);
}

#[test]
fn each_fault_shows_the_caller_what_it_says() {
    let main = async |node: Node<Seen>| {
        let store = node.object_store();
        let path = Path::from("wal/6");
        let start = tokio::time::Instant::now();
        let result = store.put_opts(&path, "x".into(), PutMode::Create.into()).await;
        node.show(|seen| seen.push(result.map_or_else(variant, |_| "Ok".to_owned())));
        see(node, (start.elapsed().as_millis() > 5, store.head(&path).await.is_ok()));
        sleep(3000).await;
        see(node, store.head(&path).await.is_ok());
    };
    let with = |class, expected| {
        let fault = store_fault(class, "user".into(), 100).lasting(Span::millis(2));
        with_store(main, expected)
            .faults([fault])
            .edit_scenario(move |it| it.network.delay.mean = it.network.delay.min)
    };
    // The answer; whether it was slow and the object exists then; whether it exists in the end.
    with(faults::LOST_REQUEST, "Generic; (false, false); false").assert_holds(0..5);
    with(faults::LOST_ANSWER, "Generic; (false, true); true").assert_holds(0..5);
    with(faults::LATE_EFFECT, "Generic; (false, false); true").assert_holds(0..5);
    with(faults::HIDDEN_RETRY, "AlreadyExists; (true, true); true").assert_holds(0..5);
    with(faults::CONFLICT, "AlreadyExists; (false, false); false").assert_holds(0..5);
    with(faults::SLOW_ANSWER, "Ok; (true, true); true").assert_holds(0..5);
    let empty = with(faults::LOST_ANSWER, "")
        .invariant("empty", (), |(), cluster| cluster.objects().is_empty());
    failure(
        empty,
        &[
            "lost answer on user-0",
            "user-0 creates wal/6 with \"x\" #",
            ": done, but the answer is lost",
        ],
    );
}

#[test]
fn a_late_copy_undoes_a_later_write() {
    let main = async |node: Node<Seen>| {
        let store = node.object_store();
        let path = Path::from("latest");
        for value in ["1", "2"] {
            store.put(&path, value.into()).await?;
        }
        sleep(3000).await;
        store.get(&path).await?.bytes().await.map(|bytes| see(node, bytes))
    };
    let fault = store_fault(faults::LATE_COPY, "user".into(), 100).lasting(Span::millis(2));
    with_store(main, "b\"1\"")
        .faults([fault])
        .edit_scenario(move |it| it.network.delay.mean = it.network.delay.min)
        .assert_holds(0..5);
}

#[test]
#[should_panic = "did you mean `lost-answer`?"]
fn a_mistyped_fault_is_an_error() {
    drop(with_store(async |_| (), "").service_faults(["lost-anwser"]));
}

#[test]
fn a_put_that_differs_between_runs_shows_its_bytes() {
    static COUNTER: AtomicU8 = AtomicU8::new(0);
    let main = async |node: Node<Seen>| {
        let mut bytes = vec![0xee; 9000];
        bytes[7003] = COUNTER.fetch_add(1, Ordering::Relaxed);
        node.object_store().put(&"a".into(), bytes.into()).await.map(drop)
    };
    let parts = ["that run has: at byte 6992: ee", "the other has: at byte 6992: ee"];
    failure(with_store(main, ""), &parts);
}
