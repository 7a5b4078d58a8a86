//! `wcdn-bench`: the edge beside other caches, and beside what was promised of it.

mod body;
mod claims;
mod contender;
mod cpu;
mod edge;
mod figures;
mod h2load;
mod hits;
mod machine;
mod origin;
mod paced;
mod process;
mod report;
mod server;
mod svg;
mod table;
mod target;
mod viewer;
mod wrk;

use std::path::PathBuf;

use anyhow::ensure;
use clap::{Parser, Subcommand, ValueEnum};

use crate::{
    claims::{Claim, scale},
    hits::{Plan, outcome::Outcome, row::Row},
    report::Report,
    target::Target,
};

// As the daemons have it: what an id or a fill costs depends on it.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// Benchmark WCDN: compare cache hits with nginx, Varnish, HAProxy, Traffic Server and a bare HTTP server, and measure
/// other scenarios against their performance targets.
#[derive(Debug, Parser)]
#[command(args_conflicts_with_subcommands = true)]
struct Args {
    /// Scenarios to run [default: all].
    #[arg(value_enum)]
    scenarios: Vec<Scenario>,
    /// Rounds of the `hits` scenario. Each round runs every workload on every server; the report shows the median.
    #[arg(long, default_value_t = 3)]
    rounds: usize,
    /// Seconds of load for each workload, server and round.
    #[arg(long, default_value_t = 3)]
    seconds: u32,
    /// Number of concurrent client connections.
    #[arg(long, default_value_t = 64)]
    connections: u32,
    /// Workloads of the `hits` scenario: body sizes and request types.
    #[arg(long, value_delimiter = ',', value_enum, default_values_t = Row::ALL)]
    rows: Vec<Row>,
    /// Servers to compare in the `hits` scenario.
    #[arg(long, value_delimiter = ',', value_enum, default_values_t = Target::ALL)]
    targets: Vec<Target>,
    /// Files in the larger store of `scale`, a multiple of 50,000 [default: 5,000,000, or 50,000 with --quick].
    #[arg(long, value_name = "COUNT")]
    files: Option<u32>,
    /// Run one short round of each scenario, as a smoke test.
    #[arg(long)]
    quick: bool,
    /// Write the raw measurements of the `hits` scenario to this file as JSON.
    #[arg(long, value_name = "FILE")]
    json: Option<PathBuf>,
    /// Write the report to `performance.md` and `performance.svg` in this directory.
    #[arg(long, value_name = "DIR")]
    write: Option<PathBuf>,
    #[command(subcommand)]
    role: Option<Role>,
}

/// What can be measured.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Scenario {
    /// Memory cache hits, compared with other caches.
    Hits,
    /// Time and memory needed to compute a blob ID.
    Id,
    /// Memory used per cached byte.
    Memory,
    /// Cache hit rate under a Zipf popularity distribution.
    Zipf,
    /// Hit latency at half of peak throughput, with and without concurrent misses.
    Half,
    /// Cache misses, compared with other caches.
    Cold,
    /// Verified cache misses: many small blobs, and one large blob.
    Proof,
    /// Memory per viewer of a blob that is too large to cache whole.
    Huge,
    /// CPU instructions per cache hit.
    Instructions,
    /// Hits in the regional Redis, and memory hits while Redis is down.
    Redis,
    /// 500 concurrent viewers of one uncached blob.
    Herd,
    /// Latency that the edge adds to a streamed blob.
    FirstByte,
    /// Miss latency while one of three origins is intermittently slow.
    Hedge,
    /// Memory use under a flood of cache misses.
    Storm,
    /// Latency of fetching through a peer edge, and 300 viewers of one uncached blob on nine edges.
    Region,
    /// Time until every edge has applied and acknowledged a purge.
    Propagation,
    /// 10,000 purges per second, and their effect on cache hits.
    Flood,
    /// Purge latency with two control planes on PostgreSQL.
    Replicas,
    /// Query latency of a large audit log, on SQLite and PostgreSQL.
    Audit,
    /// Webhook delivery at 10,000 events per second, on SQLite and PostgreSQL.
    Events,
    /// Uploads, compared with a direct upload to the publisher and with the reference tus server.
    Uploads,
    /// Listing latency with one million files, on SQLite and PostgreSQL.
    Files,
    /// Pages of five million files on PostgreSQL, and purges during another tenant's bulk operations.
    Scale,
    /// Hits by named URL and signed URL compared with blob URL, and memory for one million file names.
    Names,
    /// Hits by site host, compressed hits compared with nginx and Caddy, redeploys and rollbacks.
    Sites,
    /// Ingestion of a day of analytics from 100 edges and one million blobs, on SQLite and PostgreSQL.
    Traffic,
}

impl Scenario {
    /// What measures it, if it has targets.
    fn claim(self) -> Option<Claim> {
        Some(match self {
            // These have options of their own.
            Self::Hits | Self::Scale => return None,
            Self::Id => claims::id::measure,
            Self::Memory => claims::memory::measure,
            Self::Zipf => claims::zipf::measure,
            Self::Half => claims::half::measure,
            Self::Cold => claims::cold::measure,
            Self::Proof => claims::proof::measure,
            Self::Huge => claims::huge::measure,
            Self::Instructions => claims::instructions::measure,
            Self::Redis => claims::redis::measure,
            Self::Herd => claims::herd::measure,
            Self::FirstByte => claims::first_byte::measure,
            Self::Hedge => claims::hedge::measure,
            Self::Storm => claims::storm::measure,
            Self::Region => claims::region::measure,
            Self::Propagation => claims::propagation::measure,
            Self::Flood => claims::flood::measure,
            Self::Replicas => claims::replicas::measure,
            Self::Audit => claims::audit::measure,
            Self::Events => claims::events::measure,
            Self::Uploads => claims::uploads::measure,
            Self::Files => claims::files::measure,
            Self::Names => claims::names::measure,
            Self::Sites => claims::sites::measure,
            Self::Traffic => claims::traffic::measure,
        })
    }
}

/// What else this program is while a bench runs.
#[derive(Debug, Subcommand)]
enum Role {
    /// The origin behind all caches.
    #[command(hide = true)]
    Origin { port: u16, sizes: Vec<usize> },
    /// A server that does nothing but send.
    #[command(hide = true)]
    Ceiling { port: u16, sizes: Vec<usize> },
    /// Something that computes one id, and tells how much memory that took.
    #[command(hide = true)]
    Identify { size: usize },
    /// An edge that hears of many names, and tells how much memory that took.
    #[command(hide = true)]
    Remember { count: u32, memory: u64 },
}

fn main() -> anyhow::Result<()> {
    let args = Args::parse();
    match &args.role {
        Some(Role::Origin { port, sizes }) => server::origin(*port, sizes),
        Some(Role::Ceiling { port, sizes }) => server::ceiling(*port, sizes),
        Some(Role::Identify { size }) => claims::id::identify(*size),
        Some(Role::Remember { count, memory }) => claims::names::remember(*count, *memory),
        None => measure(&args),
    }
}

fn measure(args: &Args) -> anyhow::Result<()> {
    if let Some(folder) = &args.write {
        // Now rather than after twenty minutes.
        std::fs::create_dir_all(folder)?;
    }
    let all = Scenario::value_variants();
    let scenarios = if args.scenarios.is_empty() { all } else { &args.scenarios };
    let plan = plan(args);
    let mut report = Report::new(&plan);
    println!("{}\n", machine::description());
    for scenario in scenarios {
        let measured = match scenario.claim() {
            Some(measure) => measure(args.quick),
            None if *scenario == Scenario::Scale => {
                let default = if args.quick { scale::QUICK_FILES } else { scale::FILES };
                scale::measure(args.files.unwrap_or(default))
            }
            None => {
                report.hits = hits(args, &plan)?;
                continue;
            }
        };
        match measured {
            Ok(all) => {
                all.iter().for_each(|figures| println!("{figures}"));
                report.figures.extend(all);
            }
            // The others take half an hour, and are worth it without this one.
            Err(error) => {
                let failure = format!("{scenario:?}: {error:#}");
                println!("not measured: {failure}\n");
                report.failures.push(failure);
            }
        }
    }
    if let Some(folder) = &args.write {
        report.write(folder)?;
    }
    ensure!(report.failures.is_empty(), "not measured:\n{}", report.failures.join("\n"));
    Ok(())
}

fn plan(args: &Args) -> Plan {
    let (rounds, seconds) = if args.quick { (1, 1) } else { (args.rounds, args.seconds) };
    let (rows, targets) = (args.rows.clone(), args.targets.clone());
    Plan { rounds, seconds, connections: args.connections, rows, targets }
}

fn hits(args: &Args, plan: &Plan) -> anyhow::Result<Vec<Outcome>> {
    let (outcomes, cells) = hits::run(plan)?;
    println!("{}", table::text(&outcomes));
    if let Some(path) = &args.json {
        std::fs::write(path, serde_json::to_vec_pretty(&cells)?)?;
    }
    Ok(outcomes)
}
