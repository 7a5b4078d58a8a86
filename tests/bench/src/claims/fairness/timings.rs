//! Tenant B's four operations, their durations and their failures.

use std::time::Duration;

use anyhow::{Context as _, ensure};
use futures_util::future::{LocalBoxFuture, join};
use http::{Method, StatusCode};
use tokio::time::{Instant, sleep};

use super::{catch_panic, network::Network};
use crate::figures::{Figures, Rounds, Unit, millis};

const MAX_SLOWDOWN: f64 = 1.5;
const CERTIFICATE_TIMEOUT: Duration = Duration::from_secs(60);

/// The samples of each operation, with its name.
pub(super) struct Timings([(&'static str, Samples); 4]);

#[derive(Default)]
struct Samples {
    millis: Rounds,
    failures: Vec<String>,
}

impl Timings {
    /// Runs rounds of an upload, a deploy and a visit. Certificates mostly wait on timers, so they run concurrently.
    pub(super) async fn measure(network: &Network, rounds: usize) -> Self {
        let [mut uploads, mut deploys, mut visits, mut certificates] = <[Samples; 4]>::default();
        let content = async {
            for _ in 0..rounds {
                let site = format!("site-{}", network.unique_id());
                uploads.record(Box::pin(upload(network))).await;
                deploys.record(Box::pin(deploy(network, &site))).await;
                visits.record(Box::pin(visit(network, &site))).await;
            }
        };
        let domains = async {
            for _ in 0..rounds.div_ceil(3) {
                certificates.record(Box::pin(certificate(network))).await;
            }
        };
        join(content, domains).await;
        Self([
            ("upload", uploads),
            ("deploy", deploys),
            ("first site visit", visits),
            ("certificate", certificates),
        ])
    }

    /// Rejects a measurement in which an operation failed.
    pub(super) fn require_success(self) -> anyhow::Result<Self> {
        let failures: Vec<_> = self.0.iter().flat_map(|(_, samples)| &samples.failures).collect();
        ensure!(failures.is_empty(), "operations failed: {failures:?}");
        Ok(self)
    }

    /// Reports each median relative to `idle`.
    pub(super) fn compare(&self, idle: &Self, title: String) -> Figures {
        let mut figures = Figures::new(title);
        for ((name, loaded), (_, idle)) in self.0.iter().zip(&idle.0) {
            let (loaded, idle) = (loaded.millis.median(), idle.millis.median());
            let what = format!("{name}, relative to idle");
            figures.at_most(what, loaded / idle, MAX_SLOWDOWN, Unit::Times);
            figures.detail(format!("{loaded:.0} ms; idle {idle:.0} ms"));
        }
        figures
    }
}

impl Samples {
    async fn record(&mut self, operation: LocalBoxFuture<'_, anyhow::Result<Duration>>) {
        match catch_panic(operation).await {
            Ok(time) => self.millis.0.push(millis(time)),
            Err(error) => self.failures.push(format!("{error:#}")),
        }
    }
}

/// Times an upload of 100 KiB until it is certified.
async fn upload(network: &Network) -> anyhow::Result<Duration> {
    let id = network.unique_id();
    let (content, started) = (wcdn_tests::bytes(id, 100 << 10), Instant::now());
    network.tenant_b.store(&format!("{id}.bin"), &content).await;
    Ok(started.elapsed())
}

/// Times the deploy of one page to a new site, until the edge confirms it.
async fn deploy(network: &Network, site: &str) -> anyhow::Result<Duration> {
    let deployer = &network.tenant_b.deployer;
    deployer.create_site(site).await;
    let (page, started) = (format!("<p>{site}</p>\n").repeat(256), Instant::now());
    deployer.deploy(site, &[("index.html", page.as_str())]).await;
    Ok(started.elapsed())
}

async fn visit(network: &Network, site: &str) -> anyhow::Result<Duration> {
    let started = Instant::now();
    let reply = network.visit(site).await;
    ensure!(reply.status == StatusCode::OK && reply.complete, "cannot visit {site}: {reply:?}");
    Ok(started.elapsed())
}

/// Times a custom domain from its creation until it is active.
async fn certificate(network: &Network) -> anyhow::Result<Duration> {
    let (tenant, site) = (&network.tenant_b, format!("domain-{}", network.unique_id()));
    tenant.deployer.create_site(&site).await;
    let (host, started) = (format!("{site}.customer.test"), Instant::now());
    let domain = tenant.add_domain(&site, &host).await?;
    let token = domain["records"][0]["expected"].as_str().context("the domain has no token")?;
    network.dns.name(&host, &["127.0.0.1"]);
    network.dns.txt(&format!("_wcdn.{host}"), &[token]);
    tenant.send(Method::POST, &format!("/sites/{site}/domains/{host}/check"), None).await?;
    loop {
        let domains = tenant.list(&format!("/domains?site={site}")).await?;
        let domain = domains.first().context("the domain is not listed")?;
        if domain["state"] == "active" {
            return Ok(started.elapsed());
        }
        let is_waiting = domain["state"] != "failing" && started.elapsed() < CERTIFICATE_TIMEOUT;
        ensure!(is_waiting, "{host} has no certificate: {domain}");
        sleep(Duration::from_millis(100)).await;
    }
}
