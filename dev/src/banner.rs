//! The startup banner: addresses of the running system and commands to try.

use std::path::Path;

use crate::{
    Cluster, Latency, ProcessCluster,
    process_cluster::ProcessInfo,
    read_only_key,
    redis::RedisServer,
    seed::Seeded,
    tusky::{KEY_V1, KEY_V2},
};

const STOP_HINT: &str = "Ctrl-C drains connections and stops WCDN.";

/// The addresses and keys that the banner shows.
#[derive(Debug)]
pub struct Banner<'a> {
    /// What it all stands on.
    infrastructure: &'a Cluster,
    edges: Vec<Edge<'a>>,
    control_planes: Vec<ControlPlane<'a>>,
    read_only_key: Option<String>,
}

#[derive(Debug)]
struct Edge<'a> {
    region: &'a str,
    url: &'a str,
    admin_url: &'a str,
    run: Option<&'a ProcessInfo>,
}

#[derive(Debug)]
struct ControlPlane<'a> {
    grpc: String,
    http: String,
    s3: Option<String>,
    admin: String,
    key: &'a str,
    run: Option<&'a ProcessInfo>,
}

impl ControlPlane<'_> {
    /// Returns a dashboard link that signs in with `key`.
    fn dashboard_url(&self, key: &str) -> String {
        format!("http://{}/#key={}", self.http, encoded(key))
    }
}

impl<'a> Banner<'a> {
    /// Of a system in this process.
    pub fn of(cluster: &'a Cluster) -> Self {
        let edges = cluster.edges().iter().map(|edge| Edge {
            region: edge.region.as_str(),
            url: &edge.url,
            admin_url: &edge.admin_url,
            run: None,
        });
        let control_planes = cluster.control_planes().map(|control_plane| ControlPlane {
            grpc: control_plane.grpc.to_string(),
            http: control_plane.http.to_string(),
            s3: control_plane.s3_addr().map(|address| format!("http://{address}")),
            admin: control_plane.admin.to_string(),
            key: &control_plane.key,
            run: None,
        });
        Self {
            infrastructure: cluster,
            edges: edges.collect(),
            control_planes: control_planes.collect(),
            read_only_key: None,
        }
    }

    /// Of a system in many.
    pub fn of_processes(cluster: &'a ProcessCluster) -> Self {
        let edges = cluster.edges().iter().map(|edge| Edge {
            region: edge.region.as_str(),
            url: &edge.url,
            admin_url: &edge.admin_url,
            run: Some(&edge.run),
        });
        let control_planes = cluster.control_planes().iter().map(|control_plane| ControlPlane {
            grpc: control_plane.grpc.to_string(),
            http: control_plane.http.to_string(),
            s3: control_plane.s3.map(|address| format!("http://{address}")),
            admin: control_plane.admin.to_string(),
            key: &control_plane.key,
            run: Some(&control_plane.run),
        });
        Self {
            infrastructure: cluster.infrastructure(),
            edges: edges.collect(),
            control_planes: control_planes.collect(),
            read_only_key: None,
        }
    }

    /// With an address of the dashboard for whoever is to look only, if there can be a key for them: none is made where the
    /// API key that a folder kept has ended.
    pub async fn with_read_only_key(mut self) -> Self {
        let Some(control_plane) = self.control_planes.first() else { return self };
        let file = self.infrastructure.home.read_only_key();
        match read_only_key::load_or_create(&control_plane.grpc, control_plane.key, &file).await {
            Ok(key) => self.read_only_key = Some(key),
            Err(error) => tracing::warn!(%error, "cannot create a read-only API key"),
        }
        self
    }

    /// Returns the startup summary: the dashboard link, the main addresses and the first commands to run. It has at most 25
    /// lines for any topology. Scripts read the `API key` row and wait for `Ctrl-C drains`.
    pub fn text(&self, seeded: Option<&Seeded>) -> String {
        let hint = "For all addresses, process IDs and more examples, run with --verbose (make run ARGS=--verbose).";
        format!("{}\n  {hint}\n  {STOP_HINT}", self.summary(seeded))
    }

    /// Returns the startup summary followed by every address and more example commands.
    pub fn verbose_text(&self, seeded: Option<&Seeded>) -> String {
        let mut text = self.summary(seeded);
        text.push_str("\n  All addresses:\n");
        for (name, address, note) in self.rows() {
            text.push_str(format!("  {name:<16} {address:<28} {note}").trim_end());
            text.push('\n');
        }
        for (purpose, command) in self.commands(seeded) {
            text.push_str(&section(purpose, &[command]));
        }
        format!("{text}\n  {STOP_HINT}")
    }

    fn summary(&self, seeded: Option<&Seeded>) -> String {
        let rows =
            self.summary_rows().into_iter().map(|(name, value)| format!("  {name:<16} {value}\n"));
        let mut text: String = rows.collect();
        let Some(edge) = self.edges.first() else { return text };
        if let Some(control_plane) = self.control_planes.first() {
            // Under `make run`, the CLI may still be building into this program's directory.
            let cli = crate::process::find("wcdn").ok().or_else(|| std::env::current_exe().ok());
            let directory = cli.as_deref().and_then(Path::parent);
            let mut steps: Vec<_> = directory
                .iter()
                .map(|path| format!("export PATH=\"{}:$PATH\"", path.display()))
                .collect();
            steps.push(format!("wcdn login '{}'", control_plane.dashboard_url(control_plane.key)));
            // A public network has no publisher to upload through.
            let purpose = if self.infrastructure.standin().is_some() {
                steps.extend([
                    "wcdn vaults create demo --access public".to_owned(),
                    "wcdn upload README.md --vault demo --wait".to_owned(),
                    format!("curl {}/cdn/n/demo/README.md", edge.url),
                ]);
                "In another terminal, log in, create a vault, upload a file and fetch it"
            } else {
                "In another terminal, log in with the CLI"
            };
            text.push_str(&section(purpose, &steps));
        }
        let fetch = format!("curl -i {}/cdn/{}", edge.url, sample_blob(seeded));
        text + &section("Fetch a sample blob (X-Cache is MISS the first time, then HIT)", &[fetch])
    }

    fn summary_rows(&self) -> Vec<(&str, String)> {
        let mut rows = Vec::new();
        if let Some(first) = self.control_planes.first() {
            rows.push(("Dashboard", first.dashboard_url(first.key)));
            rows.extend(
                self.read_only_key.iter().map(|key| ("Read-only view", first.dashboard_url(key))),
            );
            rows.push(("API key", first.key.to_owned()));
            let (rest, grpc) = (&first.http, self.grpc_endpoints());
            rows.push(("APIs", format!("REST docs at http://{rest}/docs/, gRPC at {grpc}")));
            let domain = &self.infrastructure.topology.control.sites.domain;
            let url = self.site_url("NAME", domain);
            rows.push(("Sites", format!("{url} after `wcdn deploy DIR --site NAME`")));
            rows.extend(self.walrus_sites_row());
        }
        for edges in self.edges.chunk_by(|a, b| a.region == b.region) {
            let urls: Vec<_> = edges.iter().map(|edge| edge.url).collect();
            rows.push((edges[0].region, urls.join("  ")));
        }
        if let Some(standin) = self.infrastructure.standin() {
            let latency = self.infrastructure.topology.latency;
            let profile = match latency == Latency::INSTANT {
                true => String::new(),
                false => format!(", {} latency profile", latency.name()),
            };
            let url = &standin.publisher_url;
            rows.push(("Publisher", format!("{url} (Walrus simulator{profile})")));
        }
        rows.extend(
            self.infrastructure.postgres().map(|postgres| ("PostgreSQL", postgres.url("wcdn"))),
        );
        if self.edges.iter().any(|edge| edge.run.is_some()) {
            let directory = self.infrastructure.home.path.join("processes");
            rows.push(("Configs and logs", directory.display().to_string()));
        }
        rows
    }

    fn walrus_sites_row(&self) -> Option<(&str, String)> {
        let config = &self.infrastructure.topology.control.walrus_sites;
        let (name, note) = match self.infrastructure.standin() {
            Some(_) => ("docs", "(example site)"),
            None => ("NAME", "for the SuiNS name NAME.sui"),
        };
        let url = self.site_url(name, &config.domain);
        config.is_enabled().then(|| ("Walrus Sites", format!("{url} {note}")))
    }

    fn site_url(&self, name: &str, domain: &str) -> String {
        let sites = &self.infrastructure.topology.control.sites;
        format!("{}://{name}.{domain}:{}", sites.url_scheme, sites.url_port)
    }

    fn grpc_endpoints(&self) -> String {
        let endpoints: Vec<_> =
            self.control_planes.iter().map(|control_plane| control_plane.grpc.as_str()).collect();
        endpoints.join(",")
    }

    fn rows(&self) -> Vec<(String, String, String)> {
        let mut rows = Vec::new();
        let mut row = |what: &str, place: String, note: String| {
            rows.push((what.to_owned(), place, note));
        };
        for edge in &self.edges {
            let note = format!("admin {}{}", edge.admin_url, process(edge.run));
            row(edge.region, edge.url.to_owned(), note);
        }
        for (n, control_plane) in self.control_planes.iter().enumerate() {
            let name =
                if n == 0 { "control plane".into() } else { format!("control plane {}", n + 1) };
            let note = format!("dashboard and REST API{}", process(control_plane.run));
            row(&name, format!("http://{}", control_plane.http), note);
            row("", format!("http://{}", control_plane.grpc), "gRPC API, with reflection".into());
            if let Some(url) = &control_plane.s3 {
                row("", url.clone(), "S3 API".into());
            }
            row(
                "",
                format!("http://{}", control_plane.admin),
                "admin: /livez, /readyz, /metrics".into(),
            );
        }
        for own in self.infrastructure.redis() {
            row("redis", own.server.url(), redis(own.region.as_str(), &own.server));
        }
        if self.infrastructure.redis().is_empty() {
            let note = "install redis-server to enable the regional cache";
            row("redis", "none".into(), note.into());
        }
        if let Some(standin) = self.infrastructure.standin() {
            let publisher = standin.publisher_url.to_string();
            row("publisher", publisher, "Walrus simulator: PUT /v1/blobs".into());
            for (n, url) in standin.aggregator_urls.iter().enumerate() {
                let note = "Walrus simulator: PUT /_faults, GET /_stats";
                row(&format!("aggregator {}", n + 1), url.to_string(), note.into());
            }
            for (n, url) in standin.storage_node_urls.iter().enumerate() {
                let note = "Walrus simulator: PUT /_faults, GET /_stats";
                row(&format!("storage node {}", n + 1), url.to_string(), note.into());
            }
            let note = "Sui simulator: storage nodes and Walrus Sites over gRPC";
            row("full node", standin.full_node_url.to_string(), note.into());
        }
        if let Some(tusky) = self.infrastructure.tusky() {
            let note = format!("simulator; files at {}; Api-Key: {KEY_V1}", tusky.v1.cdn);
            row("Tusky v1", tusky.v1.api.to_string(), note);
            row("Tusky v2", tusky.v2.api.to_string(), format!("simulator; Api-Key: {KEY_V2}"));
        }
        if let Some(ipfs) = self.infrastructure.ipfs() {
            for (n, url) in ipfs.urls.iter().enumerate() {
                let note = "IPFS simulator: PUT /_add, PUT /_faults, GET /_stats";
                row(&format!("gateway {}", n + 1), url.to_string(), note.into());
            }
        }
        if let Some(dns) = self.infrastructure.dns() {
            row("DNS", dns.url.clone(), "simulator: PUT /NAME/TYPE, GET /".into());
        }
        rows
    }

    /// What each command shows, and the command: apart, for not every shell takes comments.
    fn commands(&self, seeded: Option<&Seeded>) -> Vec<(&'static str, String)> {
        let (Some(first), Some(last)) = (self.edges.first(), self.edges.last()) else {
            return Vec::new();
        };
        let id = sample_blob(seeded);
        let blob = format!("{}/cdn/{id}", first.url);
        let mut commands = vec![
            ("Fetch the sample blob from another region", format!("curl -i {}/cdn/{id}", last.url)),
            (
                "Send a conditional request (returns 304)",
                format!("curl -i -H 'If-None-Match: \"{id}\"' {blob}"),
            ),
            ("Fetch the last 100 bytes", format!("curl -r -100 {blob}")),
        ];
        if let (Some(seeded), Some(standin)) = (seeded, self.infrastructure.standin()) {
            let Seeded { quilt, file, .. } = seeded;
            let publisher = &standin.publisher_url;
            commands.extend([
                ("Fetch a file from a quilt", format!("curl {}/cdn/{quilt}/{file}", first.url)),
                (
                    "List the files in a quilt",
                    format!("curl {}/v1/quilts/{quilt}/patches", first.url),
                ),
                (
                    "Store a blob directly through the publisher",
                    format!("curl -X PUT --data-binary @README.md {publisher}/v1/blobs"),
                ),
                ("Show an edge's Prometheus metrics", format!("curl {}/metrics", first.admin_url)),
            ]);
        }
        if let Some(ipfs) = self.infrastructure.ipfs() {
            let site = format!("{}/ipfs/{}/", first.url, ipfs.sample.folder);
            commands.push(("Fetch a sample website from IPFS", format!("curl {site}")));
        }
        if let Some(control_plane) = self.control_planes.first() {
            let key = control_plane.key;
            commands.extend([
                ("Purge the sample blob from every edge", format!("wcdn purge {id} --wait")),
                ("List the edges and their status", "wcdn edges list".to_owned()),
                (
                    "List the edges with the REST API",
                    format!(
                        "curl -H 'X-API-Key: {key}' http://{}/api/v1/nodes",
                        control_plane.http
                    ),
                ),
            ]);
        }
        if let Some(run) = last.run {
            commands.extend([
                ("Kill the last edge", format!("kill -9 {}", run.pid)),
                ("Restart that edge", run.command.clone()),
            ]);
        }
        commands
    }
}

fn section(purpose: &str, commands: &[String]) -> String {
    format!("\n  {purpose}:\n    {}\n", commands.join("\n    "))
}

fn sample_blob(seeded: Option<&Seeded>) -> String {
    seeded.map_or_else(|| wcdn_walrus::KNOWN_LIVE_BLOB.to_owned(), |seeded| seeded.blob.to_string())
}

/// A key as it can stand in an address: people may have made up their own.
fn encoded(key: &str) -> String {
    let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"-._~".contains(&byte);
    let encode = |byte: u8| match is_plain(byte) {
        true => char::from(byte).to_string(),
        false => format!("%{byte:02X}"),
    };
    key.bytes().map(encode).collect()
}

fn process(run: Option<&ProcessInfo>) -> String {
    run.map_or_else(String::new, |run| format!(", PID {}", run.pid))
}

fn redis(region: &str, server: &RedisServer) -> String {
    format!("{region}, PID {}", server.pid())
}

#[cfg(test)]
mod tests;
