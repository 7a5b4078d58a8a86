//! Results and cost of file lists.

use wcdn_proto::BlobId;

use super::{
    scan::{CandidateSource, RowBudget},
    *,
};
use crate::{
    audit::author::Author,
    db::query_plan,
    files::FileChange,
    testing::{Backend, add_file, add_vault, on_both},
    vaults::model::Vault,
};

on_both!(
    every_filter_returns_each_match_once_whatever_the_budget,
    expiry_and_site_filters_combine_with_scope_and_paging,
    no_list_reads_the_whole_store,
    a_level_has_each_file_and_folder_once_in_byte_order,
);

fn all() -> FileQuery {
    FileQuery::all(VaultScope::All)
}

fn owners(names: &[&str]) -> VaultScope {
    VaultScope::Only { owners: names.iter().map(ToString::to_string).collect(), vaults: Vec::new() }
}

/// Reads a list to its end. Returns its files, and the positions at which a scan ran out of budget.
async fn read(
    store: &Store,
    query: &FileQuery,
    most: u32,
    budget: RowBudget,
) -> (Vec<File>, Vec<ListPosition>) {
    let (mut files, mut resumed, mut after) = (Vec::new(), Vec::new(), ListPosition::default());
    loop {
        let batch = store.list_files_within_row_budget(query, &after, most, budget).await.unwrap();
        let is_full = batch.files.len() == most as usize;
        files.extend(batch.files);
        let token = match batch.resume {
            Some(last) => {
                resumed.push(last.clone());
                last.token()
            }
            None if is_full => ListPosition::encode(files.last().unwrap()),
            None => return (files, resumed),
        };
        after = ListPosition::decode(&token).unwrap();
    }
}

#[test]
fn prefix_upper_bound_increments_the_last_byte_with_carry() {
    assert_eq!(prefix_upper_bound(b"ab"), Some(b"ac".to_vec()));
    assert_eq!(prefix_upper_bound(&[7, 255, 255]), Some(vec![8]));
    assert_eq!(prefix_upper_bound(&[255]), None);
}

async fn every_filter_returns_each_match_once_whatever_the_budget(on: Backend) {
    let (_fresh, store) = on.store().await;
    let (by, mut vaults) = (Author::internal("test"), Vec::new());
    for owner in ["ann", "ben", "cem"] {
        let vault = add_vault(&store, owner).await;
        // The first three go to the trash, two of them under one name.
        let names = ["a/Needle", "a/Needle", "b", "a/1", "a/2_%", "a/NEEDLES", "b", "c/needle"];
        for (n, name) in (0_u8..).zip(names) {
            let file = add_file(&store, &vault, name, n % 3).await;
            let tags = [vec!["Red", "reddish"], vec!["x", "red"]][usize::from(n % 2)].clone();
            let tags = Some(tags.into_iter().map(str::to_owned).collect());
            let change = FileChange { tags, ..FileChange::default() };
            store.update_file(&file, 0, change, &by).await.unwrap().unwrap();
            if n < 3 {
                store.set_trashed(&file, true, &by).await.unwrap().unwrap();
            }
        }
        vaults.push(vault);
    }
    let (blob, tiny) =
        (BlobId::from_bytes([1; 32]), RowBudget { short_scan: 1, long_scan: 2, lookup: 1 });
    let filters = [
        all(),
        FileQuery { prefix: "a/".into(), ..all() },
        FileQuery { text: "needle".into(), ..all() },
        FileQuery { text: "_%".into(), prefix: "a".into(), ..all() },
        FileQuery { tag: "red".into(), ..all() },
        FileQuery { tag: "x\nred".into(), ..all() },
        FileQuery { content: Some(ContentId::Blob(blob)), tag: "red".into(), ..all() },
    ];
    let mut resumes = 0;
    for (trashed, budget) in
        [(false, tiny), (true, tiny), (false, RowBudget { lookup: 99, ..tiny })]
    {
        if budget.lookup > 1 {
            store.build_indexes().await.unwrap();
        }
        let (everything, _) =
            read(&store, &FileQuery { trashed, ..all() }, 99, DEFAULT_ROW_BUDGET).await;
        assert_eq!(everything.len(), if trashed { 9 } else { 15 });
        for (vault, names) in
            [(None, &[][..]), (None, &["ann", "cem"]), (Some(&vaults[1]), &["ben"])]
        {
            let reach = if names.is_empty() { VaultScope::All } else { owners(names) };
            let is_visible = |file: &&File| names.is_empty() || names.contains(&&*file.vault_name);
            for filter in &filters {
                let query = FileQuery {
                    vault: vault.cloned(),
                    scope: reach.clone(),
                    trashed,
                    ..filter.clone()
                };
                let expected = everything.iter().filter(is_visible).filter(|file| {
                    file.name.as_str().starts_with(&query.prefix)
                        && file.name.to_search_form().contains(&query.text)
                        && (query.tag.is_empty() || file.tags.contains(&query.tag))
                        && (query.content.is_none() || file.current.blob == blob)
                });
                let expected: Vec<_> = expected.map(|file| &file.id).collect();
                let (files, resumed) = read(&store, &query, 2, budget).await;
                assert_eq!(
                    files.iter().map(|file| &file.id).collect::<Vec<_>>(),
                    expected,
                    "{query:?}"
                );
                for last in &resumed {
                    let is_own =
                        everything.iter().filter(is_visible).any(|it| it.id.as_str() == last.id);
                    assert!(is_own, "a token names another tenant's file: {query:?}");
                }
                resumes += resumed.len();
            }
        }
    }
    assert!(resumes > 0);
}

async fn expiry_and_site_filters_combine_with_scope_and_paging(on: Backend) {
    let (_fresh, store) = on.store().await;
    let (ann, ben) = (add_vault(&store, "ann").await, add_vault(&store, "ben").await);
    let template = store.vault("ann").await.unwrap().unwrap();
    let site = Vault { id: VaultId::new(2), name: "site-www".to_owned(), ..template };
    store.add_site("www", &site, &Author::internal("test")).await.unwrap().unwrap();
    let mut ids = Vec::new();
    // The number is both the content and the end epoch.
    for (vault, name, epoch) in [
        (&ann, "later", 9),
        (&ann, "pending", 0),
        (&ann, "replaced", 3),
        (&ann, "replaced", 10),
        (&ann, "soon", 8),
        (&ben, "foreign", 4),
        (&site.id, "page", 5),
    ] {
        ids.push(add_file(&store, vault, name, epoch).await);
        let update = "UPDATE blobs SET end_epoch = $1 WHERE digest = $2";
        let update = || sqlx::query(update).bind(i64::from(epoch)).bind(vec![epoch; 32]);
        store.execute(None, update).await.unwrap();
    }
    let expiring = || FileQuery { ends_before_epoch: Some(9), ..all() };
    let no_sites = || FileQuery { exclude_sites: true, ..all() };
    for (query, expected) in [
        (expiring(), "foreign page soon"),
        (FileQuery { scope: owners(&["ann"]), ..expiring() }, "page soon"),
        (FileQuery { scope: owners(&["ann"]), exclude_sites: true, ..expiring() }, "soon"),
        (FileQuery { scope: owners(&["ann"]), vault: Some(ben), ..expiring() }, ""),
        (FileQuery { text: "p".into(), ..expiring() }, "page"),
        (FileQuery { ids, exclude_sites: true, ..expiring() }, "foreign soon"),
        (no_sites(), "foreign later pending replaced soon"),
        (FileQuery { scope: owners(&["ben"]), ..no_sites() }, "foreign"),
        (FileQuery { vault: Some(ann), prefix: "p".into(), ..no_sites() }, "pending"),
        (FileQuery { vault: Some(site.id), ..no_sites() }, ""),
    ] {
        for budget in [DEFAULT_ROW_BUDGET, RowBudget { short_scan: 1, long_scan: 2, lookup: 1 }] {
            let (files, _) = read(&store, &query, 2, budget).await;
            let mut names: Vec<_> = files.iter().map(|file| file.name.as_str()).collect();
            names.sort_unstable();
            assert_eq!(names.join(" "), expected, "{query:?} {budget:?}");
        }
    }
}

async fn no_list_reads_the_whole_store(on: Backend) {
    let (_fresh, store) = query_plan::seeded(on).await;
    store.build_indexes().await.unwrap();
    let large = store.vault("large").await.unwrap().unwrap().id;
    let middle = ListPosition { vault: large.to_string(), name: b"0008/".to_vec(), id: "x".into() };
    let past_folder =
        ListPosition { name: b"0008/\xff".to_vec(), id: String::new(), ..middle.clone() };
    let content = Some(ContentId::Blob(BlobId::from_bytes([7; 32])));
    let mut cases = vec![
        (FileQuery { tag: "rare".into(), ..all() }, CandidateSource::Tag),
        (FileQuery { content, ..all() }, CandidateSource::Content),
        (FileQuery { content, vault: Some(large.clone()), ..all() }, CandidateSource::Content),
        (FileQuery { ids: vec![FileId::new(1)], ..all() }, CandidateSource::Ids),
        (FileQuery { ends_before_epoch: Some(1), ..all() }, CandidateSource::Range(300)),
        (FileQuery { exclude_sites: true, ..all() }, CandidateSource::Range(20)),
        (
            FileQuery { exclude_sites: true, vault: Some(large.clone()), ..all() },
            CandidateSource::Range(20),
        ),
        (
            FileQuery { text: "absent".into(), tag: "absent".into(), ..all() },
            CandidateSource::Range(300),
        ),
    ];
    if matches!(on, Backend::Postgres) {
        cases.push((FileQuery { text: "needle".into(), ..all() }, CandidateSource::Trigrams));
    }
    for trashed in [false, true] {
        for prefix in ["", "00", "0009/", "absent"] {
            let query = FileQuery { trashed, prefix: prefix.into(), ..all() };
            let reach = owners(&["large", "tenant-7"]);
            let queries = [
                FileQuery { vault: Some(large.clone()), scope: reach.clone(), ..query.clone() },
                FileQuery { scope: reach, ..query.clone() },
                query,
            ];
            cases.extend(queries.map(|query| (query, CandidateSource::Range(20))));
        }
    }
    for (query, source) in cases {
        for after in [ListPosition::default(), middle.clone(), past_folder.clone()] {
            let mut tx = store.begin_index_scan_snapshot().await.unwrap();
            if source == CandidateSource::Trigrams {
                sqlx::query("SET LOCAL enable_bitmapscan = on").execute(&mut *tx).await.unwrap();
            }
            let select =
                FileScan { query: &query, budget: DEFAULT_ROW_BUDGET, after, remaining: 20 }
                    .select_matches(&tx, source);
            let plan = query_plan::explain(&mut tx, select).await;
            plan.assert_reads_at_most(400, &query);
            if matches!((on, source), (Backend::Sqlite, CandidateSource::Range(_))) {
                // A sort inside the subquery would read the whole range before the LIMIT applies.
                let inner = plan.steps.iter().take_while(|step| *step != "SCAN f");
                assert!(
                    !inner.into_iter().any(|step| step.contains("TEMP B-TREE")),
                    "{query:?} {plan:#?}"
                );
            }
        }
    }
}

/// Reads a folder level to its end, `most` entries at a time. Returns their names.
async fn read_level(store: &Store, query: &FileQuery, most: u32) -> Vec<String> {
    let (mut names, mut after) = (Vec::new(), ListPosition::default());
    loop {
        let batch = store.list_folder_level(query, after, most).await.unwrap();
        assert!(batch.len() <= most as usize);
        names.extend(batch.iter().map(|(_, entry)| match entry {
            FolderEntry::File(file) => file.name.to_string(),
            FolderEntry::Folder(name) => name.clone(),
        }));
        let Some((last, _)) = batch.get(most as usize - 1) else { return names };
        after = ListPosition::decode(&last.token()).unwrap();
    }
}

async fn a_level_has_each_file_and_folder_once_in_byte_order(on: Backend) {
    let (_fresh, store) = on.store().await;
    let (vault, other) = (add_vault(&store, "ann").await, add_vault(&store, "ben").await);
    add_file(&store, &other, "other/x", 0).await;
    for name in ["gone", "gone", "old/x", "old/x"] {
        let file = add_file(&store, &vault, name, 0).await;
        store.set_trashed(&file, true, &Author::internal("test")).await.unwrap().unwrap();
    }
    // "." and "0" are the neighbours of "/". A linguistic collation would interleave these names.
    for name in ["B/x", "a", "a.txt", "a/b/c", "a/\u{10348}", "a0", "b/x", "\u{e9}/x", "\u{e9}/y/z"]
    {
        add_file(&store, &vault, name, 0).await;
    }
    // More files than one seek reads.
    let large: Vec<_> = (10..50).map(|n| format!("a/large/{n}")).collect();
    for name in &large {
        add_file(&store, &vault, name, 0).await;
    }
    let large: Vec<_> = large.iter().map(String::as_str).collect();
    for (prefix, trashed, expected) in [
        ("", false, &["B/", "a", "a.txt", "a/", "a0", "b/", "\u{e9}/"][..]),
        ("a", false, &["a", "a.txt", "a/", "a0"]),
        ("a/", false, &["a/b/", "a/large/", "a/\u{10348}"]),
        ("a/large/", false, &large[..]),
        ("\u{e9}/", false, &["\u{e9}/x", "\u{e9}/y/"]),
        ("old/", false, &[]),
        ("", true, &["gone", "gone", "old/"]),
    ] {
        let query =
            FileQuery { vault: Some(vault.clone()), prefix: prefix.into(), trashed, ..all() };
        for most in [1, 2, 100] {
            assert_eq!(read_level(&store, &query, most).await, expected, "{query:?} {most}");
        }
    }
    let foreign = FileQuery { vault: Some(vault), scope: owners(&["ben"]), ..all() };
    assert!(read_level(&store, &foreign, 9).await.is_empty());
}
