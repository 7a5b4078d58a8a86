//! The rule that no plain text of an encrypted vault is sent to a publisher or to Tusky.

use super::blob_key::BlobKey;
use crate::{
    StoreError, Tx,
    db::{statement::Statement, states::with_states},
};

/// SQL that is true if the row `b` is not on Walrus, and is the plain text of a version in a vault with server-side encryption. An
/// empty file has nothing to hide, except its name from Tusky. Use it inside `with_states!`.
macro_rules! needs_encryption {
    () => {
        "(b.state <> {blob.certified} AND COALESCE((SELECT MAX(CASE WHEN r.key_id IS NULL THEN \
         (SELECT v.server_side_encryption FROM vaults v \
         WHERE v.id = (SELECT f.vault FROM files f WHERE f.id = r.file) \
         AND (b.length > 0 OR v.backend <> '')) END) FROM versions r WHERE r.blob = b.id), 0) = 1)"
    };
}
pub(super) use needs_encryption;

/// SQL that is true if the vault with this alias keeps its files secret. A public vault does not, even with encryption: the IDs of
/// its plain files may have been published.
macro_rules! is_secret_vault {
    ($vault:literal) => {
        concat!($vault, ".access > {access.public} AND ", $vault, ".server_side_encryption = 1")
    };
}
pub(crate) use is_secret_vault;

/// SQL that is true if a renewal must encrypt the row `b`, or the file that it is a part of: it was uploaded in plain text, and only
/// secret vaults use it. Tusky renews its own files. Use it inside `with_states!`.
///
/// An import, which has no digest, keeps its ID: others may depend on it, and its renewal was requested. An alert reports it instead.
macro_rules! is_private_plain {
    () => {
        concat!(
            "(LENGTH(b.digest) > 0 AND b.length > 0 AND b.skips_renewal = 0 \
             AND COALESCE((SELECT MIN(CASE WHEN s.key_id IS NULL THEN (SELECT COUNT(*) FROM vaults u \
             WHERE u.id = (SELECT g.vault FROM files g WHERE g.id = s.file) AND u.backend = '' AND ",
            $crate::publishing::plain_text::is_secret_vault!("u"),
            ") ELSE 0 END) FROM versions s WHERE s.blob = COALESCE(b.split_of, b.id)), 0) = 1)"
        )
    };
}
pub(crate) use is_private_plain;

/// Returns whether any of these rows must be encrypted before it is sent.
pub(super) async fn any_needs_encryption(
    tx: &mut Tx,
    keys: &[BlobKey],
) -> Result<bool, StoreError> {
    let mut select = Statement::new(
        tx,
        with_states!(concat!(
            "SELECT b.id FROM blobs b WHERE ",
            needs_encryption!(),
            " AND b.id IN "
        )),
    );
    select.list(keys.iter().map(|key| key.to_vec()));
    Ok(!select.build_scalar::<Vec<u8>>().fetch_all(&mut **tx).await?.is_empty())
}
