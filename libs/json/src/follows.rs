//! JSON types for a vault that follows a Sui address.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use wcdn_proto::pb::admin::v1 as admin;

use crate::{some, time, word};

/// The address to follow, and changes to the senders that the vault trusts.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct FollowChange {
    /// Sui address: `0x` and 64 hexadecimal digits. It can be omitted if the vault already follows one.
    #[schema(example = "0x7d20dcdb2bca4f508ea9613994683eb4e76e9c4ed371169677c1be02aaf0b58e")]
    address: String,
    /// Senders to trust in addition, as Sui addresses or "anyone". By default, only the followed address is trusted.
    trust: Vec<String>,
    /// Senders to stop trusting. The files that were added for their blobs move to the trash.
    distrust: Vec<String>,
}

/// A vault that follows a Sui address, and its progress.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct Follow {
    /// Name of the vault.
    vault: String,
    address: String,
    /// Senders whose blobs are added, besides the address itself. "anyone" stands for all senders.
    trusted_senders: Vec<String>,
    /// Name of the API key that adds the files.
    followed_by: String,
    /// "scanning" while all blobs are being read, "following" afterwards, or "failing".
    status: String,
    /// Reason why following is failing. Null if it is not.
    problem: Option<String>,
    /// Time when the vault was last known to be in step, to within a minute. Null if never.
    synced_at: Option<String>,
    /// Number of blob objects whose files were added.
    added_blobs: u64,
    /// Number of blob objects that wait to be added or skipped.
    pending_blobs: u64,
    /// Number of blob objects that were skipped, wholly or in part.
    skipped_blobs: u64,
    /// The 10 untrusted senders with the most blobs, in that order.
    untrusted_senders: Vec<UntrustedSender>,
}

/// An address that has sent blobs to the followed one, and is not trusted.
#[derive(Debug, Serialize, ToSchema)]
struct UntrustedSender {
    address: String,
    /// Number of its blob objects that were skipped.
    blobs: u64,
}

/// A blob object whose files are not all in the vault.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct SkippedBlob {
    /// ID of the Sui object.
    sui_object: String,
    blob_id: String,
    /// Size in bytes.
    size: u64,
    /// Sui address that stored or sent the object. Null if unknown.
    sender: Option<String>,
    /// "untrusted_sender", "unknown_sender", "uncertified", "expired", "over_limit", "incomplete" (some names are invalid or
    /// taken), "stored_here" (this deployment stored it) or "pending" (its content could not be read yet).
    reason: String,
    /// Description of the reason.
    message: String,
}

impl FollowChange {
    pub fn into_request(self, vault: String) -> admin::FollowAddressRequest {
        let Self { address, trust, distrust } = self;
        admin::FollowAddressRequest { vault, address, trust, distrust }
    }
}

impl From<admin::Follow> for Follow {
    fn from(follow: admin::Follow) -> Self {
        let status = word(follow.state().as_str_name(), "FOLLOW_STATE_");
        let sender =
            |it: admin::UntrustedSender| UntrustedSender { address: it.address, blobs: it.blobs };
        Self {
            vault: follow.vault,
            address: follow.address,
            trusted_senders: follow.trusted_senders,
            followed_by: follow.followed_by,
            status,
            problem: some(follow.problem),
            synced_at: time(follow.synced_at_ms),
            added_blobs: follow.added_blobs,
            pending_blobs: follow.pending_blobs,
            skipped_blobs: follow.skipped_blobs,
            untrusted_senders: follow.untrusted_senders.into_iter().map(sender).collect(),
        }
    }
}

impl From<admin::SkippedBlob> for SkippedBlob {
    fn from(blob: admin::SkippedBlob) -> Self {
        let reason = word(blob.state().as_str_name(), "FOLLOWED_BLOB_STATE_");
        Self {
            sui_object: blob.sui_object,
            blob_id: blob.blob_id,
            size: blob.size,
            sender: some(blob.sender),
            reason,
            message: blob.message,
        }
    }
}
