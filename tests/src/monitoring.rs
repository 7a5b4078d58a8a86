//! What operators watch a network with, as far as it follows from what programs tell: lists of all metrics, and dashboards.

mod dashboard;
mod details;
mod families;
mod overview;

use std::process::Command;

pub use self::families::{Families, Family, Kind};

/// Files of `deploy/monitoring`, and what is in them if edges and control planes tell this.
pub fn files(edge: &Families, control_plane: &Families) -> [(&'static str, String); 5] {
    [
        (
            "metrics/edge.txt",
            edge.list("Metrics that an edge exposes at /metrics, without their values."),
        ),
        (
            "metrics/control-plane.txt",
            control_plane
                .list("Metrics that a control plane exposes at /metrics, without their values."),
        ),
        ("dashboards/wcdn.json", overview::dashboard().text()),
        ("dashboards/wcdn-edges.json", details::of_edges(edge).text()),
        ("dashboards/wcdn-control-planes.json", details::of_control_planes(control_plane).text()),
    ]
}

/// Prometheus' own tool, which `make test` installs.
pub fn promtool(words: &[&str]) -> Command {
    let mut promtool = Command::new("promtool");
    promtool.args(words);
    promtool
}
