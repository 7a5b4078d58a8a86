//! Lists the custom domains of sites and vaults that are failing.

use wcdn_proto::pb::admin::v1::Check;
use wcdn_store::{Store, domains::model::Domain};

use super::check::CheckBuilder;

const CHECK_NAME: &str = "custom-domain";

/// Domains listed in one run.
const MAX_DOMAINS: usize = 100;

/// Returns a warning for each such domain.
pub(super) async fn check(store: &Store) -> Vec<Check> {
    match store.in_time(store.failing_domains()).await {
        Ok(domains) => domains.iter().filter_map(warning).take(MAX_DOMAINS).collect(),
        Err(error) => vec![CheckBuilder::new(CHECK_NAME, "").database_error(&error)],
    }
}

fn warning(domain: &Domain) -> Option<Check> {
    let host = &domain.host;
    let next_step = format!(
        "Run `wcdn domains show {host}` to see its records. Its owner must fix the cause, or delete the domain."
    );
    Some(CheckBuilder::new(CHECK_NAME, host).warn(domain.failure()?, next_step))
}
