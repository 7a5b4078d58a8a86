//! Live edge traffic: redrawn every second on a terminal, otherwise printed as one line per second.

use std::{
    io::{self, IsTerminal as _, Write as _},
    time::Duration,
};

use tokio::time::Instant;
use wcdn_json::analytics::LiveTraffic;
use wcdn_proto::pb::admin::v1::{Figures, LiveNode, WatchTrafficRequest, WatchTrafficResponse};

use super::amounts::{format_count, format_hit_rate};
use crate::{
    args::StatsFilterArgs,
    client::{Admin, Client},
    failure::Failure,
    outcome::CommandOutcome,
    output::Output,
    table::{Cell, Table, Tone},
    text::{self, NOTHING, bytes},
};

const CALL_LABEL: &str = "live traffic";

/// Time to keep reconnecting to the control plane. Long enough for a slow restart.
const RECONNECT_TIMEOUT: Duration = Duration::from_secs(60);

/// Screen lines reserved for the header and footer.
const HEADER_AND_FOOTER_LINES: usize = 4;

/// Shows live traffic until the user presses Ctrl-C.
pub(super) async fn show_live_traffic(
    client: &mut Client,
    output: &Output,
    filter: &StatsFilterArgs,
) -> Result<CommandOutcome, Failure> {
    let screen = AlternateScreen::enter(output)?;
    let result = tokio::select! {
        result = stream_with_reconnect(client, output, filter, &screen) => result,
        signal = tokio::signal::ctrl_c() => signal.map_err(Failure::from),
    };
    drop(screen);
    result.map(|()| CommandOutcome::Done)
}

async fn stream_with_reconnect(
    client: &mut Client,
    output: &Output,
    filter: &StatsFilterArgs,
    screen: &AlternateScreen,
) -> Result<(), Failure> {
    let mut last_update_at = Instant::now();
    loop {
        let failure = match show_stream(client, output, filter, screen, &mut last_update_at).await {
            // A control plane closes its streams on shutdown; continue with the next one.
            Ok(()) => None,
            Err(failure) if !failure.may_heal() => return Err(failure),
            Err(failure) => Some(failure),
        };
        if last_update_at.elapsed() > RECONNECT_TIMEOUT {
            return failure.map_or(Ok(()), Err);
        }
        client.turn().await;
    }
}

/// Displays the updates of one stream until it ends.
async fn show_stream(
    client: &mut Client,
    output: &Output,
    filter: &StatsFilterArgs,
    screen: &AlternateScreen,
    last_update_at: &mut Instant,
) -> Result<(), Failure> {
    let rpc = async |admin: &mut Admin, request| admin.analytics.watch_traffic(request).await;
    let mut stream = client.open(CALL_LABEL, WatchTrafficRequest {}, rpc).await?;
    while let Some(mut update) = client.next(CALL_LABEL, &mut stream).await? {
        *last_update_at = Instant::now();
        let (region, node) = (filter.region.as_deref(), filter.node.as_deref());
        if region.is_some() || node.is_some() {
            let matches_filter =
                |wanted: Option<&str>, name: &str| wanted.is_none_or(|it| it == name);
            update
                .nodes
                .retain(|it| matches_filter(region, &it.region) && matches_filter(node, &it.node));
            update.total = Some(sum_metrics(&update.nodes));
        }
        screen.show(output, update)?;
    }
    Ok(())
}

/// Sums the nodes' metrics. The latency is that of the slowest node.
fn sum_metrics(nodes: &[LiveNode]) -> Figures {
    let metrics = nodes.iter().map(|node| node.figures.unwrap_or_default());
    metrics.fold(Figures::default(), |sum, more| Figures {
        requests: sum.requests.saturating_add(more.requests),
        memory_hits: sum.memory_hits.saturating_add(more.memory_hits),
        disk_hits: sum.disk_hits.saturating_add(more.disk_hits),
        redis_hits: sum.redis_hits.saturating_add(more.redis_hits),
        misses: sum.misses.saturating_add(more.misses),
        server_errors: sum.server_errors.saturating_add(more.server_errors),
        failed_transfers: sum.failed_transfers.saturating_add(more.failed_transfers),
        bytes: sum.bytes.saturating_add(more.bytes),
        p95_us: sum.p95_us.max(more.p95_us),
        ..sum
    })
}

/// The terminal's alternate screen, restored on drop. Inactive for JSON, quiet or redirected output.
struct AlternateScreen {
    /// Terminal height in lines; `None` if inactive.
    height: Option<usize>,
}

impl AlternateScreen {
    fn enter(output: &Output) -> io::Result<Self> {
        let is_drawn = io::stdout().is_terminal() && !output.is_json() && !output.is_quiet();
        if !is_drawn {
            return Ok(Self { height: None });
        }
        let size = rustix::termios::tcgetwinsize(io::stdout());
        let height =
            size.map_or(24, |size| usize::from(size.ws_row)).max(HEADER_AND_FOOTER_LINES + 2);
        output.write("\x1b[?1049h")?;
        Ok(Self { height: Some(height) })
    }

    fn show(&self, output: &Output, update: WatchTrafficResponse) -> io::Result<()> {
        let Some(height) = self.height else { return print_line(output, update) };
        output.write("\x1b[H\x1b[J")?;
        output.line(&summary_line(&update))?;
        let max_rows = height - HEADER_AND_FOOTER_LINES;
        let mut shown = update.nodes.len().min(max_rows);
        // On a narrow terminal, an edge takes several lines.
        while shown > 1 && output.table_height(&edge_table(&update.nodes[..shown])) > max_rows + 1 {
            shown -= 1;
        }
        output.table(&edge_table(&update.nodes[..shown]))?;
        match update.nodes.len() - shown {
            0 => output.line("press Ctrl-C to exit"),
            more => output.line(&format!("and {more} more; press Ctrl-C to exit")),
        }
    }
}

impl Drop for AlternateScreen {
    fn drop(&mut self) {
        if self.height.is_some() {
            // A closed standard output has no screen to restore.
            let _unread = io::stdout().lock().write_all(b"\x1b[?1049l").is_err();
        }
    }
}

/// Prints one update as a line or a JSON document, for non-interactive output.
fn print_line(output: &Output, update: WatchTrafficResponse) -> io::Result<()> {
    if !output.is_json() {
        return output.line(&summary_line(&update));
    }
    output.document(&LiveTraffic { at: text::time(update.at_ms), ..update.into() })
}

fn summary_line(update: &WatchTrafficResponse) -> String {
    let total = update.total.unwrap_or_default();
    let at = text::time(update.at_ms).unwrap_or_default();
    let [requests, errors] = [total.requests, total.failures()].map(format_count);
    format!(
        "{at}  {requests} requests, {} hits, {}, 95 % within {}, {errors} errors",
        format_hits(&total),
        bytes(total.bytes),
        text::after(total.p95_us),
    )
}

fn format_hits(metrics: &Figures) -> String {
    format_hit_rate(metrics).unwrap_or_else(|| NOTHING.to_owned())
}

fn edge_table(nodes: &[LiveNode]) -> Table<8> {
    let mut table =
        Table::new(["EDGE", "REGION", "REQUESTS", "HIT RATE", "BYTES", "P95", "5XX", "CPU"]);
    for node in nodes {
        table.row(node_row(node));
    }
    table
}

fn node_row(node: &LiveNode) -> [Cell; 8] {
    let metrics = node.figures.unwrap_or_default();
    let cpu = node.load.unwrap_or_default().cpu;
    let errors = if metrics.failures() > 0 { Tone::Bad } else { Tone::Plain };
    [
        (&node.node).into(),
        (&node.region).into(),
        format_count(metrics.requests).into(),
        format_hits(&metrics).into(),
        bytes(metrics.bytes).into(),
        text::after(metrics.p95_us).into(),
        Cell::toned(&format_count(metrics.failures()), errors),
        format!("{} %", cpu / 10).into(),
    ]
}
