//! The health route of a storage node.

use http::StatusCode;
use serde::Deserialize;

use super::{StorageNode, StorageNodeError, read_limited_body};

/// Size limit of a response body. It lists individual shards only on request.
const MAX_BODY_BYTES: usize = 16 << 10;

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
enum HealthEnvelope {
    Success { data: Health },
}

#[derive(Deserialize)]
struct Health {
    epoch: u32,
}

impl StorageNode {
    /// Requests the epoch that this node is in. A node that is catching up reports an earlier epoch, and the response
    /// carries no proof, so query several nodes before acting on it.
    ///
    /// # Errors
    /// [`StorageNodeError`]. A malformed body is [`StorageNodeError::Refused`] with status 200.
    pub async fn epoch(&self) -> Result<u32, StorageNodeError> {
        let body = self.get_body("/v1/health").await?;
        let epoch = read_limited_body(body, MAX_BODY_BYTES).await.as_deref().and_then(parse_epoch);
        epoch.ok_or(StorageNodeError::Refused { status: StatusCode::OK })
    }
}

fn parse_epoch(body: &[u8]) -> Option<u32> {
    let HealthEnvelope::Success { data } = serde_json::from_slice(body).ok()?;
    Some(data.epoch)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_epoch_is_read_and_other_fields_are_ignored() {
        let health = br#"{"success":{"code":200,"data":{"uptime":{"secs":5,"nanos":0},"epoch":41,"nodeStatus":"Active"}}}"#;
        assert_eq!(parse_epoch(health), Some(41));
        assert_eq!(parse_epoch(br#"{"success":{"code":200,"data":{}}}"#), None);
        assert_eq!(parse_epoch(b"<!doctype html>"), None);
    }
}
