//! The versions that are renewed, forecast and reported when they expire.

/// SQL that is true if the vault `v` renews the row `b`. It does not renew an import unless a user has asked for that.
macro_rules! vault_renews_row {
    () => {
        "(v.renews <> 0 AND CASE WHEN b.split_of IS NULL THEN b.skips_renewal \
         ELSE (SELECT w.skips_renewal FROM blobs w WHERE w.id = b.split_of) END = 0)"
    };
}
pub(crate) use vault_renews_row;

/// SQL that is true if the row `b` is an import that a file uses and that is not renewed, so that only its owner decides when it ends.
macro_rules! is_unrenewed_import {
    () => {
        "(CASE WHEN EXISTS (SELECT 1 FROM blobs w WHERE w.id = COALESCE(b.split_of, b.id) \
         AND LENGTH(w.digest) = 0 AND EXISTS (SELECT 1 FROM versions r WHERE r.blob = w.id) \
         AND (w.skips_renewal = 1 OR EXISTS (SELECT 1 FROM vaults v WHERE v.id = w.vault \
         AND v.renews = 0))) THEN 1 ELSE 0 END = 1)"
    };
}
pub(crate) use is_unrenewed_import;

/// SQL for the Sui object from which the row `b` was imported; empty if it is unknown, or if a publisher has stored the row since.
macro_rules! imported_object {
    () => {
        "CASE WHEN LENGTH(b.digest) = 0 AND b.publisher = '' THEN b.object ELSE '' END"
    };
}
pub(crate) use imported_object;

/// SQL that is true if the version `r`, whose row `b` is certified or expired, is the current one of the file `f`, or the one that its
/// name falls back to because no later version is served by ID, or one that a deploy uses. Use it inside `with_states!`.
///
/// For a row that has just expired, a later version that lasted at least as long also counts as served.
///
/// A current version needs no lookup, and the search for another stops at its first stored successor.
macro_rules! is_live_version {
    () => {
        concat!(
"(CASE WHEN r.number = f.current THEN TRUE WHEN ",
$crate::publishing::live_version::is_deployed_version!(),
" THEN TRUE WHEN r.number > f.current THEN FALSE \
         ELSE (SELECT s.number FROM versions s WHERE s.file = f.id AND s.number > r.number AND s.number <= f.current \
         AND (SELECT c.state = {blob.certified} OR (c.state = {blob.expired} AND (c.recoverable = 1 \
         OR (b.state = {blob.expired} AND b.recoverable = 0 AND c.end_epoch >= b.end_epoch))) \
         FROM blobs c WHERE c.id = s.blob) ORDER BY s.number LIMIT 1) IS NULL END)"
)
    };
}
pub(crate) use is_live_version;

/// SQL that is true if a retained deploy uses the version `r` of the file `f`, as in `from_deploy_content!`. After a forced
/// overwrite, that is not the current version.
macro_rules! is_deployed_version {
    () => {
        "EXISTS (SELECT 1 FROM deploy_files d CROSS JOIN deploys p WHERE d.name = f.name \
         AND (b.split_of IS NOT NULL OR d.digest = COALESCE(r.plain_digest, b.digest)) \
         AND p.id = d.deploy AND p.vault = f.vault \
         AND r.number = (SELECT MAX(s.number) FROM versions s CROSS JOIN blobs c \
         WHERE s.file = f.id AND c.id = s.blob AND COALESCE(s.plain_digest, c.digest) = d.digest \
         AND CASE WHEN c.length = 0 THEN 1 WHEN s.key_id IS NULL THEN 1 - p.encrypted \
         ELSE (SELECT w.server_side_encryption FROM vaults w WHERE w.id = f.vault) END = 1))"
    };
}
pub(crate) use is_deployed_version;
