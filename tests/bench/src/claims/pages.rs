//! How long the pages of a list take by REST.

use std::net::SocketAddr;

use anyhow::ensure;
use tokio::time::Instant;

use crate::{figures::millis, viewer::Viewer};

/// Pages that are read of each list.
const PAGES: usize = 300;

/// Milliseconds of each page of a hundred, from the first on, and again from the first after the last. A list is a path with
/// a filter: `files?prefix=a`.
pub(super) fn read(http: SocketAddr, key: &str, list: &str) -> anyhow::Result<Vec<f64>> {
    let mut viewer = Viewer::connect(http.port())?.with_header("x-api-key", key);
    let (mut took, mut token) = (Vec::new(), String::new());
    while took.len() < PAGES {
        let joint = if list.contains('?') { '&' } else { '?' };
        let path = format!("/api/v1/{list}{joint}limit=100&cursor={token}");
        let began = Instant::now();
        let body = viewer.body(&path)?;
        took.push(millis(began.elapsed()));
        let page: serde_json::Value = serde_json::from_slice(&body)?;
        ensure!(page["items"].is_array(), "the response to {path} has no items");
        token = page["next"].as_str().unwrap_or_default().to_owned();
    }
    Ok(took)
}
