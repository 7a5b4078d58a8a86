//! A store moves: from SQLite to PostgreSQL, and from a primary to its promoted standby.

use bytes::Bytes;
use http::Method;
use serde_json::json;
use tokio::process::Command;
use wcdn_postgres::Postgres;
use wcdn_proto::{BlobId, Span};
use wcdn_tests::{
    Fleet, bytes,
    control_plane::{Seat, quiet_ports},
    eventually,
    operator::Operator,
    program::program,
};

use crate::{
    names::{assert_leads, filled, signed_urls::link},
    uploads::{self, Uploader, fault},
    weather_control_plane::{assert_fetched_again, assert_held},
};

const SETTINGS: [(&str, &str); 1] = [("fsync", "off")];

/// Returns the epoch in which every edge has confirmed a new event.
async fn epoch(fleet: &Fleet) -> u64 {
    fleet.settle().await;
    fleet.operator().barrier().await.change.unwrap().last.unwrap().epoch
}

async fn succeeds(command: &mut Command) -> String {
    let output = command.output().await.unwrap();
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).unwrap()
}

/// Sends a part of a tus upload.
async fn patch(owner: &Uploader, upload: &str, offset: usize, part: Bytes) {
    let request = owner.client.request(Method::PATCH, &format!("{}/uploads/{upload}", owner.api));
    let request = request.header("x-api-key", &owner.key).header("tus-resumable", "1.0.0");
    let request = request.header("content-type", "application/offset+octet-stream");
    let reply = request.header("upload-offset", &offset.to_string()).body(part).send().await;
    assert!(reply.status.is_success(), "{reply:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_migrated_store_keeps_names_signed_urls_keys_uploads_audit_log_and_caches() {
    let data = tempfile::tempdir().unwrap();
    let (mut fleet, owner) = uploads::fleet(|topology| {
        topology.data = Some(data.path().to_owned());
    })
    .await;
    owner.has_vault(json!({"name": "photos"})).await;
    owner.has_vault(json!({"name": "private", "access": "private"})).await;
    filled(&fleet, &owner, "photos", &[("cat.txt", "a cat"), ("unread.txt", "unread")]).await;
    filled(&fleet, &owner, "private", &[("Grüße.txt", "hello")]).await;
    let target = json!({"vault": "private", "path": "Grüße.txt"});
    let signed = link(&owner, target).await;
    let key = json!({"name": "ci", "scopes": ["files:read"], "allTenants": true}).to_string();
    let key = owner.ask(Method::POST, "/keys", "application/json", key).await.json();
    let key = key["key"].as_str().unwrap().to_owned();
    let held = fleet.held_everywhere(0..2).await;
    let before = epoch(&fleet).await;

    fault(&fleet.publisher(), json!({"refuse": true})).await;
    let (waiting, film) = (bytes(7, 600_000), bytes(8, 400_000));
    let pending = owner.upload("pending.bin", &waiting).await;
    let create = owner.client.request(Method::POST, &format!("{}/uploads", owner.api));
    let create = create.header("x-api-key", &owner.key).header("tus-resumable", "1.0.0");
    // The vault "photos" and the name "film.bin".
    let create = create.header("upload-metadata", "vault cGhvdG9z,filename ZmlsbS5iaW4=");
    let created = create.header("upload-length", "400000").send().await;
    let upload = created.header("location").rsplit('/').next().unwrap().to_owned();
    patch(&owner, &upload, 0, film.slice(..300_001)).await;

    let seat = Seat::of(fleet.cluster.control_plane().unwrap(), data.path());
    fleet.cluster.stop_control_plane().await;
    let mut server = Postgres::temporary().await.unwrap();
    server.start(&SETTINGS).await.unwrap();
    let url = server.url("postgres");
    let mut migrate = Command::new(program("wcdn-control-plane"));
    migrate.env("WCDN_STORE__PATH", seat.store()).args(["migrate", "--to", &url]);
    let report = succeeds(&mut migrate).await;
    assert!(report.contains("2 uploads (900001 bytes)"), "{report}");
    std::fs::remove_file(seat.store()).unwrap();
    std::fs::remove_dir_all(seat.store().with_extension("db.spool")).unwrap();
    fault(&fleet.publisher(), json!({})).await;
    fleet.cluster.reconfigure_control_plane(|config| config.store.url = url.parse().ok());
    fleet.start_control_plane().await;

    assert_eq!(epoch(&fleet).await, before);
    assert_held(&fleet, &held).await;
    assert_leads(&fleet, "/cdn/n/photos/cat.txt", "a cat").await;
    assert_leads(&fleet, &signed, "hello").await;
    let owner = Uploader::of(&fleet);
    patch(&owner, &upload, 300_001, film.slice(300_001..)).await;
    Uploader { key, ..Uploader::of(&fleet) }.sees(&pending, "certified", 3).await;
    for (name, content) in [("pending.bin", waiting), ("film.bin", film)] {
        let url = fleet.edge(0, &format!("/cdn/n/photos/{name}"));
        eventually(name, async || fleet.client.get(&url).await.body == content).await;
    }
    let export = data.path().join("audit.jsonl");
    let wcdn = || {
        let mut command = Command::new(program("wcdn"));
        command.env("WCDN_ENDPOINT", format!("http://{}", seat.grpc));
        command.env("WCDN_API_KEY", &seat.key).arg("audit");
        command
    };
    succeeds(wcdn().args(["export", "--to"]).arg(&export)).await;
    succeeds(wcdn().arg("verify").arg(&export)).await;
    assert!(std::fs::read_to_string(export).unwrap().contains("link.create"));
    fleet.stop().await;
}

/// A fleet with `store.keep_epoch_on_failover`, on a primary with a standby.
struct Replicated {
    fleet: Fleet,
    primary: Postgres,
    standby: Postgres,
    url: String,
    held: Vec<BlobId>,
    data: tempfile::TempDir,
}

impl Replicated {
    async fn start() -> Self {
        let mut primary = Postgres::temporary().await.unwrap();
        primary.listen(&SETTINGS).await.unwrap();
        let mut standby = primary.temporary_standby().await.unwrap();
        standby.listen(&SETTINGS).await.unwrap();
        let hosts = format!("127.0.0.1:{},127.0.0.1:{}", primary.port(), standby.port());
        let url = format!("postgres://wcdn@{hosts}/postgres");
        let data = tempfile::tempdir().unwrap();
        replicate_to(&primary, "*").await;
        let (fleet, _) = uploads::fleet(|topology| {
            topology.data = Some(data.path().to_owned());
            topology.control.store.url = url.parse().ok();
            topology.control.store.keep_epoch_on_failover = true;
            topology.control.store.acquire_timeout = Span::secs(5);
        })
        .await;
        let held = fleet.held_everywhere(0..4).await;
        Self { fleet, primary, standby, url, held, data }
    }

    /// Purges the first blob while the standby is down, then promotes the standby. Returns the lost epoch and sequence number.
    async fn lose_a_purge(&mut self, stops_control_plane: bool) -> (u64, u64) {
        replicate_to(&self.primary, "").await;
        self.standby.stop();
        let operator = self.fleet.operator();
        for _ in 0..3 {
            operator.barrier().await;
        }
        let lost = operator.purge(&self.held[..1]).await.change.unwrap().last.unwrap();
        if stops_control_plane {
            self.fleet.cluster.stop_control_plane().await;
        }
        self.primary.kill();
        self.standby.listen(&SETTINGS).await.unwrap();
        self.standby.promote().await.unwrap();
        (lost.epoch, lost.seq)
    }

    async fn assert_new_epoch(self, lost: u64, operator: &Operator) {
        eventually("a new epoch begins", async || {
            self.standby.execute("postgres", "SELECT epoch FROM head").await.unwrap()
                != lost.to_string()
        })
        .await;
        self.fleet.settle().await;
        assert!(operator.barrier().await.change.unwrap().last.unwrap().epoch > lost);
        assert_fetched_again(&self.fleet, &self.held).await;
    }
}

/// Sets `synchronous_standby_names`.
async fn replicate_to(primary: &Postgres, names: &str) {
    let statement = format!("ALTER SYSTEM SET synchronous_standby_names = '{names}'");
    primary.execute("postgres", &statement).await.unwrap();
    primary.execute("postgres", "SELECT pg_reload_conf()").await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_lossless_failover_keeps_the_epoch_and_every_cache() {
    let Replicated { fleet, mut primary, standby, held, data: _data, .. } =
        Replicated::start().await;
    let before = fleet.operator().purge(&held[..1]).await.change.unwrap().last.unwrap();
    primary.kill();
    standby.promote().await.unwrap();
    let owner = Uploader::of(&fleet);
    eventually("the control plane writes again", async || {
        let path = format!("/cache/{}", held[1]);
        owner.ask(Method::DELETE, &path, "application/json", "").await.status.is_success()
    })
    .await;
    assert_eq!(epoch(&fleet).await, before.epoch);
    assert_held(&fleet, &held[2..]).await;
    assert_fetched_again(&fleet, &held[..2]).await;
    fleet.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_running_control_plane_detects_a_lossy_failover() {
    let mut system = Replicated::start().await;
    let (lost, _) = system.lose_a_purge(false).await;
    let operator = system.fleet.operator();
    system.assert_new_epoch(lost, &operator).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn edges_reveal_a_lossy_failover_to_a_restarted_control_plane() {
    let mut system = Replicated::start().await;
    let (lost, _) = system.lose_a_purge(true).await;
    system.fleet.start_control_plane().await;
    let operator = system.fleet.operator();
    system.assert_new_epoch(lost, &operator).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn edges_reveal_a_lossy_failover_after_other_events_took_the_lost_positions() {
    let mut system = Replicated::start().await;
    let mut seat = Seat::of(system.fleet.cluster.control_plane().unwrap(), system.data.path());
    seat.set("WCDN_STORE__URL", &system.url);
    seat.set("WCDN_STORE__KEEP_EPOCH_ON_FAILOVER", "true");
    seat.set("WCDN_HEALING__WARM", "false");
    let (lost, seq) = system.lose_a_purge(true).await;
    // The edges do not know these ports.
    let mut hidden = seat.clone();
    hidden.grpc.set_port(quiet_ports().0);
    hidden.set("WCDN_LISTEN__GOSSIP", &hidden.grpc.to_string());
    let process = hidden.start().await;
    let operator = Operator::new(hidden.grpc, &hidden.key);
    while operator.begin_purge(&system.held[1..2]).await.last.unwrap().seq < seq {}
    process.kill().await;
    let head = system.standby.execute("postgres", "SELECT epoch, seq FROM head").await.unwrap();
    assert_eq!(head, format!("{lost}|{seq}"));
    let _process = seat.start().await;
    system.assert_new_epoch(lost, &Operator::new(seat.grpc, &seat.key)).await;
}
