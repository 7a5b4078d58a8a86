//! Live edge traffic: redrawn every second on a terminal, otherwise printed as one line per second.

use std::{
    io::{self, IsTerminal as _, Write as _},
    time::Duration,
};

use serde::Serialize;
use tokio::time::Instant;
use wcdn_proto::pb::admin::v1::{Figures, LiveNode, WatchTrafficRequest, WatchTrafficResponse};

use super::{
    amounts::{format_count, hit_rate},
    tables,
};
use crate::{
    args::StatsOfArgs,
    client::{Admin, Client},
    failure::Failure,
    outcome::Outcome,
    output::Output,
    table::{Cell, Table, Tone},
    text::{self, NOTHING, bytes},
};

const CALL_LABEL: &str = "live traffic";

/// Time to keep reconnecting to the control plane. Long enough for a slow restart.
const RECONNECT_TIMEOUT: Duration = Duration::from_secs(60);

/// Screen lines reserved for the header and footer.
const RESERVED_LINES: usize = 4;

#[derive(Debug, Serialize)]
struct Document {
    at: Option<String>,
    total: tables::Figures,
    nodes: Vec<NodeDocument>,
}

#[derive(Debug, Serialize)]
struct NodeDocument {
    node: String,
    region: String,
    figures: tables::Figures,
}

/// Shows live traffic until the user presses Ctrl-C.
pub(super) async fn watch(
    client: &mut Client,
    output: &Output,
    of: &StatsOfArgs,
) -> Result<Outcome, Failure> {
    let screen = Screen::enter(output)?;
    let watched = tokio::select! {
        watched = follow(client, output, of, &screen) => watched,
        signal = tokio::signal::ctrl_c() => signal.map_err(Failure::from),
    };
    drop(screen);
    watched.map(|()| Outcome::Done)
}

async fn follow(
    client: &mut Client,
    output: &Output,
    of: &StatsOfArgs,
    screen: &Screen,
) -> Result<(), Failure> {
    let mut heard = Instant::now();
    loop {
        let failure = match show_stream(client, output, of, screen, &mut heard).await {
            // A control plane closes its streams on shutdown; continue with the next one.
            Ok(()) => None,
            Err(failure) if !failure.may_heal() => return Err(failure),
            Err(failure) => Some(failure),
        };
        if heard.elapsed() > RECONNECT_TIMEOUT {
            return failure.map_or(Ok(()), Err);
        }
        client.turn().await;
    }
}

/// Displays the updates of one stream until it ends.
async fn show_stream(
    client: &mut Client,
    output: &Output,
    of: &StatsOfArgs,
    screen: &Screen,
    heard: &mut Instant,
) -> Result<(), Failure> {
    let rpc = async |admin: &mut Admin, request| admin.analytics.watch_traffic(request).await;
    let mut stream = client.open(CALL_LABEL, WatchTrafficRequest {}, rpc).await?;
    while let Some(mut second) = client.next(CALL_LABEL, &mut stream).await? {
        *heard = Instant::now();
        let (region, node) = (of.region.as_deref(), of.node.as_deref());
        if region.is_some() || node.is_some() {
            let is_one = |wanted: Option<&str>, name: &str| wanted.is_none_or(|it| it == name);
            second.nodes.retain(|it| is_one(region, &it.region) && is_one(node, &it.node));
            second.total = Some(sum_metrics(&second.nodes));
        }
        screen.show(output, second)?;
    }
    Ok(())
}

/// Sums the nodes' metrics. The latency is that of the slowest node.
fn sum_metrics(nodes: &[LiveNode]) -> Figures {
    let figures = nodes.iter().map(|node| node.figures.unwrap_or_default());
    figures.fold(Figures::default(), |sum, more| Figures {
        requests: sum.requests.saturating_add(more.requests),
        memory_hits: sum.memory_hits.saturating_add(more.memory_hits),
        redis_hits: sum.redis_hits.saturating_add(more.redis_hits),
        misses: sum.misses.saturating_add(more.misses),
        server_errors: sum.server_errors.saturating_add(more.server_errors),
        bytes: sum.bytes.saturating_add(more.bytes),
        p95_us: sum.p95_us.max(more.p95_us),
        ..sum
    })
}

/// The terminal's alternate screen, restored on drop. Inactive for JSON, quiet or redirected output.
struct Screen {
    /// Terminal height in lines; `None` if inactive.
    height: Option<usize>,
}

impl Screen {
    fn enter(output: &Output) -> io::Result<Self> {
        let is_drawn = io::stdout().is_terminal() && !output.is_json() && !output.is_quiet();
        if !is_drawn {
            return Ok(Self { height: None });
        }
        let size = rustix::termios::tcgetwinsize(io::stdout());
        let height = size.map_or(24, |size| usize::from(size.ws_row)).max(RESERVED_LINES + 2);
        output.write("\x1b[?1049h")?;
        Ok(Self { height: Some(height) })
    }

    fn show(&self, output: &Output, second: WatchTrafficResponse) -> io::Result<()> {
        let Some(height) = self.height else { return line(output, second) };
        output.write("\x1b[H\x1b[J")?;
        output.line(&summary(&second))?;
        let mut table =
            Table::new(["NODE", "REGION", "REQUESTS", "HIT RATE", "BYTES", "P95", "5XX", "CPU"]);
        let room = height - RESERVED_LINES;
        for node in second.nodes.iter().take(room) {
            table.row(row(node));
        }
        output.table(&table)?;
        match second.nodes.len().saturating_sub(room) {
            0 => output.line("press Ctrl-C to exit"),
            more => output.line(&format!("and {more} more; press Ctrl-C to exit")),
        }
    }
}

impl Drop for Screen {
    fn drop(&mut self) {
        if self.height.is_some() {
            // A closed standard output has no screen to restore.
            let _unread = io::stdout().lock().write_all(b"\x1b[?1049l").is_err();
        }
    }
}

/// Prints one update as a line or a JSON document, for non-interactive output.
fn line(output: &Output, second: WatchTrafficResponse) -> io::Result<()> {
    if !output.is_json() {
        return output.line(&summary(&second));
    }
    let node = |node: LiveNode| NodeDocument {
        node: node.node,
        region: node.region,
        figures: node.figures.unwrap_or_default().into(),
    };
    output.document(&Document {
        at: text::time(second.at_ms),
        total: second.total.unwrap_or_default().into(),
        nodes: second.nodes.into_iter().map(node).collect(),
    })
}

fn summary(second: &WatchTrafficResponse) -> String {
    let total = second.total.unwrap_or_default();
    let at = text::time(second.at_ms).unwrap_or_default();
    let [requests, errors] = [total.requests, total.server_errors].map(format_count);
    format!(
        "{at}  {requests} requests, {} hits, {}, 95 % within {}, {errors} errors",
        hits(&total),
        bytes(total.bytes),
        text::after(total.p95_us),
    )
}

fn hits(figures: &Figures) -> String {
    hit_rate(figures).unwrap_or_else(|| NOTHING.to_owned())
}

fn row(node: &LiveNode) -> [Cell; 8] {
    let figures = node.figures.unwrap_or_default();
    let cpu = node.load.unwrap_or_default().cpu;
    let errors = if figures.server_errors > 0 { Tone::Bad } else { Tone::Plain };
    [
        (&node.node).into(),
        (&node.region).into(),
        format_count(figures.requests).into(),
        hits(&figures).into(),
        bytes(figures.bytes).into(),
        text::after(figures.p95_us).into(),
        Cell::toned(&format_count(figures.server_errors), errors),
        format!("{} %", cpu / 10).into(),
    ]
}
