//! Finding the vaults in which a key's signed URLs, or a signing secret that it read, are still valid.

use std::collections::BTreeMap;

use futures_util::TryStreamExt as _;
use serde_json::Value;
use wcdn_proto::KeyId;

use super::{Impact, ImpactKind};
use crate::{
    Store, StoreError,
    audit::model::AuditAction,
    db::row::from_row,
    signed_urls::model::{
        AUDIT_EXPIRY, AUDIT_SIGNING_KEY, AUDIT_UNATTRIBUTED_EXPIRY, UrlSigningKeys,
    },
};

/// The last condition only saves work: it skips expired URLs, which are most of a busy key's entries.
const ENTRIES: &str = "SELECT DISTINCT v.id, v.name, v.link_keys, a.action, a.detail, \
    CAST(CASE WHEN r.seq > a.seq THEN 1 ELSE 0 END AS BIGINT) AS rotated_since \
    FROM audit a JOIN vaults v ON v.id = a.target || '' \
    LEFT JOIN (SELECT target || '' AS vault, MAX(seq) AS seq FROM audit WHERE action = 'link.rotate' \
    GROUP BY 1) r ON r.vault = v.id \
    WHERE a.action IN ('link.create', 'link.secret') AND a.key_id || '' = $1 \
    AND (SUBSTR(a.detail, 3, 11) <> 'expiresAtMs' OR SUBSTR(a.detail, 16, 13) > $2)";

from_row! {
    struct Row {
        id: String,
        name: String,
        link_keys: String,
        action: String,
        detail: String,
        rotated_since: i64,
    }
}

/// Returns one item for each vault and kind, with the latest expiry.
pub(super) async fn find_valid(
    store: &Store,
    key: &KeyId,
    now_ms: u64,
) -> Result<Vec<Impact>, StoreError> {
    let query = sqlx::query_as::<_, Row>(ENTRIES).bind(key.as_str()).bind(now_ms.to_string());
    let mut rows = query.fetch(&store.readers);
    let mut expiries: BTreeMap<(ImpactKind, String, String), u64> = BTreeMap::new();
    while let Some(row) = rows.try_next().await? {
        for (kind, expiry) in row.grants()?.into_iter().filter(|(_, expiry)| *expiry > now_ms) {
            let latest = expiries.entry((kind, row.name.clone(), row.id.clone())).or_default();
            *latest = expiry.max(*latest);
        }
    }
    let impacts = expiries.into_iter().map(|((kind, name, id), expiry)| Impact {
        expires_at_ms: if expiry == u64::MAX { 0 } else { expiry },
        ..Impact::new(kind, id, name)
    });
    Ok(impacts.collect())
}

impl Row {
    /// Returns the kinds of access that the entry records, each with its latest expiry.
    fn grants(&self) -> Result<Vec<(ImpactKind, u64)>, StoreError> {
        let detail: Value = serde_json::from_str(&self.detail).unwrap_or_default();
        let expiry = self.valid_until_ms(&detail)?;
        if self.action == AuditAction::LINK_SECRET.as_str() {
            return Ok(vec![(ImpactKind::SigningSecret, expiry)]);
        }
        let unattributed = detail[AUDIT_UNATTRIBUTED_EXPIRY].as_u64().unwrap_or(expiry).min(expiry);
        let attributed = if expiry > unattributed { expiry } else { 0 };
        Ok(vec![(ImpactKind::SignedUrls, attributed), (ImpactKind::UnattributedUrls, unattributed)])
    }

    /// Returns when the entry's URLs or secret expire at the latest, or `u64::MAX` if no limit is known.
    fn valid_until_ms(&self, detail: &Value) -> Result<u64, StoreError> {
        let damaged = |()| StoreError::Damaged { what: "URL signing key" };
        let mut keys = self.link_keys.parse::<UrlSigningKeys>().map_err(damaged)?.into_vec();
        keys.retain(|key| match detail[AUDIT_SIGNING_KEY].as_u64() {
            Some(newest) => u64::from(key.number) <= newest,
            // Earlier versions recorded no detail. A later rotation at least rules out the current key, which has no expiry.
            None => self.rotated_since == 0 || key.until_ms > 0,
        });
        let expiries =
            keys.iter().map(|key| if key.until_ms == 0 { u64::MAX } else { key.until_ms });
        let key_expiry = expiries.max().unwrap_or(0);
        Ok(key_expiry.min(detail[AUDIT_EXPIRY].as_u64().unwrap_or(u64::MAX)))
    }
}
