//! `wcdn stats`: traffic summary, top lists, monthly usage and live traffic.
//!
//! - `amounts`: number formatting
//! - `live`: the per-second view
//! - `tables`: JSON, CSV and table output

mod amounts;
mod live;
mod tables;

use wcdn_proto::pb::admin::v1::{
    Figures, GetTrafficRequest, GetTrafficResponse, GetUsageRequest, ListTopRequest, Top, TopKind,
    TrafficFilter,
};

use self::amounts::{
    describe_percent_change, format_count, format_hit_rate, format_percentage, sparkline,
};
use crate::{
    args::{StatsArgs, StatsFilterArgs, TopKindArg},
    client::{Admin, Client},
    failure::Failure,
    outcome::CommandOutcome,
    output::Output,
    text::{self, Moment, NOTHING, bytes},
};

const TRAFFIC_LABEL: &str = "traffic statistics";
const TOP_LIST_LABEL: &str = "the top list";
const USAGE_LABEL: &str = "monthly usage";

const DAY_MS: u64 = 86_400_000;

/// Width of the sparkline in characters, and the length of each top list below the summary.
const SPARKLINE_WIDTH: usize = 60;
const SUMMARY_TOP_LIMIT: u32 = 5;

/// Prints the report that the arguments select.
pub(super) async fn run(
    client: &mut Client,
    output: &Output,
    mut args: StatsArgs,
) -> Result<CommandOutcome, Failure> {
    if let Some(site) = &args.site {
        args.of.vault = Some(super::sites::fetch_site(client, site).await?.vault_id);
    }
    if args.live {
        return live::show_live_traffic(client, output, &args.of).await;
    }
    let format = tables::ReportFormat::new(output, args.csv);
    if let Some(month) = args.usage {
        let req = GetUsageRequest { month, owner: String::new() };
        let rpc = async |admin: &mut Admin, request| admin.analytics.get_usage(request).await;
        let usage = client.call(USAGE_LABEL, req, rpc).await?;
        tables::print_monthly_vault_usage(output, format, usage)?;
        return Ok(CommandOutcome::Done);
    }
    let (from_ms, until_ms) = match args.day {
        Some(day_ms) => (day_ms, day_ms.saturating_add(DAY_MS)),
        None => (args.from.map_or(0, Moment::unix_ms), args.until.map_or(0, Moment::unix_ms)),
    };
    let time_range = (from_ms, until_ms);
    if let Some(arg) = args.top {
        let (kind, limit) = (top_list_kind_from_arg(arg), args.limit);
        let top = fetch_top_list(client, kind, time_range, &args.of, args.by_bytes, limit).await?;
        tables::print_top_list(output, format, kind, &top)?;
        return Ok(CommandOutcome::Done);
    }
    let filter = Some(traffic_filter(&args.of));
    let req = GetTrafficRequest { from_ms, until_ms, step_ms: 0, filter };
    let rpc = async |admin: &mut Admin, request| admin.analytics.get_traffic(request).await;
    let traffic = client.call(TRAFFIC_LABEL, req, rpc).await?;
    if format != tables::ReportFormat::Table {
        tables::print_traffic(output, format, traffic)?;
        return Ok(CommandOutcome::Done);
    }
    print_summary(output, &traffic)?;
    if args.day.is_some() {
        for kind in daily_report_top_list_kinds(&args.of).iter().copied() {
            let top = fetch_top_list(client, kind, time_range, &args.of, false, SUMMARY_TOP_LIMIT)
                .await?;
            tables::print_top_list(output, format, kind, &top)?;
        }
    }
    if args.of.vault.is_some() && !output.is_quiet() {
        print_vault_top_lists(client, output, time_range, &args.of).await?;
    }
    Ok(CommandOutcome::Done)
}

/// Prints the top failing paths and referrers of a site or vault.
async fn print_vault_top_lists(
    client: &mut Client,
    output: &Output,
    time_range: (u64, u64),
    filter_args: &StatsFilterArgs,
) -> Result<(), Failure> {
    for (title, kind, by_bytes) in [
        ("Top failing paths (--top failure)", TopKind::Failure, false),
        ("Top referrers (--top referrer --by-bytes)", TopKind::Referrer, true),
    ] {
        match fetch_top_list(client, kind, time_range, filter_args, by_bytes, SUMMARY_TOP_LIMIT)
            .await
        {
            Ok(top) if top.is_empty() => {}
            Ok(top) => {
                output.write("\n")?;
                output.line(title)?;
                tables::print_top_list(output, tables::ReportFormat::Table, kind, &top)?;
            }
            // An older control plane rejects these lists, and the summary must still succeed.
            Err(_) => output.remark(&format!("{title}: not available from the control plane"))?,
        }
    }
    Ok(())
}

async fn fetch_top_list(
    client: &mut Client,
    kind: TopKind,
    (from_ms, until_ms): (u64, u64),
    filter_args: &StatsFilterArgs,
    by_bytes: bool,
    limit: u32,
) -> Result<Vec<Top>, Failure> {
    let (kind, filter) = (kind.into(), Some(traffic_filter(filter_args)));
    let req = ListTopRequest { kind, from_ms, until_ms, filter, by_bytes, limit };
    let rpc = async |admin: &mut Admin, request| admin.analytics.list_top(request).await;
    Ok(client.call(TOP_LIST_LABEL, req, rpc).await?.top)
}

/// Returns the top lists that a daily report can show under the given filter.
fn daily_report_top_list_kinds(filter_args: &StatsFilterArgs) -> &'static [TopKind] {
    let StatsFilterArgs { region, node, vault, content, key } = filter_args;
    match [region, vault].iter().all(|it| it.is_none()) {
        _ if [node, content, key].iter().any(|it| it.is_some()) => &[],
        true => &[TopKind::Content, TopKind::Vault],
        false => &[TopKind::Content],
    }
}

fn traffic_filter(filter_args: &StatsFilterArgs) -> TrafficFilter {
    let StatsFilterArgs { region, node, vault, content, key } = filter_args.clone();
    let [region, node, vault, content, key] =
        [region, node, vault, content, key].map(Option::unwrap_or_default);
    TrafficFilter { region, node, vault, content, key }
}

fn top_list_kind_from_arg(arg: TopKindArg) -> TopKind {
    match arg {
        TopKindArg::Content => TopKind::Content,
        TopKindArg::Name => TopKind::Name,
        TopKindArg::Vault => TopKind::Vault,
        TopKindArg::Key => TopKind::Key,
        TopKindArg::Referrer => TopKind::Referrer,
        TopKindArg::Country => TopKind::Country,
        TopKindArg::Status => TopKind::Status,
        TopKindArg::Failure => TopKind::Failure,
        TopKindArg::Region => TopKind::Region,
        TopKindArg::Node => TopKind::Node,
    }
}

/// Prints the human-readable traffic summary.
fn print_summary(output: &Output, traffic: &GetTrafficResponse) -> Result<(), Failure> {
    let total = traffic.total.unwrap_or_default();
    let previous = traffic.before.unwrap_or_default();
    if shows_outcomes(output, &total) {
        output.line(&health_summary(output, &total))?;
    }
    let counts = traffic.points.iter().map(|point| point.figures.unwrap_or_default().requests);
    let width = output.width().map_or(SPARKLINE_WIDTH, |width| width.min(SPARKLINE_WIDTH));
    output.line(&sparkline(&counts.collect::<Vec<_>>(), width))?;
    for (label, value) in summary_lines(output, &total, &previous) {
        output.line(&format!("{label:<10} {value}"))?;
    }
    let from = traffic.points.first().and_then(|point| text::time(point.at_ms));
    let complete_until = text::time(traffic.complete_until_ms);
    let [from, complete_until] =
        [from, complete_until].map(|time| time.unwrap_or_else(|| NOTHING.to_owned()));
    output.remark(&format!("data since {from}; complete up to {complete_until}"))?;
    Ok(())
}

/// Returns whether to show errors and origin traffic. They are not recorded for a tenant, vault, key or file, and neither is latency.
fn shows_outcomes(output: &Output, total: &Figures) -> bool {
    output.is_quiet()
        || total.requests == 0
        || total.p99_us + total.client_errors + total.failures() + total.origin_bytes > 0
}

/// Summarizes the success rate and the cache hit rate in one sentence.
fn health_summary(output: &Output, total: &Figures) -> String {
    let successes = total.requests.saturating_sub(total.failures());
    let Some(successes) = format_percentage(successes, total.requests) else {
        return output
            .wording("No requests in this period.", "Nobody asked for anything.")
            .to_owned();
    };
    let hits = format_hit_rate(total).map(|hits| {
        output.wording(
            format!("; cache hit rate {hits}"),
            format!("; {hits} of what was looked up was there"),
        )
    });
    let result = output.wording("completed without a server error", "were answered well");
    format!(
        "{successes} of {} requests {result}{}.",
        format_count(total.requests),
        hits.unwrap_or_default()
    )
}

fn summary_lines(
    output: &Output,
    total: &Figures,
    previous: &Figures,
) -> Vec<(&'static str, String)> {
    let change_suffix = |now, previous| {
        describe_percent_change(now, previous).map(|it| format!(", {it}")).unwrap_or_default()
    };
    let shows_outcomes = shows_outcomes(output, total);
    let from_origins =
        shows_outcomes.then(|| format!("; {} from origins", bytes(total.origin_bytes)));
    let mut lines = vec![
        (
            "requests",
            format!(
                "{}{}",
                format_count(total.requests),
                change_suffix(total.requests, previous.requests)
            ),
        ),
        (
            "bytes",
            format!(
                "{}{}{}",
                bytes(total.bytes),
                change_suffix(total.bytes, previous.bytes),
                from_origins.unwrap_or_default()
            ),
        ),
    ];
    if total.p99_us > 0 {
        let [p50, p95, p99] = [total.p50_us, total.p95_us, total.p99_us].map(text::after);
        let times = format!("half within {p50}, 95 % within {p95}, 99 % within {p99}");
        let latency = format!("p50 {p50}, p95 {p95}, p99 {p99}");
        lines.push(output.wording(("latency", latency), ("times", times)));
    }
    let (client, server) = (format_count(total.client_errors), format_count(total.server_errors));
    let [server_label, client_label] =
        output.wording(["server errors", "client errors"], ["by edges", "by viewers"]);
    if shows_outcomes {
        lines.push((
            "errors",
            format!("{client} {client_label} (4xx), {server} {server_label} (5xx)"),
        ));
    }
    if total.failed_transfers > 0 && !output.is_quiet() {
        let transfers = text::count(total.failed_transfers, "transfer");
        lines.push(("failed", format!("{transfers} aborted because the source failed")));
    }
    if total.viewers > 0 {
        lines.push(("viewers", format!("about {}", text::count(total.viewers, "network"))));
    }
    if total.uploads > 0 {
        let uploads = text::count(total.uploads, "file");
        lines.push(("uploads", format!("{uploads}, {}", bytes(total.upload_bytes))));
    }
    lines
}

#[cfg(test)]
mod tests {
    use super::*;

    fn output() -> Output {
        Output::new(crate::args::OutputArgs { json: false, quiet: false, verbose: false })
    }

    #[test]
    fn health_summary_never_rounds_the_success_rate_up() {
        assert_eq!(health_summary(&output(), &Figures::default()), "No requests in this period.");
        let figures = Figures {
            requests: 10_000,
            server_errors: 1,
            memory_hits: 900,
            disk_hits: 20,
            redis_hits: 30,
            misses: 50,
            ..Figures::default()
        };
        let told =
            "99.9 % of 10,000 requests completed without a server error; cache hit rate 95.0 %.";
        assert_eq!(health_summary(&output(), &figures), told);
        let aborted = Figures { server_errors: 0, failed_transfers: 1, ..figures };
        assert_eq!(health_summary(&output(), &aborted), told);
        let redirects = Figures { requests: 5, ..Figures::default() };
        assert_eq!(
            health_summary(&output(), &redirects),
            "100.0 % of 5 requests completed without a server error."
        );
    }

    #[test]
    fn daily_report_requests_only_the_top_lists_its_filter_supports() {
        let of = |region: Option<&str>, node: Option<&str>| {
            let (region, node) = (region.map(str::to_owned), node.map(str::to_owned));
            daily_report_top_list_kinds(&StatsFilterArgs {
                region,
                node,
                vault: None,
                content: None,
                key: None,
            })
            .len()
        };
        assert_eq!([of(None, None), of(Some("eu"), None), of(None, Some("a"))], [2, 1, 0]);
    }

    #[test]
    fn summary_omits_metrics_without_data() {
        let names = |figures: &Figures| {
            let lines = summary_lines(&output(), figures, &Figures::default());
            lines.iter().map(|(name, _)| *name).collect::<Vec<_>>()
        };
        assert_eq!(names(&Figures::default()), ["requests", "bytes", "errors"]);
        assert_eq!(names(&Figures { requests: 330, ..Figures::default() }), ["requests", "bytes"]);
        let all = Figures { p99_us: 5, viewers: 2, uploads: 1, ..Figures::default() };
        let all = names(&all);
        assert_eq!(all, ["requests", "bytes", "latency", "errors", "viewers", "uploads"]);
    }
}
