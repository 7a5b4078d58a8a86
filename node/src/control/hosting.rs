//! The calls of site hosting, over the connections of open sessions.

use std::{sync::Arc, time::Duration};

use prost::Message as _;
use tokio::time::timeout;
use tokio_util::{sync::CancellationToken, task::TaskTracker};
use tonic::{Code, Response, Status};
use wcdn_types::pb::edge::v1::{
    CheckWalrusSiteRequest, CheckWalrusSiteResponse, FindChallengeRequest, FindChallengeResponse,
    GetCertificatesRequest, GetCertificatesResponse, GetManifestRequest, GetManifestResponse,
    ListHostsRequest, ListHostsResponse, ListRoutesRequest, ListRoutesResponse,
    hosting_service_client::HostingServiceClient, route_service_client::RouteServiceClient,
};

use super::{OpenSessions, Transport};
use crate::{
    edge::Edge,
    hosting::{CallError, CallFuture, HostingApi},
    peer::Peers,
};

type HostingClient = HostingServiceClient<Transport>;

/// Time to wait for a session if none is open. A node that has just started has one by then.
pub(super) const SESSION_TIMEOUT: Duration = Duration::from_millis(500);

/// Timeout for a response, and for each page of a manifest.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(10);

/// Maximum size of a host list or a whole manifest in bytes.
const MAX_RESPONSE_BYTES: usize = 256 << 20;

/// Connects the edge's site hosting to the control planes, and keeps its sites up to date until `shutdown`.
pub(crate) fn start(
    edge: &Edge,
    sessions: OpenSessions,
    peers: Option<Peers>,
    tasks: &TaskTracker,
    shutdown: &CancellationToken,
) {
    let (hosting, names) = (Arc::clone(&edge.hosting), Arc::clone(&edge.names));
    hosting.connect(SiteSources { sessions, peers });
    let refreshing = async move {
        tokio::join!(
            hosting.keep_hosts_fresh(names.site_hosts_changed()),
            hosting.replicate_sites(&names)
        )
    };
    tasks.spawn(shutdown.clone().run_until_cancelled_owned(refreshing));
}

#[derive(Debug)]
struct SiteSources {
    sessions: OpenSessions,
    peers: Option<Peers>,
}

impl HostingApi for SiteSources {
    fn list_routes(&self, request: ListRoutesRequest) -> CallFuture<'_, ListRoutesResponse> {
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
            hosting_client,
            request,
            |mut client, request| async move {
                with_timeout(client.list_hosts(request)).await.map(Response::into_inner)
            },
        ))
    }

    fn get_certificates(
        &self,
        request: GetCertificatesRequest,
    ) -> CallFuture<'_, GetCertificatesResponse> {
        Box::pin(call_any(
            &self.sessions,
            hosting_client,
            request,
            |mut client, request| async move {
                with_timeout(client.get_certificates(request)).await.map(Response::into_inner)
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

    fn get_manifest(&self, request: GetManifestRequest) -> CallFuture<'_, GetManifestResponse> {
        Box::pin(async move {
            let result =
                call_any(&self.sessions, hosting_client, request.clone(), read_manifest).await;
            match (result, &self.peers) {
                (Err(error), Some(peers)) => peers.find_manifest(&request).await.ok_or(error),
                (result, _) => result,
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

fn hosting_client(transport: Transport) -> HostingClient {
    HostingClient::new(transport).max_decoding_message_size(MAX_RESPONSE_BYTES)
}

pub(super) fn route_client(transport: Transport) -> RouteServiceClient<Transport> {
    RouteServiceClient::new(transport).max_decoding_message_size(MAX_RESPONSE_BYTES)
}

/// Tries each connected control plane in order of preference, and returns the first success.
async fn call_any<C, R: Clone, T, F: Future<Output = Result<T, Status>>>(
    sessions: &OpenSessions,
    client: fn(Transport) -> C,
    request: R,
    call: impl Fn(C, R) -> F,
) -> Result<T, CallError> {
    let mut error = CallError::NotConnected;
    let transports = timeout(SESSION_TIMEOUT, sessions.transports()).await.unwrap_or_default();
    for (_, transport) in transports {
        match call(client(transport), request.clone()).await {
            Ok(response) => return Ok(response),
            Err(status) if status.code() != Code::Unimplemented => {
                let (code, message) = (status.code(), status.message());
                error = CallError::Failed(format!("the call failed with {code:?}: {message}"));
            }
            Err(_) if error == CallError::NotConnected => error = CallError::Unimplemented,
            Err(_) => {}
        }
    }
    Err(error)
}

async fn read_manifest(
    mut client: HostingClient,
    request: GetManifestRequest,
) -> Result<GetManifestResponse, Status> {
    let mut pages = with_timeout(client.get_manifest(request)).await?.into_inner();
    let mut manifest = with_timeout(pages.message()).await?.unwrap_or_default();
    let mut bytes = manifest.encoded_len();
    while let Some(page) = with_timeout(pages.message()).await? {
        bytes += page.encoded_len();
        if bytes > MAX_RESPONSE_BYTES {
            return Err(Status::resource_exhausted("the manifest is too large"));
        }
        manifest.files.extend(page.files);
        if let (Some(site), Some(page)) = (&mut manifest.walrus_site, page.walrus_site) {
            site.resources.extend(page.resources);
        }
    }
    Ok(manifest)
}

async fn with_timeout<T>(call: impl Future<Output = Result<T, Status>>) -> Result<T, Status> {
    let timed_out = |_| Status::deadline_exceeded("the control plane did not respond in time");
    timeout(RESPONSE_TIMEOUT, call).await.map_err(timed_out)?
}
