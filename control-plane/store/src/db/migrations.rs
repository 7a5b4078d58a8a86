//! The schema migrations, in order.
//!
//! The files are listed by hand, because the sqlx macro that finds them compiles both database drivers a second time.

use sqlx::{
    SqlSafeStr as _,
    migrate::{Migration, MigrationType},
};

macro_rules! files {
    ($($name:literal)*) => {
        [$(($name, include_str!(concat!("../../migrations/", $name, ".sql")))),*]
    };
}

const MIGRATION_FILES: &[(&str, &str)] = &files! {
    "0001_start"
    "0002_leases"
    "0003_replicas"
    "0004_health"
    "0005_pins"
    "0006_keys"
    "0007_audit"
    "0008_hooks"
    "0009_audit"
    "0010_hook_bounds"
    "0011_files"
    "0012_backends"
    "0013_imports"
    "0014_members"
    "0015_names"
    "0016_traffic"
    "0017_webhooks"
    "0018_alerts"
    "0019_ipfs"
    "0020_served"
    "0021_traffic_names"
    "0022_channel_makers"
    "0023_key_makers"
    "0024_needs_operator"
    "0025_unconfirmed_purchases"
    "0026_alert_deliveries"
    "0027_node_departures"
    "0028_vault_blobs"
    "0029_tenants"
    "0030_bulk_jobs"
    "0031_expiry"
    "0032_sites"
    "0033_domains"
    "0034_audit_queue"
    "0035_s3"
    "0036_walrus_sites"
    "0037_fair_shares"
    "0038_block_matching"
    "0039_tenant_limits"
    "0040_pending_files"
    "0041_bucket_rules"
    "0042_site_settings"
    "0043_server_side_encryption"
    "0044_protected_sites"
    "0045_renewal_planning"
    "0046_expired_blobs"
    "0047_last_copies"
    "0048_repacking"
    "0049_backups"
    "0050_log_lineage"
    "0051_master_key_problems"
    "0052_revoked_hooks"
    "0053_validators"
    "0054_spool_leases"
    "0055_region_drains"
    "0056_keep_warm"
    "0057_skipped_preloads"
    "0058_split_files"
    "0059_delivery_settings"
    "0060_upload_urls"
    "0061_job_reports"
    "0062_restore_date"
};

/// Returns all migrations, with the version and description parsed from each file name.
pub(crate) fn all() -> impl Iterator<Item = Migration> {
    MIGRATION_FILES.iter().map(|&(name, sql)| {
        let (number, name) = name.split_once('_').expect("a file has a number and a name");
        let number = number.parse().expect("a number comes first");
        let name = name.replace('_', " ").into();
        Migration::new(number, name, MigrationType::Simple, sql.into_sql_str(), false)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_file_is_in_the_list() {
        let folder = concat!(env!("CARGO_MANIFEST_DIR"), "/migrations");
        let mut files: Vec<_> = std::fs::read_dir(folder)
            .unwrap()
            .map(|file| file.unwrap().file_name().into_string().unwrap())
            .collect();
        files.sort();
        let listed: Vec<_> =
            MIGRATION_FILES.iter().map(|(name, _)| format!("{name}.sql")).collect();
        assert_eq!(files, listed);
    }
}
