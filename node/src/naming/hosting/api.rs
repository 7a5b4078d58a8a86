//! The control plane calls that site hosting needs.

use std::fmt::Debug;

use bytes::Bytes;
use futures_util::{future::BoxFuture, stream::BoxStream};
use wcdn_types::pb::edge::v1::{
    CheckWalrusSiteRequest, CheckWalrusSiteResponse, FindChallengeRequest, FindChallengeResponse,
    GetCertificatesRequest, GetCertificatesResponse, ListHostsRequest, ListHostsResponse,
    ListRoutesRequest, ListRoutesResponse, SyncManifestsRequest, SyncManifestsResponse,
};

use crate::replication::SyncError;

/// The reason that no control plane completed a call.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(crate) enum CallError {
    /// No session is open.
    #[error("no control plane is connected")]
    NotConnected,
    /// Every connected control plane is too old for the call.
    #[error("the control plane does not support site hosting")]
    Unimplemented,
    /// The call failed or timed out.
    #[error("{0}")]
    Failed(String),
}

impl From<CallError> for SyncError {
    fn from(error: CallError) -> Self {
        match error {
            CallError::NotConnected | CallError::Unimplemented => Self::Unavailable,
            CallError::Failed(message) => Self::Failed(message),
        }
    }
}

/// The pending result of a call.
pub(crate) type CallFuture<'a, T> = BoxFuture<'a, Result<T, CallError>>;

/// The response to `SyncManifests`.
pub(crate) type ManifestStream = BoxStream<'static, Result<SyncManifestsResponse, CallError>>;

/// A client for `HostingService`, `RouteService` and peers' manifests. Every call to a control plane has a timeout.
pub(crate) trait HostingApi: Debug + Send + Sync {
    /// Lists the host names of sites.
    fn list_hosts(&self, request: ListHostsRequest) -> CallFuture<'_, ListHostsResponse>;

    /// Lists the routes of sites.
    fn list_routes(&self, request: ListRoutesRequest) -> CallFuture<'_, ListRoutesResponse>;

    /// Fetches the certificates of custom domains.
    fn get_certificates(
        &self,
        request: GetCertificatesRequest,
    ) -> CallFuture<'_, GetCertificatesResponse>;

    /// Looks up a pending ACME challenge.
    fn find_challenge(
        &self,
        request: FindChallengeRequest,
    ) -> CallFuture<'_, FindChallengeResponse>;

    /// Waits briefly for a session, if none is open.
    fn wait_for_session(&self) -> BoxFuture<'_, ()>;

    /// Requests manifests from the connected control plane with this index. Returns `None` at once if there is none.
    fn sync_manifests(
        &self,
        control_plane: usize,
        request: SyncManifestsRequest,
    ) -> BoxFuture<'_, Option<ManifestStream>>;

    /// Returns whether the region has other edges.
    fn has_peers(&self) -> bool;

    /// Returns an encoded manifest from a peer's disk.
    fn find_manifest_on_peers<'a>(&'a self, id: &'a str) -> BoxFuture<'a, Option<Bytes>>;

    /// Makes the peers that own these manifests download them, and waits without a timeout.
    fn load_on_owners<'a>(&'a self, ids: &'a [String], related: &'a [String]) -> BoxFuture<'a, ()>;

    /// Checks whether a version of a Walrus Site is the latest.
    fn check_walrus_site(
        &self,
        request: CheckWalrusSiteRequest,
    ) -> CallFuture<'_, CheckWalrusSiteResponse>;
}
