//! Playback of a cold MP4 in Chromium: the time to start and to seek, and the number of stalls.

use std::process::Command;

use anyhow::{Context as _, ensure};
use serde::Deserialize;
use tokio::runtime::Runtime;
use wcdn_tests::tools::{script, tool};

use super::{encode_symbols, start, warm_up};
use crate::{
    figures::{Figures, Unit},
    process::program,
};

/// Arguments for a 60 MiB video of 8 Mbit/s, with its index at the end. The picture is small and the encoder pads the
/// stream to a constant bit rate, so encoding and decoding take little CPU time.
const FFMPEG_ARGS: &str = "-nostdin -loglevel error -f lavfi -i testsrc2=size=320x180:rate=24 -t 63 \
    -c:v libx264 -preset ultrafast -pix_fmt yuv420p -g 24 \
    -b:v 8M -maxrate 8M -bufsize 1M -x264-params nal-hrd=cbr";

/// The start of playback or one seek, as `video.mjs` reports it.
#[derive(Debug, Deserialize)]
struct Step {
    name: String,
    wait_s: f64,
    stalls: u32,
    stalled_s: f64,
}

pub(crate) fn measure(_is_quick: bool) -> anyhow::Result<Vec<Figures>> {
    let directory = tempfile::tempdir()?;
    let file = directory.path().join("video.mp4");
    run(Command::new(program("ffmpeg")?).args(FFMPEG_ARGS.split_whitespace()).arg(&file))?;
    let video = std::fs::read(&file)?;

    let runtime = Runtime::new()?;
    let fleet = runtime.block_on(start(3, 1));
    let id = runtime.block_on(fleet.store(video.into()));
    runtime.block_on(warm_up(&fleet, 1))?;
    runtime.block_on(encode_symbols(&fleet, &id));
    let mut node = Command::new("node");
    node.arg(script("browser/video.mjs")).arg(tool("browser/node_modules"));
    let output = run(node.arg(fleet.edge(0, &format!("/cdn/{id}"))));
    runtime.block_on(fleet.stop());
    let steps = output?.lines().map(serde_json::from_str).collect::<Result<Vec<Step>, _>>()?;

    let mut figures = Figures::new("cold-video: Chromium plays a 60 MiB MP4 of 8 Mbit/s");
    for step in &steps {
        figures.context(format!("{}: time until playing", step.name), step.wait_s, Unit::Seconds);
        figures.detail(format!("then {} stalls, {:.2} s in total", step.stalls, step.stalled_s));
    }
    let stalls: u32 = steps.iter().map(|step| step.stalls).sum();
    figures.at_most("stalls", stalls.into(), 0.0, Unit::Count);
    Ok(vec![figures])
}

/// Runs a program to its end, and returns its output.
fn run(command: &mut Command) -> anyhow::Result<String> {
    let output = command.output().with_context(|| format!("cannot run {command:?}"))?;
    let error = String::from_utf8_lossy(&output.stderr);
    ensure!(output.status.success(), "{command:?} failed: {error}");
    Ok(String::from_utf8(output.stdout)?)
}
