//! Lists the custom domains of sites and vaults that are failing.

use wcdn_proto::pb::admin::v1::Check;
use wcdn_store::{Store, domains::model::Domain};

use super::check::CheckBuilder;

const CHECK_NAME: &str = "custom-domain";

/// Domains listed in one run.
const MAX_DOMAINS: usize = 100;

/// Returns a warning for each such domain.
pub(super) async fn check(store: &Store) -> Vec<Check> {
    let domains = match store.in_time(store.failing_domains()).await {
        Ok(domains) => domains,
        Err(error) => return vec![CheckBuilder::new(CHECK_NAME, "").database_error(&error)],
    };
    let mut checks: Vec<Check> = domains.iter().take(MAX_DOMAINS).filter_map(warning).collect();
    if domains.len() > MAX_DOMAINS {
        let message = format!("{} domains are failing, and not all are listed", domains.len());
        checks.push(CheckBuilder::new(CHECK_NAME, "").warn(message, "Run `wcdn domains list`."));
    }
    checks
}

fn warning(domain: &Domain) -> Option<Check> {
    let host = &domain.host;
    let next_step = format!(
        "Run `wcdn domains show {host}` to see its records. Its owner must fix the cause, or delete the domain."
    );
    Some(CheckBuilder::new(CHECK_NAME, host).warn(domain.failure()?, next_step))
}
