//! Instructions per hit by protocol, compared with nginx and HAProxy.

use std::{fs, io::Write as _, path::Path, process::Command};

use anyhow::{Context, ensure};
use wcdn_walrus::Encoding;

use super::SHARDS;
use crate::{
    body::{self, Body},
    edge::{Edge, Setup},
    figures::{Figures, Unit},
    h2load,
    hits::row::Row,
    origin::{self, Origin},
    process::program,
    target::{Door, Surroundings, Target, certificate::Certificate},
};

pub(super) const TITLE: &str =
    "instructions: user-space instructions per memory hit, relative to the best peer";

const ROWS: [Row; 3] = [Row::Hot1k, Row::Tls, Row::H2Tls10k];

pub(super) fn measure(requests: usize) -> anyhow::Result<Figures> {
    let encoding = Encoding::new(SHARDS)?;
    let bodies = ROWS.map(|row| body::numbered(encoding, row.size(), 0));
    let (served, certificate) = (bodies.clone(), Certificate::new()?);
    let origin = Origin::start(move |_, id, stream| {
        let Some(body) = served.iter().find(|body| body.id.to_string() == id) else {
            return origin::send(stream, None);
        };
        // HAProxy caches only responses that allow it.
        let caching = format!("cache-control: public, max-age=3600\r\netag: \"{id}\"");
        let length = body.bytes.len();
        write!(stream, "HTTP/1.1 200 OK\r\ncontent-length: {length}\r\n{caching}\r\n\r\n")?;
        stream.write_all(&body.bytes)
    })?;
    let dumps = tempfile::tempdir()?;
    let valgrind = [
        program("valgrind")?.into_os_string(),
        "--tool=callgrind".into(),
        format!("--callgrind-out-file={}/%p", dumps.path().display()).into(),
    ];
    let profiler = Profiler { dumps: dumps.path(), origin: &origin, bodies, requests };

    let tables = format!("[walrus]\nn_shards = {SHARDS}\n");
    let setup = Setup { origins: vec![origin.port], tables: &tables, is_pinned: true };
    let server = Edge::launch(&valgrind, &setup, Some(&certificate))?;
    let edge = profiler.per_hit(server.process().pid(), |door, body| match door {
        Door::Plain | Door::Http2 => format!("http://127.0.0.1:{}/cdn/{}", server.port, body.id),
        Door::Tls | Door::Http2Tls => {
            format!("https://127.0.0.1:{}/cdn/{}", server.tls_port, body.id)
        }
    })?;
    drop(server);
    let around = Surroundings { origin: origin.port, sizes: &[], certificate: &certificate };
    let profile = |target: Target| {
        let server = target.start_in(tempfile::tempdir()?, &valgrind, &around)?;
        let counts = profiler.per_hit(server.pid(), |door, body| server.url(door, body));
        counts.with_context(|| format!("cannot profile {}", target.name()))
    };
    let (nginx, haproxy) = (profile(Target::Nginx)?, profile(Target::Haproxy64k)?);
    let mut figures = Figures::new(TITLE);
    for (n, row) in ROWS.iter().enumerate() {
        let best = nginx[n].min(haproxy[n]);
        figures.at_most(row.name(), edge[n] / best, 1.0, Unit::Times);
        figures.detail(format!(
            "wcdn edge {:.0}, nginx {:.0}, HAProxy 64k {:.0}",
            edge[n], nginx[n], haproxy[n]
        ));
    }
    Ok(figures)
}

/// Counts the instructions of servers that run under callgrind.
struct Profiler<'a> {
    dumps: &'a Path,
    origin: &'a Origin,
    /// One for each of [`ROWS`].
    bodies: [Body; ROWS.len()],
    requests: usize,
}

impl Profiler<'_> {
    /// Returns the instructions per hit for each of [`ROWS`].
    fn per_hit(&self, pid: u32, url: impl Fn(Door, &Body) -> String) -> anyhow::Result<Vec<f64>> {
        let counts = ROWS.iter().zip(&self.bodies).map(|(row, body)| {
            let run = |count| {
                h2load::fetch(&[url(row.door(), body)], row.door(), count)?;
                take_count(pid, self.dumps)
            };
            let few = self.requests / 10;
            run(few)?;
            let fetches = self.origin.requests();
            // The difference between two runs excludes the connection and its handshake.
            let (short, long) = (run(few)?, run(few + self.requests)?);
            ensure!(self.origin.requests() == fetches, "{}: not all hits", row.name());
            Ok((long - short) / self.requests as f64)
        });
        counts.collect()
    }
}

/// Returns the instructions since the previous call.
fn take_count(pid: u32, dumps: &Path) -> anyhow::Result<f64> {
    let mut vgdb = Command::new(program("vgdb")?);
    let output = vgdb.arg(format!("--pid={pid}")).arg("dump").output()?;
    ensure!(output.status.success(), "vgdb failed: {}", String::from_utf8_lossy(&output.stderr));
    // Each dump is a new file, `PID.NUMBER`. The file that callgrind writes at exit has no extension.
    let mut files = fs::read_dir(dumps)?.flatten().map(|entry| entry.path());
    let file = files.find(|path| path.extension().is_some()).context("callgrind wrote no dump")?;
    let text = fs::read_to_string(&file)?;
    fs::remove_file(file)?;
    let total = text.lines().find_map(|line| line.strip_prefix("totals: ")?.parse().ok());
    total.context("the callgrind dump has no total")
}
