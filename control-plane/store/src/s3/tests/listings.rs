use std::collections::BTreeSet;

use futures_util::future::join_all;

use super::Bucket;
use crate::{
    db::query_plan::{explain, seeded},
    files::{FileChange, model::FileName},
    s3::{
        list::KeyIndex,
        model::{ListQuery, ListedObject, ObjectFilter, ObjectPage},
        versions::live_files_statement,
    },
    testing::{Backend, add_file, author, on_both},
};

on_both!(pages_have_every_key_once_in_byte_order, pages_and_writes_read_few_rows);

async fn pages_have_every_key_once_in_byte_order(on: Backend) {
    let (_fresh, bucket) = Bucket::open(on).await;
    let (store, by) = (&bucket.store, author("test"));
    let mut keys: BTreeSet<String> = (0..140).map(|n| format!("big/{n:03}")).collect();
    let others =
        ["a", "a-b", "a/b", "a/b/c", "a0", "e\u{301}1", "e\u{301}/x", "f", "\u{e9}2", "🐋/x"];
    keys.extend(others.map(str::to_owned));
    join_all(keys.iter().map(|key| bucket.put(key, 1))).await;
    for marker in ["a/", "d/", "o\u{308}/"] {
        keys.insert(bucket.put_marker(marker).await.key);
    }
    // Other APIs add a version, rename a file that has another spelling, and trash a file.
    add_file(store, &bucket.vault, "f", 2).await;
    let file = bucket.put("u\u{308}", 3).await.object.content.unwrap().file;
    let rename = FileChange { name: FileName::parse("c").ok(), ..FileChange::default() };
    store.update_file(&file, 0, rename, &by).await.unwrap().unwrap();
    keys.insert("c".to_owned());
    let file = add_file(store, &bucket.vault, "trash/a", 4).await;
    store.set_trashed(&file, true, &by).await.unwrap().unwrap();

    for (prefix, delimiter, after, limit) in [
        ("", "", "", 1_000),
        ("", "", "big/137", 1),
        ("", "/", "", 1),
        ("", "/", "", 1_000),
        ("", "/", "a/b", 3),
        ("", "g/1", "", 50),
        ("a", "b", "", 2),
        ("a/", "/", "", 1),
        ("big/", "/", "a", 140),
        ("e", "\u{301}", "", 1),
        ("a", "", "b", 5),
    ] {
        let entry = |key: &str| {
            let rest = key.strip_prefix(prefix)?;
            Some(match rest.split_once(delimiter).filter(|_| !delimiter.is_empty()) {
                Some((folder, _)) => (format!("{prefix}{folder}{delimiter}"), true),
                None => (key.to_owned(), false),
            })
        };
        let expected: BTreeSet<_> = keys.iter().filter_map(|key| entry(key)).collect();
        let expected: Vec<_> = expected.into_iter().filter(|(key, _)| &**key > after).collect();
        let mut query = ListQuery {
            prefix: prefix.into(),
            delimiter: delimiter.into(),
            after: after.into(),
            limit,
        };
        let mut pages: Vec<Vec<(String, bool)>> = Vec::new();
        loop {
            let page = store.list_objects(&bucket.vault, &query).await.unwrap();
            assert!(
                page.objects.is_sorted_by_key(|it| &it.key) && page.common_prefixes.is_sorted()
            );
            let objects = page.objects.into_iter().map(|it| (it.key, false));
            let mut entries: Vec<_> =
                objects.chain(page.common_prefixes.into_iter().map(|it| (it, true))).collect();
            entries.sort();
            pages.push(entries);
            let Some(next) = page.next else { break };
            query.after = next;
        }
        assert_eq!(pages.concat(), expected, "{query:?}");
        assert_eq!(pages.len(), expected.len().div_ceil(limit as usize).max(1), "{query:?}");
    }

    let query = ListQuery { after: "big0".into(), limit: 99, ..ListQuery::default() };
    for listed in store.list_objects(&bucket.vault, &query).await.unwrap().objects {
        let it = bucket.find(&listed.key).await.unwrap();
        let (key, size, modified_at_ms, etag) =
            (it.key, it.size, it.modified_at_ms, it.details.etag);
        assert_eq!(listed, ListedObject { key, size, modified_at_ms, etag });
    }
    let empty = store.list_objects(&bucket.vault, &ListQuery::default()).await.unwrap();
    assert_eq!(empty, ObjectPage::default());
}

async fn pages_and_writes_read_few_rows(on: Backend) {
    let (_fresh, store) = seeded(on).await;
    let vault = store.vault("large").await.unwrap().unwrap().id;
    let mut tx = store.begin_index_scan_snapshot().await.unwrap();
    for (index, name) in [
        (KeyIndex::Names, "files_name"),
        (KeyIndex::Spellings, "files_spelling"),
        (KeyIndex::Markers, "folder_markers_spelling"),
    ] {
        for filter in [ObjectFilter::All, ObjectFilter::Present] {
            let select = index.statement(&tx, &vault, filter, (b"0005/", &[u8::MAX]), 100);
            let plan = explain(&mut tx, select).await;
            plan.assert_reads_at_most(110, &(index, filter));
            let mentions = |text: &str| plan.steps.iter().any(|step| step.contains(text));
            assert!(mentions(name) || matches!(on, Backend::Postgres), "{plan:#?}");
            assert!(!mentions("TEMP B-TREE"), "{plan:#?}");
        }
    }
    drop(tx);
    let mut tx = store.write().await.unwrap();
    let names = ["0005/0005001.png", "new"].map(|name| FileName::parse(name).unwrap());
    let select = live_files_statement(&tx, &vault, &[&names[0], &names[1]]);
    explain(&mut tx, select).await.assert_reads_at_most(10, &names);
}
