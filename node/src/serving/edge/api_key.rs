//! Whose API key a request shows: who pays for it where requests are limited by key, who may read a vault, and whose it is counted
//! as.
//!
//! Whoever reads needs no key: one that is unknown, or has ended, is as good as none, and an answer says of
//! neither that it was looked at. The text goes no further than this.

use std::net::IpAddr;

use http::{HeaderMap, header::AUTHORIZATION};
use wcdn_daemon::api_key::{HEADER, shown};
use wcdn_types::{
    KeyId,
    billing::{INTERNAL_READ_HEADER, internal_read_token},
    relay::VIEWER_HEADER,
};

use super::Edge;
use crate::{clients::Account, event_log::keys::KnownKey};

/// The good key that a request shows, and its account where keys are limited. It is looked up once for both.
pub(super) fn of_request(edge: &Edge, headers: &HeaderMap) -> (Option<KeyId>, Option<Account>) {
    let clients = &edge.viewers.clients;
    // Where keys count for nothing, nothing is hashed.
    let counts = clients.limits_keys() || edge.metrics.traffic_counters().is_some();
    // Most requests have neither header, and cost no more than to see that.
    let shows_any = || headers.keys().any(|name| *name == AUTHORIZATION || *name == HEADER);
    let Some(key) = (counts && shows_any()).then(|| known(edge, headers)).flatten() else {
        return (None, None);
    };
    let id = key.id.clone();
    (Some(id), clients.limits_keys().then(|| clients.account_with_key(key)))
}

/// Whether a request shows a key that may turn out to be a good one: a node that was started hears of keys with its first session.
pub(super) fn may_be_told(edge: &Edge, headers: &HeaderMap) -> bool {
    !edge.log.keys.are_told() && shown(headers).is_some()
}

/// The key that a request shows, if it is a good one by the control plane's clock.
pub(super) fn known(edge: &Edge, headers: &HeaderMap) -> Option<KnownKey> {
    edge.log.keys.find(shown(headers)?.as_bytes(), edge.names.clock().now_ms())
}

/// Returns the address of the unsigned S3 client, if a control plane sent the request on behalf of one.
pub(super) fn relayed_viewer(edge: &Edge, headers: &HeaderMap) -> Option<IpAddr> {
    if !is_internal_read(edge, headers) {
        return None;
    }
    headers.get(VIEWER_HEADER)?.to_str().ok()?.parse().ok()
}

/// Returns whether a control plane sent the request for its own use, such as an S3 read that it bills itself.
pub(super) fn is_internal_read(edge: &Edge, headers: &HeaderMap) -> bool {
    // Comparing a request's few header names is cheaper than hashing this one.
    let header = headers.iter().find(|(name, _)| name.as_str() == INTERNAL_READ_HEADER);
    let token = header.and_then(|(_, value)| blake3::Hash::from_hex(value).ok());
    token.is_some_and(|token| {
        edge.names.pepper().is_some_and(|it| internal_read_token(&it) == token)
    })
}
