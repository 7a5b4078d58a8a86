//! What a recovery does with each column of the schema.
//!
//! A column that restricts access or spending must be in the catalog, or bring a snapshot forward. PostgreSQL has no snapshots, so
//! its trigger should also write a notice for the recovery report.

use self::Mark::{Catalog, CatalogWith, SafeToLose, Snapshot, SnapshotWith};

#[derive(Debug, Clone, Copy)]
pub(super) enum Mark {
    /// The catalog has the column, and updating it writes a record.
    Catalog,
    /// The catalog has the column, and this event writes the record. Other updates wait for the next record.
    CatalogWith(&'static str),
    /// Updating the column brings the next snapshot forward.
    Snapshot,
    /// The column matters only together with this event, which brings the next snapshot forward.
    SnapshotWith(&'static str),
    /// A recovery may return an older value, for this reason.
    SafeToLose(&'static str),
}

const LOG: Mark =
    SafeToLose("a restore starts a new log epoch, and clients repeat incomplete purges");
const STATUS: Mark = SafeToLose("running processes report or measure it again");
const HISTORY: Mark = SafeToLose("it describes the past, and grants nothing");
const DERIVED: Mark = SafeToLose("it is computed again from other tables");
const QUEUE: Mark = SafeToLose("a notification is lost or repeated, which grants nothing");
const UPLOAD: Mark = SafeToLose("the client starts its unfinished upload again");
const SUI: Mark = SafeToLose("it is read from Sui again");
const SPENDING: Mark =
    SafeToLose("it is too frequent to capture; at most one period's budget or cap is used again");
const BACKUP: Mark = SafeToLose("the backup job writes it again");
const SPOOL: Mark =
    SafeToLose("a recovery compares the spool with the database, and reports lost uploads");

/// A table, a mark, and the columns that have it. There is no wildcard, so that each new column needs a decision.
#[rustfmt::skip]
pub(super) const MARKS: &[(&str, Mark, &str)] = &[
    // Vaults and files
    ("vaults", Catalog, "revision access link_keys cors public_access lifecycle max_bytes"),
    ("vaults", CatalogWith("UPDATE OF max_bytes ON vaults"),
        "operator_max_bytes checked_max_bytes"),
    ("vaults", CatalogWith("INSERT ON files"),
        "files bytes batch_more_ms batch_last_ms batch_wait_ms"),
    ("vaults", CatalogWith("UPDATE OF lifecycle ON vaults"), "lifecycle_due_ms lifecycle_cursor"),
    ("vaults", CatalogWith("UPDATE OF revision ON vaults"),
        "id name folded owner tags epochs renews batches created_at_ms created_by backend \
         encrypted max_age_s site compress batch_delay_s server_side_encryption repacks \
         keep_warm resize_images allowed_referrers hide_old_versions strict_images \
         automatic_encryption defaults_version"),
    ("members", Catalog, "vault member role until_ms recipient created_at_ms created_by consent"),
    ("invitations", Catalog,
        "id hash vault role until_ms expires_at_ms uses accepted_by recipient created_at_ms \
         created_by"),
    ("vault_secrets", CatalogWith("INSERT ON vault_secrets"),
        "vault number recipient recovery created_at_ms created_by"),
    ("sealed_copies", Catalog, "vault number recipient sealed"),
    ("files", Catalog,
        "id vault name folded tags metadata current latest created_at_ms changed_at_ms \
         trashed_at_ms revision s3_version s3_etag s3_size spelling spelling_of min_modified_s"),
    ("versions", Catalog, "blob media_type etag s3_details from_s3"),
    ("versions", CatalogWith("UPDATE OF revision ON files"),
        "file number created_at_ms created_by served_at_ms key_id wrapped_key master_key_id \
         plain_size plain_digest plain_cid etag_from_upload etag_id etag_has_headers"),
    ("versions", CatalogWith("UPDATE OF blob ON versions"),
        "plain_blob plain_content plain_end_epoch"),
    ("blobs", Catalog, "state content end_epoch vault spool skips_renewal"),
    ("blobs", CatalogWith("UPDATE OF state ON blobs"),
        "id length digest owner media_type epochs batches received_at_ms next_at_ms attempts \
         asked problem publisher object cost_frost certified_at_ms served remote cid \
         needs_operator estimated_cost_frost retained chunk_hashes walrus_length renewal_problem \
         renewal_failed_ms renewal_retry_ms recoverable missing planned_quilt preload_skipped \
         encryption_plan encryption_problem \
         is_split split_of split_offset split_epochs extend_epochs own_epochs is_rejected expiry_check_ms"),
    ("former_patches", CatalogWith("UPDATE OF content ON blobs"), "patch blob"),
    ("blocks", CatalogWith("INSERT ON blocks"),
        "content reason blocked_by blocked_at_ms cid matching_cid match_at_ms"),
    ("pins", CatalogWith("INSERT ON pins"), "content note pinned_by pinned_at_ms"),
    ("tagged", DERIVED, "tag subject"),
    ("api_key_bytes", DERIVED, "name is_gone bytes"),
    ("reserved_names", SafeToLose("applying vault records reserves former names again"),
        "name owner vault operator_max_bytes reserved_at_ms"),
    ("reserved_names_head", DERIVED, "one seq"),
    ("released_names", SafeToLose("its dates matter for only a minute"), "name_key modified_s"),
    ("folder_markers", SafeToLose("markers only make empty folders visible in S3 listings"),
        "vault name spelling body etag s3_details changed_at_ms charged_bytes created_by"),
    ("bulk_jobs", SafeToLose("no receipt has confirmed an unfinished job; finished ones have a record"),
        "id asked_by subject state blobs holder until_ms"),
    // Sites and domains
    ("sites", Catalog, "password_hash previews_only"),
    ("sites", CatalogWith("INSERT ON vaults"), "name"),
    ("sites", Snapshot, "vault owner live force_https"),
    ("sites", SnapshotWith("INSERT ON sites"), "created_at_ms reserved_at_ms"),
    ("sites", SnapshotWith("UPDATE OF live ON sites"), "deploys deployed_at_ms"),
    ("sites", SafeToLose("a new log epoch replaces them"),
        "content_tag fallback_tag min_modified_s"),
    ("sites", SafeToLose("it only selects a redirect"), "primary_domain"),
    ("deploys", Snapshot, "published_at_ms remove_at_ms"),
    ("deploys", DERIVED, "summary cost_frost cost_pending"),
    ("deploys", SnapshotWith("UPDATE OF published_at_ms ON deploys"),
        "id vault number base preview message redirects headers files bytes created_at_ms \
         created_by fallback_until_ms fallback_since_ms charged_bytes instant encrypted \
         has_passwords protected branch branch_label follows overtaken_by overtaken_by_rollback \
         review"),
    ("deploy_files", SnapshotWith("UPDATE OF published_at_ms ON deploys"),
        "deploy path name digest is_asset"),
    ("deploy_files", Snapshot, "purged"),
    ("site_manifests", DERIVED, "id revision sources gzip"),
    ("domains", STATUS, "next_check_at_ms status is_reachable"),
    ("domains", SnapshotWith("INSERT ON domains"), "host vault token created_at_ms serves_vault"),
    ("verified_hosts", Snapshot, "vault"),
    ("verified_hosts", SnapshotWith("DELETE ON domains"), "host"),
    ("verified_hosts", SafeToLose("the certificate is ordered again"),
        "certificate_id certificate sealed_key challenge_token key_authorization"),
    ("removed_hosts", SnapshotWith("DELETE ON domains"), "host vault owner status removed_at_ms"),
    ("acme_accounts", SafeToLose("a new account is registered"), "directory sealed"),
    ("certificate_orders", SafeToLose("the certificate authority enforces its own rate limits"),
        "host at_ms owner"),
    ("walrus_sites", SUI,
        "id name owner version checkpoint is_settled manifest_id files ignored_entries \
         updated_at_ms used_at_ms rejected_version problem bytes expires_at_ms \
         expiry_checked_at_ms"),
    ("walrus_site_manifests", SUI, "id size replaced_at_ms encoded"),
    ("walrus_site_names", SUI,
        "name site dependencies checkpoint expires_at_ms checked_at_ms created_at_ms"),
    ("walrus_site_tombstones", SUI, "id version checkpoint removed_at_ms"),
    ("walrus_epoch", SUI, "one network clock committee"),
    // Credentials and limits
    ("api_keys", Snapshot,
        "hash scopes vaults owners networks per_minute expires_at_ms max_file max_bytes \
         rotate_days ends_unrotated revoked_at_ms"),
    ("api_keys", SnapshotWith("UPDATE OF hash ON api_keys"),
        "edge_hash rotated_at_ms rotate_at_ms revision"),
    ("api_keys", QUEUE, "told_ms"),
    ("api_keys", SnapshotWith("INSERT ON api_keys"),
        "id name created_at_ms created_by holder_id holder"),
    ("people", Snapshot, "offboarded_at_ms"),
    ("people", SafeToLose("the next sign-in adds the person again"),
        "id issuer subject name signed_in_at_ms"),
    ("sessions", SafeToLose("a new log epoch ends all sessions"),
        "id hash key kind address created_at_ms expires_at_ms approved_by conditions"),
    ("used_tokens", SafeToLose("a token's own expiry limits its reuse"), "hash expires_at_ms"),
    ("logins", SafeToLose("an approval needs a session of the current log epoch"),
        "id user_code address client expires_at_ms approved_by is_denied"),
    ("api_key_texts", Snapshot, "until_ms"),
    ("api_key_texts", SnapshotWith("UPDATE OF hash ON api_keys"), "hash key edge_hash"),
    ("api_key_uses", HISTORY, "key used_at_ms address"),
    ("hooks", Snapshot, "created_by expires_at_ms everything networks per_minute"),
    ("hooks", HISTORY, "used_at_ms"),
    ("hooks", SnapshotWith("DELETE ON hooks"), "id name token_hash force created_at_ms"),
    ("revoked_hooks", SnapshotWith("DELETE ON hooks"),
        "id name token_hash everything force created_at_ms created_by used_at_ms networks \
         per_minute kept_until_ms"),
    ("secrets", SafeToLose("it is written once, before the first backup"), "name value"),
    ("upload_urls", SafeToLose("a new log epoch expires all unused URLs"),
        "id key key_hash vault name max_bytes types expires_at_ms file version size media_type \
         metadata"),
    ("tenants", Snapshot, "state"),
    ("tenants", SnapshotWith("INSERT ON tenants"), "name is_implicit created_at_ms created_by"),
    ("tenant_limits", Snapshot,
        "suspended_at_ms operator_cap tenant_cap max_frost_per_day warm_allowance"),
    ("tenant_limits", DERIVED, "cap_percent restriction"),
    ("tenant_limits", SnapshotWith("UPDATE OF suspended_at_ms ON tenant_limits"), "reason"),
    ("tenant_limits", SnapshotWith("UPDATE OF operator_cap ON tenant_limits"),
        "vault owner site inherited_month_ms inherited_bytes"),
    ("spent", SPENDING, "id at_ms frost owner"),
    ("unconfirmed_purchases", SPENDING, "blob publisher attempts frost at_ms"),
    ("traffic", SPENDING, "step subject at_ms name owner figures"),
    ("traffic_news", SPENDING, "id at_ms subject name owner figures"),
    ("traffic_head", SPENDING, "one open_ms packed_ms day_ms"),
    ("traffic_series", SPENDING, "node series number until_ms told_at_ms is_off"),
    // Webhooks and alerts
    ("webhooks", Snapshot, "url events vaults enabled secret created_by"),
    ("webhooks", SnapshotWith("UPDATE OF secret ON webhooks"), "former_until_ms"),
    ("webhooks", SnapshotWith("DELETE ON webhooks"), "id name created_at_ms"),
    ("webhooks", STATUS,
        "enabled_at_ms disabled_reason last_success_at_ms failures failing_since_ms \
         rests_until_ms"),
    ("alert_channels", Snapshot, "kind settings least enabled created_by"),
    ("alert_channels", SnapshotWith("DELETE ON alert_channels"), "name"),
    ("alert_channels", STATUS, "failing_since_ms problem"),
    ("alert_rules", SafeToLose("it only selects which alerts are sent"), "name rule"),
    ("alert_silences", SafeToLose("it only selects which alerts are sent"),
        "id rule subject until_ms reason created_by"),
    ("alerts", STATUS, "id alert ended_at_ms told"),
    ("alert_standings", STATUS, "rule subject standing"),
    ("alert_notices", QUEUE, "channel alert ended queued_at_ms next_at_ms tries"),
    ("alert_deliveries", QUEUE, "channel alert recipient resolved outcome attempts retry_at_ms"),
    ("deliveries", QUEUE,
        "id webhook number kind subject body state created_at_ms next_at_ms tries tried_at_ms \
         took_ms status answer problem"),
    ("outbox", QUEUE, "number kind subject vault owner key body"),
    ("outbox_queue", QUEUE, "id kind subject vault owner key body"),
    ("told", QUEUE, "epoch days vault"),
    // Uploads, imports and renewal
    ("uploads", UPLOAD,
        "id key head metadata spool length received kind parts expires_at_ms writer \
         writer_until_ms file owner sealed_bytes"),
    ("s3_uploads", UPLOAD,
        "id vault name api_key settings created_at_ms expires_at_ms lease lease_until_ms \
         completion"),
    ("s3_parts", UPLOAD, "upload number entry md5 checksum created_at_ms"),
    ("spool", SPOOL, "name start bytes"),
    ("spool_directory", SPOOL, "one id path bytes"),
    ("spool_leases", SPOOL, "name length owner_key expires_at_ms released_at_ms"),
    ("retained_spool", SPOOL, "name"),
    ("imports", Snapshot, "state"),
    ("imports", SafeToLose("an import can be run again, and its files are in the catalog"),
        "id publisher prefix is_dry problem begun_at_ms ended_at_ms key begun_by renews"),
    ("import_files", SafeToLose("an import can be run again, and its files are in the catalog"),
        "import remote vault name media_type bytes content metadata created_at_ms expires_at_ms \
         end_epoch outcome problem"),
    ("imported", SafeToLose("an import can be run again, and its files are in the catalog"),
        "publisher remote file"),
    ("follows", Snapshot, "trusted api_key is_stopped"),
    ("follows", SnapshotWith("INSERT ON follows"), "id vault address revision"),
    ("follows", STATUS, "synced_revision synced_at_ms problem"),
    ("followed_objects", SUI,
        "follow object revision version blob length end_epoch is_certified last_transaction \
         is_owned sender state media_type problem attempts due_ms"),
    ("expiry_counts", DERIVED, "one files_expiring renewals_overdue extend_advice"),
    ("renewal_census", DERIVED, "one taken_at_ms census"),
    ("warm_head", DERIVED, "one feed_id log_epoch seq pruned_seq warms_sites default_allowance"),
    ("warm_vaults", DERIVED,
        "vault owner regions deploys due_ms scan scan_after last_seq used_bytes blob_bytes \
         pending_bytes rejected_bytes"),
    ("warm_files", DERIVED, "vault name state blob length cost seq changed_ms parts"),
    ("warm_blobs", DERIVED, "vault blob size is_quilt measure_at_ms files seq changed_ms"),
    ("expiry_losses", HISTORY, "vault vault_name files last_at_ms"),
    ("observed_price", STATUS, "id frost epochs storage_frost write_frost"),
    ("budget_prices", HISTORY, "owner max_frost unit_frost since_ms"),
    ("features", SafeToLose("each start copies it from the configuration"), "name"),
    // The fleet
    ("cordons", Snapshot, "cause"),
    ("cordons", SnapshotWith("INSERT ON cordons"), "node reason created_by created_at_ms"),
    ("region_drains", Snapshot, "region revision reason drained_by drained_at_ms"),
    ("pool", SafeToLose("origins only supply content, and their health changes too often to capture"),
        "one bytes"),
    ("nodes", STATUS,
        "node region incarnation version edge_url strict epoch seq lost_at_ms lease_ms \
         departed_at_ms forgotten checks_signers"),
    ("unrelated_edges", STATUS, "node region epoch seen_at_ms"),
    ("master_key_claim", STATUS, "one key_id renewed_at_ms"),
    ("master_key_problems", STATUS, "node problem seen_at_ms"),
    ("upload_rejections", STATUS, "one last_at_ms"),
    ("origin_health", STATUS, "kind name url state since_ms reason score probes record"),
    ("origin_probes", STATUS, "kind name place at_ms asked result reason took_us"),
    ("origin_cells", STATUS, "kind name place quarter good bad"),
    ("origin_notes", STATUS, "one revision"),
    ("jobs", STATUS, "name holder fence until_ms"),
    ("job_reports", SafeToLose("each process rewrites its row every 10 seconds"),
        "process report seen_at_ms"),
    ("head", LOG, "one epoch seq lineage warm_seq id_epoch id_seq id_scan_after has_ids"),
    ("frames", LOG, "first_seq last_seq committed_at_ms bytes"),
    ("checkpoint", LOG, "one seq floor_seq adopted_epoch min_modified_s"),
    ("removed", LOG, "slot seq"),
    ("earlier_purges", LOG, "for_epoch epoch seq"),
    ("changes", LOG,
        "id kind epoch first_seq last_seq committed_at_ms ids asked_by token digest spared"),
    ("receipts", LOG, "change_id committed_at_ms bytes complete"),
    ("moved_names", LOG, "id vault name"),
    ("changed_ids", LOG, "id vault"),
    ("file_ids", DERIVED,
        "file version id vault name content created_at_ms is_old was_public is_served encoded"),
    ("blob_provenance",
        SafeToLose("it is inferred again from blobs; the content of a file that is gone is public on Walrus anyway"),
        "id provenance end_epoch"),
    // History and bookkeeping
    ("audit", HISTORY,
        "seq at_ms class action topic outcome key_id key_name address request_id target count \
         detail hash"),
    ("audit_head", HISTORY, "one seq hash floor_seq floor_hash at_ms wanted events"),
    ("audit_queue", HISTORY,
        "id at_ms class action outcome key_id key_name address request_id target count detail"),
    ("audit_writers", HISTORY, "writer number written_at_ms"),
    ("origin_changes", HISTORY, "id at_ms kind name from_state to_state reason"),
    ("traffic_contents", HISTORY, "batch hour region content vault requests bytes"),
    ("traffic_names", HISTORY, "batch hour region content vault requests bytes"),
    ("traffic_vault_contents", HISTORY, "batch hour region content vault requests bytes"),
    ("backup_state", BACKUP,
        "one recipient destination enabled_at_ms attempted_at_ms started_segment saved_segment \
         catalog_at_ms catalog_problem snapshot_at_ms snapshot_epoch snapshot_requested_ms \
         snapshot_problem"),
    ("backup_keys", BACKUP, "name id needed_until_ms is_saved"),
    ("catalog_changes", BACKUP, "kind subject at_ms claimed"),
    ("_sqlx_migrations", SafeToLose("missing migrations run at the next start"),
        "version description installed_on success checksum execution_time"),
];
