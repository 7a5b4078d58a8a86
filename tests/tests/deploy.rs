//! What is shipped besides the programs: images, a compose file, a chart, units, the lab, and releases of all that.

#![allow(clippy::unwrap_used, reason = "helpers of tests are tests")]

#[path = "deploy/backups.rs"]
mod backups;
#[path = "deploy/chart.rs"]
mod chart;
#[path = "deploy/chart_configs.rs"]
mod chart_configs;
#[path = "deploy/chart_hooks.rs"]
mod chart_hooks;
#[path = "deploy/chart_kept.rs"]
mod chart_kept;
#[path = "deploy/chart_live.rs"]
mod chart_live;
#[path = "deploy/chart_options.rs"]
mod chart_options;
#[path = "deploy/chart_pasted.rs"]
mod chart_pasted;
#[path = "deploy/chart_pods.rs"]
mod chart_pods;
#[path = "deploy/chart_regions.rs"]
mod chart_regions;
#[path = "deploy/chart_uploads.rs"]
mod chart_uploads;
#[path = "deploy/chart_valkey.rs"]
mod chart_valkey;
#[path = "deploy/chart_values.rs"]
mod chart_values;
#[path = "deploy/chart_warm.rs"]
mod chart_warm;
#[path = "deploy/cluster.rs"]
mod cluster;
#[path = "deploy/cluster_dns.rs"]
mod cluster_dns;
#[path = "deploy/cluster_recovery.rs"]
mod cluster_recovery;
#[path = "deploy/cluster_upgrade.rs"]
mod cluster_upgrade;
#[path = "deploy/compose.rs"]
mod compose;
#[path = "deploy/configs.rs"]
mod configs;
#[path = "deploy/images.rs"]
mod images;
#[path = "deploy/init.rs"]
mod init;
#[path = "deploy/lab.rs"]
mod lab;
#[path = "deploy/master_key.rs"]
mod master_key;
#[path = "deploy/monitoring.rs"]
mod monitoring;
#[path = "deploy/monitoring_rules.rs"]
mod monitoring_rules;
#[path = "deploy/publisher.rs"]
mod publisher;
#[path = "deploy/release.rs"]
mod release;
#[path = "deploy/scanner.rs"]
mod scanner;
#[path = "deploy/units.rs"]
mod units;
#[path = "deploy/upgrade.rs"]
mod upgrade;
