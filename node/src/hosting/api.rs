//! The control plane calls that site hosting needs.

use std::fmt::Debug;

use futures_util::future::BoxFuture;
use wcdn_types::pb::edge::v1::{
    CheckWalrusSiteRequest, CheckWalrusSiteResponse, FindChallengeRequest, FindChallengeResponse,
    GetCertificatesRequest, GetCertificatesResponse, GetManifestRequest, GetManifestResponse,
    ListHostsRequest, ListHostsResponse, ListRoutesRequest, ListRoutesResponse,
};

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

/// The pending result of a call.
pub(crate) type CallFuture<'a, T> = BoxFuture<'a, Result<T, CallError>>;

/// A client for `HostingService` and `RouteService`. Every call has a timeout.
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

    /// Fetches a manifest, with all pages merged into one. Falls back to peers.
    fn get_manifest(&self, request: GetManifestRequest) -> CallFuture<'_, GetManifestResponse>;

    /// Checks whether a version of a Walrus Site is the latest.
    fn check_walrus_site(
        &self,
        request: CheckWalrusSiteRequest,
    ) -> CallFuture<'_, CheckWalrusSiteResponse>;
}
