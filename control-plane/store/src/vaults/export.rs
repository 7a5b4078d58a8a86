//! Reading a vault as catalog records for its owner. Only the columns that a tenant may see are copied.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::json;

use super::{
    defaults::DEFAULTS_VERSION,
    model::{Vault, VaultAccessPolicy, VaultId, VaultSettings},
};
use crate::{
    Store, StoreError,
    catalog::{
        column::{Binary, TableRow as _},
        read::read_parts,
        record::{FileRecord, VaultRecord, VersionRecord},
        rows::{BlobRow, FileRow, SealedCopyRow, VaultRow, VaultSecretRow, VersionRow},
    },
    db::{row::from_row, statement::Statement},
    number,
    s3::details::StoredDetails,
    settings::{Carrier, Setting, Settings as _},
    sql,
    validate::InvalidField,
};

/// Maximum number of versions of one file in an export, and of all files in one import request.
pub const MAX_VERSIONS: usize = 50;

/// Maximum number of parts of one file's versions in an export, and of all files in one import request.
pub const MAX_PARTS: usize = 1_024;

/// The format of an export with end-to-end encryption. A reader of format 1 would import its ciphertext as plain files.
pub const END_TO_END_FORMAT: u32 = 2;

/// A file with its current and its latest versions. Their keys are still wrapped with the master key.
pub struct ExportedFile {
    pub record: FileRecord,
    /// Whether the file has more than [`MAX_VERSIONS`] versions.
    pub has_more_versions: bool,
}

/// The entries of a vault that an export does not include.
pub struct UnexportedCounts {
    pub trashed_files: u64,
    pub folder_markers: u64,
}

from_row! {
    struct Row {
        number: i64,
        media_type: String,
        created_at_ms: i64,
        etag: String,
        s3_details: String,
        key_id: Option<String>,
        wrapped_key: Option<Vec<u8>>,
        plain_size: Option<i64>,
        plain_digest: Option<Vec<u8>>,
        plain_cid: Option<String>,
        length: i64,
        state: i64,
        content: Vec<u8>,
        end_epoch: i64,
        blob: Vec<u8>,
        is_split: i64,
    }
}

impl Vault {
    /// Returns the settings that another deployment can use.
    pub fn to_export_record(&self) -> VaultRecord {
        let cells = self.settings.cells().into_iter();
        let exported = cells.filter(|(it, _)| it.is_carried_by(Carrier::Exports));
        let columns = BTreeMap::from_iter(exported.map(|(it, cell)| (it.column, cell)));
        let row = serde_json::from_value(json!(columns)).expect("a row has every setting's column");
        // The revision tells an import that an omitted `repacks` means "off".
        let settings = VaultRow {
            name: self.name.clone(),
            revision: sql(self.revision),
            defaults_version: DEFAULTS_VERSION,
            ..row
        };
        VaultRecord { settings, ..VaultRecord::default() }
    }
}

impl VaultSettings {
    /// Returns the validated settings for a new, private vault that receives an exported one. The caller sets the owner.
    pub fn from_export(source: &VaultRow) -> Result<Self, InvalidField> {
        let mut columns = json!(source);
        let mut settings = Self::default();
        for Setting { declaration, mut value } in settings.declare() {
            // A row omits the columns that are zero or empty.
            if declaration.is_carried_by(Carrier::Exports)
                && let Ok(cell) = serde_json::from_value(columns[declaration.column].take())
            {
                value.set(cell);
            }
        }
        settings.access = VaultAccessPolicy::Private;
        settings.adopt_defaults(source.defaults_version);
        // Older exports have neither a revision nor this setting.
        let repacks = (source.revision != 0).then_some(settings.repacks);
        settings.for_new_vault(repacks)
    }
}

impl Store {
    /// Reads a vault's settings and its end-to-end keys, oldest first. Each private key is sealed to the recovery code.
    pub async fn vault_to_export(&self, vault: &Vault) -> Result<VaultRecord, StoreError> {
        let mut record = vault.to_export_record();
        // A vault that is read from a backup has not been upgraded.
        let select = sqlx::query_scalar("SELECT defaults_version FROM vaults WHERE id = $1");
        let version = select.bind(vault.id.as_str()).fetch_optional(&self.readers).await?;
        record.settings.defaults_version = version.unwrap_or(DEFAULTS_VERSION);
        let mut recovery_keys = BTreeSet::new();
        for (secret, _) in self.secrets_for_recipient(&vault.id, "").await?.all.into_iter().rev() {
            recovery_keys.insert(secret.recovery.clone());
            record.secrets.push(VaultSecretRow {
                number: secret.number.into(),
                recipient: secret.recipient,
                recovery: secret.recovery,
                ..VaultSecretRow::default()
            });
        }
        for recovery in recovery_keys {
            for (secret, sealed) in self.secrets_for_recipient(&vault.id, &recovery).await?.all {
                record.sealed_copies.extend(sealed.map(|sealed| SealedCopyRow {
                    number: secret.number.into(),
                    recipient: recovery.clone(),
                    sealed: Binary(sealed),
                    ..SealedCopyRow::default()
                }));
            }
        }
        Ok(record)
    }

    /// Reads the first file outside the trash whose name sorts after `after`.
    pub async fn next_file_to_export(
        &self,
        vault: &VaultId,
        after: &[u8],
    ) -> Result<Option<ExportedFile>, StoreError> {
        let mut tx = self.begin_index_scan_snapshot().await?;
        let mut next = Statement::new(&tx, "SELECT ");
        next.push(FileRow::COLUMNS).push(" FROM files WHERE trashed_at_ms = 0 AND vault = ");
        next.bind(vault.as_str()).push(" AND name > ").bind(after).push(" ORDER BY name LIMIT 1");
        let Some(file) = next.build_as::<FileRow>().fetch_optional(&mut *tx).await? else {
            return Ok(None);
        };
        let mut rows: Vec<Row> = sqlx::query_as(
            "SELECT r.number, r.media_type, r.created_at_ms, r.etag, r.s3_details, r.key_id, \
             r.wrapped_key, r.plain_size, r.plain_digest, r.plain_cid, b.length, b.state, \
             b.content, b.end_epoch, r.blob, b.is_split FROM versions r CROSS JOIN blobs b \
             WHERE r.file = $1 AND b.id = r.blob \
             ORDER BY CASE WHEN r.number = $2 THEN 0 ELSE 1 END, r.number DESC LIMIT $3",
        )
        .bind(&file.id)
        .bind(file.current)
        .bind(sql(MAX_VERSIONS as u64 + 1))
        .fetch_all(&mut *tx)
        .await?;
        let split = rows.iter().filter(|row| row.is_split != 0);
        let split = Vec::from_iter(split.map(|row| row.blob.clone()));
        let parts = read_parts(&mut tx, &split).await?;
        tx.rollback().await?;
        let has_more_versions = rows.len() > MAX_VERSIONS;
        rows.truncate(MAX_VERSIONS);
        rows.sort_by_key(|row| row.number);
        let versions = rows
            .into_iter()
            .map(|row| row.into_record(&file.name.0, &parts))
            .collect::<Result<_, _>>()?;
        let has_spelling = file.spelling_of.as_ref() == Some(&file.name);
        let entry = FileRow {
            name: file.name,
            tags: file.tags,
            metadata: file.metadata,
            current: file.current,
            created_at_ms: file.created_at_ms,
            changed_at_ms: file.changed_at_ms,
            spelling: file.spelling.filter(|_| has_spelling),
            ..FileRow::default()
        };
        Ok(Some(ExportedFile { record: FileRecord { entry, versions }, has_more_versions }))
    }

    /// Counts the entries that [`Self::next_file_to_export`] never returns.
    pub async fn count_unexported(&self, vault: &VaultId) -> Result<UnexportedCounts, StoreError> {
        let (trashed, markers): (i64, i64) = sqlx::query_as(
            "SELECT (SELECT COUNT(*) FROM files WHERE vault = $1 AND trashed_at_ms > 0), \
             (SELECT COUNT(*) FROM folder_markers WHERE vault = $1)",
        )
        .bind(vault.as_str())
        .fetch_one(&self.readers)
        .await?;
        Ok(UnexportedCounts { trashed_files: number(trashed), folder_markers: number(markers) })
    }
}

impl Row {
    fn into_record(
        self,
        name: &str,
        parts: &BTreeMap<Binary, Vec<BlobRow>>,
    ) -> Result<VersionRecord, StoreError> {
        let s3_details = StoredDetails::for_export(&self.s3_details, &self.media_type, name)?;
        let version = VersionRow {
            number: self.number,
            media_type: self.media_type,
            created_at_ms: self.created_at_ms,
            etag: self.etag,
            s3_details,
            key_id: self.key_id,
            wrapped_key: self.wrapped_key.map(Binary),
            plain_size: self.plain_size,
            plain_digest: self.plain_digest.map(Binary),
            plain_cid: self.plain_cid,
            ..VersionRow::default()
        };
        let blob = BlobRow {
            length: self.length,
            state: self.state,
            content: Binary(self.content),
            end_epoch: self.end_epoch,
            ..BlobRow::default()
        };
        let parts = parts.get(&Binary(self.blob)).into_iter().flatten().map(|part| BlobRow {
            length: part.length,
            content: part.content.clone(),
            end_epoch: part.end_epoch,
            ..BlobRow::default()
        });
        Ok(VersionRecord { version, blob, former_patches: Vec::new(), parts: parts.collect() })
    }
}
