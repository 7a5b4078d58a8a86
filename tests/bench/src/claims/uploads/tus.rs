//! Uploads by tus: to our control plane, and to the server that the makers of tus have.

use std::{path::Path, process::Command};

use anyhow::{Context as _, ensure};
use bytes::Bytes;
use http::{Method, StatusCode};
use tempfile::TempDir;
use tokio::time::Instant;
use wcdn_tests::{client::Client, tools::tool};

use super::plane::KEY;
use crate::process::{Process, free_port, program, wait_until_it_listens};

/// Bytes of each request, as clients in browsers are often told.
const PIECE: usize = 8 << 20;

/// `@tus/server` with its file store.
#[derive(Debug)]
pub(super) struct Reference {
    _process: Process,
    /// Where uploads begin.
    pub(super) endpoint: String,
    _folder: TempDir,
}

impl Reference {
    pub(super) fn start() -> anyhow::Result<Self> {
        Self::launch(&[])
    }

    /// Starts a server that syncs each request's bytes to disk before it responds.
    pub(super) fn start_syncing() -> anyhow::Result<Self> {
        Self::launch(&["--sync"])
    }

    fn launch(options: &[&str]) -> anyhow::Result<Self> {
        let (port, folder) = (free_port()?, tempfile::tempdir()?);
        let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("../clients/tus-server/serve.mjs");
        let mut node = Command::new(program("node")?);
        node.arg(script).arg(tool("tus-server/node_modules")).arg(folder.path());
        let process = Process::start(node.arg(port.to_string()).args(options))?;
        wait_until_it_listens(port, "@tus/server")?;
        let endpoint = format!("http://127.0.0.1:{port}/files");
        Ok(Self { _process: process, endpoint, _folder: folder })
    }
}

/// Uploads it in pieces, one after the other. When the last one was begun, and where it begins.
pub(super) async fn upload(
    endpoint: &str,
    metadata: &str,
    content: &Bytes,
) -> anyhow::Result<(Instant, usize)> {
    let client = Client::default();
    let ask = |method, url: &str| {
        client.request(method, url).header("tus-resumable", "1.0.0").header("x-api-key", KEY)
    };
    let creating = ask(Method::POST, endpoint).header("upload-metadata", metadata);
    let created = creating.header("upload-length", &content.len().to_string()).send().await;
    ensure!(created.status == StatusCode::CREATED, "cannot create the upload: {created:?}");
    let location = created.header("location");
    let host = endpoint.splitn(4, '/').take(3).collect::<Vec<_>>().join("/");
    let url = if location.starts_with('/') { host + location } else { location.to_owned() };
    let (mut at, mut last) = (0, (Instant::now(), 0));
    while at < content.len() {
        last = (Instant::now(), at);
        let piece = content.slice(at..content.len().min(at + PIECE));
        let sending = ask(Method::PATCH, &url).header("upload-offset", &at.to_string());
        let sending = sending.header("content-type", "application/offset+octet-stream");
        let sent = sending.body(piece).send().await;
        ensure!(
            sent.status == StatusCode::NO_CONTENT,
            "the upload failed at offset {at}: {sent:?}"
        );
        at = sent
            .header("upload-offset")
            .parse()
            .context("the response has no valid Upload-Offset")?;
    }
    Ok(last)
}
