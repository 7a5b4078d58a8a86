//! One build's control plane and edge. The configuration and the API requests are valid for older builds too.

use std::path::Path;

use anyhow::{Context as _, ensure};
use http::Method;
use serde_json::{Value, json};
use tempfile::TempDir;
use wcdn_tests::{client::Client, uploader::Uploader};
use wcdn_walrus::BaseUrl;

use super::Network;
use crate::{
    body::Body,
    control_plane::ControlPlane,
    edge::{Edge, Setup},
    release_build,
};

/// The content type of the imported files. An edge cannot infer it from their bytes.
pub(super) const MEDIA_TYPE: &str = "video/mp4";

const VAULT: &str = "own";
const FILES_PER_IMPORT: usize = 100;

/// A control plane with a public vault, and one edge on CPU 0.
pub(super) struct Deployment {
    pub(super) edge: Edge,
    pub(super) control_plane: ControlPlane,
    _home: TempDir,
}

impl Deployment {
    /// Starts `edge_binary` and the control plane in its directory, and imports `files`.
    pub(super) fn start(
        edge_binary: &Path,
        network: &Network,
        files: &[Body],
    ) -> anyhow::Result<Self> {
        let Network { simulator, runtime, shards, .. } = network;
        let home = tempfile::tempdir()?;
        let origin = simulator.aggregator_urls.first().and_then(BaseUrl::port);
        let origin = origin.context("the simulator has no aggregator")?;

        let binary = edge_binary.with_file_name("wcdn-control-plane");
        release_build::require(&binary)?;
        let tables = format!(
            "[walrus]\nnetwork = \"local\"\nn_shards = {shards}\n[health]\nallow_private = true\n\
             [[origin]]\nname = \"origin-1\"\nurl = \"http://127.0.0.1:{origin}\"\n"
        );
        let control_plane = ControlPlane::start_binary(&binary, home.path(), &tables)?;

        let nodes: Vec<_> = simulator.storage_node_urls.iter().map(BaseUrl::to_string).collect();
        let tables = format!(
            "[node]\nid = \"edge-1\"\nregion = \"us-west\"\nstate_dir = {:?}\n\
             [fetch]\norigin_rate = 1000000\n\
             [walrus]\nn_shards = {shards}\nstorage_nodes = {nodes:?}\n{}",
            home.path().join("edge"),
            control_plane.edge_tables(home.path())?,
        );
        let setup = Setup { origins: vec![origin], tables: &tables, is_pinned: true };
        let edge = Edge::launch_binary(edge_binary, &[], &setup, None)?;
        // An import needs an edge to verify each blob's size.
        runtime.block_on(import(&control_plane, files))?;
        Ok(Self { edge, control_plane, _home: home })
    }
}

async fn import(control_plane: &ControlPlane, files: &[Body]) -> anyhow::Result<()> {
    let rest = Uploader {
        client: Client::default(),
        api: format!("http://127.0.0.1:{}/api/v1", control_plane.http),
        key: control_plane.key().to_owned(),
    };
    post(&rest, "/vaults", &json!({"name": VAULT, "access": "public", "renew": false})).await?;
    for batch in files.chunks(FILES_PER_IMPORT) {
        let ids = batch.iter().map(|file| file.id.to_string());
        let row = |id: String| json!({"name": id, "blobId": id, "contentType": MEDIA_TYPE});
        let rows: Vec<Value> = ids.map(row).collect();
        let reply = post(&rest, "/imports/files", &json!({"vault": VAULT, "files": rows})).await?;
        let results = reply["results"].as_array().context("the import returned no results")?;
        let added = results.iter().filter(|result| result["id"].is_string()).count();
        ensure!(added == batch.len(), "the import did not add every file: {reply}");
    }
    Ok(())
}

async fn post(rest: &Uploader, path: &str, body: &Value) -> anyhow::Result<Value> {
    let reply = rest.ask(Method::POST, path, "application/json", body.to_string()).await;
    ensure!(reply.status.is_success(), "{path}: {reply:?}");
    Ok(reply.json())
}
