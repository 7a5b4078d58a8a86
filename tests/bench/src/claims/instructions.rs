//! How many instructions a hot hit takes: the same on a busy machine as on a quiet one.

mod peers;

use std::{fs, os::unix::fs::PermissionsExt as _, path::Path};

use anyhow::{Context, ensure};
use wcdn_walrus::Encoding;

use crate::{
    body,
    edge::{Edge, Setup},
    figures::{Figures, Unit},
    origin::{self, Origin},
    process::{free_port, program},
    viewer::Viewer,
};

const SIZE: usize = 1_024;

/// With 1,000 shards, verifying the blob under valgrind can exceed the timeout of the first request.
const SHARDS: u16 = 10;

/// Requests that one run has more than the other.
const REQUESTS: usize = 6_000;

pub(crate) fn measure(is_quick: bool) -> anyhow::Result<Vec<Figures>> {
    let requests = if is_quick { REQUESTS / 6 } else { REQUESTS };
    let title =
        format!("instructions: 1 KiB cache hit, {requests} additional requests on one connection");
    let mut figures = Figures::new(title);
    let (few, many) = (count(requests, false)?, count(2 * requests, false)?);
    let each = (many - few) / requests as f64;
    // No promise but a mark: a change of the hit path that costs shows here, whatever the machine.
    figures.note("user-space instructions per hit", each, Unit::Count);
    figures.note(
        "instructions for startup, one miss and shutdown",
        few - each * requests as f64,
        Unit::Count,
    );
    let counted = (count(2 * requests, true)? - count(requests, true)?) / requests as f64;
    figures.note("instructions per hit with analytics", counted, Unit::Count);
    figures.at_most("with analytics, relative to without", counted / each, 1.03, Unit::Times);
    let compared = peers::measure(requests / 3);
    Ok(vec![figures, compared.unwrap_or_else(|error| Figures::failed(peers::TITLE, &error))])
}

/// Has an edge count for a control plane, which nobody runs.
fn followed(home: &Path) -> anyhow::Result<String> {
    let key = home.join("cluster.key");
    fs::write(&key, "5a".repeat(32))?;
    fs::set_permissions(&key, fs::Permissions::from_mode(0o600))?;
    Ok(format!(
        "[cluster]\nkey_file = \"{}\"\n\
         [control]\nendpoints = [\"http://127.0.0.1:{}\"]\nstart_grace = \"1ms\"\n\
         [gossip]\nlisten = \"127.0.0.1:0\"\nissuer_keys = [\"{}\"]\n",
        key.display(),
        free_port()?,
        "00".repeat(32),
    ))
}

/// All that an edge executes from its start to its end, with so many hits between.
fn count(hits: usize, is_followed: bool) -> anyhow::Result<f64> {
    let body = body::numbered(Encoding::new(SHARDS)?, SIZE, 0);
    let (id, bytes) = (body.id.to_string(), body.bytes.clone());
    let origin = Origin::start(move |_, asked, stream| {
        origin::send(stream, (asked == id).then_some(&bytes))
    })?;
    let home = tempfile::tempdir()?;
    let log = home.path().join("valgrind.log");
    let valgrind = [
        program("valgrind")?.into_os_string(),
        "--tool=callgrind".into(),
        "--callgrind-out-file=/dev/null".into(),
        format!("--log-file={}", log.display()).into(),
    ];
    let tables = if is_followed { followed(home.path())? } else { String::new() };
    let tables = format!("{tables}[walrus]\nn_shards = {SHARDS}\n");
    let setup = Setup { origins: vec![origin.port], tables: &tables, is_pinned: true };
    let edge = Edge::start_under(&valgrind, &setup)?;
    let path = format!("/cdn/{}", body.id);
    let mut viewer = Viewer::connect(edge.port)?;
    viewer.get(&path)?;
    for _ in 0..hits {
        let answer = viewer.get(&path)?;
        ensure!(answer.header("x-cache") == "HIT", "{path} was not cached");
    }
    // It says what it counted when it ends.
    drop((viewer, edge));
    let text = fs::read_to_string(&log).context("cannot read the valgrind log")?;
    let counted =
        text.lines().find_map(|line| line.split_once("Collected :")?.1.trim().parse().ok());
    counted.with_context(|| format!("the valgrind log has no instruction count:\n{text}"))
}
