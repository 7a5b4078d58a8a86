//! The calls of site hosting, over the connections of open sessions.

mod manifests;

use std::time::Duration;

use bytes::Bytes;
use futures_util::future::BoxFuture;
use tokio::time::timeout;
use tonic::{Code, Response, Status, codec::CompressionEncoding::Gzip};
use wcdn_types::pb::edge::v1::{
    CheckWalrusSiteRequest, CheckWalrusSiteResponse, FindChallengeRequest, FindChallengeResponse,
    GetCertificatesRequest, GetCertificatesResponse, ListHostsRequest, ListHostsResponse,
    ListRoutesRequest, ListRoutesResponse, SyncManifestsRequest,
    hosting_service_client::HostingServiceClient, route_service_client::RouteServiceClient,
};

use super::{
    OpenSessions, Transport,
    bulk::{BulkTransport, Connections},
};
use crate::{
    hosting::{CallError, CallFuture, HostingApi, ManifestStream},
    peer::Peers,
};

type BulkHostingClient = HostingServiceClient<BulkTransport>;

/// Time to wait for a session if none is open. A node that has just started has one by then.
pub(super) const SESSION_TIMEOUT: Duration = Duration::from_millis(500);

/// Timeout for a response on a session's connection. Bulk connections time out only without progress.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(10);

/// Maximum size of a host list or a whole manifest in bytes.
const MAX_RESPONSE_BYTES: usize = 256 << 20;

/// The control planes and peers from which an edge loads its sites.
#[derive(Debug)]
pub(crate) struct SiteSources {
    pub(crate) sessions: OpenSessions,
    pub(crate) peers: Option<Peers>,
}

impl HostingApi for SiteSources {
    fn list_routes(&self, request: ListRoutesRequest) -> CallFuture<'_, ListRoutesResponse> {
        if request.names.is_empty() {
            return Box::pin(call_any(
                &self.sessions,
                bulk_route_client,
                request,
                |mut client, request| async move {
                    client.list_routes(request).await.map(Response::into_inner)
                },
            ));
        }
        Box::pin(call_any(
            &self.sessions,
            route_client,
            request,
            |mut client, request| async move {
                with_timeout(client.list_routes(request)).await.map(Response::into_inner)
            },
        ))
    }

    fn list_hosts(&self, request: ListHostsRequest) -> CallFuture<'_, ListHostsResponse> {
        Box::pin(call_any(
            &self.sessions,
            bulk_hosting_client,
            request,
            |mut client, request| async move {
                client.list_hosts(request).await.map(Response::into_inner)
            },
        ))
    }

    fn get_certificates(
        &self,
        request: GetCertificatesRequest,
    ) -> CallFuture<'_, GetCertificatesResponse> {
        Box::pin(call_any(
            &self.sessions,
            bulk_hosting_client,
            request,
            |mut client, request| async move {
                client.get_certificates(request).await.map(Response::into_inner)
            },
        ))
    }

    fn find_challenge(
        &self,
        request: FindChallengeRequest,
    ) -> CallFuture<'_, FindChallengeResponse> {
        Box::pin(call_any(
            &self.sessions,
            hosting_client,
            request,
            |mut client, request| async move {
                with_timeout(client.find_challenge(request)).await.map(Response::into_inner)
            },
        ))
    }

    fn wait_for_session(&self) -> BoxFuture<'_, ()> {
        Box::pin(async move { drop(connected(&self.sessions).await) })
    }

    fn sync_manifests(
        &self,
        control_plane: usize,
        request: SyncManifestsRequest,
    ) -> BoxFuture<'_, Option<ManifestStream>> {
        Box::pin(async move {
            if self.sessions.is_empty() {
                return None;
            }
            let (_, connections) =
                connected(&self.sessions).await.into_iter().nth(control_plane)?;
            let client = bulk_hosting_client(&connections);
            Some(manifests::sync(client, request).await)
        })
    }

    fn has_peers(&self) -> bool {
        self.peers.as_ref().is_some_and(Peers::can_share_manifests)
    }

    fn find_manifest_on_peers<'a>(&'a self, id: &'a str) -> BoxFuture<'a, Option<Bytes>> {
        Box::pin(async move { self.peers.as_ref()?.find_manifest(id).await })
    }

    fn load_on_owners<'a>(&'a self, ids: &'a [String], related: &'a [String]) -> BoxFuture<'a, ()> {
        Box::pin(async move {
            if let Some(peers) = &self.peers {
                peers.load_on_owners(ids, related).await;
            }
        })
    }

    fn check_walrus_site(
        &self,
        request: CheckWalrusSiteRequest,
    ) -> CallFuture<'_, CheckWalrusSiteResponse> {
        Box::pin(call_any(
            &self.sessions,
            hosting_client,
            request,
            |mut client, request| async move {
                with_timeout(client.check_walrus_site(request)).await.map(Response::into_inner)
            },
        ))
    }
}

fn hosting_client(connections: &Connections) -> HostingServiceClient<Transport> {
    HostingServiceClient::new(connections.session())
}

fn bulk_hosting_client(connections: &Connections) -> BulkHostingClient {
    BulkHostingClient::new(connections.bulk()).max_decoding_message_size(MAX_RESPONSE_BYTES)
}

fn route_client(connections: &Connections) -> RouteServiceClient<Transport> {
    RouteServiceClient::new(connections.session())
}

fn bulk_route_client(connections: &Connections) -> RouteServiceClient<BulkTransport> {
    let client = RouteServiceClient::new(connections.bulk()).accept_compressed(Gzip);
    client.max_decoding_message_size(MAX_RESPONSE_BYTES)
}

async fn connected(sessions: &OpenSessions) -> Vec<(u64, Connections)> {
    timeout(SESSION_TIMEOUT, sessions.connections()).await.unwrap_or_default()
}

/// Tries each connected control plane in order of preference, and returns the first success.
async fn call_any<C, R: Clone, T, F: Future<Output = Result<T, Status>>>(
    sessions: &OpenSessions,
    client: fn(&Connections) -> C,
    request: R,
    call: impl Fn(C, R) -> F,
) -> Result<T, CallError> {
    let mut error = CallError::NotConnected;
    for (_, connections) in connected(sessions).await {
        match call(client(&connections), request.clone()).await {
            Ok(response) => return Ok(response),
            Err(status) if status.code() != Code::Unimplemented => error = to_call_error(&status),
            Err(_) if error == CallError::NotConnected => error = CallError::Unimplemented,
            Err(_) => {}
        }
    }
    Err(error)
}

fn to_call_error(status: &Status) -> CallError {
    CallError::Failed(format!("the call failed with {:?}: {}", status.code(), status.message()))
}

async fn with_timeout<T>(call: impl Future<Output = Result<T, Status>>) -> Result<T, Status> {
    let timed_out = |_| Status::deadline_exceeded("the control plane did not respond in time");
    timeout(RESPONSE_TIMEOUT, call).await.map_err(timed_out)?
}
