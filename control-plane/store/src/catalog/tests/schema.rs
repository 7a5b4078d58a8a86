//! Checks [`MARKS`] against the migrated schema, the catalog's rows and the triggers.

use std::collections::BTreeSet;

use super::marks::{MARKS, Mark};
use crate::{
    catalog::{
        capture::{RULES, Rule},
        record::{NoticeKind, SiteAccess},
        rows::TABLES,
        segment::routine_kinds,
    },
    settings::{Carrier, Settings as _},
    sites::settings::SiteSettings,
    testing::Backend,
    vaults::model::VaultSettings,
};

/// The kinds of changes that become records which restore data.
const RECORD_KINDS: &[&str] = &["file", "vault", "deleted_vault", "block", "pin", "finished_job"];

/// Returns each marked column with its table.
fn marked_columns() -> impl Iterator<Item = (&'static str, &'static str, Mark)> {
    MARKS.iter().flat_map(|&(table, mark, columns)| {
        columns.split_whitespace().map(move |column| (table, column, mark))
    })
}

fn is_in_catalog(table: &str, column: &str) -> bool {
    let site =
        SiteAccess { name: String::new(), password_hash: String::new(), previews_only: false };
    TABLES.iter().any(|(name, columns)| *name == table && columns.contains(&column))
        || (table == "sites" && serde_json::json!(site).get(column).is_some())
}

fn writes_record(rule: &Rule) -> bool {
    RECORD_KINDS.contains(&rule.kind)
}

fn requests_snapshot(rule: &Rule) -> bool {
    !routine_kinds!().contains(&format!("'{}'", rule.kind))
}

/// Returns whether a rule fires for an event such as `DELETE ON hooks`, or `UPDATE OF name ON hooks` with one column.
fn fires(rule: &Rule, event: &str) -> bool {
    let (action, table) = event.split_once(" ON ").unwrap();
    let Some(actions) = rule.event.strip_suffix(&format!(" ON {table}")) else { return false };
    let Some(column) = action.strip_prefix("UPDATE OF ") else { return actions == action };
    let is_listed = actions
        .strip_prefix("UPDATE OF ")
        .map_or(actions == "UPDATE", |columns| columns.split(", ").any(|listed| listed == column));
    // A condition that compares old and new values must compare this column.
    is_listed
        && (!rule.condition.contains("OLD.") || rule.condition.contains(&format!("OLD.{column}")))
}

#[tokio::test]
async fn every_column_is_marked_once() {
    let (_fresh, store) = Backend::Sqlite.store().await;
    let list = "SELECT t.name || '.' || c.name FROM sqlite_master t, pragma_table_info(t.name) c \
        WHERE t.type = 'table' AND t.name NOT LIKE 'sqlite_%'";
    let mut unmarked = BTreeSet::from_iter(super::texts(&store, list).await);
    for (table, column, _) in marked_columns() {
        let name = format!("{table}.{column}");
        assert!(unmarked.remove(&name), "{name} is marked twice, or is not in the schema");
    }
    assert!(
        unmarked.is_empty(),
        "decide how a recovery treats these columns, and add them to catalog/tests/marks.rs: \
         {unmarked:?}"
    );
}

#[test]
fn marks_agree_with_the_catalog_rows_and_the_triggers() {
    let mut wrong = Vec::new();
    for (table, column, mark) in marked_columns() {
        let update = format!("UPDATE OF {column} ON {table}");
        let has_rule = |event: &str, effect: fn(&Rule) -> bool| {
            RULES.iter().any(|rule| fires(rule, event) && effect(rule))
        };
        let is_saved = is_in_catalog(table, column);
        let agrees = match mark {
            Mark::Catalog => is_saved && has_rule(&update, writes_record),
            Mark::CatalogWith(event) => is_saved && has_rule(event, writes_record),
            Mark::Snapshot => !is_saved && has_rule(&update, requests_snapshot),
            Mark::SnapshotWith(event) => !is_saved && has_rule(event, requests_snapshot),
            Mark::SafeToLose(reason) => {
                !is_saved && !has_rule(&update, |_| true) && !reason.is_empty()
            }
        };
        if !agrees {
            wrong.push(format!("{table}.{column}: {mark:?}"));
        }
    }
    assert!(wrong.is_empty(), "rows.rs or capture.rs contradicts these marks: {wrong:#?}");
}

#[test]
fn the_catalog_has_exactly_the_settings_that_are_declared_for_it() {
    for (table, declarations) in
        [("vaults", VaultSettings::declarations()), ("sites", SiteSettings::declarations())]
    {
        for it in declarations {
            assert_eq!(
                is_in_catalog(table, it.column),
                it.is_carried_by(Carrier::Catalog),
                "{it:?}"
            );
        }
    }
}

/// PostgreSQL has no snapshots, so a change that only brought one forward would be lost without a word.
#[test]
fn every_table_that_brings_a_snapshot_forward_also_writes_to_the_catalog() {
    let table = |rule: &Rule| rule.event.split_once(" ON ").unwrap().1;
    let written = BTreeSet::from_iter(RULES.iter().filter(|it| it.kind != "snapshot").map(table));
    for rule in RULES {
        assert!(written.contains(table(rule)), "{} needs a record or a notice", rule.event);
    }
}

#[test]
fn segments_know_the_kind_of_every_trigger() {
    for rule in RULES {
        let is_notice = serde_json::from_value::<NoticeKind>(rule.kind.into()).is_ok();
        assert!(is_notice || writes_record(rule) || rule.kind == "snapshot", "{}", rule.kind);
    }
}
