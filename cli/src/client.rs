//! The connection to a control plane: the key in every call, a deadline on every answer, and another
//! one where the first is gone.

mod call;
mod connector;
mod throttle;

use std::{
    ops::{Deref, DerefMut},
    time::Duration,
};

use futures_util::future::LocalBoxFuture;
use tokio::time::{sleep, timeout};
use tonic::{
    Request, Response, Status, Streaming,
    service::{Interceptor, interceptor::InterceptedService},
    transport::Channel,
};
use wcdn_proto::pb::admin::v1::{
    admin_service_client::AdminServiceClient, alert_service_client::AlertServiceClient,
    analytics_service_client::AnalyticsServiceClient, audit_service_client::AuditServiceClient,
    doctor_service_client::DoctorServiceClient, domain_service_client::DomainServiceClient,
    file_service_client::FileServiceClient, follow_service_client::FollowServiceClient,
    hook_service_client::HookServiceClient, import_service_client::ImportServiceClient,
    keep_warm_service_client::KeepWarmServiceClient, key_service_client::KeyServiceClient,
    link_service_client::LinkServiceClient, member_service_client::MemberServiceClient,
    region_service_client::RegionServiceClient, sign_in_service_client::SignInServiceClient,
    site_service_client::SiteServiceClient, team_service_client::TeamServiceClient,
    tenant_service_client::TenantServiceClient, upload_url_service_client::UploadUrlServiceClient,
    vault_service_client::VaultServiceClient, walrus_site_service_client::WalrusSiteServiceClient,
    webhook_service_client::WebhookServiceClient,
};

pub(crate) use self::throttle::RateLimitRetries;
use self::{
    call::{AnyResponse, Call, TypedCall, downcast},
    connector::Connector,
};
use crate::{
    config::{ApiKey, CONNECT_TIMEOUT, Connection, Way},
    failure::Failure,
};

type Keyed = InterceptedService<Channel, Key>;

/// The services, as generated, on one connection. Most calls are of the one that it stands for.
#[derive(Debug, Clone)]
pub(crate) struct Admin {
    service: AdminServiceClient<Keyed>,
    pub(crate) alerts: AlertServiceClient<Keyed>,
    pub(crate) doctor: DoctorServiceClient<Keyed>,
    pub(crate) regions: RegionServiceClient<Keyed>,
    pub(crate) keep_warm: KeepWarmServiceClient<Keyed>,
    pub(crate) keys: KeyServiceClient<Keyed>,
    pub(crate) links: LinkServiceClient<Keyed>,
    pub(crate) upload_urls: UploadUrlServiceClient<Keyed>,
    pub(crate) analytics: AnalyticsServiceClient<Keyed>,
    pub(crate) audit: AuditServiceClient<Keyed>,
    pub(crate) hooks: HookServiceClient<Keyed>,
    pub(crate) webhooks: WebhookServiceClient<Keyed>,
    pub(crate) follows: FollowServiceClient<Keyed>,
    pub(crate) imports: ImportServiceClient<Keyed>,
    pub(crate) vaults: VaultServiceClient<Keyed>,
    pub(crate) members: MemberServiceClient<Keyed>,
    pub(crate) tenants: TenantServiceClient<Keyed>,
    pub(crate) sign_in: SignInServiceClient<Keyed>,
    pub(crate) team: TeamServiceClient<Keyed>,
    pub(crate) sites: SiteServiceClient<Keyed>,
    pub(crate) walrus_sites: WalrusSiteServiceClient<Keyed>,
    pub(crate) domains: DomainServiceClient<Keyed>,
    pub(crate) files: FileServiceClient<Keyed>,
}

/// Bytes of the largest answer: a page of files with all that is said of them.
const MAX_ANSWER: usize = 64 << 20;

impl Admin {
    fn new(channel: Channel, key: ApiKey) -> Self {
        let key = Key(key);
        Self {
            service: AdminServiceClient::with_interceptor(channel.clone(), key.clone()),
            alerts: AlertServiceClient::with_interceptor(channel.clone(), key.clone()),
            doctor: DoctorServiceClient::with_interceptor(channel.clone(), key.clone()),
            regions: RegionServiceClient::with_interceptor(channel.clone(), key.clone()),
            keep_warm: KeepWarmServiceClient::with_interceptor(channel.clone(), key.clone()),
            keys: KeyServiceClient::with_interceptor(channel.clone(), key.clone()),
            upload_urls: UploadUrlServiceClient::with_interceptor(channel.clone(), key.clone()),
            links: LinkServiceClient::with_interceptor(channel.clone(), key.clone()),
            analytics: AnalyticsServiceClient::with_interceptor(channel.clone(), key.clone())
                .max_decoding_message_size(MAX_ANSWER),
            audit: AuditServiceClient::with_interceptor(channel.clone(), key.clone()),
            hooks: HookServiceClient::with_interceptor(channel.clone(), key.clone()),
            webhooks: WebhookServiceClient::with_interceptor(channel.clone(), key.clone())
                .max_decoding_message_size(MAX_ANSWER),
            follows: FollowServiceClient::with_interceptor(channel.clone(), key.clone()),
            imports: ImportServiceClient::with_interceptor(channel.clone(), key.clone())
                .max_decoding_message_size(MAX_ANSWER),
            tenants: TenantServiceClient::with_interceptor(channel.clone(), key.clone())
                .max_decoding_message_size(MAX_ANSWER),
            sign_in: SignInServiceClient::with_interceptor(channel.clone(), key.clone()),
            team: TeamServiceClient::with_interceptor(channel.clone(), key.clone())
                .max_decoding_message_size(MAX_ANSWER),
            members: MemberServiceClient::with_interceptor(channel.clone(), key.clone()),
            vaults: VaultServiceClient::with_interceptor(channel.clone(), key.clone())
                .max_decoding_message_size(MAX_ANSWER),
            sites: SiteServiceClient::with_interceptor(channel.clone(), key.clone())
                .max_decoding_message_size(MAX_ANSWER),
            walrus_sites: WalrusSiteServiceClient::with_interceptor(channel.clone(), key.clone())
                .max_decoding_message_size(MAX_ANSWER),
            domains: DomainServiceClient::with_interceptor(channel.clone(), key.clone())
                .max_decoding_message_size(MAX_ANSWER),
            files: FileServiceClient::with_interceptor(channel, key)
                .max_decoding_message_size(MAX_ANSWER),
        }
    }
}

impl Deref for Admin {
    type Target = AdminServiceClient<Keyed>;

    fn deref(&self) -> &Self::Target {
        &self.service
    }
}

impl DerefMut for Admin {
    fn deref_mut(&mut self) -> &mut Self::Target {
        &mut self.service
    }
}

/// The control planes, and the one that is asked.
#[derive(Debug, Clone)]
pub(crate) struct Client {
    admin: Admin,
    ways: Vec<Way>,
    /// Which of them is asked.
    at: usize,
    key: ApiKey,
    call_timeout: Duration,
}

/// Before something is asked again: a control plane that restarts is back within about a second.
const PAUSE: Duration = Duration::from_millis(500);

/// Puts the API key into a request.
#[derive(Debug, Clone)]
pub(crate) struct Key(ApiKey);

impl Interceptor for Key {
    fn call(&mut self, mut request: Request<()>) -> Result<Request<()>, Status> {
        request.metadata_mut().insert("x-api-key", self.0.header());
        Ok(request)
    }
}

impl Way {
    async fn connect(&self, key: ApiKey) -> Result<Admin, Failure> {
        let Self { endpoint, address } = self;
        let connecting = Box::pin(endpoint.connect_with_connector(Connector::default()));
        // All of it together: looking up the name, too, which no limit of the endpoint covers.
        let Ok(connected) = timeout(CONNECT_TIMEOUT, connecting).await else {
            return Err(Failure::Silent { address: address.clone(), waited: CONNECT_TIMEOUT });
        };
        match connected {
            Ok(channel) => Ok(Admin::new(channel, key)),
            Err(cause) => Err(Failure::Unreachable { address: address.clone(), cause }),
        }
    }
}

impl Client {
    /// Connects to the first control plane that can be reached.
    ///
    /// # Errors
    /// [`Failure::Unreachable`] and [`Failure::Silent`], of the last one.
    pub(crate) async fn connect(connection: Connection) -> Result<Self, Failure> {
        let Connection { ways, key, call_timeout } = connection;
        let (at, admin) = any(&ways, 0, &key).await?;
        Ok(Self { admin, ways, at, key, call_timeout })
    }

    /// A connection of its own to the control plane that is asked, or to the next that can be reached.
    pub(crate) async fn another(&self) -> Result<Self, Failure> {
        self.with_key(self.key.clone()).await
    }

    /// Returns the API key or session token that requests are sent with.
    pub(crate) fn key(&self) -> &ApiKey {
        &self.key
    }

    /// Like [`Self::another`], with another API key.
    pub(crate) async fn with_key(&self, key: ApiKey) -> Result<Self, Failure> {
        let (ways, call_timeout) = (self.ways.clone(), self.call_timeout);
        let (at, admin) = any(&ways, self.at, &key).await?;
        Ok(Self { admin, ways, at, key, call_timeout })
    }

    /// After a connection was lost: waits a moment, then turns to the next control plane that can be
    /// reached. Where there is one only, its connection comes back by itself.
    pub(crate) async fn turn(&mut self) {
        sleep(PAUSE).await;
        if self.ways.len() > 1
            && let Ok((at, admin)) = any(&self.ways, self.at + 1, &self.key).await
        {
            (self.at, self.admin) = (at, admin);
        }
    }

    /// Raises the call timeout to at least `minimum`, for a call that is known to be slow.
    pub(crate) fn raise_call_timeout(&mut self, minimum: Duration) {
        self.call_timeout = self.call_timeout.max(minimum);
    }

    /// How many control planes there are to ask.
    pub(crate) fn ways(&self) -> usize {
        self.ways.len()
    }

    /// Where the one is that is asked.
    pub(crate) fn address(&self) -> &str {
        &self.ways[self.at].address
    }

    /// Returns the host name or IP address of the connected control plane.
    pub(crate) fn host(&self) -> &str {
        self.ways[self.at].endpoint.uri().host().unwrap_or_default()
    }

    /// Sends a request and waits for the response. Retries it while the rate limit rejects it.
    pub(crate) fn call<'a, Q: Clone + 'a, A: 'static>(
        &'a mut self,
        what: &'static str,
        message: Q,
        rpc: impl AsyncFn(&mut Admin, Request<Q>) -> Result<Response<A>, Status> + 'a,
    ) -> impl Future<Output = Result<A, Failure>> {
        // For the other side to know when nobody listens any more. It is a little longer, so that
        // the one who tells of it is always this side.
        let deadline = self.call_timeout + Duration::from_secs(1);
        downcast(self.send_with_retries(what, Some(deadline), Box::new(TypedCall { message, rpc })))
    }

    /// Opens a stream, and retries as [`Self::call`] does. The stream itself has no deadline.
    pub(crate) fn open<'a, Q: Clone + 'a, A: 'static>(
        &'a mut self,
        what: &'static str,
        message: Q,
        rpc: impl AsyncFn(&mut Admin, Request<Q>) -> Result<Response<A>, Status> + 'a,
    ) -> impl Future<Output = Result<A, Failure>> {
        downcast(self.send_with_retries(what, None, Box::new(TypedCall { message, rpc })))
    }

    /// Sends a stream, and waits for the answer to all of it, for as long as the caller does.
    pub(crate) async fn send<Q, A>(
        &mut self,
        what: &'static str,
        messages: Q,
        rpc: impl AsyncFnOnce(&mut Admin, Request<Q>) -> Result<Response<A>, Status>,
    ) -> Result<A, Failure> {
        let answer = rpc(&mut self.admin, Request::new(messages)).await;
        answer.map(Response::into_inner).map_err(|status| self.refused(what, status))
    }

    /// Sends `call` until the rate limit admits it. Not generic and not inlined, so that it is compiled once.
    #[inline(never)]
    fn send_with_retries<'a>(
        &'a mut self,
        what: &'static str,
        deadline: Option<Duration>,
        call: Box<dyn Call<Admin> + 'a>,
    ) -> LocalBoxFuture<'a, Result<AnyResponse, Failure>> {
        Box::pin(async move {
            let mut throttle = RateLimitRetries::default();
            loop {
                let mut head = Request::new(());
                if let Some(deadline) = deadline {
                    head.set_timeout(deadline);
                }
                let attempt = call.attempt(&mut self.admin, head);
                let failure = match timeout(self.call_timeout, attempt).await {
                    Ok(Ok(response)) => return Ok(response),
                    Ok(Err(status)) => self.refused(what, status),
                    Err(_elapsed) => return Err(self.overdue(what)),
                };
                let Some(delay) = throttle.next_delay(&failure) else { return Err(failure) };
                sleep(delay).await;
            }
        })
    }

    fn overdue(&self, what: &'static str) -> Failure {
        Failure::Overdue { what, address: self.address().to_owned(), waited: self.call_timeout }
    }

    /// The next message of a stream; none at its end.
    ///
    /// # Cancel safety
    /// No message is lost.
    pub(crate) async fn next<A>(
        &self,
        what: &'static str,
        stream: &mut Streaming<A>,
    ) -> Result<Option<A>, Failure> {
        stream.message().await.map_err(|status| self.refused(what, status))
    }

    /// The same of a stream that waits for nothing, and so has no reason to be silent.
    ///
    /// # Cancel safety
    /// No message is lost.
    pub(crate) async fn next_in_time<A>(
        &self,
        what: &'static str,
        stream: &mut Streaming<A>,
    ) -> Result<Option<A>, Failure> {
        match timeout(self.call_timeout, self.next(what, stream)).await {
            Ok(next) => next,
            Err(_elapsed) => Err(self.overdue(what)),
        }
    }

    /// A part that every answer has.
    pub(crate) fn present<T>(
        &self,
        what: &'static str,
        part: Option<T>,
        wrong: &'static str,
    ) -> Result<T, Failure> {
        part.ok_or_else(|| Failure::Nonsense { what, address: self.address().to_owned(), wrong })
    }

    fn refused(&self, what: &'static str, status: Status) -> Failure {
        Failure::Refused { what, address: self.address().to_owned(), status: Box::new(status) }
    }
}

/// The first of them that can be reached, from one on.
async fn any(ways: &[Way], first: usize, key: &ApiKey) -> Result<(usize, Admin), Failure> {
    let mut at = first % ways.len();
    for _ in 1..ways.len() {
        match ways[at].connect(key.clone()).await {
            Ok(admin) => return Ok((at, admin)),
            Err(_) => at = (at + 1) % ways.len(),
        }
    }
    Ok((at, ways[at].connect(key.clone()).await?))
}
