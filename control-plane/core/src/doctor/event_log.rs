//! Checks that no edge follows the event log of an unrelated database.

use wcdn_proto::pb::admin::v1::Check;
use wcdn_store::Store;

use super::check::CheckBuilder;
use crate::fleet::lineage;

pub(super) async fn check(store: &Store) -> Check {
    let check = CheckBuilder::new("event-log", "");
    match lineage::unrelated_edges(store).await.map(|edges| lineage::describe(&edges)) {
        Ok(None) => check.pass("no edge rejects this control plane's event log"),
        Ok(Some(problem)) => check.fail(problem, lineage::REMEDY),
        Err(error) => check.database_error(&error),
    }
}
