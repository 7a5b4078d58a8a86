//! The versions that are renewed, forecast and reported when they expire.

/// SQL that is true if the version `r`, whose row `b` is certified or expired, is the current one of the file `f`, or the one that its
/// name falls back to because no later version is served by ID. Use it inside `with_states!`.
///
/// For a row that has just expired, a later version that lasted at least as long also counts as served.
///
/// A current version needs no lookup, and the search for another stops at its first stored successor.
macro_rules! is_live_version {
    () => {
        "(CASE WHEN r.number >= f.current THEN r.number = f.current \
         ELSE (SELECT s.number FROM versions s WHERE s.file = f.id AND s.number > r.number AND s.number <= f.current \
         AND (SELECT c.state = {blob.certified} OR (c.state = {blob.expired} AND (c.recoverable = 1 \
         OR (b.state = {blob.expired} AND b.recoverable = 0 AND c.end_epoch >= b.end_epoch))) \
         FROM blobs c WHERE c.id = s.blob) ORDER BY s.number LIMIT 1) IS NULL END)"
    };
}
pub(crate) use is_live_version;
