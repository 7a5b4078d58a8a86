//! The recovery file after a restore. A backup may name one that has since been replaced, because it was lost or exposed.

use std::path::Path;

use sqlx::{Connection as _, SqliteConnection};

use super::{compare::attach_and_check_lineage, sqlite};
use crate::{Store, StoreError, backups::KeyFingerprint, number};

/// A database's record of its recovery file.
struct Registration {
    recipient: String,
    saved_keys: Vec<KeyFingerprint>,
    /// Each key that backups need, and until when.
    needed_keys: Vec<(KeyFingerprint, u64)>,
}

/// Gives `restored` the recovery file of the existing database. Returns a notice if the backup names a different or unconfirmed one.
pub(super) async fn carry_over(
    existing: &Path,
    restored: &Store,
) -> Result<Option<String>, StoreError> {
    let in_backup = restored.backup_state().await?.recipient;
    // A missing or damaged database must not prevent a restore.
    let Ok(Some(current)) = read_existing(existing, restored.location.file()?).await else {
        return Ok(in_backup.map(|recipient| {
            format!(
                "Automatic backups will use the recovery file with the public key \
                 {recipient:?}. If it was lost or exposed, \
                 run `recovery-file FILE --replace` before you start the control plane."
            )
        }));
    };
    restored.record_recovery_file(&current.recipient, &current.saved_keys).await?;
    for (key, until_ms) in current.needed_keys {
        restored.record_needed_keys(&[key], until_ms).await?;
    }
    let kept = current.recipient;
    Ok(in_backup.filter(|recipient| *recipient != kept).map(|recipient| {
        format!(
            "Automatic backups keep using the recovery file with the public key {kept:?}, \
             not the backup's {recipient:?}."
        )
    }))
}

async fn read_existing(
    existing: &Path,
    restored: &Path,
) -> Result<Option<Registration>, StoreError> {
    let mut connection = sqlite::inspect(existing).await?;
    let registration = read_registration(&mut connection, restored).await;
    connection.close().await?;
    registration
}

async fn read_registration(
    connection: &mut SqliteConnection,
    restored: &Path,
) -> Result<Option<Registration>, StoreError> {
    if !attach_and_check_lineage(connection, restored).await? {
        return Ok(None);
    }
    let select =
        sqlx::query_scalar("SELECT recipient FROM main.backup_state WHERE recipient <> ''");
    let recipient: Option<String> = select.fetch_optional(&mut *connection).await?;
    let Some(recipient) = recipient else { return Ok(None) };
    let select = sqlx::query_as("SELECT name, id, needed_until_ms, is_saved FROM main.backup_keys");
    let rows: Vec<(String, String, i64, i64)> = select.fetch_all(connection).await?;
    let mut saved_keys = Vec::new();
    let mut needed_keys = Vec::new();
    for (name, id, until_ms, is_saved) in rows {
        let key = KeyFingerprint { name, id };
        if is_saved != 0 {
            saved_keys.push(key.clone());
        }
        if until_ms > 0 {
            needed_keys.push((key, number(until_ms)));
        }
    }
    Ok(Some(Registration { recipient, saved_keys, needed_keys }))
}
