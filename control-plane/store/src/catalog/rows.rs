//! The table rows in catalog records. The migrations describe the columns.
//!
//! Field names are part of the catalog format. A field is omitted if it is zero or empty, so a new column must mean "as before" then.

use serde::{Deserialize, Serialize};
use sqlx::any::AnyRow;

use super::column::{Binary, Column, TableRow, Utf8, is_default};
use crate::db::statement::Row;

macro_rules! table_rows {
    ($(struct $Row:ident in $table:literal { $($column:ident: $Type:ty,)* })*) => {
        $(
            #[doc = concat!("A row of the table `", $table, "`.")]
            #[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
            #[serde(default)]
            pub struct $Row {
                $(#[serde(skip_serializing_if = "is_default")] pub $column: $Type,)*
            }

            impl sqlx::FromRow<'_, AnyRow> for $Row {
                fn from_row(row: &AnyRow) -> Result<Self, sqlx::Error> {
                    Ok(Self { $($column: <$Type as Column>::read(row, stringify!($column))?,)* })
                }
            }

            impl TableRow for $Row {
                const TABLE: &'static str = $table;
                const COLUMNS: &'static str = stringify!($($column),*);

                fn bind(&self, row: &mut Row<'_>) {
                    $(row.bind(self.$column.to_stored());)*
                }
            }
        )*

        /// Each table and the columns of its row.
        #[cfg(test)]
        pub(super) const TABLES: &[(&str, &[&str])] = &[$(($table, &[$(stringify!($column)),*])),*];
    };
}

table_rows! {
    struct VaultRow in "vaults" {
        id: String,
        name: String,
        folded: String,
        owner: String,
        tags: String,
        epochs: i64,
        renews: i64,
        batches: i64,
        max_bytes: i64,
        created_at_ms: i64,
        created_by: String,
        revision: i64,
        files: i64,
        bytes: i64,
        backend: String,
        encrypted: i64,
        access: i64,
        max_age_s: i64,
        site: i64,
        link_keys: String,
        operator_max_bytes: i64,
        checked_max_bytes: i64,
        compress: i64,
        batch_delay_s: i64,
        cors: String,
        batch_more_ms: i64,
        batch_last_ms: i64,
        batch_wait_ms: i64,
        public_access: String,
        lifecycle: String,
        lifecycle_due_ms: i64,
        lifecycle_cursor: String,
        server_side_encryption: i64,
        repacks: i64,
        keep_warm: String,
        resize_images: i64,
        allowed_referrers: String,
        hide_old_versions: i64,
        strict_images: i64,
        automatic_encryption: i64,
        defaults_version: i64,
    }

    struct MemberRow in "members" {
        vault: String,
        member: String,
        role: i64,
        until_ms: i64,
        recipient: String,
        created_at_ms: i64,
        created_by: String,
        consent: i64,
    }

    struct InvitationRow in "invitations" {
        id: String,
        hash: Binary,
        vault: String,
        role: i64,
        until_ms: i64,
        expires_at_ms: i64,
        uses: i64,
        accepted_by: String,
        recipient: String,
        created_at_ms: i64,
        created_by: String,
    }

    struct VaultSecretRow in "vault_secrets" {
        vault: String,
        number: i64,
        recipient: String,
        recovery: String,
        created_at_ms: i64,
        created_by: String,
    }

    struct SealedCopyRow in "sealed_copies" {
        vault: String,
        number: i64,
        recipient: String,
        sealed: Binary,
    }

    struct FileRow in "files" {
        id: String,
        vault: String,
        name: Utf8,
        folded: String,
        tags: String,
        metadata: String,
        current: i64,
        latest: i64,
        created_at_ms: i64,
        changed_at_ms: i64,
        trashed_at_ms: i64,
        revision: i64,
        s3_version: i64,
        s3_etag: String,
        s3_size: i64,
        spelling: Option<Utf8>,
        spelling_of: Option<Utf8>,
        min_modified_s: i64,
    }

    struct VersionRow in "versions" {
        file: String,
        number: i64,
        blob: Binary,
        media_type: String,
        created_at_ms: i64,
        created_by: String,
        served_at_ms: i64,
        etag: String,
        s3_details: String,
        from_s3: i64,
        key_id: Option<String>,
        wrapped_key: Option<Binary>,
        master_key_id: Option<String>,
        plain_size: Option<i64>,
        plain_digest: Option<Binary>,
        plain_cid: Option<String>,
        etag_from_upload: i64,
        etag_id: Option<Binary>,
        etag_has_headers: i64,
        plain_blob: Option<Binary>,
        plain_content: Option<Binary>,
        plain_end_epoch: Option<i64>,
    }

    struct BlobRow in "blobs" {
        id: Binary,
        length: i64,
        digest: Binary,
        owner: String,
        media_type: String,
        state: i64,
        spool: String,
        epochs: i64,
        batches: i64,
        received_at_ms: i64,
        next_at_ms: i64,
        attempts: i64,
        asked: String,
        problem: String,
        content: Binary,
        publisher: String,
        object: String,
        end_epoch: i64,
        cost_frost: i64,
        certified_at_ms: i64,
        served: String,
        preload_skipped: String,
        remote: String,
        cid: String,
        needs_operator: i64,
        estimated_cost_frost: i64,
        vault: String,
        retained: String,
        chunk_hashes: Option<Binary>,
        walrus_length: i64,
        renewal_problem: String,
        renewal_failed_ms: i64,
        renewal_retry_ms: i64,
        recoverable: i64,
        missing: i64,
        planned_quilt: String,
        is_split: i64,
        split_of: Option<Binary>,
        split_offset: i64,
        split_epochs: i64,
        extend_epochs: i64,
        own_epochs: Option<i64>,
        is_rejected: i64,
        skips_renewal: i64,
        encryption_plan: Option<String>,
        encryption_problem: String,
        expiry_check_ms: i64,
    }

    struct FormerPatchRow in "former_patches" {
        patch: Binary,
        blob: Binary,
    }

    struct BlockRow in "blocks" {
        content: Binary,
        reason: String,
        blocked_by: String,
        blocked_at_ms: i64,
        cid: String,
        matching_cid: String,
        match_at_ms: i64,
    }

    struct PinRow in "pins" {
        content: Binary,
        note: String,
        pinned_by: String,
        pinned_at_ms: i64,
    }
}
