//! The store forgets old answers, and still carries out no request twice.

use super::*;
use interregnum_testkit::store::{Answer, Blob, Precondition, Request, RequestId, StoreMessage};
use std::sync::{Arc, Weak};

#[test]
fn old_answers_do_not_keep_replaced_objects() {
    let main = async |node: Node<Seen>| {
        let store = node.object_store();
        for version in 0..40 {
            store.put(&"a".into(), vec![version; 1 << 20].into()).await?;
            if version % 2 == 0 {
                store.head(&"a".into()).await?;
            } else {
                store.list(None).try_collect::<Vec<_>>().await?;
            }
            sleep(10_000).await;
        }
        see(node, ());
        Ok::<_, Error>(())
    };
    with_store(main, "()")
        .invariant("at most ten versions are in memory", Vec::new(), |versions, cluster| {
            let latest = Arc::downgrade(&cluster.objects().get("a")?.content);
            versions.retain(|it: &Weak<[u8]>| it.strong_count() > 0 && !it.ptr_eq(&latest));
            versions.push(latest);
            Some(versions.len() <= 10)
        })
        .assert_holds(0..1);
}

/// The second at which a request is sent, the count in its id, and the request.
type Script = Vec<(u64, u32, Request)>;

/// A state machine that sends the requests of a script, and notes all answers.
#[derive(Debug, Default)]
struct Caller(Vec<String>);

#[machine]
impl Machine for Caller {
    type Config = (ProcessId, Script);
    type Message = StoreMessage;
    type Timer = usize;

    fn boot(
        (_, script): &Self::Config,
        _: &DiskImage<Self::Record>,
        cx: &mut Context<'_, Self>,
    ) -> Self {
        for (index, (second, ..)) in script.iter().enumerate() {
            cx.arm(index, Window::exactly(Span::secs(*second)));
        }
        Self::default()
    }

    fn step(&mut self, config: &Self::Config, input: Input<Self>, cx: &mut Context<'_, Self>) {
        let (store, script) = config;
        match input {
            Input::Timer(index) => {
                let (_, count, request) = script[index].clone();
                let id = RequestId(cx.life(), count);
                cx.send(*store, StoreMessage::Request(id, request));
            }
            Input::Message { message: StoreMessage::Answer(_, answer), .. } => {
                self.0.push(match answer {
                    Ok(Answer::Found(object)) => object.content.len().to_string(),
                    Ok(_) => "done".to_owned(),
                    Err(error) => format!("{error:?}"),
                });
            }
            _ => {}
        }
    }
}

/// Writes and reads an object of this size, replaces it, and repeats the first requests soon and much later.
fn repeat_requests(size: usize, expected: &'static str) {
    let put = |size| Request::Put("a".into(), Blob::new(vec![0; size]), Precondition::Always);
    let get = || Request::Get("a".into());
    let script = vec![
        (1, 10, put(size)),
        (2, 11, get()),
        (3, 12, put(1)),
        (50, 13, get()),
        (51, 10, put(size)),
        (52, 11, get()),
        (100, 14, get()),
        (101, 10, put(size)),
        (102, 11, get()),
        // This id is new, although it is lower than those of forgotten answers.
        (103, 1, get()),
    ];
    with_store(async |_| (), "")
        .kind::<Caller>("caller", 1, move |_, kinds| (kinds.first("store"), script.clone()))
        .eventually("answered", Span::secs(200), move |cluster| {
            cluster.of::<Caller>().all(|(_, caller)| caller.0.join(" ") == expected)
        })
        .assert_holds(0..1);
}

#[test]
fn a_copy_gets_the_first_answer_while_answers_need_little_memory() {
    repeat_requests(2, "done 2 done 1 done 2 1 done 2 1");
}

#[test]
fn a_copy_is_not_carried_out_after_its_answer_is_forgotten() {
    repeat_requests(9_000_000, "done 9000000 done 1 done 9000000 1 Unknown Unknown 1");
}
