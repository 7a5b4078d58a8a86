//! The Prometheus metrics of backups.

use std::time::Duration;

use futures_util::FutureExt as _;
use prometheus_client::{
    metrics::{family::Family, gauge::Gauge},
    registry::Registry,
};
use wcdn_store::Store;

use super::{BackupHealth, BackupMonitor};
use crate::jobs::{Job, Jobs};

type GaugeByPart = Family<[(&'static str, &'static str); 1], Gauge>;

#[derive(Default)]
struct Gauges {
    age: GaugeByPart,
    max_age: GaugeByPart,
    failing: Gauge,
    recovery_file_needed: Gauge,
}

/// Exports the metrics. Every control plane does, so that they do not depend on the one that writes backups.
pub fn export(monitor: BackupMonitor, store: Store, registry: &mut Registry, jobs: &Jobs) {
    let gauges = Gauges::default();
    let help = "Time since the last backup, or since backups were enabled if there is none";
    registry.register("backup_age_seconds", help, gauges.age.clone());
    let help = "Whether the last attempt to write a backup or to delete old ones failed";
    registry.register("backup_failing", help, gauges.failing.clone());
    let help = "Age at which a backup is overdue";
    registry.register("backup_max_age_seconds", help, gauges.max_age.clone());
    let help = "Whether backups have a destination, but the recovery file is missing or outdated";
    registry.register("backup_recovery_file_needed", help, gauges.recovery_file_needed.clone());
    let interval = monitor.config.catalog_interval.duration();
    let job = Job::new("measure-backups", (monitor, store, gauges), |(monitor, store, gauges)| {
        async { monitor.read(store).await.map(|health| gauges.update(&health)) }.boxed()
    });
    jobs.add(job.every(interval));
}

impl Gauges {
    fn update(&self, health: &BackupHealth) {
        self.failing.set(i64::from(health.is_failing()));
        self.recovery_file_needed.set(i64::from(health.recovery_file.is_some()));
        if health.catalog.is_none() {
            self.age.clear();
            self.max_age.clear();
        }
        let seconds = |time: Duration| i64::try_from(time.as_secs()).unwrap_or(i64::MAX);
        for (name, progress) in health.parts() {
            self.max_age.get_or_create(&[("part", name)]).set(seconds(progress.max_age));
            self.age.get_or_create(&[("part", name)]).set(seconds(progress.age));
        }
    }
}
