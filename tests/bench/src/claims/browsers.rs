//! Browser traffic over TLS and HTTP/2, for a working set of four times the server's memory.

mod client;
mod outcome;
mod seed;
mod servers;
mod workload;

use std::sync::Arc;

use anyhow::{Context as _, ensure};
use tokio::runtime::{Builder, Runtime};

use self::{
    client::{Browsers, Pace},
    outcome::{Outcome, Sample},
    servers::Server,
    workload::{Library, REQUESTS_PER_VISIT, Visit},
};
use crate::{
    cpu::{self, Stopwatch},
    figures::Figures,
    hits::Plan,
    origin::Origin,
    target::{Surroundings, Target, certificate::Certificate},
    tls_client::TlsClient,
};

const SERVERS: [Target; 3] = [Target::Edge, Target::Nginx, Target::TrafficServer];

const OBJECTS: usize = 100_000;
const QUICK_OBJECTS: usize = 10_000;

/// Visits in a round at half load, per second of `--seconds`. A round at full load has twice as many.
const VISITS_PER_SECOND: u128 = 400;

/// Length of Traffic Server's additional warm-up, relative to the common one.
const PRELOAD_FACTOR: usize = 3;

pub(crate) fn measure(plan: &Plan, is_quick: bool) -> anyhow::Result<Vec<Figures>> {
    ensure!(
        SERVERS.iter().any(|target| plan.targets.contains(target)),
        "--targets must include edge, nginx or traffic-server"
    );
    eprintln!("browsers: computing blob IDs");
    let library = Arc::new(Library::new(if is_quick { QUICK_OBJECTS } else { OBJECTS })?);
    // The client, the origin and the control plane stay off the servers' core.
    let outcomes = cpu::pinned_to(1, || {
        let bench = Bench {
            runtime: Builder::new_current_thread().enable_all().build()?,
            origin: library.start_origin()?,
            certificate: Certificate::new()?,
            library: &library,
        };
        bench.run(plan)
    })?;
    Ok(outcome::figures(&outcomes, &library, is_quick))
}

/// The parts that all servers share.
struct Bench<'a> {
    runtime: Runtime,
    origin: Origin,
    certificate: Certificate,
    library: &'a Library,
}

/// One configuration of a server, with its client and its results.
struct Entrant<'a> {
    server: &'a Server,
    browsers: Browsers<'a>,
    outcome: Outcome,
}

impl Bench<'_> {
    fn run(&self, plan: &Plan) -> anyhow::Result<Vec<Outcome>> {
        // An even number, so that each round resumes half of its sessions.
        let per_round = usize::try_from(plan.time.as_millis() * VISITS_PER_SECOND / 1_000)?;
        let per_round = per_round.max(1).next_multiple_of(2);
        let objects = self.library.objects.len();
        let warm_up_visits = objects / REQUESTS_PER_VISIT;
        let common_visits = warm_up_visits + 3 * per_round * plan.rounds;
        let visits = workload::visits(objects, common_visits + PRELOAD_FACTOR * warm_up_visits);
        let (common, preload) = visits.split_at(common_visits);
        let (warm_up, measured) = common.split_at(warm_up_visits);
        let (full_load, half_load) = measured.split_at(2 * per_round * plan.rounds);

        let servers = self.start_servers(plan, preload)?;
        let mut entrants = Vec::new();
        for server in &servers {
            for (name, port) in server.listeners() {
                eprintln!("browsers: warming up {name}");
                let browsers =
                    Browsers::new(TlsClient::new(port, &self.certificate)?, self.library);
                self.runtime.block_on(browsers.warm_up(warm_up)).context(name)?;
                entrants.push(Entrant {
                    server,
                    browsers,
                    outcome: Outcome::new(server.target(), name, self.library.memory_budget_mib()),
                });
            }
        }
        self.run_rounds(&mut entrants, full_load, 2 * per_round, Pace::Closed)?;
        let peaks = entrants.iter().map(|entrant| entrant.outcome.peak_rate());
        let per_second = peaks.fold(f64::INFINITY, f64::min) / 2.0;
        self.run_rounds(&mut entrants, half_load, per_round, Pace::Open { per_second })?;
        for entrant in &mut entrants {
            entrant.outcome.logged_tiers =
                entrant.server.logged_tiers(measured.len() * REQUESTS_PER_VISIT)?;
        }
        Ok(entrants.into_iter().map(|entrant| entrant.outcome).collect())
    }

    fn start_servers(&self, plan: &Plan, preload: &[Visit]) -> anyhow::Result<Vec<Server>> {
        let around =
            Surroundings { origin: self.origin.port, sizes: &[], certificate: &self.certificate };
        let mut servers = Vec::new();
        for target in SERVERS.into_iter().filter(|target| plan.targets.contains(target)) {
            servers.push(Server::start(target, &around, self.library, &self.runtime)?);
        }
        for server in &servers {
            let name = server.target().name();
            eprintln!("browsers: filling the disk cache of {name}, process {}", server.pid());
            server
                .fill(self.library)
                .with_context(|| format!("cannot fill the cache of {name}"))?;
            server.preload_memory(self.library, preload).context(name)?;
        }
        Ok(servers)
    }

    fn run_rounds(
        &self,
        entrants: &mut [Entrant<'_>],
        visits: &[Visit],
        per_round: usize,
        pace: Pace,
    ) -> anyhow::Result<()> {
        let rounds = visits.len() / per_round;
        for (round, visits) in visits.chunks(per_round).enumerate() {
            eprintln!("browsers: {pace}, round {} of {rounds}", round + 1);
            for entrant in &mut *entrants {
                let sample = self.sample(entrant, visits, pace).context(entrant.outcome.name)?;
                match pace {
                    Pace::Closed => entrant.outcome.full_load.push(sample),
                    Pace::Open { .. } => entrant.outcome.half_load.push(sample),
                }
            }
            entrants.reverse();
        }
        Ok(())
    }

    fn sample(
        &self,
        entrant: &Entrant<'_>,
        visits: &[Visit],
        pace: Pace,
    ) -> anyhow::Result<Sample> {
        let server = entrant.server;
        let page_cache = server.limit_page_cache(self.library, visits)?;
        let origin_requests = self.origin.requests();
        let before = server.counters();
        let stopwatch = Stopwatch::start(server.pid());
        let busy = cpu::busy(0)?;
        let load = self.runtime.block_on(entrant.browsers.run(visits, pace))?;
        let cpu_seconds = stopwatch.seconds()?;
        Ok(Sample {
            cpu_seconds,
            foreign: (cpu::busy(0)? - busy - cpu_seconds) / load.seconds,
            counters: server.counters().since(&before),
            origin_requests: self.origin.requests() - origin_requests,
            process_mib: server.process_mib(),
            page_cache,
            load,
        })
    }
}
