//! A viewer's request, as the stages of the pipeline see it.

use std::{
    net::IpAddr,
    ops::Range,
    sync::{Arc, OnceLock, atomic::AtomicBool},
};

use http::{
    HeaderMap, HeaderName, Method,
    header::{IF_MATCH, IF_MODIFIED_SINCE, IF_NONE_MATCH, IF_RANGE, IF_UNMODIFIED_SINCE, RANGE},
    request::Parts,
    uri::{Authority, PathAndQuery},
};
use tokio::time::Instant;
use wcdn_types::KeyId;

use super::{
    api_key,
    connection::{Connection, Stream},
    context::Edge,
    path::Family,
    request_id::RequestId,
};
use crate::{
    access_log::Pending,
    clients::Account,
    content::coding::AcceptedCodings,
    hosting::{SiteHost, TenantHost, VaultHost},
    quilt::IndexRead,
};

/// Headers that make a request conditional or partial.
const CONDITIONS: [HeaderName; 6] =
    [IF_MATCH, IF_NONE_MATCH, IF_MODIFIED_SINCE, IF_UNMODIFIED_SINCE, IF_RANGE, RANGE];

/// A request and its client. Admission sets the fields that depend on the host and the path.
pub(super) struct Request {
    pub(super) headers: HeaderMap,
    /// Whether any header is a condition or a range. Most requests skip those lookups.
    pub(super) has_conditions: bool,
    pub(super) is_head: bool,
    /// The range of the aggregator's byte-range route.
    pub(super) byte_range: Option<Range<u64>>,
    /// The path and query of a named, site or IPFS URL.
    pub(super) path: Option<PathAndQuery>,
    /// The same for a URL with a Walrus or Sui ID, if it has a query.
    pub(super) id_path: Option<PathAndQuery>,
    /// The site, if the request is for a site's host name.
    pub(super) site: Option<SiteHost>,
    /// The domain, if the request is for a vault's custom domain. It is otherwise served like a named URL.
    pub(super) vault_host: Option<Arc<VaultHost>>,
    /// The URI's authority, if any. Set only for a site, and for a request with a referrer.
    pub(super) authority: Option<Authority>,
    pub(super) is_preflight: bool,
    /// The method, if no file accepts it. Such a request to a deployed site is routed only to choose its error.
    pub(super) rejected_method: Option<Box<Method>>,
    /// Whether the request only explains a URL, and must not fetch content.
    pub(super) is_dry_run: bool,
    /// Whether a control plane sent the request for an unsigned S3 client. See [`wcdn_types::relay`].
    pub(super) is_relayed: bool,
    /// The client's address, from the connection, a trusted proxy or a control plane.
    pub(super) client: IpAddr,
    pub(super) family: Family,
    pub(super) id: RequestId,
    pub(super) began: Instant,
    pub(super) connection: Arc<Connection>,
    /// The account of an API key or of a proxied client, which replaces the connection's.
    pub(super) own_account: Option<Account>,
    /// The request's API key, if keys are limited or counted.
    pub(super) key: Option<KeyId>,
    /// The HTTP/2 stream.
    pub(super) stream: Option<Arc<Stream>>,
    pub(super) log: Option<Box<Pending>>,
    /// Set if the request waited for a quilt's index.
    pub(super) index_read: OnceLock<IndexRead>,
    /// Set once the request has found no compressed variant. It waits for one only the first time.
    pub(super) has_missed_variant: AtomicBool,
}

impl Request {
    /// Creates a request. The caller moves the headers in, after the access log has read them.
    pub(super) fn new(edge: &Edge, connection: &Arc<Connection>, head: &Parts) -> Self {
        let began = Instant::now();
        let id = connection.ids.of(&head.headers);
        let (key, mut own_account) = api_key::of_request(edge, &head.headers);
        let has_conditions = head.headers.keys().any(|name| CONDITIONS.contains(name));
        // A relayed request has `If-Match`, so most others skip this check.
        let viewer = has_conditions.then(|| api_key::relayed_viewer(edge, &head.headers)).flatten();
        let mut client = connection.peer;
        if viewer.is_some() || connection.is_proxy {
            client = viewer
                .unwrap_or_else(|| edge.viewers.proxies.client(connection.peer, &head.headers));
            own_account.get_or_insert_with(|| edge.viewers.clients.account(client));
        }
        Self {
            has_conditions,
            headers: HeaderMap::new(),
            is_head: head.method == Method::HEAD,
            byte_range: None,
            path: None,
            id_path: None,
            site: None,
            vault_host: None,
            authority: None,
            is_preflight: false,
            rejected_method: None,
            is_dry_run: false,
            is_relayed: viewer.is_some(),
            client,
            family: Family::of(head.uri.path()),
            id,
            began,
            connection: Arc::clone(connection),
            own_account,
            key,
            stream: None,
            log: None,
            index_read: OnceLock::new(),
            has_missed_variant: AtomicBool::new(false),
        }
    }

    /// Returns the account whose limits apply to the request and its fetches.
    pub(super) fn account(&self) -> &Account {
        self.own_account.as_ref().unwrap_or(&self.connection.account)
    }

    /// Returns the raw path and query.
    ///
    /// # Panics
    /// If the URL addresses content by a Walrus ID.
    pub(super) fn path_and_query(&self) -> &PathAndQuery {
        self.path.as_ref().expect("admission keeps the path of named, site and IPFS URLs")
    }

    /// Returns the raw query of any URL.
    pub(super) fn query(&self) -> Option<&str> {
        self.path.as_ref().or(self.id_path.as_ref())?.query()
    }

    /// Returns whether the request is for a Walrus Site's host name.
    pub(super) fn is_walrus_site(&self) -> bool {
        self.site.as_ref().is_some_and(SiteHost::is_walrus_site)
    }

    /// Records the site or vault that the request's host selects.
    pub(super) fn set_host(&mut self, host: TenantHost) {
        self.family = Family::Cdn;
        match host {
            TenantHost::Site(site) => self.site = Some(site),
            TenantHost::Vault(vault) => self.vault_host = Some(vault),
        }
    }

    /// Returns the request's host, if it is the custom domain of a site or a vault.
    pub(super) fn custom_domain(&self) -> Option<&str> {
        let site = self.site.as_ref().filter(|site| site.is_custom_domain());
        site.map(SiteHost::name).or_else(|| self.vault_host.as_deref().map(VaultHost::name))
    }

    /// Returns whether the request is for a custom domain.
    pub(super) fn is_custom_domain(&self) -> bool {
        self.custom_domain().is_some()
    }

    /// Returns the codings in which an eligible response may be sent.
    ///
    /// Ranges and `If-Match` need a strong `ETag`, which variants lack. Clients use HEAD to learn the length for later
    /// ranges, so it describes the uncompressed body too.
    pub(super) fn accepted_codings(&self) -> AcceptedCodings {
        let has = |name| self.has_conditions && self.headers.contains_key(name);
        if self.is_head || has(RANGE) || has(IF_MATCH) {
            return AcceptedCodings::NONE;
        }
        AcceptedCodings::from_request(&self.headers)
    }
}
