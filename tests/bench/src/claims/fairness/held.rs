//! Loads that hold a resource without further requests. Each verifies saturation before and after the measurement.

use anyhow::{Context as _, ensure};
use data_encoding::BASE64;
use http::{Method, StatusCode};
use jiff::{SignedDuration, Timestamp};
use tokio::{io::AsyncWriteExt as _, net::TcpStream};
use wcdn_tests::{client::Asking, eventually};

use super::{
    Measurement,
    network::{Network, SPOOL, UPLOAD_SLOTS},
    tenant::Tenant,
    timings::Timings,
};

/// Reserves spool space until it is rejected. It uses two keys, because each key also has a limit.
pub(super) async fn spool(
    network: &Network,
    measurement: Measurement<'_>,
) -> anyhow::Result<Timings> {
    const PARTS: usize = 32;
    let (first, length) = (&network.tenant_a, SPOOL.bytes() / PARTS as u64);
    let second =
        Tenant::with_new_key(network.cluster.control_plane(), first.name, "second").await?;
    let mut uploads = Vec::new();
    for key in [first, &second].into_iter().cycle().take(PARTS) {
        uploads.extend(create_upload(key, length).await?.map(|path| (key, path)));
    }
    let was_full = !uploads.is_empty() && create_upload(first, length).await?.is_none();
    let timings = measurement.await;
    let is_full = create_upload(first, length).await?.is_none();
    for (key, path) in uploads {
        let reply = tus(key, Method::DELETE, &path).send().await;
        ensure!(reply.status.is_success(), "cannot delete an upload: {reply:?}");
    }
    ensure!(was_full && is_full, "not saturated: the tenant did not fill its share of the spool");
    Ok(timings)
}

/// Starts more uploads than there are slots, and stalls each after its first byte.
pub(super) async fn upload_slots(
    network: &Network,
    measurement: Measurement<'_>,
) -> anyhow::Result<Timings> {
    const LENGTH: u64 = 1_024;
    let (tenant, address) = (&network.tenant_a, network.cluster.control_plane().http);
    let mut connections = Vec::new();
    for _ in 0..UPLOAD_SLOTS * 5 / 4 {
        let path = create_upload(tenant, LENGTH).await?.context("the spool is full")?;
        let request = format!(
            "PATCH /api/v1{path} HTTP/1.1\r\nhost: {address}\r\nx-api-key: {}\r\n\
             tus-resumable: 1.0.0\r\nupload-offset: 0\r\ncontent-length: {LENGTH}\r\n\
             content-type: application/offset+octet-stream\r\n\r\nx",
            tenant.rest.key
        );
        let mut connection = TcpStream::connect(address).await?;
        connection.write_all(request.as_bytes()).await?;
        connections.push(connection);
    }
    let is_full =
        async || tenant.rest.send_file(tenant.name, "probe", b"probe").await.code() == "OVERLOADED";
    ensure!(is_full().await, "not saturated: the tenant has a free upload slot");
    let timings = measurement.await;
    ensure!(is_full().await, "not saturated: an upload slot was released early");
    drop(connections);
    eventually("the upload slots are released", || async { !is_full().await }).await;
    Ok(timings)
}

/// Adds domains whose DNS queries get no response, so that each check holds its slot until it times out.
pub(super) async fn certificate_checks(
    network: &Network,
    measurement: Measurement<'_>,
) -> anyhow::Result<Timings> {
    const SITE: &str = "unverified";
    const SUFFIX: &str = ".silent.test";
    const DOMAINS: usize = 300;
    /// About twice the number of checks that run at once.
    const MIN_OVERDUE: usize = 100;
    let tenant = &network.tenant_a;
    network.dns.ignore_suffix(SUFFIX);
    tenant.deployer.create_site(SITE).await;
    for n in 0..DOMAINS {
        tenant.add_domain(SITE, &format!("host-{n}{SUFFIX}")).await?;
    }
    let has_backlog = || async { overdue_checks(tenant).await.is_ok_and(|n| n >= MIN_OVERDUE) };
    eventually("the tenant's domain checks are overdue", has_backlog).await;
    let timings = measurement.await;
    let overdue = overdue_checks(tenant).await?;
    tenant.deployer.delete_site(SITE).await;
    ensure!(overdue >= MIN_OVERDUE, "not saturated: only {overdue} domain checks are overdue");
    Ok(timings)
}

/// Counts the checks that have been due for longer than the job's poll interval.
async fn overdue_checks(tenant: &Tenant) -> anyhow::Result<usize> {
    let cutoff = Timestamp::now() - SignedDuration::from_secs(2);
    let domains = tenant.list("/domains?limit=1000").await?;
    let due = domains.iter().filter_map(|it| it["nextCheckAt"].as_str()?.parse::<Timestamp>().ok());
    Ok(due.filter(|at| *at < cutoff).count())
}

/// Creates a resumable upload. Returns its API path, or `None` if the spool is full.
async fn create_upload(tenant: &Tenant, length: u64) -> anyhow::Result<Option<String>> {
    let name = BASE64.encode(tenant.name.as_bytes());
    let request = tus(tenant, Method::POST, "/uploads")
        .header("upload-metadata", &format!("vault {name},filename {name}"))
        .header("upload-length", &length.to_string());
    let reply = request.send().await;
    if reply.status == StatusCode::INSUFFICIENT_STORAGE {
        return Ok(None);
    }
    ensure!(reply.status == StatusCode::CREATED, "cannot create an upload: {reply:?}");
    let (_, id) = reply.header("location").rsplit_once('/').context("the upload has no URL")?;
    Ok(Some(format!("/uploads/{id}")))
}

fn tus<'a>(tenant: &'a Tenant, method: Method, path: &str) -> Asking<'a> {
    let request = tenant.rest.client.request(method, &format!("{}{path}", tenant.rest.api));
    request.header("x-api-key", &tenant.rest.key).header("tus-resumable", "1.0.0")
}
