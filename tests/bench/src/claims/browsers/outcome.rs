//! The results of each server, and the edge's ratios to the best peer.

use super::{
    client::{Load, Tiers},
    servers::{Counters, PageCache},
    workload::Library,
};
use crate::{
    best_peer::{Ratio, Series},
    cpu,
    figures::{Figures, KeyResult, Rounds, Unit, quantile},
    target::Target,
};

/// One round on one server.
pub(super) struct Sample {
    pub(super) load: Load,
    pub(super) cpu_seconds: f64,
    /// Share of the server's core that other processes used.
    pub(super) foreign: f64,
    pub(super) counters: Counters,
    pub(super) origin_requests: u64,
    pub(super) process_mib: f64,
    pub(super) page_cache: Option<PageCache>,
}

impl Sample {
    fn requests(&self) -> f64 {
        self.load.latency_micros.len() as f64
    }

    fn rate(&self) -> f64 {
        self.requests() / self.load.seconds
    }

    fn cpu_micros(&self) -> f64 {
        self.cpu_seconds * 1e6 / self.requests()
    }

    fn latency_micros(&self, share: f64) -> f64 {
        quantile(&mut self.load.latency_micros.clone(), share)
    }

    /// Returns the memory at the end of the round, including nginx's page cache.
    fn memory_mib(&self) -> f64 {
        let read_mib = self.counters.device_read_bytes / 1_048_576.0;
        self.process_mib + self.page_cache.as_ref().map_or(0.0, |cache| cache.mib + read_mib)
    }
}

/// All rounds of one server configuration.
pub(super) struct Outcome {
    target: Target,
    pub(super) name: &'static str,
    budget_mib: f64,
    pub(super) full_load: Vec<Sample>,
    pub(super) half_load: Vec<Sample>,
    pub(super) logged_tiers: Tiers,
}

impl Outcome {
    pub(super) fn new(target: Target, name: &'static str, budget_mib: usize) -> Self {
        Self {
            target,
            name,
            budget_mib: budget_mib as f64,
            full_load: Vec::new(),
            half_load: Vec::new(),
            logged_tiers: Tiers::new(),
        }
    }

    pub(super) fn peak_rate(&self) -> f64 {
        median(&self.full_load, Sample::rate)
    }

    fn samples(&self) -> impl Iterator<Item = &Sample> {
        self.full_load.iter().chain(&self.half_load)
    }

    fn peak_memory_mib(&self) -> f64 {
        self.samples().map(Sample::memory_mib).fold(0.0, f64::max)
    }

    fn budget_warning(&self) -> &'static str {
        if self.peak_memory_mib() > self.budget_mib { " (**over the memory budget**)" } else { "" }
    }

    fn cpu(&self) -> Series {
        self.series(&self.full_load, Sample::cpu_micros)
    }

    fn p99(&self) -> Series {
        self.series(&self.half_load, |sample| sample.latency_micros(0.99))
    }

    fn series(&self, samples: &[Sample], micros: fn(&Sample) -> f64) -> Series {
        let warning = if samples.iter().any(|sample| sample.origin_requests > 0) {
            " (not all hits)"
        } else if cpu::is_disturbed_by(median(samples, |sample| sample.foreign)) {
            " (noisy)"
        } else {
            ""
        };
        let micros = Rounds(samples.iter().map(micros).collect());
        let label = format!("{}{warning}{}", self.name, self.budget_warning());
        Series { target: self.target, label, micros }
    }

    fn tiers(&self) -> Tiers {
        let mut tiers = self.logged_tiers.clone();
        let mut add =
            |tier: &str, count: usize| *tiers.entry(tier.to_owned()).or_default() += count;
        for sample in self.samples() {
            for (tier, count) in &sample.load.tiers {
                add(tier, *count);
            }
            if let Some(cache) = &sample.page_cache {
                add("disk", cache.evicted);
                add("memory", sample.load.latency_micros.len() - cache.evicted);
            }
        }
        tiers
    }

    fn details(&self) -> Figures {
        let mut figures = Figures::new(format!("browsers: {}", self.name));
        for (load, samples) in [("full load", &self.full_load), ("half load", &self.half_load)] {
            let total = median(samples, Sample::cpu_micros);
            let user = median(samples, |it| it.counters.user_seconds * 1e6 / it.requests());
            figures.note(format!("CPU time per request at {load}"), total, Unit::Micros);
            figures.detail(format!(
                "user {user:.0} µs, system {:.0} µs, {:.0}/s, {:.0}% of its core",
                total - user,
                median(samples, Sample::rate),
                median(samples, |it| 100.0 * it.cpu_seconds / it.load.seconds),
            ));
        }
        for (what, share) in [("p50 at half load", 0.5), ("p99 at half load", 0.99)] {
            let micros = median(&self.half_load, |it| it.latency_micros(share));
            figures.note(what, micros / 1e3, Unit::Millis);
        }
        let tiers = self.tiers();
        let total: usize = tiers.values().sum();
        for (tier, count) in tiers {
            let percent = 100.0 * count as f64 / total as f64;
            figures.note(format!("served from {tier}"), percent, Unit::Percent);
        }
        let sum = |value: fn(&Sample) -> f64| self.samples().map(value).sum::<f64>();
        let requests = sum(Sample::requests);
        let read = sum(|it| it.counters.device_read_bytes) / requests;
        figures.note("bytes read from the device per request", read, Unit::Count);
        figures.note("origin requests", sum(|it| it.origin_requests as f64), Unit::Count);
        if self.target == Target::Edge {
            let micros = sum(|it| it.counters.control_plane_seconds) * 1e6 / requests;
            figures.note(
                "control plane's CPU time per request, not included",
                micros,
                Unit::Micros,
            );
        }
        figures
    }
}

/// Returns a table for each server, then their memory, then the ratios.
pub(super) fn figures(outcomes: &[Outcome], library: &Library, is_quick: bool) -> Vec<Figures> {
    let mut tables: Vec<Figures> = outcomes.iter().map(Outcome::details).collect();
    tables.push(memory(outcomes, library, is_quick));
    let mut ratios = Figures::new("browsers: relative to the best peer");
    let cpu: Vec<Series> = outcomes.iter().map(Outcome::cpu).collect();
    let key_result = (!is_quick).then_some(KeyResult::TrafficCpu);
    Ratio { what: "CPU time per request", limit: 0.7, key_result }.add_to(&mut ratios, &cpu);
    let p99: Vec<Series> = outcomes.iter().map(Outcome::p99).collect();
    let key_result = (!is_quick).then_some(KeyResult::TrafficLatency);
    Ratio { what: "p99 latency at half load", limit: 1.0, key_result }.add_to(&mut ratios, &p99);
    tables.push(ratios);
    tables
}

fn memory(outcomes: &[Outcome], library: &Library, is_quick: bool) -> Figures {
    let budget = library.memory_budget_mib() as f64;
    let mut figures = Figures::new("browsers: highest memory use after a round");
    figures.context("budget, not enforced by the kernel", budget, Unit::MiB);
    figures.detail(format!("{} objects, {} MiB", library.objects.len(), library.total_mib()));
    for outcome in outcomes {
        let mib = outcome.peak_memory_mib();
        // An idle process nearly fills the budget of a quick run.
        if outcome.target == Target::Edge && !is_quick {
            figures.at_most(outcome.name, mib, budget, Unit::MiB);
        } else {
            figures.context(outcome.name, mib, Unit::MiB);
        }
        let percent = 100.0 * mib / budget;
        let scope = if outcome.target == Target::Nginx { ", with its page cache" } else { "" };
        figures.detail(format!("{percent:.0}% of the budget{scope}{}", outcome.budget_warning()));
    }
    figures
}

fn median(samples: &[Sample], value: impl Fn(&Sample) -> f64) -> f64 {
    Rounds(samples.iter().map(value).collect()).median()
}
