//! CPU time of a hit by site host, compared with a hit by ID, while the edge has many sites loaded.

use std::{path::Path, time::Duration};

use anyhow::{Context as _, ensure};
use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use sqlx::{
    AssertSqlSafe, ConnectOptions as _, Connection as _, SqliteConnection,
    sqlite::SqliteConnectOptions,
};
use tokio::time::{sleep, timeout};
use wcdn_proto::ContentId;

use super::{Hosting, Workload};
use crate::figures::{Figures, Unit};

/// Several passes of the `store-manifests` job, which runs every 30 s.
const STORE_TIMEOUT: Duration = Duration::from_secs(120);

pub(super) fn measure(hosting: &Hosting<'_>, sites: u32) -> anyhow::Result<Figures> {
    let page = format!("{:<1024}", "<!doctype html><h1>Welcome</h1>");
    hosting.deploy("first", &[("index.html", &page)]);
    let (site_url, host) = (format!("{}/", hosting.edge_url), [("Host", "first.localhost")]);
    let id_url = hosting.runtime.block_on(async {
        let database = hosting.data.path().join("control-plane/control-plane.db");
        copy_site(&database, sites - 1).await?;
        let load = async |n: u32| {
            let host = format!("site-{n:012}.localhost");
            hosting.get(&site_url, &[("host", &host)]).await.map(drop)
        };
        stream::iter(1..sites).map(load).buffer_unordered(16).try_collect::<()>().await?;
        let reply = hosting.get(&site_url, &host).await?;
        let id_url = format!("{site_url}cdn/{}", only_content_id(&database).await?);
        for reply in [reply, hosting.get(&id_url, &[]).await?] {
            ensure!(reply.header("x-cache") == "HIT" && reply.body == page, "not a hit: {reply:?}");
        }
        Ok(id_url)
    })?;
    let pid = hosting.edge_pid;
    let [by_id, by_host] = hosting.cpu_millis([
        Workload { pid, url: &id_url, headers: &[] },
        Workload { pid, url: &site_url, headers: &host },
    ])?;
    let title = format!("sites: CPU time per 1000 cache hits of 1 KiB, {sites} sites loaded");
    let mut figures = Figures::new(title);
    figures.context("ID URL", by_id, Unit::Millis);
    figures.at_most("site host, relative to ID URL", by_host / by_id, 1.15, Unit::Times);
    Ok(figures)
}

/// Returns the ID of the only stored file.
async fn only_content_id(database: &Path) -> anyhow::Result<ContentId> {
    let mut connection = SqliteConnectOptions::new().filename(database).connect().await?;
    let select = sqlx::query_scalar("SELECT content FROM blobs");
    let content: Vec<u8> = select.fetch_one(&mut connection).await?;
    connection.close().await?;
    Ok(ContentId::try_from(&content[..])?)
}

/// Copies the only site in the control plane's database. Each copy has its own name, vault, deploy and stored manifest.
/// Its deploy uses the files in the original's vault, which saves an upload for each.
pub(super) async fn copy_site(database: &Path, copies: u32) -> anyhow::Result<()> {
    let mut connection = SqliteConnectOptions::new().filename(database).connect().await?;
    timeout(STORE_TIMEOUT, until_manifest_is_stored(&mut connection))
        .await
        .context("the control plane did not store the site's manifest")??;
    let tables = [
        ("deploys", "id = suffix"),
        ("deploy_files", "deploy = suffix"),
        // Neither a manifest's bytes nor its revision name the site or the deploy.
        ("site_manifests", "id = suffix"),
        ("vaults", "id = substr(id, 1, 16) || suffix, name = suffix, folded = suffix"),
        (
            "sites",
            "name = 'site-' || suffix, live = suffix, vault = substr(vault, 1, 16) || suffix",
        ),
    ];
    let statements = tables.map(|(table, changes)| {
        format!(
            "CREATE TEMP TABLE copies AS WITH RECURSIVE numbers (n) AS (SELECT 1 UNION ALL \
             SELECT n + 1 FROM numbers WHERE n < {copies}) SELECT {table}.*, printf('%012d', \
             n) AS suffix FROM {table}, numbers; UPDATE copies SET {changes}; \
             ALTER TABLE copies DROP COLUMN suffix; INSERT INTO {table} SELECT * FROM copies; \
             DROP TABLE copies;"
        )
    });
    let script = format!("BEGIN IMMEDIATE; {} COMMIT;", statements.concat());
    sqlx::raw_sql(AssertSqlSafe(script)).execute(&mut connection).await?;
    Ok(connection.close().await?)
}

/// Waits until the only site has a stored manifest with content, for its current files.
async fn until_manifest_is_stored(connection: &mut SqliteConnection) -> anyhow::Result<()> {
    let select = "SELECT EXISTS (SELECT 1 FROM sites s JOIN site_manifests m ON m.id = s.live \
        WHERE INSTR(m.revision, ' ' || s.content_tag || ' ') > 0 AND LENGTH(m.gzip) > 0)";
    while !sqlx::query_scalar::<_, bool>(select).fetch_one(&mut *connection).await? {
        sleep(Duration::from_millis(200)).await;
    }
    Ok(())
}
