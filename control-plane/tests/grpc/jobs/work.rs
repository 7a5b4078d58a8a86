//! Work for jobs that are otherwise idle.

use aws_lc_rs::{digest, hmac};
use bytes::Bytes;
use data_encoding::HEXLOWER;
use http_body_util::{BodyExt as _, Full};
use hyper_util::{client::legacy::Client, rt::TokioExecutor};
use serde_json::json;
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use tonic::Streaming;
use wcdn_proto::pb::{
    admin::v1::{
        AlertChannel, BlockRequest, ChannelKind, CreateVaultRequest, GetCallerRequest,
        GetS3CredentialsRequest, SendEventRequest, SetChannelRequest, Severity,
        admin_service_client::AdminServiceClient, alert_service_client::AlertServiceClient,
        key_service_client::KeyServiceClient, vault_service_client::VaultServiceClient,
        webhook_service_client::WebhookServiceClient,
    },
    edge::v1::{
        Live, Register, Report, SessionRequest, SessionResponse, session_request::Kind as Up,
        session_response::Kind as Down,
    },
};

use super::deployment::Deployment;
use crate::stage::{blob, next, register};

/// Both directions of an edge's session.
type Session = (mpsc::Sender<SessionRequest>, Streaming<SessionResponse>);

#[derive(Debug, Clone, Copy)]
pub(super) enum Work {
    None,
    /// Rows that would otherwise take hours, or another server, to appear.
    Sql(&'static str),
    SavedEpoch,
    AlertChannel,
    Block,
    CustomEvent,
    NewEdge,
    NewVault,
    S3Upload,
    S3Download,
}

impl Work {
    /// Does the work once. Returns the edge that must stay connected, if there is one.
    pub(super) async fn run(self, deployment: &Deployment) -> Option<Session> {
        let Deployment { stage, surroundings, .. } = deployment;
        let channel = deployment.channel.clone();
        match self {
            Self::None => {}
            Self::Sql(statement) => surroundings.execute(statement).await,
            Self::SavedEpoch => save_epoch(deployment).await,
            Self::AlertChannel => {
                let alert_channel = AlertChannel {
                    name: "pager".into(),
                    kind: ChannelKind::Webhook.into(),
                    settings: [("url".into(), format!("http://{}", surroundings.unavailable))]
                        .into(),
                    least: Severity::Critical.into(),
                    ..AlertChannel::default()
                };
                let request = stage
                    .keyed(SetChannelRequest { channel: Some(alert_channel), precondition: None });
                AlertServiceClient::new(channel).set_channel(request).await.unwrap();
            }
            Self::Block => {
                let request = BlockRequest {
                    ids: vec![blob(1)],
                    reason: "test".into(),
                    ..Default::default()
                };
                AdminServiceClient::new(channel).block(stage.keyed(request)).await.unwrap();
            }
            Self::CustomEvent => {
                let event = SendEventRequest {
                    name: "test".into(),
                    data: "{}".into(),
                    vault: String::new(),
                };
                // The request fails together with the job.
                drop(WebhookServiceClient::new(channel).send_event(stage.keyed(event)).await);
            }
            Self::NewEdge => return Some(start_edge(deployment).await),
            Self::NewVault => {
                create_vault(deployment, format!("vault-{}", rand::random::<u64>())).await
            }
            Self::S3Upload => {
                create_vault(deployment, "bucket".into()).await;
                send_s3(deployment, "PUT", "content").await;
            }
            Self::S3Download => send_s3(deployment, "GET", "").await,
        }
        None
    }
}

/// Saves an epoch, which a control plane adopts while its full node is down.
async fn save_epoch(deployment: &Deployment) {
    let network = deployment.stage.config.walrus.staking_object.unwrap();
    let now_ms = wcdn_store::now_ms();
    let day_ms = 86_400_000;
    let clock = json!({
        "epoch": 7, "ends_at_ms": now_ms + day_ms, "epoch_ms": day_ms,
        "confirmed_epoch": 7, "confirmed_at_ms": now_ms,
    });
    let insert = format!("INSERT INTO walrus_epoch VALUES (1, '{network}', '{clock}', x'')");
    deployment.surroundings.execute(&insert).await;
}

/// Connects an edge that has just started.
async fn start_edge(deployment: &Deployment) -> Session {
    let registration = Register {
        incarnation: wcdn_store::now_ms(),
        edge_url: format!("http://{}", deployment.surroundings.unavailable),
        lease_ms: 60_000,
        ..register("a", None)
    };
    let (up, requests) = mpsc::channel(2);
    up.send(SessionRequest { kind: Some(Up::Register(registration)) }).await.unwrap();
    let request = deployment.stage.as_edge(ReceiverStream::new(requests));
    let mut down = deployment.stage.edge.clone().session(request).await.unwrap().into_inner();
    let Some(Down::Welcome(welcome)) = next(&mut down).await.unwrap().kind else {
        panic!("the first message is not a welcome")
    };
    let live = Some(Live { uptime_s: 1, ..Live::default() });
    let report = Report { applied: welcome.head, live, ..Report::default() };
    up.send(SessionRequest { kind: Some(Up::Report(report)) }).await.unwrap();
    (up, down)
}

async fn create_vault(deployment: &Deployment, name: String) {
    let request = CreateVaultRequest { name, ..CreateVaultRequest::default() };
    let mut vaults = VaultServiceClient::new(deployment.channel.clone());
    vaults.create_vault(deployment.stage.keyed(request)).await.unwrap();
}

/// Sends a presigned request for the only object, and reads the response.
async fn send_s3(deployment: &Deployment, method: &str, body: &'static str) {
    let stage = &deployment.stage;
    let mut keys = KeyServiceClient::new(deployment.channel.clone());
    let caller = keys.get_caller(stage.keyed(GetCallerRequest {})).await.unwrap().into_inner();
    let id = caller.key.unwrap().id;
    let request = stage.keyed(GetS3CredentialsRequest { key: id.clone(), host: String::new() });
    let secret = keys.get_s3_credentials(request).await.unwrap().into_inner().secret_access_key;

    let path = "/bucket/file";
    let host = stage.plane.s3_addr().unwrap();
    let now = jiff::Timestamp::now();
    let time = now.strftime("%Y%m%dT%H%M%SZ");
    let scope = now.strftime("%Y%m%d/auto/s3/aws4_request").to_string();
    let query = format!(
        "X-Amz-Algorithm=AWS4-HMAC-SHA256&X-Amz-Credential={id}/{scope}&X-Amz-Date={time}\
         &X-Amz-Expires=600&X-Amz-SignedHeaders=host"
    )
    .replace('/', "%2F");
    let canonical = format!("{method}\n{path}\n{query}\nhost:{host}\n\nhost\nUNSIGNED-PAYLOAD");
    let digest = HEXLOWER.encode(digest::digest(&digest::SHA256, canonical.as_bytes()).as_ref());
    let text = format!("AWS4-HMAC-SHA256\n{time}\n{scope}\n{digest}");
    let mut signature = format!("AWS4{secret}").into_bytes();
    for part in scope.split('/').chain([text.as_str()]) {
        let key = hmac::Key::new(hmac::HMAC_SHA256, &signature);
        signature = hmac::sign(&key, part.as_bytes()).as_ref().to_vec();
    }
    let url =
        format!("http://{host}{path}?{query}&X-Amz-Signature={}", HEXLOWER.encode(&signature));
    let request = http::Request::builder().method(method).uri(url);
    let request = request.body(Full::new(Bytes::from(body))).unwrap();
    let client = Client::builder(TokioExecutor::new()).build_http();
    let (head, body) = client.request(request).await.unwrap().into_parts();
    let body = body.collect().await.unwrap().to_bytes();
    assert_eq!(head.status, 200, "{body:?}");
}
