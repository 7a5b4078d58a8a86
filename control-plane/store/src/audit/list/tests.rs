use sqlx::{AssertSqlSafe, Row as _};

use super::*;
use crate::{
    audit::{
        author::Author,
        model::{AuditAction, AuditCategory, AuditDraft},
    },
    testing::{Backend, on_both},
};

on_both!(
    no_list_looks_at_the_whole_log_or_sorts_it,
    list_returns_exactly_the_entries_matching_the_filter,
    pruning_during_a_read_is_not_a_gap,
);

const ID: &str = "0123456789";

fn text(text: &str) -> Option<String> {
    Some(text.to_owned())
}

/// Each filter, and the index that it should be read by.
fn lists() -> Vec<(Filter, &'static str)> {
    let none = Filter::default;
    let lists = [
        (none(), "sqlite_autoindex_audit_1 (seq>? AND seq<?)"),
        (Filter { request_id: text("r"), ..none() }, "audit_request_seq"),
        (Filter { target: text("t"), ..none() }, "audit_target"),
        (Filter { key: text("ci"), ..none() }, "audit_key_name"),
        (Filter { key: text(ID), ..none() }, "audit_key_id"),
        (Filter { action: text("purge"), ..none() }, "audit_action"),
        (Filter { action: text("key."), ..none() }, "audit_topic"),
        (Filter { outcome: text("failed"), ..none() }, "audit_outcome"),
        (Filter { class: text("system"), ..none() }, "audit_class"),
        (
            Filter { action: text("key.used"), outcome: text("refused"), ..none() },
            "audit_action_outcome",
        ),
        (Filter { action: text("key."), outcome: text("refused"), ..none() }, "audit_outcome"),
        (Filter { action: text("purge"), outcome: text("done"), ..none() }, "audit_action_outcome"),
        (Filter { class: text("system"), outcome: text("done"), ..none() }, "audit_class"),
        (Filter { class: text("system"), target: text("t"), ..none() }, "audit_target"),
        (Filter { action: text("purge"), key: text(ID), ..none() }, "audit_key_name"),
    ];
    lists.into()
}

/// How the database reads a page, a line a step.
async fn plan(
    on: Backend,
    connection: &mut AnyConnection,
    filter: &Filter,
    order: Order,
) -> String {
    let (explain, column) = match on {
        Backend::Sqlite => ("EXPLAIN QUERY PLAN ", "detail"),
        Backend::Postgres => ("EXPLAIN ", "QUERY PLAN"),
    };
    let bounds = Bounds { after: 3, before: 9 };
    let select = page(connection, filter, order, bounds, 100).explained(explain);
    let mut steps = select.build().fetch_all(&mut *connection).await.unwrap();
    let probe = sqlx::query(AssertSqlSafe(format!("{explain}{FIRST_SINCE}"))).bind(5_i64);
    steps.extend(probe.fetch_all(connection).await.unwrap());
    steps.iter().map(|step| step.get::<String, _>(column) + "\n").collect()
}

async fn no_list_looks_at_the_whole_log_or_sorts_it(on: Backend) {
    let (_fresh, store) = on.store().await;
    let mut connection = store.readers.acquire().await.unwrap();
    if let Backend::Postgres = on {
        // Of a log as short as this one it would be right to read all.
        for never in ["SET enable_seqscan = off", "SET enable_sort = off"] {
            sqlx::query(never).execute(&mut *connection).await.unwrap();
        }
    }
    for (filter, index) in lists() {
        for order in [Order::LatestBefore(u64::MAX), Order::OldestAfter(0)] {
            let plan = plan(on, &mut connection, &filter, order).await;
            let told = format!("{filter:?} {order:?}\n{plan}");
            match on {
                Backend::Sqlite => {
                    assert!(plan.contains(index), "not by {index}: {told}");
                    assert!(plan.contains("seq>? AND seq<?)"), "{told}");
                    assert!(!plan.contains("TEMP B-TREE"), "{told}");
                    let scans = plan.lines().filter(|line| line.starts_with("SCAN "));
                    let mut scans =
                        scans.filter(|line| !["SCAN a", "SCAN audit_head"].contains(line));
                    assert_eq!(scans.next(), None, "{told}");
                }
                Backend::Postgres => {
                    assert!(
                        !plan.contains("Seq Scan on audit ")
                            && !plan.contains("Seq Scan on audit_1")
                    );
                }
            }
        }
    }
}

async fn write(store: &Store, number: u64, drafts: &[AuditDraft]) {
    store.write_audit("test", number, drafts).await.unwrap();
}

/// One entry of each kind that tests tell apart.
fn drafts() -> Vec<AuditDraft> {
    let author = |key_id: &str, name: &str| Author {
        key_id: key_id.to_owned(),
        request_id: format!("of {name}"),
        ..Author::internal(name)
    };
    let mut drafts = Vec::new();
    for class in [AuditCategory::Operation, AuditCategory::System] {
        for action in ["purge", "key.create", "key.rotate", "keys"] {
            // One is named as another one's id is, and one as its own.
            for by in [author(ID, "ci"), author("abcdefghjk", ID), author(ID, ID), author("", "")] {
                let target = format!("{action} {}", by.name);
                drafts.push(AuditDraft {
                    target,
                    ..AuditDraft::new_successful(
                        class,
                        AuditAction::from_name_for_tests(action),
                        by,
                    )
                });
            }
        }
    }
    drafts
}

/// What a filter means, told in another way.
fn fits(filter: &Filter, entry: &AuditEntry) -> bool {
    let is = |wanted: &Option<String>, is: &str| wanted.as_deref().is_none_or(|it| it == is);
    let action = filter.action.as_deref().is_none_or(|action| match action.ends_with('.') {
        true => entry.action.starts_with(action),
        false => entry.action == action,
    });
    action
        && entry.at_ms >= filter.from_ms
        && (filter.until_ms == 0 || entry.at_ms < filter.until_ms)
        && is(&filter.class, &entry.class)
        && is(&filter.outcome, &entry.outcome)
        && is(&filter.target, &entry.target)
        && is(&filter.request_id, &entry.request_id)
        && (is(&filter.key, &entry.key_id) || is(&filter.key, &entry.key_name))
}

async fn list_returns_exactly_the_entries_matching_the_filter(on: Backend) {
    let (_fresh, store) = on.store().await;
    for (number, drafts) in (1..).zip(drafts().chunks(9)) {
        write(&store, number, drafts).await;
        // Another millisecond, by the clock that counts.
        let (_, now) = store.head_and_time().await.unwrap();
        while store.head_and_time().await.unwrap().1 == now {}
    }
    let all = store.audit(&Filter::default(), Order::OldestAfter(0), 1_000).await.unwrap();
    let middle = all[all.len() / 2].at_ms;
    let (last, beyond) = (all[all.len() - 1].at_ms, all[all.len() - 1].at_ms + 1);
    let times =
        [(0, 0), (1, 0), (middle, 0), (0, middle), (middle, last), (last, beyond), (beyond, 0)];
    for (filter, _) in lists().into_iter() {
        for (from_ms, until_ms) in times {
            let filter = Filter { from_ms, until_ms, ..filter.clone() };
            let expected: Vec<u64> =
                all.iter().filter(|it| fits(&filter, it)).map(|it| it.seq).collect();
            let seqs =
                |entries: Vec<AuditEntry>| entries.iter().map(|it| it.seq).collect::<Vec<_>>();
            let oldest = store.audit(&filter, Order::OldestAfter(0), 1_000).await.unwrap();
            assert!(oldest.iter().all(|it| it.digest() == it.hash), "each with the one before");
            assert_eq!(seqs(oldest), expected, "{filter:?}");
            let latest = store.audit(&filter, Order::LatestBefore(u64::MAX), 3).await.unwrap();
            let some: Vec<u64> = expected.iter().rev().take(3).copied().collect();
            assert_eq!(seqs(latest), some, "{filter:?}");
        }
    }
}

async fn pruning_during_a_read_is_not_a_gap(on: Backend) {
    let (_fresh, store) = on.store().await;
    write(&store, 1, &drafts()).await;
    let all = Filter::default();
    let first = store.audit_part(&all, 0, 5).await.unwrap().unwrap();
    assert_eq!(first.len(), 5);
    let lease = std::time::Duration::ZERO;
    let fence = store.take_job("prune", "test", lease).await.unwrap().unwrap();
    store.prune_audit(u64::MAX, fence).await.unwrap();
    assert_eq!(store.audit_part(&all, 5, 5).await.unwrap().unwrap_err(), Forgotten);
    let floor = store.audit_ends(0).await.unwrap().floor.seq;
    assert!(store.audit_part(&all, floor, 5).await.unwrap().is_ok());
}
