//! The check that blob URLs do not bypass referrer lists.

use wcdn_proto::pb::admin::v1::Check;
use wcdn_store::Store;

use super::{
    check::{CheckBuilder, format_count},
    self_tests::TestedEdge,
};

/// Warns if an edge serves blob URLs although vaults rely on rules for named URLs.
pub(super) async fn check(store: &Store, edges: &[TestedEdge]) -> Option<Check> {
    if !edges.iter().any(|edge| edge.result.serves_all || edge.result.serves_pinned) {
        return None;
    }
    let subject = CheckBuilder::new("blob-urls", "");
    let vaults = match store.in_time(store.count_guarded_plain_vaults()).await {
        Ok(0) => return None,
        Ok(count) => format_count(count, "vault"),
        Err(error) => return Some(subject.database_error(&error)),
    };
    Some(subject.warn(
        format!("blob URLs bypass the allowed referrers of {vaults}"),
        "Set content.only = \"names\" on the edges.",
    ))
}
