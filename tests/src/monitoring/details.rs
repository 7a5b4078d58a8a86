//! Dashboards of every metric there is, a panel for each.

use std::collections::BTreeMap;

use super::{
    Families, Family, Kind,
    dashboard::{Dashboard, EDGES, Panel, Query, Row, Shape, Variable, region_and_node},
};

/// Whose metrics are looked at.
struct Of {
    /// What narrows them to what is chosen above.
    filter: &'static str,
    /// The label that tells processes apart.
    process: &'static str,
}

/// All that edges tell.
pub(super) fn of_edges(told: &Families) -> Dashboard {
    let job = Variable { name: "job", label: "job", of: "wcdn_connections" };
    let variables = [job].into_iter().chain(region_and_node()).collect();
    let rows = rows(told, &Of { filter: EDGES, process: "node" });
    Dashboard { uid: "wcdn-edges", title: "WCDN: edge metrics", variables, rows }
}

/// All that control planes tell, which belong to no region.
pub(super) fn of_control_planes(told: &Families) -> Dashboard {
    let filter = r#"job=~"$job",instance=~"$node""#;
    let variables = vec![
        Variable { name: "job", label: "job", of: "wcdn_control_store_up" },
        Variable { name: "node", label: "instance", of: r#"wcdn_control_store_up{job=~"$job"}"# },
    ];
    let rows = rows(told, &Of { filter, process: "instance" });
    Dashboard { uid: "wcdn-control-planes", title: "WCDN: control plane metrics", variables, rows }
}

/// A row for what begins alike, and a last one for what is alone.
fn rows(told: &Families, of: &Of) -> Vec<Row> {
    let mut groups = BTreeMap::<&str, Vec<Panel>>::new();
    for (name, family) in &told.0 {
        let first = plain(name).split('_').next().unwrap_or_default();
        groups.entry(first.trim_end_matches('s')).or_default().push(panel(name, family, of));
    }
    let (mut rows, mut others) = (Vec::new(), Vec::new());
    for panels in groups.into_values() {
        match panels.len() {
            1 => others.extend(panels),
            _ => {
                let title = panels[0].title.split(' ').next().unwrap_or_default().to_owned();
                rows.push(Row { title, panels });
            }
        }
    }
    rows.push(Row { title: "Others".to_owned(), panels: others });
    rows
}

fn panel(name: &str, family: &Family, of: &Of) -> Panel {
    let Of { filter, process } = of;
    let own = family.labels.iter().map(String::as_str);
    let own: Vec<&str> = own.filter(|label| !["region", "node"].contains(label)).collect();
    let legend = |labels: &[&str]| {
        let labels: Vec<_> = labels.iter().map(|label| format!("{{{{{label}}}}}")).collect();
        labels.join(" ")
    };
    let unit = unit(name, family);
    let queries = match family.kind {
        Kind::Counter => {
            let by = if own.is_empty() { vec![*process] } else { own };
            let rate = format!("rate({name}{{{filter}}}[$__rate_interval])");
            let expr = format!("sum by ({}) ({rate})", by.join(", "));
            vec![Query { expr, legend: legend(&by) }]
        }
        Kind::Gauge => {
            // Times are counted in milliseconds there.
            let factor = if unit == SINCE { " * 1000" } else { "" };
            let by = [&[*process][..], &own[..]].concat();
            vec![Query { expr: format!("{name}{{{filter}}}{factor}"), legend: legend(&by) }]
        }
        Kind::Histogram => quantiles(name, filter),
    };
    let description = format!("{} ({name})", family.help);
    Panel { shape: Shape::Lines, title: title(name, family.kind), description, unit, queries }
}

/// Three lines that say how long something takes: mostly, often, and at worst.
pub(super) fn quantiles(name: &str, filter: &str) -> Vec<Query> {
    let rate = format!("sum by (le) (rate({name}_bucket{{{filter}}}[$__rate_interval]))");
    let query = |(quantile, legend): (&str, &str)| Query {
        expr: format!("histogram_quantile({quantile}, {rate})"),
        legend: legend.to_owned(),
    };
    [("0.5", "p50"), ("0.9", "p90"), ("0.99", "p99")].map(query).into()
}

/// How far away a moment is.
const SINCE: &str = "dateTimeFromNow";

/// Grafana's word for the unit, by the end of the name and the first word of what it says.
fn unit(name: &str, Family { kind, help, .. }: &Family) -> &'static str {
    let is_counter = *kind == Kind::Counter;
    let is_time = name.ends_with("_timestamp_seconds") || help.contains("Unix time");
    match help.split(' ').next() {
        Some("Whether") => "bool_yes_no",
        Some("Share") => "percentunit",
        _ if is_time => SINCE,
        _ if name.ends_with("_seconds") => "s",
        _ if name.ends_with("_bytes") => "bytes",
        _ if name.ends_with("_bytes_total") => "Bps",
        _ if name.ends_with("_requests_total") => "reqps",
        _ if is_counter => "cps",
        // They are numbers of something, not so many of it.
        _ if name.ends_with("_seq") || name.ends_with("_epoch") => "none",
        _ => "short",
    }
}

/// A name without what all have.
fn plain(name: &str) -> &str {
    let name = name.strip_prefix("wcdn_").unwrap_or(name);
    name.strip_prefix("control_").unwrap_or(name)
}

/// A name as words.
fn title(name: &str, kind: Kind) -> String {
    let name = plain(name).trim_end_matches("_total").trim_end_matches("_seconds");
    let words = name.trim_end_matches("_timestamp").split('_').map(|word| match word {
        "acme" => "ACME",
        "frost" => "FROST",
        "ipfs" => "IPFS",
        "redis" => "Redis",
        "seq" => "number",
        word => word,
    });
    let mut title = words.collect::<Vec<_>>().join(" ");
    if kind == Kind::Histogram {
        title.push_str(" time");
    }
    let mut letters = title.chars();
    letters.next().into_iter().flat_map(char::to_uppercase).chain(letters).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn counters_are_rates_histograms_quantiles_and_gauges_themselves() {
        let told = Families::read(
            "\
# HELP wcdn_origin_hedges Second requests.
# TYPE wcdn_origin_hedges counter
wcdn_origin_hedges_total{region=\"\",node=\"\",result=\"\"} 0
# HELP wcdn_origin_latency_seconds How long it lets us wait.
# TYPE wcdn_origin_latency_seconds gauge
wcdn_origin_latency_seconds{region=\"\",node=\"\",origin=\"\"} 0
# HELP wcdn_redis_get_seconds How long it took.
# TYPE wcdn_redis_get_seconds histogram
wcdn_redis_get_seconds_count{region=\"\",node=\"\"} 0
",
        );
        let rows = rows(&told, &Of { filter: "F", process: "node" });
        let [origins, others] = &rows[..] else { panic!("{rows:?}") };
        assert_eq!((&*origins.title, &*others.title), ("Origin", "Others"));
        let shown = |panel: &Panel| {
            let Query { expr, legend } = &panel.queries[0];
            [panel.title.as_str(), panel.unit, expr, legend].map(str::to_owned)
        };
        assert_eq!(
            [&origins.panels[0], &origins.panels[1], &others.panels[0]].map(shown),
            [
                [
                    "Origin hedges",
                    "cps",
                    "sum by (result) (rate(wcdn_origin_hedges_total{F}[$__rate_interval]))",
                    "{{result}}"
                ],
                ["Origin latency", "s", "wcdn_origin_latency_seconds{F}", "{{node}} {{origin}}"],
                [
                    "Redis get time",
                    "s",
                    "histogram_quantile(0.5, sum by (le) (rate(wcdn_redis_get_seconds_bucket{F}[$__rate_interval])))",
                    "p50"
                ],
            ]
        );
    }
}
