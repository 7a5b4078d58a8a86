//! Hot hits by a name and by a link beside the same by an id, and the memory in which an edge knows a million names.

use std::{process::Command, sync::Arc};

use anyhow::{Context as _, ensure};
use bytes::Bytes;
use http::Method;
use serde_json::{Value, json};
use tokio::runtime::Builder;
use wcdn_dev::{ProcessCluster, Topology};
use wcdn_node::{config, event_log::Log, names::NameCache};
use wcdn_proto::{ByteSize, ContentId, Name, NameKey, NameTarget, NamedFile, Position};
use wcdn_tests::{bytes, client::Client, dns::NameServer};

use super::uploads::form;
use crate::{
    body, cpu,
    figures::{Figures, Unit, quantile},
    process::{self, number_of, wait_until},
    viewer::Viewer,
    wrk,
};

const SIZE: usize = 1_024;

/// The custom domain of the public vault.
const DOMAIN: &str = "assets.bench.test";

/// Connections of the client.
const CONNECTIONS: u32 = 64;

/// Names that an edge hears of, and how many an event tells of.
const NAMES: u32 = 1_000_000;
const OF_EVENT: u32 = 1_000;

/// MiB for them: as configured if nothing is said, and more than all of them need.
const CONFIGURED: u32 = 64;
const ENOUGH: u32 = 1_024;

/// What the manual says of a name, in bytes.
const OF_NAME: f64 = 500.0;

const MIB: f64 = 1_048_576.0;

/// What requests cost an edge.
pub(super) struct Cost {
    /// Milliseconds of its processor time for a thousand.
    pub(super) millis: f64,
    /// Cores that something else used of its processor meanwhile.
    pub(super) foreign: f64,
}

pub(crate) fn measure(is_quick: bool) -> anyhow::Result<Vec<Figures>> {
    Ok(vec![hits(is_quick)?, memory(if is_quick { NAMES / 10 } else { NAMES })?])
}

fn hits(is_quick: bool) -> anyhow::Result<Figures> {
    let (rounds, seconds) = if is_quick { (1, 1) } else { (7, 1) };
    let runtime = Builder::new_multi_thread().enable_all().build()?;
    let dns = runtime.block_on(NameServer::start());
    let mut topology = Topology { control_plane: true, ..Topology::for_tests() };
    topology.control.sites.dns_servers = vec![dns.address()];
    let region = runtime.block_on(Box::pin(ProcessCluster::start(&topology)))?;
    let edge = region.edges().first().context("the cluster has no edge")?;
    let paths = runtime.block_on(addresses(&region))?;
    let port = edge.url.rsplit(':').next().and_then(|port| port.parse().ok());
    let mut viewer = Viewer::connect(port.context("the edge URL has no port")?)?;
    for path in &paths {
        let is_hit = |viewer: &mut Viewer| {
            let answer = viewer.try_get(path, |_, _| ());
            answer.is_ok_and(|answer| answer.status == 200 && answer.header("x-cache") == "HIT")
        };
        wait_until(&format!("{path} is a hit"), || is_hit(&mut viewer))?;
    }
    runtime.block_on(add_domain(&region, &dns))?;
    let domain_url = format!("{}/hot", edge.url);
    wait_until("the vault's domain is a hit", || runtime.block_on(is_hit_on_domain(&domain_url)))?;
    let pid = edge.run.pid;
    pin(pid)?;
    let mut costs = [Vec::new(), Vec::new(), Vec::new()];
    let mut domain_costs = Vec::new();
    for _ in 0..rounds {
        for (path, costs) in paths.iter().zip(&mut costs) {
            let measure = || Cost::of(pid, &format!("{}{path}", edge.url), &[], seconds);
            costs.push(cpu::undisturbed(|cost: &Cost| cost.foreign, measure)?.millis);
        }
        let measure = || Cost::of(pid, &domain_url, &[("Host", DOMAIN)], seconds);
        domain_costs.push(cpu::undisturbed(|cost: &Cost| cost.foreign, measure)?.millis);
    }
    runtime.block_on(region.stop());
    let [by_id, by_name, by_link] = costs.map(|mut costs| quantile(&mut costs, 0.5));
    let mut figures = Figures::new("names: CPU time per 1000 cache hits of 1 KiB");
    figures.context("blob URL", by_id, Unit::Millis);
    figures.at_most("named URL, relative to blob URL", by_name / by_id, 1.10, Unit::Times);
    figures.note("signed URL, relative to blob URL", by_link / by_id, Unit::Times);
    let by_domain = quantile(&mut domain_costs, 0.5);
    figures.at_most("vault domain, relative to named URL", by_domain / by_name, 1.05, Unit::Times);
    Ok(figures)
}

async fn add_domain(region: &ProcessCluster, dns: &NameServer) -> anyhow::Result<()> {
    const JSON: &str = "application/json";
    let claim =
        ask(region, "vaults/open/domains", JSON, json!({"host": DOMAIN}).to_string()).await?;
    let token = claim["records"][0]["expected"].as_str().context("the domain has no TXT record")?;
    dns.txt(&format!("_wcdn.{DOMAIN}"), &[token]);
    ask(region, &format!("vaults/open/domains/{DOMAIN}/check"), JSON, "").await?;
    Ok(())
}

async fn is_hit_on_domain(url: &str) -> bool {
    let reply = Client::default().request(Method::GET, url).header("host", DOMAIN).send().await;
    reply.status == 200 && reply.header("x-cache") == "HIT"
}

/// Where the same file is had: by its id, by its name, and by a link, without which its name leads nobody there.
async fn addresses(region: &ProcessCluster) -> anyhow::Result<[String; 3]> {
    const JSON: &str = "application/json";
    const FORM: &str = "multipart/form-data; boundary=frontier";
    let (content, mut sent) = (bytes(1, SIZE), Value::Null);
    // The public vault comes last, because only its blob is the file itself. The signed URL's row includes decryption.
    for (vault, access) in [("closed", "private"), ("open", "public")] {
        let made = json!({"name": vault, "access": access, "batch": false}).to_string();
        ask(region, "vaults", JSON, made).await?;
        sent = ask(region, "files", FORM, form(vault, "hot", &content)).await?;
    }
    let id = sent["files"][0]["blobId"].as_str().context("the upload response has no blob ID")?;
    let asked = json!({"vault": "closed", "path": "hot"}).to_string();
    let link = ask(region, "links", JSON, asked).await?;
    let link = link["path"].as_str().context("the signed URL response has no path")?;
    Ok([format!("/cdn/{id}"), "/cdn/n/open/hot".to_owned(), link.to_owned()])
}

async fn ask(
    region: &ProcessCluster,
    path: &str,
    media: &str,
    body: impl Into<Bytes>,
) -> anyhow::Result<Value> {
    let (client, control_plane) = (Client::default(), region.control_plane());
    let url = format!("http://{}/api/v1/{path}", control_plane.http);
    let asking = client.request(Method::POST, &url).header("content-type", media);
    let reply = asking.header("x-api-key", &control_plane.key).body(body).send().await;
    ensure!(reply.status.is_success(), "{path}: {reply:?}");
    Ok(reply.json())
}

/// Keeps a process on processor 0, with all its threads.
pub(super) fn pin(pid: u32) -> anyhow::Result<()> {
    let pinned = Command::new("taskset").args(["-a", "-c", "-p", "0", &pid.to_string()]).output();
    let pinned = pinned.context("cannot run taskset")?;
    ensure!(pinned.status.success(), "{}", String::from_utf8_lossy(&pinned.stderr));
    Ok(())
}

impl Cost {
    pub(super) fn of(
        pid: u32,
        url: &str,
        headers: &[(&str, &str)],
        seconds: u32,
    ) -> anyhow::Result<Self> {
        let (edge, busy) = (cpu::Stopwatch::start(pid), cpu::busy(0)?);
        let load = wrk::run_with_headers(url, headers, CONNECTIONS, seconds)?;
        let edge = edge.seconds()?;
        let foreign = (cpu::busy(0)? - busy - edge).max(0.0) / f64::from(seconds);
        Ok(Self { millis: edge * 1e6 / load.requests.max(1) as f64, foreign })
    }
}

/// In a process of its own for each, or what one freed would serve the next.
fn memory(count: u32) -> anyhow::Result<Figures> {
    let grown = |memory| number_of("remember", &[count.into(), memory]);
    let (bounded, all) = (grown(CONFIGURED.into())?, grown(ENOUGH.into())?);
    let mut figures = Figures::new(format!("names: resident memory for {count} file names"));
    let most = f64::from(CONFIGURED);
    figures.at_most("with the 64 MiB limit", bounded, most, Unit::MiB);
    figures.note("with enough memory for all names", all, Unit::MiB);
    figures.at_most("bytes per name", all * MIB / f64::from(count), OF_NAME, Unit::Count);
    Ok(figures)
}

/// The child: hears where so many names lead, as events tell an edge that may take `memory` MiB for them, and writes by how many it
/// has grown.
pub(crate) fn remember(count: u32, memory: u64) -> anyhow::Result<()> {
    let config = config::Names { memory: ByteSize::mib(memory), ..Default::default() };
    let names = NameCache::new(&config, true, Log::none(), Arc::default());
    let resident = || process::resident(std::process::id(), "VmRSS:");
    let before = resident()?;
    for event in 0..count.div_ceil(OF_EVENT) {
        let first = event * OF_EVENT;
        let moved: Vec<Name> = (first..count.min(first + OF_EVENT)).map(name).collect();
        names.apply_event(&moved, Position { epoch: 1, seq: u64::from(event) + 1 });
    }
    println!("{}", resident()? - before);
    Ok(())
}

/// One of many names, with all that is told of it.
fn name(number: u32) -> Name {
    let file = NamedFile {
        content: ContentId::Blob(body::name(number.into())),
        file: format!("fil_{number:024}").into(),
        version: 1,
        media_type: "image/png".into(),
    };
    let key = NameKey::of_file("vlt_000000000000000000000000", &format!("{number}.png"));
    Name { key, leads_to: Some(NameTarget::File(file)) }
}
