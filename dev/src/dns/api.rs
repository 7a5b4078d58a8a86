//! The DNS provider of the local network. `PUT /NAME/TYPE` replaces records, and `GET /` lists them.

use std::{
    fs, io,
    net::{IpAddr, SocketAddr},
    path::{Path, PathBuf},
    sync::Arc,
};

use anyhow::{Context, bail, ensure};
use axum::{
    Router,
    extract::{self, State},
    routing::{get, put},
};
use http::StatusCode;
use serde_json::json;
use tokio_util::{sync::CancellationToken, task::TaskTracker};

use super::{NameServer, Records};
use crate::{
    edge, standin,
    topology::{DNS_API_PORT, Ports},
};

/// A DNS server whose records are set over HTTP and saved in a file.
#[derive(Debug)]
pub struct DnsSimulator {
    /// Base URL of the HTTP API, without a trailing slash.
    pub url: String,
    /// UDP address for DNS queries.
    pub address: SocketAddr,
    tasks: TaskTracker,
}

struct Zone {
    server: NameServer,
    file: PathBuf,
}

impl DnsSimulator {
    /// Loads the records that were saved in `home`, and serves them until `shutdown`.
    pub(crate) async fn start(
        ports: Ports,
        home: &Path,
        shutdown: &CancellationToken,
    ) -> anyhow::Result<Self> {
        let (server, file) = (NameServer::start().await, home.join("dns.json"));
        if file.exists() {
            let failed = || format!("cannot load {}; correct or delete it", file.display());
            let saved = fs::read(&file).with_context(failed)?;
            server.state().names = serde_json::from_slice(&saved).with_context(failed)?;
        }
        let listener = edge::bind(ports, DNS_API_PORT).await?;
        let (url, address) = (format!("http://{}", listener.local_addr()?), server.address());
        let router = Router::new().route("/", get(list)).route("/{name}/{kind}", put(set));
        let router: Router = router.with_state(Arc::new(Zone { server, file }));
        let tasks = TaskTracker::new();
        tasks.spawn(standin::serve(listener, router, tasks.clone(), shutdown.clone()));
        Ok(Self { url, address, tasks })
    }

    /// Waits for the shutdown to finish.
    pub(crate) async fn join(self) {
        self.tasks.close();
        self.tasks.wait().await;
    }
}

async fn list(State(zone): State<Arc<Zone>>) -> String {
    format!("{:#}\n", json!(zone.server.state().names))
}

async fn set(
    State(zone): State<Arc<Zone>>,
    extract::Path((name, kind)): extract::Path<(String, String)>,
    body: String,
) -> Result<StatusCode, (StatusCode, String)> {
    let mut state = zone.server.state();
    replace(state.names.entry(normalize(&name)).or_default(), &kind.to_ascii_uppercase(), &body)
        .map_err(|error| (StatusCode::BAD_REQUEST, format!("{error}\n")))?;
    save(&zone.file, &json!(state.names).to_string()).map_err(|error| {
        (StatusCode::INTERNAL_SERVER_ERROR, format!("cannot save the DNS records: {error}\n"))
    })?;
    Ok(StatusCode::NO_CONTENT)
}

/// Replaces the records of one type with the words in `body`.
fn replace(records: &mut Records, kind: &str, body: &str) -> anyhow::Result<()> {
    let values: Vec<&str> = body.split_whitespace().collect();
    ensure!(values.iter().all(|value| value.len() <= 255), "a value must have at most 255 bytes");
    match kind {
        "TXT" => records.txt = values.into_iter().map(str::to_owned).collect(),
        "CNAME" | "ALIAS" if values.len() > 1 => bail!("{kind} records have only one target"),
        "CNAME" => records.cname = values.first().copied().map(normalize),
        "ALIAS" => records.alias = values.first().copied().map(normalize),
        "A" | "AAAA" => {
            let has_type = |address: &IpAddr| address.is_ipv4() == (kind == "A");
            let mut addresses = records.addresses.clone();
            addresses.retain(|address| !has_type(address));
            for value in values {
                let address = value.parse::<IpAddr>().ok().filter(has_type);
                let invalid = || format!("{value:?} is not a valid address for an {kind} record");
                addresses.push(address.with_context(invalid)?);
            }
            records.addresses = addresses;
        }
        _ => bail!("unknown record type {kind:?}; use TXT, CNAME, ALIAS, A or AAAA"),
    }
    Ok(())
}

fn normalize(name: &str) -> String {
    name.trim_end_matches('.').to_ascii_lowercase()
}

fn save(file: &Path, text: &str) -> io::Result<()> {
    let temporary = file.with_extension("new");
    fs::write(&temporary, text)?;
    fs::rename(temporary, file)
}
