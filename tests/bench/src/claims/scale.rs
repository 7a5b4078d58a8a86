//! The file store at scale, on PostgreSQL: pages in a store ten times larger, and purges beside another tenant's bulk operations.

pub(crate) mod forecast;

use std::time::Duration;

use anyhow::{Context as _, ensure};
use http::Method;
use serde_json::{Value, json};
use tokio::{
    runtime::Builder,
    task::JoinSet,
    time::{Instant, sleep, sleep_until, timeout},
};
use wcdn_dev::{Cluster, Topology};
use wcdn_proto::pb::admin::v1::{FileSelector, PurgeRequest};
use wcdn_tests::{client::Client, operator::Operator, storm::any_blob};

use super::pages;
use crate::figures::{Figures, Unit, millis, quantile};

/// Files in the larger store, in a full run and in a quick one.
pub(crate) const FILES: u32 = 5_000_000;
pub(crate) const QUICK_FILES: u32 = 50_000;

/// Targets: time per page relative to the smaller store, and purge p99 relative to an idle store.
const PAGE_RATIO: f64 = 1.5;
const PURGE_RATIO: f64 = 2.0;

/// Each list is read this many times, alternating between the stores, so that both see the same machine.
const ROUNDS: usize = 3;

/// Renewal pages in one round.
const RENEWAL_PAGES: usize = 50;

/// Interval between the purges that are timed.
const PURGE_INTERVAL: Duration = Duration::from_millis(20);

/// Interval between checks whether a bulk operation has finished.
const POLL: Duration = Duration::from_millis(250);

/// Two control planes and three edges on a seeded database.
struct Seeded {
    cluster: Cluster,
    files: u32,
    http: std::net::SocketAddr,
    grpc: std::net::SocketAddr,
    key: String,
}

pub(crate) fn measure(files: u32) -> anyhow::Result<Vec<Figures>> {
    check_file_count(files)?;
    Builder::new_multi_thread().enable_all().build()?.block_on(Box::pin(async {
        let started = Instant::now();
        let (small, large) = tokio::try_join!(Seeded::start(files / 10), Seeded::start(files))?;
        let mut pages = Figures::new(format!(
            "scale: median time per page at {files} files, and its ratio to {}",
            files / 10
        ));
        pages.note("seeding both stores", started.elapsed().as_secs_f64(), Unit::Seconds);
        compare_pages(&mut pages, [&small, &large]).await?;
        small.cluster.stop().await;
        let purges = large.purges().await?;
        large.cluster.stop().await;
        Ok(vec![pages.condensed(), purges])
    }))
}

fn check_file_count(files: u32) -> anyhow::Result<()> {
    ensure!(
        files > 0 && files.is_multiple_of(QUICK_FILES),
        "--files is {files}; use a multiple of {QUICK_FILES}"
    );
    Ok(())
}

async fn compare_pages(figures: &mut Figures, stores: [&Seeded; 2]) -> anyhow::Result<()> {
    let mut report = |what: &str, [mut small, mut large]: [Vec<f64>; 2]| {
        let (small, large) = (quantile(&mut small, 0.5), quantile(&mut large, 0.5));
        figures.note(what, large, Unit::Millis);
        figures.at_most(format!("{what}, ratio"), large / small, PAGE_RATIO, Unit::Times);
    };
    let mut times = [Vec::new(), Vec::new()];
    for _ in 0..ROUNDS {
        for (store, times) in stores.iter().zip(&mut times) {
            times.extend(store.renewal_pages().await?);
        }
    }
    report("renewal planning, 1,000 blobs", times);
    let tenant_keys = [stores[0].key_of("tenant-7").await?, stores[1].key_of("tenant-7").await?];
    for (what, is_tenant, list) in [
        ("list all", false, "files"),
        ("list a vault", false, "files?vault=large"),
        ("list an owner's files", true, "files"),
        ("list a prefix in a vault", false, "files?vault=large&prefix=FOLDER"),
        ("list a prefix in all vaults", false, "files?prefix=FOLDER"),
        ("list a common tag", false, "files?tag=common"),
        ("list a rare tag", false, "files?tag=rare"),
        ("list the trash", false, "files?trashed=true"),
        ("search a common name", false, "files?q=png"),
        ("search a rare name", false, "files?q=needle"),
        ("search an absent name", false, "files?q=absent"),
    ] {
        let mut times = [Vec::new(), Vec::new()];
        for _ in 0..ROUNDS {
            for (n, store) in stores.iter().enumerate() {
                // A folder of 1,000 files in the middle of the vault `large`.
                let list = list.replace("FOLDER", &format!("{:04}/", store.files / 2_500));
                let key = if is_tenant { &tenant_keys[n] } else { &store.key };
                let (http, key) = (store.http, key.clone());
                times[n].extend(
                    tokio::task::spawn_blocking(move || pages::read(http, &key, &list)).await??,
                );
            }
        }
        report(what, times);
    }
    Ok(())
}

impl Seeded {
    async fn start(files: u32) -> anyhow::Result<Self> {
        let topology = Topology { control_plane: true, control_planes: 2, ..Topology::for_tests() };
        let cluster = Box::pin(Cluster::start(&topology)).await?;
        let plane = cluster.control_plane().context("the cluster has no control plane")?;
        plane.internals().seed_files(files).await?;
        let (http, grpc, key) = (plane.http, plane.grpc, plane.key.clone());
        Ok(Self { cluster, files, http, grpc, key })
    }

    async fn call(
        &self,
        key: &str,
        method: Method,
        path: &str,
        body: String,
    ) -> anyhow::Result<Value> {
        let (client, url) = (Client::default(), format!("http://{}/api/v1/{path}", self.http));
        let request = client.request(method, &url).header("x-api-key", key);
        let reply = request.header("content-type", "application/json").body(body).send().await;
        ensure!(reply.status.is_success(), "{path} failed: {reply:?}");
        Ok(reply.json())
    }

    /// Creates an API key that is bound to one owner.
    async fn key_of(&self, owner: &str) -> anyhow::Result<String> {
        let scopes = ["files:read", "files:write", "cache:purge"];
        let body = json!({"name": owner, "scopes": scopes, "owners": [owner]});
        let created = self.call(&self.key, Method::POST, "keys", body.to_string()).await?;
        Ok(created["key"].as_str().context("the response has no key")?.to_owned())
    }

    /// Returns the milliseconds that each full page of renewals takes, from the start of the epoch.
    async fn renewal_pages(&self) -> anyhow::Result<Vec<f64>> {
        let plane = self.cluster.control_plane().context("the cluster has no control plane")?;
        let (internals, mut times, mut after) = (plane.internals(), Vec::new(), None);
        while times.len() < RENEWAL_PAGES {
            let started = Instant::now();
            let (renewals, last) = internals.plan_renewals(after.as_ref()).await?;
            ensure!(renewals > 0 || after.is_some(), "no renewal was planned");
            if last.is_some() {
                times.push(millis(started.elapsed()));
            }
            after = last;
        }
        Ok(times)
    }

    async fn purges(&self) -> anyhow::Result<Figures> {
        let bulk_files = self.files / 5;
        let limit = Duration::from_secs(if self.files < FILES / 10 { 5 } else { 60 });
        let mut figures = Figures::new(format!(
            "scale: purge with receipt while another tenant purges and empties a vault of {bulk_files} files"
        ));
        let (operator, key) = (Operator::new(self.grpc, &self.key), self.key_of("bulk").await?);
        operator.sees(3).await;
        timed_purges(&operator, Duration::from_secs(1), std::future::pending()).await?;
        let idle =
            quantile(&mut timed_purges(&operator, limit, std::future::pending()).await?, 0.99);
        figures.context("idle, p99", idle, Unit::Millis);
        let mut report = |what: &str, mut times: Vec<f64>, rate: f64| {
            let p99 = quantile(&mut times, 0.99);
            figures.note(format!("{what}: purges timed"), times.len() as f64, Unit::Count);
            figures.note(format!("{what}: p99"), p99, Unit::Millis);
            figures.at_most(
                format!("{what}: p99, ratio to idle"),
                p99 / idle,
                PURGE_RATIO,
                Unit::Times,
            );
            figures.note(format!("{what}: the other tenant's files"), rate, Unit::PerSecond);
        };

        let (tenant, started) = (Operator::new(self.grpc, &key), Instant::now());
        let mut purging = Box::pin(async {
            let files = Some(FileSelector { vault: "bulk".to_owned(), ..FileSelector::default() });
            let change =
                tenant.try_purge(PurgeRequest { files, ..PurgeRequest::default() }).await?;
            while !operator.receipt(&change).await.settled {
                sleep(POLL).await;
            }
            anyhow::Ok(())
        });
        let mut is_done = false;
        let watching = async { (&mut purging).await.inspect(|()| is_done = true) };
        let times = timed_purges(&operator, limit, watching).await?;
        if !is_done {
            purging.await?;
        }
        report("bulk purge", times, f64::from(bulk_files) / started.elapsed().as_secs_f64());

        // Emptying yields to purges, so it outlasts the measurement.
        let started = Instant::now();
        let emptying = async {
            self.call(&key, Method::POST, "vaults/bulk/empty", String::new()).await?;
            while self.files_in_bulk().await? > 0.0 {
                sleep(POLL).await;
            }
            Ok(())
        };
        let times = timed_purges(&operator, limit, emptying).await?;
        let deleted = f64::from(bulk_files) - self.files_in_bulk().await?;
        ensure!(deleted > 0.0, "the vault was not being emptied");
        report("emptying", times, deleted / started.elapsed().as_secs_f64());
        Ok(figures)
    }

    async fn files_in_bulk(&self) -> anyhow::Result<f64> {
        let vault = self.call(&self.key, Method::GET, "vaults/bulk", String::new()).await?;
        vault["files"].as_f64().context("the vault has no file count")
    }
}

/// Purges at a fixed rate until `load` ends, for at most `limit`. Returns the milliseconds from the scheduled start of each purge
/// to its complete receipt, so that a stall counts for every purge that it delays.
async fn timed_purges(
    operator: &Operator,
    limit: Duration,
    load: impl Future<Output = anyhow::Result<()>>,
) -> anyhow::Result<Vec<f64>> {
    let (mut purges, mut due) = (JoinSet::new(), Instant::now());
    let sending = async {
        loop {
            let operator = operator.clone();
            purges.spawn(async move {
                operator.purge(&[any_blob()]).await;
                millis(due.elapsed())
            });
            due += PURGE_INTERVAL;
            sleep_until(due).await;
        }
    };
    tokio::select! {
        biased;
        () = sending => {}
        ended = timeout(limit, load) => ended.unwrap_or(Ok(()))?,
    }
    Ok(purges.join_all().await)
}
