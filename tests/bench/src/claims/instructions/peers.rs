//! Instructions per hit by protocol, compared with nginx and HAProxy.

use std::{fs, path::Path, process::Command};

use anyhow::{Context, ensure};

use crate::{
    body,
    figures::{Figures, Unit},
    h2load,
    hits::row::Row,
    process::program,
    target::{self, Running, Surroundings, Target, certificate::Certificate},
};

pub(super) const TITLE: &str = "instructions: user-space instructions per memory hit";

const ROWS: [Row; 3] = [Row::Hot1k, Row::Tls, Row::H2Tls10k];

pub(super) fn measure(requests: usize) -> anyhow::Result<Figures> {
    let sizes = ROWS.map(Row::size);
    let (origin, certificate) = (target::start_origin(&sizes)?, Certificate::new()?);
    let around = Surroundings { origin: origin.port(), sizes: &sizes, certificate: &certificate };
    let count = |target: Target| {
        count(target, &around, requests)
            .with_context(|| format!("cannot profile {}", target.name()))
    };
    let (edge, nginx) = (count(Target::Edge)?, count(Target::Nginx)?);
    let haproxy = count(Target::Haproxy64k)?;
    let mut figures = Figures::new(TITLE);
    for (n, row) in ROWS.iter().enumerate() {
        figures.context(row.name(), edge[n], Unit::Count);
        figures.detail(format!("nginx {:.0}, HAProxy 64k {:.0}", nginx[n], haproxy[n]));
    }
    Ok(figures)
}

/// Returns the instructions per hit for each of [`ROWS`].
fn count(target: Target, around: &Surroundings<'_>, requests: usize) -> anyhow::Result<Vec<f64>> {
    let dumps = tempfile::tempdir()?;
    let valgrind = [
        program("valgrind")?.into_os_string(),
        "--tool=callgrind".into(),
        format!("--callgrind-out-file={}/dump", dumps.path().display()).into(),
    ];
    let server = target.start_in(tempfile::tempdir()?, &valgrind, around)?;
    let per_hit = ROWS.iter().map(|row| {
        let body = body::of(row.size());
        server.warm(&body)?;
        let run = |count| {
            h2load::fetch(&[server.url(row.door(), &body)], row.door(), count)?;
            take_count(&server, dumps.path())
        };
        run(requests / 10)?;
        // The difference between two runs excludes the connection and its handshake.
        let (short, long) = (run(requests / 10)?, run(requests / 10 + requests)?);
        Ok((long - short) / requests as f64)
    });
    per_hit.collect()
}

/// Returns the instructions since the previous call.
fn take_count(server: &Running, dumps: &Path) -> anyhow::Result<f64> {
    let mut vgdb = Command::new(program("vgdb")?);
    let output = vgdb.arg(format!("--pid={}", server.pid())).arg("dump").output()?;
    ensure!(output.status.success(), "vgdb failed: {}", String::from_utf8_lossy(&output.stderr));
    // Each dump is a new file with a number as its extension.
    let mut files = fs::read_dir(dumps)?.flatten().map(|entry| entry.path());
    let file = files.find(|path| path.extension().is_some()).context("callgrind wrote no dump")?;
    let text = fs::read_to_string(&file)?;
    fs::remove_file(file)?;
    let total = text.lines().find_map(|line| line.strip_prefix("totals: ")?.parse().ok());
    total.context("the callgrind dump has no total")
}
