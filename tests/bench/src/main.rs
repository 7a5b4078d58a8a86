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

/// Times the edge: hot hits beside nginx, Varnish, HAProxy, Traffic Server and a bare HTTP server
/// as the ceiling, and what was promised of its speed, each figure beside its target.
#[derive(Debug, Parser)]
#[command(args_conflicts_with_subcommands = true)]
struct Args {
    /// What to measure, instead of all.
    #[arg(value_enum)]
    scenarios: Vec<Scenario>,
    /// Rounds of hits; each goes over all cells once, and the median over rounds is shown.
    #[arg(long, default_value_t = 3)]
    rounds: usize,
    /// Seconds of load for each cell and round.
    #[arg(long, default_value_t = 3)]
    seconds: u32,
    /// Connections of the client.
    #[arg(long, default_value_t = 64)]
    connections: u32,
    /// Kinds of hits: by the size of the body, or what else is asked for.
    #[arg(long, value_delimiter = ',', value_enum, default_values_t = Row::ALL)]
    rows: Vec<Row>,
    /// Who takes part.
    #[arg(long, value_delimiter = ',', value_enum, default_values_t = Target::ALL)]
    targets: Vec<Target>,
    /// Files in the larger store of `scale`, a multiple of 50,000 [default: 5,000,000, or 50,000 with --quick].
    #[arg(long, value_name = "COUNT")]
    files: Option<u32>,
    /// One short round of everything, to see that it works.
    #[arg(long)]
    quick: bool,
    /// Write every single result of hits to this file.
    #[arg(long, value_name = "FILE")]
    json: Option<PathBuf>,
    /// Write what was measured to `performance.md` and `performance.svg` in this folder.
    #[arg(long, value_name = "DIR")]
    write: Option<PathBuf>,
    #[command(subcommand)]
    role: Option<Role>,
}

/// What can be measured.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Scenario {
    /// Hot hits, beside other caches.
    Hits,
    /// How long the id of a blob takes, and how much memory.
    Id,
    /// Memory for each byte cached.
    Memory,
    /// The share of hits where some blobs are asked for more often than others.
    Zipf,
    /// Hits at half of the most an edge can do, in quiet and during misses.
    Half,
    /// Misses, beside other caches.
    Cold,
    /// Misses that are proved: many small ones, and a large one.
    Proof,
    /// Memory for viewers of a blob that no edge can hold.
    Huge,
    /// Instructions of a hot hit.
    Instructions,
    /// Hits in the region's Redis, and in memory while it is dead.
    Redis,
    /// Five hundred viewers of one cold blob.
    Herd,
    /// How long a byte of a streamed blob stays in the edge.
    FirstByte,
    /// Misses while one of three origins is slow at times.
    Hedge,
    /// Memory while blobs come as fast as they can.
    Storm,
    /// Reading through the owner of a region, and three hundred viewers of one cold blob at nine nodes.
    Region,
    /// How fast a purge is everywhere, and known to be.
    Propagation,
    /// Ten thousand purges a second, and hits beside them.
    Flood,
    /// How fast a purge is acknowledged by two control planes on PostgreSQL.
    Replicas,
    /// How fast a long audit log is read, from either store.
    Audit,
    /// Ten thousand events a second, to a webhook, from either store.
    Events,
    /// Uploads, beside the bare publisher and beside another server of tus.
    Uploads,
    /// How fast a million files are listed, from either store.
    Files,
    /// Pages of five million files on PostgreSQL, and purges during another tenant's bulk operations.
    Scale,
    /// Hits by a name and by a link, beside those by an id; and memory for a million names.
    Names,
    /// What a hundred nodes tell in a day of a million blobs, into either store.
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
