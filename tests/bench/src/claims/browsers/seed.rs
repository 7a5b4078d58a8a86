//! A control plane whose database names every object.

use std::path::Path;

use anyhow::ensure;
use http::Method;
use serde_json::json;
use sqlx::{ConnectOptions as _, Connection as _, sqlite::SqliteConnectOptions};
use tokio::runtime::Runtime;
use wcdn_tests::client::Client;

use super::workload::{Library, MAX_AGE_SECONDS, VAULT};
use crate::control_plane::ControlPlane;

/// Creates the vault through the API, and adds its files by SQL while the control plane is stopped.
pub(super) fn start_control_plane(
    home: &Path,
    library: &Library,
    runtime: &Runtime,
) -> anyhow::Result<ControlPlane> {
    let empty = ControlPlane::start(home)?;
    runtime.block_on(create_vault(&empty))?;
    drop(empty);
    runtime.block_on(add_files(&home.join("control-plane.db"), library))?;
    ControlPlane::start(home)
}

async fn create_vault(control_plane: &ControlPlane) -> anyhow::Result<()> {
    let client = Client::default();
    let url = format!("http://127.0.0.1:{}/api/v1/vaults", control_plane.http);
    let vault =
        json!({"name": VAULT, "access": "public", "batch": false, "maxAge": MAX_AGE_SECONDS});
    let request = client.request(Method::POST, &url).header("content-type", "application/json");
    let reply =
        request.header("x-api-key", control_plane.key()).body(vault.to_string()).send().await;
    ensure!(reply.status.is_success(), "cannot create the vault: {reply:?}");
    Ok(())
}

async fn add_files(database: &Path, library: &Library) -> anyhow::Result<()> {
    let options = SqliteConnectOptions::new().filename(database).disable_statement_logging();
    let mut connection = options.connect().await?;
    let prepare = "PRAGMA cache_size = -262144; BEGIN; \
                   CREATE TEMP TABLE seed (name TEXT, blob BLOB, size BIGINT)";
    sqlx::raw_sql(prepare).execute(&mut connection).await?;
    for object in &library.objects {
        sqlx::query("INSERT INTO seed VALUES ($1, $2, $3)")
            .bind(object.name.as_str())
            .bind(&object.id.as_bytes()[..])
            .bind(i64::try_from(object.bytes.len())?)
            .execute(&mut connection)
            .await?;
    }
    sqlx::raw_sql(include_str!("seed.sql")).execute(&mut connection).await?;
    sqlx::raw_sql("COMMIT").execute(&mut connection).await?;
    Ok(connection.close().await?)
}
