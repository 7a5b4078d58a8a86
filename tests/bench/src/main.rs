//! `wcdn-bench`: the edge beside other caches, and beside what was promised of it.

mod best_peer;
mod body;
mod claims;
mod contender;
mod control_plane;
mod cpu;
mod edge;
mod figures;
mod h2load;
mod hits;
mod machine;
mod origin;
mod paced;
mod process;
mod release_build;
mod report;
mod scenario;
mod server;
mod target;
mod tls_client;
mod viewer;
mod wrk;

use std::{panic::catch_unwind, path::PathBuf};

use anyhow::{anyhow, ensure};
use clap::{Parser, Subcommand, ValueEnum};
use tokio::time::Instant;
use wcdn_proto::ByteSize;

use crate::{figures::Figures, hits::row::Row, report::Report, scenario::Scenario, target::Target};

// As the daemons have it: what an id or a fill costs depends on it.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// Benchmark WCDN against other servers and against its performance targets.
#[derive(Debug, Parser)]
#[command(args_conflicts_with_subcommands = true)]
struct Args {
    /// Scenarios to run [default: those on the benchmark page, which take about 35 minutes].
    #[arg(value_enum)]
    scenarios: Vec<Scenario>,
    /// Run every scenario, and every workload of `hits`. This takes about five hours.
    #[arg(long, conflicts_with = "scenarios")]
    all: bool,
    /// Rounds of `browsers`, `handshakes` and `hits`. In `hits`, the first three run every server; the rest run the edge and the two best peers.
    #[arg(long, default_value_t = 11)]
    rounds: usize,
    /// Seconds of load for each workload, server and round; longer for large bodies and for HTTP/1.1 over TLS.
    /// In `browsers` and `handshakes`, it scales the number of connections in a round.
    #[arg(long, default_value_t = 0.5)]
    seconds: f64,
    /// Number of concurrent client connections.
    #[arg(long, default_value_t = 64)]
    connections: u32,
    /// Workloads of the `hits` scenario: body sizes and request types [default: 1k,h2-10k,h2-100k,tls-10m].
    #[arg(long, value_delimiter = ',', value_enum)]
    rows: Option<Vec<Row>>,
    /// Servers to compare in `browsers`, `handshakes` and `hits`.
    #[arg(long, value_delimiter = ',', value_enum, default_values_t = Target::ALL)]
    targets: Vec<Target>,
    /// Files in the larger store of `scale` and `forecast`, a multiple of 50,000 [default: 5,000,000, or 50,000 with --quick].
    /// Also the files of `backups` [default: 1,000,000, or 20,000 with --quick].
    #[arg(long, value_name = "COUNT")]
    files: Option<u32>,
    /// Blob sizes of the `cold-reads` scenario [default: 1MiB,20MiB,200MiB; the first two with --quick].
    #[arg(long, value_name = "SIZES", value_delimiter = ',')]
    sizes: Option<Vec<ByteSize>>,
    /// The commit that `first-run` and `build` compare HEAD with.
    #[arg(long, value_name = "COMMIT", default_value = claims::first_run::BASELINE)]
    baseline: String,
    /// An older `wcdn-node` for `viewer`, `proof` and `by-id` to compare the edge with, without the two builds of `build`.
    /// `by-id` also runs the `wcdn-control-plane` in the same directory.
    #[arg(long, value_name = "FILE")]
    baseline_edge: Option<PathBuf>,
    /// Run one short round of each scenario, as a smoke test.
    #[arg(long)]
    quick: bool,
    /// Write the raw measurements of the `hits` scenario to this file as JSON.
    #[arg(long, value_name = "FILE")]
    json: Option<PathBuf>,
    /// Rewrite `benchmarks.md` in this directory after each scenario.
    #[arg(long, value_name = "DIR")]
    write: Option<PathBuf>,
    /// Save all results to this file as JSON after each scenario.
    #[arg(long, value_name = "FILE")]
    save: Option<PathBuf>,
    /// Keep the results in the --save file, if it exists, and run only missing or failed scenarios.
    #[arg(long, requires = "save")]
    resume: bool,
    /// With --resume, measure the named scenarios again and replace their saved results.
    #[arg(long, requires = "resume", requires = "scenarios")]
    rerun: bool,
    #[command(subcommand)]
    role: Option<Role>,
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
    /// The simulation of the `large-fleet` scenario.
    #[command(hide = true)]
    SimulateFleet { edges: u16 },
}

fn main() -> anyhow::Result<()> {
    wcdn_dev::Topology::use_production_defaults();
    let args = Args::parse();
    match &args.role {
        Some(Role::Origin { port, sizes }) => server::origin(*port, sizes),
        Some(Role::Ceiling { port, sizes }) => server::ceiling(*port, sizes),
        Some(Role::Identify { size }) => claims::id::identify(*size),
        Some(Role::Remember { count, memory }) => claims::names::remember(*count, *memory),
        Some(Role::SimulateFleet { edges }) => claims::large_fleet::simulate(*edges),
        None => measure(&args),
    }
}

fn measure(args: &Args) -> anyhow::Result<()> {
    release_build::require_all()?;
    args.baseline_edge.iter().try_for_each(|edge| release_build::require(edge))?;
    let scenarios = match args.scenarios.as_slice() {
        [] if args.all => Scenario::value_variants(),
        [] => &Scenario::DEFAULT,
        selected => selected,
    };
    let mut report = match &args.save {
        Some(file) if args.resume => Report::new().resume(file)?,
        _ => Report::new(),
    };
    let save = |report: &Report| -> anyhow::Result<()> {
        args.save.iter().try_for_each(|file| report.save(file))?;
        let names = Scenario::DEFAULT.map(Scenario::name);
        args.write.iter().try_for_each(|folder| report.write_page(folder, &names))
    };
    // A bad path fails now, not after the first scenario.
    save(&report)?;
    println!("{}\n{}\n", machine::description(), target::peer_versions());
    for scenario in scenarios {
        let (name, started) = (scenario.name(), Instant::now());
        if report.is_measured(&name) && !args.rerun {
            println!("{name} is already measured; --rerun replaces its results");
            continue;
        }
        // One failure must not cost the results of the other scenarios.
        let measured = catch_unwind(|| scenario.measure(args));
        let measured = measured.unwrap_or_else(|_| Err(anyhow!("the scenario panicked")));
        let tables = measured.unwrap_or_else(|error| vec![Figures::failed(&name, &error)]);
        tables.iter().for_each(|figures| println!("{figures}"));
        println!("{name} took {} s\n", started.elapsed().as_secs());
        report.add(name, started.elapsed(), tables);
        save(&report)?;
    }
    let failures = report.failures();
    ensure!(failures.is_empty(), "not measured:\n{}", failures.join("\n"));
    Ok(())
}
