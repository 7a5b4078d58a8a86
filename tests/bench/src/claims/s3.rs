//! The S3 API compared with Garage: small PUTs, listing, and a large multipart upload. Both servers sync every write.

pub(super) mod client;
pub(crate) mod small_objects;

use std::{
    sync::atomic::{AtomicU32, Ordering::Relaxed},
    time::Duration,
};

use anyhow::{Context as _, ensure};
use bytes::Bytes;
use futures_util::{StreamExt as _, TryStreamExt as _, future::try_join_all, stream};
use http::Method;
use sqlx::{AssertSqlSafe, ConnectOptions as _, Connection as _, sqlite::SqliteConnectOptions};
use tokio::{
    runtime::{Builder, Runtime},
    time::{Instant, sleep, timeout},
};
use wcdn_tests::{
    bytes,
    client::Client,
    garage::{ACCESS_KEY_ID, Garage, SECRET_ACCESS_KEY},
};

use self::client::{S3Client, element};
use super::uploads::plane::{KEY, Plane};
use crate::{
    figures::{Figures, Rounds, Unit},
    process::wait_until_idle,
};

const CONCURRENT_PUTS: u32 = 32;
const OBJECT_SIZE: usize = 10 << 10;

/// The defaults of aws-cli.
const PART_SIZE: usize = 8 << 20;
const CONCURRENT_PARTS: usize = 10;

const PAGE_SIZE: u32 = 1_000;
const PAGES_PER_ROUND: u32 = 100;

const MAX_MEMORY_MIB: f64 = 200.0;
const PUBLISH_TIMEOUT: Duration = Duration::from_secs(300);

pub(crate) fn measure(is_quick: bool) -> anyhow::Result<Vec<Figures>> {
    let runtime = Builder::new_multi_thread().enable_all().build()?;
    let (rounds, objects, parts, keys) =
        if is_quick { (1, 500, 32, 20_000) } else { (3, 2_000, 128, 1_000_000) };
    Ok(vec![
        small_puts(&runtime, rounds, objects)?,
        multipart(&runtime, rounds, parts)?,
        listing(&runtime, rounds, keys)?,
    ])
}

/// Starts a control plane, and creates the bucket through its S3 API.
fn start_wcdn(runtime: &Runtime) -> anyhow::Result<(Plane, S3Client)> {
    let plane = Plane::start(runtime)?;
    let client = runtime.block_on(create_bucket(&plane.api, KEY, plane.s3_port))?;
    Ok((plane, client))
}

/// Creates the bucket, and returns a client with the S3 credentials of the control plane's first API key.
pub(super) async fn create_bucket(api: &str, key: &str, port: u16) -> anyhow::Result<S3Client> {
    let rest = Client::default();
    let get = async |path: &str| {
        let request = rest.request(Method::GET, &format!("{api}/{path}"));
        request.header("x-api-key", key).send().await.json()
    };
    let keys = get("keys").await;
    let id = keys["items"][0]["id"].as_str().context("the control plane has no API key")?;
    let credentials = get(&format!("keys/{id}/s3-credentials")).await;
    let secret = credentials["secretAccessKey"].as_str().context("no S3 credentials")?;
    let client = S3Client::new(port, id, secret);
    client.send(Method::PUT, "", &[], Bytes::new()).await?;
    Ok(client)
}

fn start_garage(runtime: &Runtime, syncs: bool) -> anyhow::Result<(Garage, S3Client)> {
    let server = runtime.block_on(Garage::start(syncs))?;
    let client = S3Client::new(server.port, ACCESS_KEY_ID, SECRET_ACCESS_KEY);
    Ok((server, client))
}

/// Waits until the control plane has published everything, so that its background work does not slow Garage down.
async fn until_published(plane: &Plane) -> anyhow::Result<()> {
    let waiting = async {
        while !plane.has_empty_spool()? {
            sleep(Duration::from_millis(200)).await;
        }
        anyhow::Ok(())
    };
    timeout(PUBLISH_TIMEOUT, waiting).await.context("the objects did not reach Walrus in time")?
}

/// Writes `count` objects over concurrent connections, and returns the objects per second.
async fn put_objects(
    client: &S3Client,
    count: u32,
    object: impl Fn(u32) -> (String, Bytes),
) -> anyhow::Result<f64> {
    let (next, started) = (AtomicU32::new(0), Instant::now());
    let writer = async |_| {
        loop {
            let n = next.fetch_add(1, Relaxed);
            if n >= count {
                return anyhow::Ok(());
            }
            let (key, body) = object(n);
            client.send(Method::PUT, &key, &[], body).await?;
        }
    };
    try_join_all((0..CONCURRENT_PUTS).map(&writer)).await?;
    Ok(f64::from(count) / started.elapsed().as_secs_f64())
}

fn small_puts(runtime: &Runtime, rounds: u32, count: u32) -> anyhow::Result<Figures> {
    let (server, garage) = start_garage(runtime, true)?;
    let (plane, wcdn) = start_wcdn(runtime)?;
    let mut rates = [Rounds::default(), Rounds::default()];
    for round in 0..rounds {
        // Both servers deduplicate, so every object has different content.
        let bodies: Vec<_> =
            (0..count).map(|n| bytes(u64::from(round * count + n) + 1, OBJECT_SIZE)).collect();
        let object = |n: u32| (format!("{round}/{n}"), bodies[n as usize].clone());
        rates[0].0.push(runtime.block_on(put_objects(&garage, count, object))?);
        wait_until_idle(server.pid())?;
        rates[1].0.push(runtime.block_on(put_objects(&wcdn, count, object))?);
        runtime.block_on(until_published(&plane))?;
    }
    let title = format!("s3: PUT of 10 KiB objects, {CONCURRENT_PUTS} at a time");
    let mut figures = compare(title, "objects", &rates, 1.0);
    let [garage, wcdn] = &rates;
    figures.detail(format!("WCDN {:.0}/s, Garage {:.0}/s", wcdn.median(), garage.median()));
    Ok(figures)
}

fn multipart(runtime: &Runtime, rounds: u32, parts: u32) -> anyhow::Result<Figures> {
    let (mut rates, mut peak_memory) = ([Rounds::default(), Rounds::default()], 0.0_f64);
    let mebibytes = parts as usize * (PART_SIZE >> 20);
    let bodies: Vec<_> = (1..=parts).map(|n| bytes(u64::from(n), PART_SIZE)).collect();
    for _ in 0..rounds {
        // New servers have neither the same content nor background work from the previous round.
        let (server, garage) = start_garage(runtime, true)?;
        rates[0].0.push(mebibytes as f64 / runtime.block_on(upload(&garage, &bodies))?);
        drop(server);
        let (plane, wcdn) = start_wcdn(runtime)?;
        rates[1].0.push(mebibytes as f64 / runtime.block_on(upload(&wcdn, &bodies))?);
        peak_memory = peak_memory.max(plane.process.resident("VmHWM:")?);
    }
    let mut figures = compare(format!("s3: {mebibytes} MiB multipart upload"), "MiB", &rates, 0.5);
    figures.at_most("peak memory of the control plane", peak_memory, MAX_MEMORY_MIB, Unit::MiB);
    Ok(figures)
}

/// Uploads one object in parts, and returns the seconds until it was complete.
async fn upload(client: &S3Client, parts: &[Bytes]) -> anyhow::Result<f64> {
    let started = Instant::now();
    let created = client.send(Method::POST, "large", &[("uploads", "")], Bytes::new()).await?;
    let id = element(&created.body, "UploadId")?;
    let upload_part = async |(number, body): (u32, &Bytes)| {
        let query = [("partNumber", &*number.to_string()), ("uploadId", id)];
        let reply = client.send(Method::PUT, "large", &query, body.clone()).await?;
        let etag = reply.header("etag");
        anyhow::Ok(format!("<Part><PartNumber>{number}</PartNumber><ETag>{etag}</ETag></Part>"))
    };
    let uploads = stream::iter((1..).zip(parts)).map(&upload_part).buffered(CONCURRENT_PARTS);
    let listed: String = uploads.try_collect().await?;
    let body = format!("<CompleteMultipartUpload>{listed}</CompleteMultipartUpload>");
    let completed = client.send(Method::POST, "large", &[("uploadId", id)], body.into()).await?;
    element(&completed.body, "ETag")?;
    Ok(started.elapsed().as_secs_f64())
}

fn listing(runtime: &Runtime, rounds: u32, keys: u32) -> anyhow::Result<Figures> {
    let key = |n: u32| format!("{:04}/{n:07}.png", n / 1_000);
    let object = |n: u32| (key(n), Bytes::from_static(b"x"));
    // With syncing, filling Garage's bucket would take most of an hour.
    let (mut server, garage) = start_garage(runtime, false)?;
    runtime.block_on(put_objects(&garage, keys, object))?;
    wait_until_idle(server.pid())?;
    runtime.block_on(server.restart(true))?;
    let (plane, wcdn) = start_wcdn(runtime)?;
    runtime.block_on(async {
        put_objects(&wcdn, 1, object).await?;
        until_published(&plane).await?;
        duplicate_object(&plane, keys).await
    })?;
    wait_until_idle(server.pid())?;
    plane.process.wait_until_idle()?;
    let mut rates = [Rounds::default(), Rounds::default()];
    for round in 0..rounds {
        // Pages start all over the bucket.
        let start =
            |page: u32| (round * PAGES_PER_ROUND + page + 1) * 7_919 * 13 % (keys - PAGE_SIZE);
        for (client, rates) in [&garage, &wcdn].into_iter().zip(&mut rates) {
            let started = Instant::now();
            for after in (0..PAGES_PER_ROUND).map(start) {
                let query = [("list-type", "2"), ("start-after", &*key(after))];
                let page = runtime.block_on(client.send(Method::GET, "", &query, Bytes::new()))?;
                ensure!(
                    element(&page.body, "KeyCount")?.parse() == Ok(PAGE_SIZE)
                        && element(&page.body, "Key")? == key(after + 1),
                    "the page after {} is wrong",
                    key(after)
                );
            }
            rates.0.push(f64::from(PAGES_PER_ROUND) / started.elapsed().as_secs_f64());
        }
    }
    Ok(compare(format!("s3: LIST pages of {PAGE_SIZE} from {keys} keys"), "pages", &rates, 1.0))
}

/// Copies the rows of the only object in the database, until there are `keys` objects.
async fn duplicate_object(plane: &Plane, keys: u32) -> anyhow::Result<()> {
    let script = format!(
        "BEGIN IMMEDIATE; \
         CREATE TEMP TABLE new_files AS WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i + 1 < {keys}) \
           SELECT f.* FROM n, files f; \
         UPDATE new_files SET id = printf('fil_%024d', rowid), folded = printf('%04d/%07d.png', rowid / 1000, rowid); \
         UPDATE new_files SET name = CAST(folded AS BLOB); \
         CREATE TEMP TABLE new_versions AS SELECT r.* FROM new_files, versions r; \
         UPDATE new_versions SET file = printf('fil_%024d', rowid), served_at_ms = -1; \
         INSERT INTO files SELECT * FROM new_files; INSERT INTO versions SELECT * FROM new_versions; \
         UPDATE vaults SET files = {keys}, bytes = {keys} WHERE files = 1; COMMIT"
    );
    let mut connection = SqliteConnectOptions::new().filename(plane.database()).connect().await?;
    sqlx::raw_sql(AssertSqlSafe(script)).execute(&mut connection).await?;
    Ok(connection.close().await?)
}

/// Reports the rates of Garage and WCDN, and their ratio against its target.
fn compare(title: String, what: &str, [garage, wcdn]: &[Rounds; 2], target: f64) -> Figures {
    let (mut figures, ratios) = (Figures::new(title), wcdn.relative_to(garage));
    figures.context(format!("Garage: {what}"), garage.median(), Unit::PerSecond);
    figures.context(format!("WCDN: {what}"), wcdn.median(), Unit::PerSecond);
    figures.at_least("rate relative to Garage", ratios.median(), target, Unit::Times);
    figures.spread(&ratios);
    figures
}
