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
mod server;
mod target;
mod tls_client;
mod viewer;
mod wrk;

use std::{panic::catch_unwind, path::PathBuf, time::Duration};

use anyhow::{Context, anyhow, ensure};
use clap::{Parser, Subcommand, ValueEnum};
use tokio::time::Instant;
use wcdn_proto::ByteSize;

use crate::{
    claims::{Claim, backups, mainnet, scale},
    figures::Figures,
    hits::{Plan, row::Row},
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
    /// Workloads of the `hits` scenario: body sizes and request types.
    #[arg(long, value_delimiter = ',', value_enum, default_values_t = Row::ALL)]
    rows: Vec<Row>,
    /// Servers to compare in `browsers`, `handshakes` and `hits`.
    #[arg(long, value_delimiter = ',', value_enum, default_values_t = Target::ALL)]
    targets: Vec<Target>,
    /// Files in the larger store of `scale` and `forecast`, a multiple of 50,000 [default: 5,000,000, or 50,000 with --quick].
    /// Also the files of `backups` [default: 1,000,000, or 20,000 with --quick].
    #[arg(long, value_name = "COUNT")]
    files: Option<u32>,
    /// Blob sizes of the `cold-reads` scenario [default: 10KiB,1MiB,15MiB,20MiB,60MiB,200MiB; the first four with --quick].
    #[arg(long, value_name = "SIZES", value_delimiter = ',')]
    sizes: Option<Vec<ByteSize>>,
    /// The commit that `first-run` and `build` compare HEAD with.
    #[arg(long, value_name = "COMMIT", default_value = claims::first_run::BASELINE)]
    baseline: String,
    /// An older `wcdn-node` for `viewer` and `proof` to compare the edge with, without the two builds of `build`.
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

/// What can be measured, in the order of a full run: headline results first, and the slowest scenarios last.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Scenario {
    /// Page loads in Chromium over mobile and broadband links, compared with nginx and Caddy.
    Viewer,
    /// Browser traffic over TLS and HTTP/2 for 100,000 named objects, compared with nginx and Traffic Server.
    Browsers,
    /// CPU time per TLS handshake, full and resumed, compared with other caches.
    Handshakes,
    /// Memory cache hits, compared with other caches.
    Hits,
    /// The disk cache: cold reads, index memory, restarts, origin traffic and a hung disk.
    Disk,
    /// 10,000 purges per second, and their effect on cache hits.
    Flood,
    /// Receipt latency and purge rate with the edges' journal, compared with edges that save nothing.
    Journal,
    /// CPU instructions per cache hit.
    Instructions,
    /// 500 concurrent viewers of one uncached blob.
    Herd,
    /// Time until every edge has applied and acknowledged a purge.
    Propagation,
    /// Purge receipts and membership traffic of 1,000 simulated edges in 20 regions.
    LargeFleet,
    /// Memory used per cached byte.
    Memory,
    /// Cache hit rate under a Zipf popularity distribution.
    Zipf,
    /// Latency that the edge adds to a streamed blob.
    FirstByte,
    /// Memory use under a flood of cache misses.
    Storm,
    /// Purge latency with two control planes on PostgreSQL.
    Replicas,
    /// Hits by named URL and signed URL compared with blob URL, and memory for one million file names.
    Names,
    /// Time and memory needed to compute a blob ID.
    Id,
    /// Hits in the regional Redis, and memory hits while Redis is down.
    Redis,
    /// Miss latency while one of three origins is intermittently slow.
    Hedge,
    /// Latency of fetching through a peer edge, and 300 viewers of one uncached blob on nine edges.
    Region,
    /// Memory per viewer of a blob that is too large to cache whole.
    Huge,
    /// Hit latency at half of peak throughput, with and without concurrent misses.
    Half,
    /// Cache misses, compared with other caches.
    Cold,
    /// Verified cache misses: many small blobs, and one large blob.
    Proof,
    /// Cold reads with mainnet latency, compared with reading from an aggregator.
    ColdReads,
    /// A cold deployed site with mainnet latency, compared with reading its files from an aggregator.
    ColdSite,
    /// Start time, seek times and stalls of a cold video in Chromium, with mainnet latency.
    ColdVideo,
    /// A cold quilt file and a cold blob while 8% of storage nodes are silent.
    SilentNodes,
    /// Hits by site host, and compressed hits compared with nginx and Caddy.
    Sites,
    /// Time and memory for a new edge to load 10,000 sites, and its restart without a control plane.
    SiteReplication,
    /// Hits on a Walrus Site compared with a deployed site, and a cold page compared with the reference portal.
    WalrusSites,
    /// Uploads, compared with a direct upload to the publisher and with the reference tus server.
    Uploads,
    /// Time until deploys are served with mainnet latency, their cost, and CPU time per small file.
    LiveUploads,
    /// A split file, compared with one blob: its cost, the memory to store it, and a cold seek.
    LargeFiles,
    /// Server-side encryption, compared with the same file unencrypted: TLS hits, a 1 GiB upload and a cold seek.
    Encryption,
    /// Resized images: a cached variant compared with a named hit, and hit latency during a resize storm.
    Variants,
    /// CPU time and output size of image resizing, compared with libvips.
    Resize,
    /// Webhook delivery at 10,000 events per second, on SQLite and PostgreSQL.
    Events,
    /// Query latency of a large audit log, on SQLite and PostgreSQL.
    Audit,
    /// Listing latency with one million files, on SQLite and PostgreSQL.
    Files,
    /// Ingestion of a day of analytics from 100 edges and one million blobs, on SQLite and PostgreSQL.
    Traffic,
    /// The S3 API, compared with Garage: small PUTs, a multipart upload and listing.
    S3,
    /// One tenant's latency while another saturates each shared resource, and the cost of listing large deploys.
    Fairness,
    /// Pending files, uploads, new edges and rollbacks over long links, compared with plain HTTP.
    WideArea,
    /// Latency and memory during a snapshot of one million files on SQLite, and the time to recover them.
    Backups,
    /// The renewal forecast for five million files on PostgreSQL, and the time and memory that planning needs.
    Forecast,
    /// Pages of five million files on PostgreSQL, and purges during another tenant's bulk operations.
    Scale,
    /// CPU time of `make run` in a clean clone until its first response. Skipped with --quick.
    FirstRun,
    /// CPU time of `make build` in a clean clone, and verified misses, relative to --baseline. Skipped with --quick.
    Build,
}

impl Scenario {
    fn name(self) -> String {
        self.to_possible_value().expect("no scenario is hidden").get_name().to_owned()
    }

    fn measure(self, args: &Args) -> anyhow::Result<Vec<Figures>> {
        let default_files = if args.quick { scale::QUICK_FILES } else { scale::FILES };
        let files = args.files.unwrap_or(default_files);
        let measure: Claim = match self {
            // These have options of their own.
            Self::Viewer => {
                let baseline = args.baseline_edge.as_deref();
                return claims::viewer::measure(baseline, args.write.as_deref(), args.quick);
            }
            Self::Browsers => return claims::browsers::measure(&plan(args)?, args.quick),
            Self::Handshakes => return claims::handshakes::measure(&plan(args)?),
            Self::Hits => return hits(args),
            Self::Proof => return proof(args),
            Self::FirstRun | Self::Build if args.quick => return Ok(Vec::new()),
            Self::FirstRun => return claims::first_run::measure(&args.baseline),
            Self::Build => return claims::first_run::measure_build(&args.baseline),
            Self::Scale => return scale::measure(files),
            Self::Forecast => return scale::forecast::measure(files),
            Self::Backups => {
                let default = if args.quick { backups::QUICK_FILES } else { backups::FILES };
                return backups::measure(args.files.unwrap_or(default), args.quick);
            }
            Self::ColdReads => {
                let all = &mainnet::reads::SIZES[..];
                let default = if args.quick { &all[..4] } else { all };
                return mainnet::reads::measure(
                    args.sizes.as_deref().unwrap_or(default),
                    args.quick,
                );
            }
            Self::ColdSite => mainnet::site::measure,
            Self::ColdVideo => mainnet::video::measure,
            Self::SilentNodes => mainnet::silent_nodes::measure,
            Self::Disk => claims::disk::measure,
            Self::Id => claims::id::measure,
            Self::Memory => claims::memory::measure,
            Self::Zipf => claims::zipf::measure,
            Self::Half => claims::half::measure,
            Self::Cold => claims::cold::measure,
            Self::Huge => claims::huge::measure,
            Self::Instructions => claims::instructions::measure,
            Self::Redis => claims::redis::measure,
            Self::Herd => claims::herd::measure,
            Self::FirstByte => claims::first_byte::measure,
            Self::Hedge => claims::hedge::measure,
            Self::Storm => claims::storm::measure,
            Self::Region => claims::region::measure,
            Self::Propagation => claims::propagation::measure,
            Self::LargeFleet => claims::large_fleet::measure,
            Self::Flood => claims::flood::measure,
            Self::Journal => claims::flood::journal::measure,
            Self::Replicas => claims::replicas::measure,
            Self::Audit => claims::audit::measure,
            Self::Events => claims::events::measure,
            Self::Uploads => claims::uploads::measure,
            Self::LiveUploads => claims::live_uploads::measure,
            Self::LargeFiles => claims::large_files::measure,
            Self::Encryption => claims::encryption::measure,
            Self::Resize => claims::resize::measure,
            Self::Variants => claims::variants::measure,
            Self::Fairness => claims::fairness::measure,
            Self::Files => claims::files::measure,
            Self::Names => claims::names::measure,
            Self::S3 => claims::s3::measure,
            Self::Sites => claims::sites::measure,
            Self::SiteReplication => claims::sites::replication::measure,
            Self::WalrusSites => claims::sites::walrus::measure,
            Self::Traffic => claims::traffic::measure,
            Self::WideArea => claims::wide_area::measure,
        };
        measure(args.quick)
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
    let all = Scenario::value_variants();
    let scenarios = if args.scenarios.is_empty() { all } else { &args.scenarios };
    let mut report = match &args.save {
        Some(file) if args.resume => Report::new().resume(file)?,
        _ => Report::new(),
    };
    let save = |report: &Report| -> anyhow::Result<()> {
        args.save.iter().try_for_each(|file| report.save(file))?;
        let names: Vec<String> = all.iter().map(|scenario| scenario.name()).collect();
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

fn proof(args: &Args) -> anyhow::Result<Vec<Figures>> {
    let mut tables = claims::proof::measure(args.quick)?;
    if let Some(baseline) = &args.baseline_edge {
        let baseline = std::path::absolute(baseline)?;
        let current = process::sibling("wcdn-node")?;
        tables.push(claims::proof::baseline::compare(&baseline, &current, args.quick)?);
    }
    Ok(tables)
}

fn plan(args: &Args) -> anyhow::Result<Plan> {
    Ok(Plan {
        rounds: if args.quick { 1 } else { args.rounds },
        time: Duration::try_from_secs_f64(args.seconds).context("invalid --seconds")?,
        connections: args.connections,
        rows: args.rows.clone(),
        targets: args.targets.clone(),
    })
}

fn hits(args: &Args) -> anyhow::Result<Vec<Figures>> {
    let (figures, cells) = hits::run(&plan(args)?)?;
    if let Some(path) = &args.json {
        std::fs::write(path, serde_json::to_vec_pretty(&cells)?)?;
    }
    Ok(figures)
}
