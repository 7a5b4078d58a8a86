//! Browser traffic over TLS and HTTP/2, for a working set of four times the server's memory.

mod cgroup;
mod client;
mod outcome;
mod seed;
mod servers;
mod workload;

use std::{sync::Arc, time::Duration};

use anyhow::ensure;
use tokio::runtime::{Builder, Runtime};

use self::{
    cgroup::OwnCgroup,
    client::Browsers,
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

/// Added to the memory limit of a quick run, whose budget an idle process nearly fills.
const QUICK_HEADROOM_MIB: usize = 96;

/// Visits in a round, per second of `--seconds`.
const VISITS_PER_SECOND: u128 = 800;

/// Requests per object that bring every memory cache to its steady state. Traffic Server's is the slowest to fill.
const MEMORY_FILL_REQUESTS_PER_OBJECT: usize = 4;

/// Sets the length of the browsers' warm-up, and of the round that counts disk reads.
const OBJECTS_PER_UNTIMED_VISIT: usize = 100;

/// Time for the client to close its last connection.
const CLOSE_DELAY: Duration = Duration::from_millis(100);

pub(crate) fn measure(plan: &Plan, is_quick: bool) -> anyhow::Result<Vec<Figures>> {
    ensure!(
        SERVERS.iter().any(|target| plan.targets.contains(target)),
        "--targets must include edge, nginx or traffic-server"
    );
    let cgroup = OwnCgroup::open()?;
    eprintln!("browsers: computing blob IDs");
    let library = Arc::new(Library::new(if is_quick { QUICK_OBJECTS } else { OBJECTS })?);
    let limit_mib = library.memory_budget_mib() + if is_quick { QUICK_HEADROOM_MIB } else { 0 };
    // The client, the origin and the control plane stay off the servers' core.
    let outcomes = cpu::pinned_to(1, || {
        let bench = Bench {
            runtime: Builder::new_current_thread().enable_all().build()?,
            origin: library.start_origin()?,
            certificate: Certificate::new()?,
            library: &library,
        };
        let entrants = bench.start_entrants(plan, &cgroup, limit_mib)?;
        bench.run(plan, entrants)
    })?;
    Ok(outcome::figures(&outcomes, &library, limit_mib, is_quick))
}

/// The parts that all servers share.
struct Bench<'a> {
    runtime: Runtime,
    origin: Origin,
    certificate: Certificate,
    library: &'a Library,
}

/// A server, with its client and its timed rounds.
struct Entrant<'a> {
    server: Server,
    browsers: Browsers<'a>,
    samples: Vec<Sample>,
}

impl Bench<'_> {
    fn start_entrants(
        &self,
        plan: &Plan,
        cgroup: &OwnCgroup,
        limit_mib: usize,
    ) -> anyhow::Result<Vec<Entrant<'_>>> {
        let around =
            Surroundings { origin: self.origin.port, sizes: &[], certificate: &self.certificate };
        let mut entrants = Vec::new();
        for target in SERVERS.into_iter().filter(|target| plan.targets.contains(target)) {
            let group = cgroup.create(&format!("{target:?}"), limit_mib)?;
            let server = Server::start(target, group, &around, self.library, &self.runtime)?;
            let tls = TlsClient::new(server.tls_port(), &self.certificate)?;
            let browsers = Browsers::new(tls, self.library);
            entrants.push(Entrant { server, browsers, samples: Vec::new() });
        }
        Ok(entrants)
    }

    fn run(&self, plan: &Plan, mut entrants: Vec<Entrant<'_>>) -> anyhow::Result<Vec<Outcome>> {
        // An even number, so that each round resumes half of its sessions.
        let per_round = usize::try_from(plan.time.as_millis() * VISITS_PER_SECOND / 1_000)?;
        let per_round = per_round.max(1).next_multiple_of(2);
        let objects = self.library.objects.len();
        let fill_visits = objects * MEMORY_FILL_REQUESTS_PER_OBJECT / REQUESTS_PER_VISIT;
        let untimed_visits = objects / OBJECTS_PER_UNTIMED_VISIT;
        let timed_visits = per_round * plan.rounds;
        let visits = workload::visits(objects, fill_visits + 2 * untimed_visits + timed_visits);
        let (fill, rest) = visits.split_at(fill_visits);
        let (warm_up, rest) = rest.split_at(untimed_visits);
        let (timed, counted) = rest.split_at(timed_visits);

        self.prepare(&entrants, fill, warm_up)?;
        for (round, visits) in timed.chunks(per_round).enumerate() {
            eprintln!("browsers: round {} of {}", round + 1, plan.rounds);
            for entrant in &mut entrants {
                let sample = entrant.server.check(self.sample(entrant, visits))?;
                entrant.samples.push(sample);
            }
            entrants.reverse();
        }
        if plan.rounds % 2 == 1 {
            entrants.reverse();
        }
        entrants.into_iter().map(|entrant| self.finish(entrant, counted)).collect()
    }

    /// Takes all servers through each stage together, so that none is idle for long before its first round.
    fn prepare(
        &self,
        entrants: &[Entrant<'_>],
        fill: &[Visit],
        warm_up: &[Visit],
    ) -> anyhow::Result<()> {
        for Entrant { server, .. } in entrants {
            let name = server.target().name();
            eprintln!("browsers: filling the disk cache of {name}, process {}", server.pid());
            server.check(server.fill_disk(self.library))?;
        }
        eprintln!("browsers: filling the memory caches");
        for visits in fill.chunks(warm_up.len()) {
            for Entrant { server, .. } in entrants {
                server.check(server.fill_memory(self.library, visits))?;
            }
        }
        eprintln!("browsers: warming up");
        for Entrant { server, browsers, .. } in entrants {
            server.check(self.runtime.block_on(browsers.warm_up(warm_up)))?;
        }
        Ok(())
    }

    fn sample(&self, entrant: &Entrant<'_>, visits: &[Visit]) -> anyhow::Result<Sample> {
        let server = &entrant.server;
        let origin_requests = self.origin.requests();
        let before = server.counters()?;
        let stopwatch = Stopwatch::start(server.pid());
        let busy = cpu::busy(0)?;
        let load = self.runtime.block_on(entrant.browsers.run(visits))?;
        let cpu_seconds = stopwatch.seconds()?;
        Ok(Sample {
            cpu_seconds,
            foreign: (cpu::busy(0)? - busy - cpu_seconds) / load.seconds,
            counters: server.counters()?.since(&before),
            origin_requests: self.origin.requests() - origin_requests,
            memory: server.memory()?,
            load,
        })
    }

    /// Counts the requests of `visits` that read the disk, and stops the server.
    fn finish(&self, entrant: Entrant<'_>, visits: &[Visit]) -> anyhow::Result<Outcome> {
        let Entrant { server, browsers, samples } = entrant;
        let target = server.target();
        eprintln!("browsers: counting the disk reads of {}", target.name());
        let counting = browsers.share_that_raises(visits, || server.device_read_bytes());
        let device_read_share = server.check(self.runtime.block_on(counting))?;
        // A connection closes only while the runtime runs, and an open one delays the server's shutdown.
        self.runtime.block_on(async { tokio::time::sleep(CLOSE_DELAY).await });
        Ok(Outcome { target, samples, device_read_share })
    }
}
