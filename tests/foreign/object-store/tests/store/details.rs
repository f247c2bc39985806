//! Details in which a simple store would differ from S3 and its client.

use super::*;
use futures_util::{StreamExt, stream};
use std::collections::BTreeSet;

#[test]
fn names_of_metadata_come_back_in_lower_case() {
    let main = async |node: Node<Seen>| {
        let store = node.object_store();
        let attributes = Attributes::from_iter([(Attribute::Metadata("WriterId".into()), "N7")]);
        store.put_opts(&"whole".into(), "x".into(), attributes.clone().into()).await?;
        let mut upload = store.put_multipart_opts(&"parts".into(), attributes.into()).await?;
        upload.put_part("x".into()).await?;
        upload.complete().await?;
        let expected = Attributes::from_iter([(Attribute::Metadata("writerid".into()), "N7")]);
        for key in ["whole", "parts"] {
            assert_eq!(store.get(&key.into()).await?.attributes, expected);
        }
        see(node, ());
        Ok::<_, Error>(())
    };
    with_store(main, "()").assert_holds(0..1);
}

#[test]
fn the_only_version_of_an_object_is_null() {
    let main = async |node: Node<Seen>| {
        let store = node.object_store();
        store.put(&"a".into(), "x".into()).await.unwrap();
        for (key, version) in [("a", "older"), ("a", "null"), ("b", "older"), ("b", "null")] {
            let options = GetOptions::new().with_version(Some(version));
            let result = store.get_opts(&key.into(), options).await;
            node.show(|seen| seen.push(result.map_or_else(variant, |_| "Ok".to_owned())));
        }
    };
    with_store(main, "Generic; Ok; Generic; NotFound").assert_holds(0..1);
}

#[test]
fn a_download_comes_in_pieces_that_make_up_the_object() {
    let main = async |node: Node<Seen>| {
        let store = node.object_store();
        let path = Path::from("a");
        // For each size, whether downloads come whole, and whether they come in several pieces.
        for size in [0, 10, 200_000] {
            let content = Vec::from_iter((0..=250).cycle().take(size));
            store.put(&path, content.clone().into()).await?;
            let mut counts = Vec::new();
            for _ in 0..30 {
                let pieces: Vec<_> = store.get(&path).await?.into_stream().try_collect().await?;
                assert!(pieces.concat() == content && pieces.iter().all(|it| !it.is_empty()));
                counts.push(pieces.len());
            }
            see(node, (counts.contains(&1), counts.iter().any(|count| *count > 1)));
        }
        Ok::<_, Error>(())
    };
    with_store(main, "(false, false); (true, true); (false, true)").assert_holds(0..2);
}

async fn delete_keys(store: &dyn ObjectStore, count: usize) -> Vec<Result<Path>> {
    let paths = (0..count).map(|number| Ok(Path::from(number.to_string())));
    store.delete_stream(stream::iter(paths).boxed()).collect().await
}

#[test]
fn a_failed_bulk_delete_has_one_error_for_1000_keys() {
    let main = async |node: Node<Seen>| {
        let results = delete_keys(&*node.object_store(), 1001).await;
        see(node, Vec::from_iter(results.into_iter().map(|result| result.map_err(variant))));
    };
    with_store(main, r#"[Err("Generic"), Err("Generic")]"#)
        .faults([store_fault(faults::LOST_REQUEST, "user".into(), 100).lasting(Span::secs(5))])
        .assert_holds(0..1);
}

#[test]
fn a_bulk_delete_fails_as_a_whole_or_for_single_keys() {
    let main = async |node: Node<Seen>| {
        let mut kinds = BTreeSet::new();
        for _ in 0..40 {
            let results = delete_keys(&*node.object_store(), 3).await;
            kinds.insert((results.len(), results.iter().any(Result::is_err)));
        }
        see(node, kinds);
    };
    with_store(main, "{(1, true), (3, false), (3, true)}")
        .faults([store_fault(faults::LOST_REQUEST, "user".into(), 30).lasting(Span::secs(5))])
        .assert_holds(0..2);
}

#[test]
fn a_listing_of_two_folders_skips_their_objects() {
    let main = async |node: Node<Seen>| {
        let store = node.object_store();
        let mut keys = Vec::from_iter((0..2100).map(|at| format!("data/{}/{at}", at % 2)));
        // These are the nearest keys before and after those of a folder.
        keys.extend(["data/0.", "data/00", "data0"].map(str::to_owned));
        let put = async |key: String| store.put(&key.into(), "x".into()).await;
        futures_util::future::try_join_all(keys.into_iter().map(put)).await?;
        let mut shortest = Duration::MAX;
        // Some pages end early.
        for _ in 0..20 {
            let start = tokio::time::Instant::now();
            let found = store.list_with_delimiter(Some(&"data".into())).await?;
            shortest = shortest.min(start.elapsed());
            assert_eq!(found.common_prefixes, ["data/0".into(), "data/1".into()]);
            assert_eq!(sizes(found.objects), [("data/0.".into(), 1), ("data/00".into(), 1)]);
        }
        let start = tokio::time::Instant::now();
        store.head(&"data0".into()).await?;
        see(node, shortest < start.elapsed() * 3 / 2);
        Ok::<_, Error>(())
    };
    with_store(main, "true")
        .edit_scenario(move |it| it.network.delay.mean = it.network.delay.min)
        .assert_holds(0..1);
}
