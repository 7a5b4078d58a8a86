mod crash_model;
mod transfers;

use std::{convert::Infallible, fs, path::Path};

use bytes::Bytes;
use futures_util::{StreamExt as _, future::BoxFuture, stream};
use parking_lot::Mutex;
use prost::Message;
use wcdn_daemon::tls::covers_name;
use wcdn_types::{
    BlobId, ContentId,
    pb::{
        edge::v1::{
            CheckWalrusSiteRequest, CheckWalrusSiteResponse, CustomHost, FindChallengeResponse,
            GetCertificatesRequest, GetCertificatesResponse, GetManifestResponse, HostCertificate,
            ListHostsRequest, ListHostsResponse, ListRoutesRequest, ListRoutesResponse,
            ManifestFile, SyncManifestsRequest,
        },
        event::v1::NamedFile,
    },
    site::manifest_delta::{ChunkedManifest, DeltaEncoder},
};

use super::{store::Kind, *};
use crate::{
    clients::Clients,
    event_log::Log,
    names::NameCache,
    replication::{Progress, Replica as _, SyncError},
};

/// Builds a manifest in which each file's ID is its path.
fn wire_manifest(paths: &[&str], redirects: &str) -> GetManifestResponse {
    let content = ContentId::Blob(BlobId::from_bytes([1; 32])).to_vec();
    let entry = |path: &&str| ManifestFile {
        size: 0,
        path: path.to_string(),
        file: Some(NamedFile {
            content: content.clone().into(),
            file: path.to_string(),
            ..NamedFile::default()
        }),
        details: None,
        deploy_number: 0,
    };
    GetManifestResponse {
        redirects: redirects.to_owned().into(),
        files: paths.iter().map(entry).collect(),
        ..GetManifestResponse::default()
    }
}

impl Manifest {
    pub(crate) fn for_test(paths: &[&str], redirects: &str) -> Self {
        Self::parse(&wire_manifest(paths, redirects)).unwrap()
    }
}

#[derive(Debug, Default)]
struct FakeState {
    certificates: Vec<HostCertificate>,
    /// The method that fails, and its error.
    failing: Option<(&'static str, CallError)>,
    calls: Vec<&'static str>,
    /// The content of every manifest. The default has one file.
    manifest: Option<Bytes>,
    /// The number of messages after which a stream of manifests ends.
    max_messages: Option<usize>,
    sent_bytes: usize,
    /// Whether requests for manifests get no response.
    is_stalled: bool,
    /// The manifest that peers return for any ID. Without it, there are no peers.
    peer_copy: Option<Bytes>,
}

#[derive(Debug, Clone, Default)]
struct FakeControlPlane(Arc<Mutex<FakeState>>);

impl FakeControlPlane {
    fn respond<T: Send + 'static>(&self, method: &'static str, response: T) -> CallFuture<'_, T> {
        let mut state = self.0.lock();
        state.calls.push(method);
        let failure = state.failing.clone().filter(|(failing, _)| *failing == method);
        Box::pin(async move { failure.map_or(Ok(response), |(_, error)| Err(error)) })
    }

    fn take_calls(&self) -> Vec<&'static str> {
        std::mem::take(&mut self.0.lock().calls)
    }
}

impl HostingApi for FakeControlPlane {
    fn list_hosts(&self, _: ListHostsRequest) -> CallFuture<'_, ListHostsResponse> {
        let custom = |it: &HostCertificate| CustomHost {
            host: it.host.clone(),
            certificate_id: it.certificate_id.clone(),
            ..CustomHost::default()
        };
        let hosts: Vec<_> = self.0.lock().certificates.iter().map(custom).collect();
        let version = format!("{hosts:?}").into();
        self.respond(
            "list",
            ListHostsResponse {
                version,
                sites_domain: "sites.test".into(),
                hosts,
                walrus_sites_domain: "wal.test".into(),
                ..Default::default()
            },
        )
    }

    fn list_routes(&self, _: ListRoutesRequest) -> CallFuture<'_, ListRoutesResponse> {
        self.respond("routes", ListRoutesResponse::default())
    }

    fn get_certificates(
        &self,
        _: GetCertificatesRequest,
    ) -> CallFuture<'_, GetCertificatesResponse> {
        let certificates = self.0.lock().certificates.clone();
        self.respond("certificates", GetCertificatesResponse { certificates })
    }

    fn find_challenge(&self, _: FindChallengeRequest) -> CallFuture<'_, FindChallengeResponse> {
        self.respond("challenge", FindChallengeResponse::default())
    }

    fn wait_for_session(&self) -> BoxFuture<'_, ()> {
        Box::pin(async {})
    }

    fn sync_manifests(
        &self,
        control_plane: usize,
        request: SyncManifestsRequest,
    ) -> BoxFuture<'_, Option<ManifestStream>> {
        Box::pin(async move {
            if control_plane > 0 {
                return None;
            }
            self.respond("manifest", ()).await.ok()?;
            if self.0.lock().is_stalled {
                return std::future::pending().await;
            }
            let mut state = self.0.lock();
            let default = || Bytes::from(wire_manifest(&["index.html"], "").encode_to_vec());
            let manifest = ChunkedManifest::new(state.manifest.clone().unwrap_or_else(default));
            let mut encoder = DeltaEncoder::new(&request);
            let messages = request.manifests.iter().flat_map(|id| encoder.encode(id, &manifest));
            let messages: Vec<_> =
                messages.take(state.max_messages.unwrap_or(usize::MAX)).collect();
            let chunks = messages.iter().flat_map(|message| &message.chunks);
            state.sent_bytes += chunks.map(|chunk| chunk.data.len()).sum::<usize>();
            Some(stream::iter(messages).map(Ok).boxed())
        })
    }

    fn has_peers(&self) -> bool {
        self.0.lock().peer_copy.is_some()
    }

    fn find_manifest_on_peers<'a>(&'a self, _: &'a str) -> BoxFuture<'a, Option<Bytes>> {
        Box::pin(async move { self.0.lock().peer_copy.clone() })
    }

    fn load_on_owners<'a>(&'a self, _: &'a [String], _: &'a [String]) -> BoxFuture<'a, ()> {
        Box::pin(async {})
    }

    fn check_walrus_site(
        &self,
        _: CheckWalrusSiteRequest,
    ) -> CallFuture<'_, CheckWalrusSiteResponse> {
        self.respond("check", CheckWalrusSiteResponse::default())
    }
}

/// Issues a certificate for `host` that also covers the name `ID.id.test`, by which tests recognize it.
fn issue(host: &str, id: &str) -> HostCertificate {
    let names = [host.to_owned(), format!("{id}.id.test"), format!("*.{id}.wal.test")];
    let issued = rcgen::generate_simple_self_signed(names).unwrap();
    HostCertificate {
        host: host.to_owned(),
        certificate_id: id.to_owned(),
        certificate_pem: issued.cert.pem(),
        key_pem: issued.signing_key.serialize_pem(),
    }
}

fn start(dir: &Path, api: Option<&FakeControlPlane>) -> Hosting {
    let write_pair = |host, id| {
        let (issued, path) = (issue(host, id), dir.join(id));
        fs::write(&path, issued.certificate_pem + &issued.key_pem).unwrap();
        (Some(path.clone()), Some(path))
    };
    let mut config = Config::default();
    config.control.endpoints = vec!["http://control.test".to_owned()];
    config.node.state_dir = Some(dir.to_owned());
    (config.tls.certificate, config.tls.key) = write_pair("cdn.test", "main");
    (config.tls.sites_certificate, config.tls.sites_key) = write_pair("*.sites.test", "wildcard");
    let hosting = Hosting::new(&config, &Secrets::read(&config).unwrap());
    api.into_iter().for_each(|api| hosting.connect(api.clone()));
    hosting
}

fn replica(dir: &Path, api: &FakeControlPlane) -> (Arc<Hosting>, HostReplica) {
    let hosting = Arc::new(start(dir, Some(api)));
    let names = NameCache::new(&Config::default().names, true, Log::none(), Arc::default());
    (Arc::clone(&hosting), HostReplica::new(hosting, Arc::new(names)))
}

async fn refresh(replica: &mut HostReplica) -> Result<Progress, SyncError> {
    let pulled = replica.pull().await;
    replica.save().await?;
    pulled
}

fn selects(hosting: &Hosting, server_name: &str, id: &str) -> bool {
    covers_name(&hosting.select_certificate(Some(server_name)).unwrap(), &format!("{id}.id.test"))
}

async fn load(
    cache: &Arc<ManifestCache>,
    id: &str,
    api: &FakeControlPlane,
) -> Result<(), ManifestError> {
    let clients = Clients::new(&Config::default().limits);
    let pay = || Ok::<_, Infallible>(clients.own_account().charge().unwrap());
    cache.load(id, wcdn_daemon::fair::OwnerKey::NONE, false, Ok(api), pay).await.unwrap().map(drop)
}

#[tokio::test]
async fn certificates_are_selected_by_sni_and_survive_a_restart() {
    let (dir, api) = (tempfile::tempdir().unwrap(), FakeControlPlane::default());
    api.0.lock().certificates = vec![issue("shop.test", "one")];
    refresh(&mut replica(dir.path(), &api).1).await.unwrap();

    let hosting = start(dir.path(), None);
    let found = hosting.find_host(|| Some(b"shop.test"));
    assert!(matches!(found, Some(super::TenantHost::Site(site)) if site.is_custom_domain()));
    for (name, id) in [
        ("Shop.test", "one"),
        ("a.sites.test", "wildcard"),
        ("a.b.sites.test", "main"),
        ("a.wildcard.wal.test", "wildcard"),
        ("a.wal.test", "main"),
    ] {
        assert!(selects(&hosting, name, id), "{name}");
    }
    for (server_name, host, expected) in [
        (Some("shop.test"), "SHOP.test:443", true),
        (Some("a.sites.test"), "b.sites.test", true),
        (Some("shop.test"), "a.sites.test", false),
        (Some("a.sites.test"), "shop.test", false),
        (Some("cdn.test"), "a.sites.test", false),
        (None, "shop.test", false),
    ] {
        assert_eq!(
            hosting.connection_covers(server_name, host.as_bytes()),
            expected,
            "{server_name:?} {host}"
        );
    }
}

#[tokio::test]
async fn a_certificate_is_kept_until_it_is_replaced_or_its_domain_is_removed() {
    let (dir, api) = (tempfile::tempdir().unwrap(), FakeControlPlane::default());
    let (hosting, mut replica) = replica(dir.path(), &api);
    api.0.lock().certificates = vec![issue("shop.test", "one")];
    refresh(&mut replica).await.unwrap();
    refresh(&mut replica).await.unwrap();
    assert_eq!(api.take_calls(), ["list", "certificates", "list"]);

    api.0.lock().certificates = vec![issue("shop.test", "two"), issue("new.test", "three")];
    api.0.lock().failing = Some(("certificates", CallError::Failed("timeout".into())));
    refresh(&mut replica).await.unwrap_err();
    assert!(
        selects(&hosting, "shop.test", "one") && hosting.find_host(|| Some(b"new.test")).is_some()
    );
    api.0.lock().failing = None;
    refresh(&mut replica).await.unwrap();
    assert!(selects(&hosting, "shop.test", "two"));

    api.0.lock().certificates =
        vec![HostCertificate { key_pem: String::new(), ..issue("shop.test", "bad") }];
    refresh(&mut replica).await.unwrap();
    assert!(selects(&hosting, "shop.test", "two") && selects(&hosting, "new.test", "main"));

    api.0.lock().certificates.clear();
    refresh(&mut replica).await.unwrap();
    assert_eq!(fs::read_dir(dir.path().join("sites/certificates")).unwrap().count(), 0);
}

#[tokio::test]
async fn hosts_count_as_synced_if_the_control_plane_is_too_old_but_not_if_it_fails() {
    let (dir, api) = (tempfile::tempdir().unwrap(), FakeControlPlane::default());
    let (hosting, mut replica) = replica(dir.path(), &api);
    for (error, is_synced) in
        [(CallError::Failed("timeout".into()), false), (CallError::Unimplemented, true)]
    {
        api.0.lock().failing = Some(("list", error));
        assert_eq!(refresh(&mut replica).await.is_ok(), is_synced);
        assert_eq!(hosting.has_synced_hosts(), is_synced);
    }
}

#[tokio::test]
async fn hosts_that_cannot_be_saved_are_served_exported_and_saved_later() {
    let (dir, api) = (tempfile::tempdir().unwrap(), FakeControlPlane::default());
    let (hosting, mut replica) = replica(dir.path(), &api);
    api.0.lock().certificates = vec![issue("shop.test", "one")];
    fs::write(dir.path().join("sites"), "not a folder").unwrap();
    for _ in 0..2 {
        assert!(matches!(refresh(&mut replica).await, Err(SyncError::Storage(_))));
    }
    assert!(hosting.has_synced_hosts() && selects(&hosting, "shop.test", "one"));
    assert_eq!(hosting.export_hosts().unwrap().1.len(), 1);

    fs::remove_file(dir.path().join("sites")).unwrap();
    api.0.lock().failing = Some(("list", CallError::NotConnected));
    assert_eq!(refresh(&mut replica).await, Err(SyncError::Unavailable));
    assert!(selects(&start(dir.path(), None), "shop.test", "one"));
}

#[tokio::test]
async fn a_manifest_is_fetched_once_and_survives_a_restart() {
    let (dir, api) = (tempfile::tempdir().unwrap(), FakeControlPlane::default());
    let cache = start(dir.path(), None).manifests;
    assert_eq!(tokio::join!(load(&cache, "m1", &api), load(&cache, "m1", &api)), (Ok(()), Ok(())));
    assert_eq!(api.take_calls(), ["manifest"]);

    api.0.lock().failing = Some(("manifest", CallError::NotConnected));
    let cache = start(dir.path(), None).manifests;
    assert_eq!(load(&cache, "m1", &api).await, Ok(()));
    assert_eq!(load(&cache, "m2", &api).await, Err(ManifestError));
}

#[tokio::test]
async fn eviction_keeps_recently_used_manifests_and_always_the_newest() {
    let (dir, api) = (tempfile::tempdir().unwrap(), FakeControlPlane::default());
    let size = Manifest::for_test(&["index.html"], "").size();
    let cache = Arc::new(ManifestCache::new(3 * size, Store::new(None)));
    for id in ["hot", "a", "b", "hot", "c"] {
        load(&cache, id, &api).await.unwrap();
    }
    assert_eq!(["hot", "a", "c"].map(|id| cache.find(id).is_some()), [true, false, true]);

    let store = Store::new(Some(dir.path()));
    let tiny = Arc::new(ManifestCache::new(1, store.clone()));
    for id in ["routed", "a", "b"] {
        load(&tiny, id, &api).await.unwrap();
    }
    tiny.trim(|| vec!["routed".to_owned()]).await;
    let is_stored = |id| store.read::<GetManifestResponse>(Kind::Manifests, id).is_some();
    assert_eq!(
        ["routed", "a", "b"].map(|id| (tiny.find(id).is_some(), is_stored(id))),
        [(false, true), (false, false), (true, true)]
    );
}

#[test]
fn the_minimum_memory_holds_two_manifests_of_the_maximum_length() {
    let paths: Vec<_> =
        (0..50_000).map(|n| format!("assets/images/products/{n:032}.webp")).collect();
    let manifest = Manifest::for_test(&paths.iter().map(String::as_str).collect::<Vec<_>>(), "");
    let config = crate::config::Sites { memory: wcdn_types::ByteSize::mib(64) };
    assert!(2 * manifest.size() < config.manifest_bytes());
}

#[test]
fn a_manifest_from_an_older_release_gets_the_long_types_that_it_lacks() {
    let manifest = Manifest::parse(&wire_manifest(&["a.xlsx", "a.bin"], "")).unwrap();
    let media = |path| manifest.file(path).unwrap().media.as_ref().map(|it| it.as_str());
    let excel = "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet";
    assert_eq!([media("a.xlsx"), media("a.bin")], [Some(excel), None]);
}
