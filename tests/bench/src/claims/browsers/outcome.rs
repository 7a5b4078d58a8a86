//! The results of each server, and the edge's targets.

use super::{
    client::Load,
    servers::{Counters, Memory},
    workload::Library,
};
use crate::{
    best_peer::{Ratio, Series},
    cpu,
    figures::{Figures, KeyResult, Rounds, Unit},
    target::Target,
};

const MAX_CPU_RATIO: f64 = 0.8;
const MAX_DISK_PERCENT: f64 = 26.0;

/// One timed round on one server.
pub(super) struct Sample {
    pub(super) load: Load,
    pub(super) cpu_seconds: f64,
    /// Share of the server's core that other processes used.
    pub(super) foreign: f64,
    pub(super) counters: Counters,
    pub(super) origin_requests: u64,
    /// At the end of the round.
    pub(super) memory: Memory,
}

impl Sample {
    fn requests(&self) -> f64 {
        self.load.requests as f64
    }

    fn cpu_micros(&self) -> f64 {
        self.cpu_seconds * 1e6 / self.requests()
    }
}

/// All rounds of one server.
pub(super) struct Outcome {
    pub(super) target: Target,
    pub(super) samples: Vec<Sample>,
    /// Share of the untimed round's requests during which the server read from the device.
    pub(super) device_read_share: f64,
}

impl Outcome {
    fn median(&self, value: impl Fn(&Sample) -> f64) -> f64 {
        Rounds(self.samples.iter().map(value).collect()).median()
    }

    fn cpu(&self) -> Series {
        let warning = if self.samples.iter().any(|sample| sample.origin_requests > 0) {
            " (not all hits)"
        } else if cpu::is_disturbed_by(self.median(|sample| sample.foreign)) {
            " (noisy)"
        } else {
            ""
        };
        let micros = Rounds(self.samples.iter().map(Sample::cpu_micros).collect());
        Series { target: self.target, label: format!("{}{warning}", self.target.name()), micros }
    }

    fn details(&self) -> Figures {
        let mut figures = Figures::new(format!("browsers: {}", self.target.name()));
        let total = self.median(Sample::cpu_micros);
        let user = self.median(|it| it.counters.user_seconds * 1e6 / it.requests());
        figures.note("CPU time per request", total, Unit::Micros);
        figures.detail(format!(
            "user {user:.0} µs, system {:.0} µs, {:.0}/s, {:.0}% of its core",
            total - user,
            self.median(|it| it.requests() / it.load.seconds),
            self.median(|it| 100.0 * it.cpu_seconds / it.load.seconds),
        ));

        let faults = per_request(&self.samples, |it| it.counters.minor_faults);
        figures.context("minor page faults per 1,000 requests", faults * 1e3, Unit::Count);

        let read = |samples| per_request(samples, |it| it.counters.device_read_bytes);
        figures.context("bytes read from the device per request", read(&self.samples), Unit::Count);
        // A cache that is still warming up reads less in the later rounds.
        let (earlier, later) = self.samples.split_at(self.samples.len() / 2);
        if !earlier.is_empty() {
            figures.detail(format!(
                "{:.0} in the first half, then {:.0}",
                read(earlier),
                read(later)
            ));
        }

        let origin_requests: u64 = self.samples.iter().map(|it| it.origin_requests).sum();
        figures.note("origin requests", origin_requests as f64, Unit::Count);
        if self.target == Target::Edge {
            let what = "control plane's CPU time per request, not included";
            let seconds = per_request(&self.samples, |it| it.counters.control_plane_seconds);
            figures.note(what, seconds * 1e6, Unit::Micros);
        }
        figures
    }
}

/// Returns a table for each server, then their memory, their disk reads and the CPU ratio.
///
/// A quick run has no disk target, because its memory limit is not in proportion to its objects.
pub(super) fn figures(
    outcomes: &[Outcome],
    library: &Library,
    limit_mib: usize,
    is_quick: bool,
) -> Vec<Figures> {
    let mut tables: Vec<Figures> = outcomes.iter().map(Outcome::details).collect();
    tables.push(memory(outcomes, library, limit_mib as f64));
    tables.push(disk_reads(outcomes, is_quick));
    let mut ratios = Figures::new("browsers: relative to the best peer");
    let cpu: Vec<Series> = outcomes.iter().map(Outcome::cpu).collect();
    let key_result = (!is_quick).then_some(KeyResult::TrafficCpu);
    Ratio { what: "CPU time per request", limit: MAX_CPU_RATIO, key_result }
        .add_to(&mut ratios, &cpu);
    tables.push(ratios);
    tables
}

fn memory(outcomes: &[Outcome], library: &Library, limit_mib: f64) -> Figures {
    let mut figures = Figures::new("browsers: highest process memory after a round");
    figures.context("limit of each server's cgroup", limit_mib, Unit::MiB);
    figures.detail(format!("{} objects, {} MiB", library.objects.len(), library.total_mib()));
    for outcome in outcomes {
        let name = outcome.target.name();
        let mib = outcome.samples.iter().map(|it| it.memory.process_mib).fold(0.0, f64::max);
        figures.context(name, mib, Unit::MiB);
        figures.detail(format!(
            "its cgroup used {:.0} MiB, with {:.0} MiB of page cache",
            outcome.median(|it| it.memory.group.total_mib),
            outcome.median(|it| it.memory.group.page_cache_mib),
        ));
    }
    figures
}

fn disk_reads(outcomes: &[Outcome], is_quick: bool) -> Figures {
    let mut figures = Figures::new("browsers: requests that read the disk");
    for outcome in outcomes {
        let name = outcome.target.name();
        let device_percent = 100.0 * outcome.device_read_share;
        if outcome.target != Target::Edge {
            figures.context(name, device_percent, Unit::Percent);
            continue;
        }
        let percent = 100.0 * per_request(&outcome.samples, |it| it.load.from_disk as f64);
        if is_quick {
            figures.context(name, percent, Unit::Percent);
        } else {
            figures.at_most(name, percent, MAX_DISK_PERCENT, Unit::Percent);
        }
        figures.detail(format!("by X-Source; {device_percent:.1}% by the peers' method"));
    }
    figures
}

fn per_request(samples: &[Sample], value: impl Fn(&Sample) -> f64) -> f64 {
    let requests: f64 = samples.iter().map(Sample::requests).sum();
    samples.iter().map(value).sum::<f64>() / requests
}
