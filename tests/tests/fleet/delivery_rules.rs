//! Rules that restrict a public vault or site: allowed referrers and hidden versions.

#[path = "delivery_rules/old_versions.rs"]
mod old_versions;
#[path = "delivery_rules/referrers.rs"]
mod referrers;
