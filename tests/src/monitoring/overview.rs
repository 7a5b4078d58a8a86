//! The dashboard that is looked at first: whether regions are well, and where to look if not.

use super::{
    dashboard::{Dashboard, EDGES, Panel, Query, Row, Shape, Variable, region_and_node},
    details::quantiles,
};

/// What narrows control planes to what is chosen above; they belong to no region.
const CONTROL: &str = r#"job=~"$job""#;

pub(super) fn dashboard() -> Dashboard {
    let of = r#"{__name__=~"wcdn_connections|wcdn_control_store_up"}"#;
    let job = Variable { name: "job", label: "job", of };
    let variables = [job].into_iter().chain(region_and_node()).collect();
    let rows = vec![
        row("Regions", regions()),
        row("Requests", requests()),
        row("Latency", latency()),
        row("Errors", errors()),
        row("Origins", origins()),
        row("Uploads", uploads()),
        row("Control planes", control_planes()),
    ];
    Dashboard { uid: "wcdn", title: "WCDN", variables, rows }
}

fn regions() -> Vec<Panel> {
    let burn = r#"1 - region:wcdn_slo_burn:rate30d{region=~"$region"}"#;
    vec![
        numbers("Edges up", "short", "count by (region) (wcdn_connections{EDGES})", "{{region}}"),
        numbers("Nodes by state", "short", "max by (state) (wcdn_control_nodes{CONTROL})", "{{state}}")
            .about("Node states as reported by the control planes. A lost node is disconnected. An unconfirmed node \
                may have missed a purge."),
        numbers("Error budget remaining", "percentunit", burn, "{{region}} {{slo}}").about(
            "Share of the 30-day error budget that remains, or of a shorter period if Prometheus keeps less \
             data. A negative value means that the SLO was missed. Requires the WCDN recording rules.",
        ),
        numbers(
            "Alerts",
            "short",
            r#"count by (alertname) (ALERTS{alertname=~"Wcdn.*",alertstate="firing"})"#,
            "{{alertname}}",
        )
        .about("Firing alerts from the WCDN alerting rules. Empty if none is firing."),
    ]
}

fn requests() -> Vec<Panel> {
    let tiers = "sum by (source) (rate(wcdn_requests_total{EDGES,source!=\"edge\"}[RATE])) \
                 / ignoring (source) group_left () sum(rate(wcdn_requests_total{EDGES,source!=\"edge\"}[RATE]))";
    vec![
        rates("Requests by region", "reqps", "region", "wcdn_requests_total{EDGES}"),
        rates("Requests by status", "reqps", "status", "wcdn_requests_total{EDGES}"),
        rates("Requests by source", "reqps", "source", "wcdn_requests_total{EDGES}")
            .about("Source of the response body. The source edge covers responses that need no content, such as 304 \
                and rejected requests."),
        lines("Hit rate by tier", "percentunit", tiers, "{{source}}")
            .about("Share of responses with content, by source. memory, disk, redis and peer are cache hits; walrus \
                and ipfs are misses."),
        rates("Bandwidth to viewers", "Bps", "region", "wcdn_response_bytes_total{EDGES}"),
        lines("Viewer connections", "short", "sum by (region) (wcdn_connections{EDGES})", "{{region}}"),
    ]
}

fn latency() -> Vec<Panel> {
    let by = |label: &str| {
        let rate = "rate(wcdn_response_head_seconds_bucket{EDGES}[RATE])";
        format!("histogram_quantile(0.99, sum by (le, {label}) ({rate}))")
    };
    let all = times("Time to first byte", "wcdn_response_head_seconds", EDGES);
    vec![
        all.about("Time from receiving the request headers to sending the response headers."),
        lines("p99 time to first byte by source", "s", &by("source"), "{{source}}"),
        lines("p99 time to first byte by region", "s", &by("region"), "{{region}}"),
    ]
}

fn errors() -> Vec<Panel> {
    let failed = "sum by (region) (rate(wcdn_requests_total{EDGES,status=\"5xx\"}[RATE]) \
                  or rate(wcdn_failed_transfers_total{EDGES}[RATE])) \
                  / sum by (region) (rate(wcdn_requests_total{EDGES}[RATE]))";
    vec![
        lines("Failed requests", "percentunit", failed, "{{region}}")
            .about("Share of requests that get a 5xx response or whose transfer fails."),
        rates("Rejected requests", "ops", "node, reason", "wcdn_shed_total{EDGES}").about(
            "Requests rejected because of overload or rate limits, by the limit that was reached.",
        ),
        rates("Aborted responses", "ops", "region", "wcdn_responses_cut_total{EDGES}").about(
            "Responses that ended before their last byte, often because the viewer disconnected.",
        ),
    ]
}

fn origins() -> Vec<Panel> {
    vec![
        rates("Bandwidth from origins", "Bps", "region", "wcdn_origin_bytes_total{EDGES}"),
        rates(
            "Requests to origins",
            "reqps",
            "origin, outcome",
            "wcdn_origin_requests_total{EDGES}",
        ),
        rates("Cache fills by result", "ops", "result", "wcdn_fills_total{EDGES}"),
        lines(
            "Origin health score",
            "short",
            "max by (kind, origin) (wcdn_origin_health_score{CONTROL})",
            "{{kind}} {{origin}}",
        )
        .about("Score from 0 to 100, based on the control planes' health checks."),
    ]
}

fn uploads() -> Vec<Panel> {
    let took = times("Time to store", "wcdn_storing_seconds", CONTROL);
    vec![
        lines("Files waiting to be stored", "short", "max(wcdn_storing_open{CONTROL})", "files"),
        rates("Stored on Walrus", "ops", "publisher", "wcdn_storing_seconds_count{CONTROL}"),
        took.about("Time that a publisher takes to store an upload on Walrus."),
        rates(
            "Publisher failures",
            "ops",
            "publisher, reason",
            "wcdn_storing_failures_total{CONTROL}",
        ),
    ]
}

fn control_planes() -> Vec<Panel> {
    let behind = "max by (region) (wcdn_events_known_seq{EDGES} - wcdn_events_applied_seq{EDGES})";
    let commits = times("Time to commit", "wcdn_control_commit_seconds", CONTROL);
    vec![
        rates("Changes by kind", "ops", "kind", "wcdn_control_changes_total{CONTROL}")
            .about("Purges, blocks, pins and other changes written to the event log."),
        commits.about("Time to write a change to the event log."),
        lines("Event lag", "short", behind, "{{region}}").about(
            "Number of known events that the slowest edge in each region has not applied yet.",
        ),
        lines(
            "Connected edges",
            "short",
            "sum by (instance) (wcdn_control_sessions{CONTROL})",
            "{{instance}}",
        ),
        rates("Rejected API calls", "ops", "reason", "wcdn_control_refused_calls_total{CONTROL}"),
        lines(
            "Database reachable",
            "bool_yes_no",
            "wcdn_control_store_up{CONTROL}",
            "{{instance}}",
        ),
    ]
}

fn row(title: &str, panels: Vec<Panel>) -> Row {
    Row { title: title.to_owned(), panels }
}

fn lines(title: &str, unit: &'static str, expr: &str, legend: &str) -> Panel {
    let expr = expr.replace("EDGES", EDGES).replace("CONTROL", CONTROL);
    let expr = expr.replace("RATE", "$__rate_interval");
    let queries = vec![Query { expr, legend: legend.to_owned() }];
    let (title, description) = (title.to_owned(), String::new());
    Panel { shape: Shape::Lines, title, description, unit, queries }
}

/// How often something is counted, by these labels.
fn rates(title: &str, unit: &'static str, by: &str, of: &str) -> Panel {
    let legend: Vec<_> = by.split(", ").map(|label| format!("{{{{{label}}}}}")).collect();
    lines(title, unit, &format!("sum by ({by}) (rate({of}[RATE]))"), &legend.join(" "))
}

/// How long something takes.
fn times(title: &str, of: &str, filter: &str) -> Panel {
    Panel { queries: quantiles(of, filter), ..lines(title, "s", "", "") }
}

fn numbers(title: &str, unit: &'static str, expr: &str, legend: &str) -> Panel {
    Panel { shape: Shape::Numbers, ..lines(title, unit, expr, legend) }
}

impl Panel {
    fn about(self, description: &str) -> Self {
        Self { description: description.to_owned(), ..self }
    }
}
