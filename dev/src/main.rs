//! `wcdn-dev`: the whole system, in one process or in many.

use std::{net::IpAddr, path::PathBuf, process::ExitCode, time::Duration};

use anyhow::Context as _;
use clap::{Parser, Subcommand};
use tempfile::TempDir;
use wcdn_daemon::{
    Signals,
    args::{Common, HasCommon},
};
use wcdn_dev::{
    Cluster, Latency, ProcessCluster, Topology, WalrusNetwork,
    banner::Banner,
    network_check, seed,
    skip_epochs::{Arrival, EpochSkipper},
    standin::funds::{MAIN_WALLET_ADDRESS, WALLET_ADDRESS},
    walrus,
};
use wcdn_proto::{ByteSize, Span};
use wcdn_walrus::BaseUrl;

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

const DEFAULT_DISK_CACHE: ByteSize = ByteSize::mib(256);

/// Body limit of the simulator's publisher while files are split, as in a new deployment.
const PUBLISHER_MAX_BODY: ByteSize = ByteSize::mib(101);

/// How often the control plane reads the simulated chain, so that it notices skipped epochs.
const REFRESH_INTERVAL: Span = Span::secs(1);

/// Time that `skip-epochs` stays in each epoch. It must exceed [`REFRESH_INTERVAL`].
const EPOCH_PAUSE: Duration = Duration::from_millis(1_500);

const AFTER_HELP: &str = "\
Ports (on 127.0.0.1):
  4500, 4501, 4600   Control plane: dashboard and REST API, gRPC API, admin
  4510, 4520, 4530   First edge in us-west, eu-west and asia-pacific; add 2 for each further
                     edge, and 1 for an edge's admin port
  4550               Control plane: S3 API
  4580-4582          Tusky simulator
  4583-4585          IPFS gateway simulator
  4586               DNS simulator for custom domains: PUT /NAME/TYPE sets a record
  4590-4597          Walrus simulator: publisher, 3 aggregators, 3 storage nodes, Sui full node
  4610, 4620, 4630   Redis for each region, if redis-server is installed

Examples:
  wcdn-dev                                  Start with temporary data
  wcdn-dev --data ./data --verbose          Keep data across restarts and print every address
  wcdn-dev --data ./data --processes        Run edges and control planes as separate processes
  wcdn-dev --latency mainnet                Make the Walrus simulator as slow as mainnet
  wcdn-dev skip-epochs 30                   Move a running network 30 epochs ahead
  make run ARGS=\"--edges-per-region 3\"      Pass options from a source checkout";

const CONFIG_HELP: &str = "TOML file with edge settings to apply to every edge, in the format of \
    node/config.example.toml. Optional. It does not configure the control plane, and wcdn-dev \
    sets each edge's ID, region and ports itself. For upload limits, use --max-spool or --max-file";

/// Run a complete WCDN network on this machine: edges in three regions, a control plane and a
/// Walrus simulator.
#[derive(Debug, Parser)]
#[command(name = "wcdn-dev", after_help = AFTER_HELP)]
#[command(mut_arg("config", |arg| arg.help(CONFIG_HELP).long_help(None)))]
#[command(mut_arg("log", |arg| arg.default_value("warn")))]
struct Args {
    #[command(flatten)]
    common: Common,
    /// Walrus network to fetch blobs from: local (the simulator), testnet or mainnet.
    #[arg(long, env = "WCDN_NETWORK", default_value = "local")]
    network: WalrusNetwork,
    /// Delays of the Walrus simulator: instant or mainnet. With mainnet, aggregators take 2.3 s per request
    /// and send 4 MiB/s per connection, 16% of storage nodes are down, and the publisher takes 20 s.
    /// Aggregators have caches, and 8% of storage nodes are silent; mainnet:silent=N sets that percentage.
    #[arg(long, value_name = "PROFILE", default_value = "instant")]
    latency: Latency,
    /// Number of edges in each region, from 1 to 5.
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u16).range(1..=5))]
    edges_per_region: u16,
    /// Let regions read blobs from each other's caches before they use Walrus.
    #[arg(long)]
    region_fills: bool,
    /// Number of control planes, from 1 to 5. More than one requires PostgreSQL to be installed.
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u16).range(1..=5))]
    control_planes: u16,
    /// Run each edge and control plane as a separate process, so that you can kill and restart them.
    /// Requires --data; configuration files, logs and PID files are written to DIR/processes. wcdn-dev
    /// does not stop processes that you restart yourself.
    #[arg(long, requires = "data")]
    processes: bool,
    /// Directory in which to keep blobs, the database, keys and the edges' disk caches across restarts.
    /// By default, all data is deleted on exit.
    #[arg(long, value_name = "DIR")]
    data: Option<PathBuf>,
    /// Size of each edge's disk cache, which is preallocated; 0 disables it. Defaults to
    /// cache.disk.size from --config, or 256MiB.
    #[arg(long, value_name = "SIZE")]
    disk_cache: Option<ByteSize>,
    /// Size of each edge's memory cache. Defaults to cache.memory from --config, or the edge's default.
    #[arg(long, value_name = "SIZE")]
    memory_cache: Option<ByteSize>,
    /// Store larger files as several blobs of this size (uploads.part_size); 0 disables splitting.
    #[arg(long, value_name = "SIZE", default_value = "100MiB")]
    part_size: ByteSize,
    /// Disk space for uploads that are not on Walrus yet (uploads.max_spool). Defaults to 10GiB.
    #[arg(long, value_name = "SIZE")]
    max_spool: Option<ByteSize>,
    /// Maximum size of an uploaded file (uploads.max_file). Defaults to half of --max-spool, or to
    /// 100MiB without splitting.
    #[arg(long, value_name = "SIZE")]
    max_file: Option<ByteSize>,
    /// How long the Walrus simulator returns 404 for a newly stored blob, as real aggregators can.
    #[arg(long, value_name = "TIME", default_value = "0s")]
    visible_after: Span,
    /// Number of sample files to create in the Tusky simulator, for testing imports.
    #[arg(long, value_name = "N", default_value_t = 0)]
    tusky_files: usize,
    /// Print every address, process IDs and more example commands at startup.
    #[arg(short, long)]
    verbose: bool,
    /// API key for the control plane. By default, one is generated.
    #[arg(env = "WCDN_DEV_KEY", hide_env_values = true, long = "dev-key", hide = true)]
    dev_key: Option<String>,
    #[command(subcommand)]
    command: Option<Command>,
}

/// A task other than running the whole network.
#[derive(Debug, Subcommand)]
enum Command {
    /// Run only the Walrus simulator, as an origin for edges that run elsewhere.
    #[command(after_help = "Examples:\n  wcdn-dev --data ./data walrus --address 0.0.0.0")]
    Walrus {
        /// IP address to listen on. The publisher uses port 4590 and the aggregators use 4591 to 4593.
        #[arg(long, value_name = "IP", default_value = "127.0.0.1")]
        address: IpAddr,
        /// Chain that the Sui full node reports, such as testnet, for a control plane that is configured for it. Default: a local chain.
        #[arg(long, value_name = "NAME")]
        chain: Option<String>,
    },
    /// Move the Walrus simulator of a running wcdn-dev ahead in time, to test expiry and renewal.
    #[command(
        after_help = "Examples:\n  wcdn-dev skip-epochs 30\n  wcdn-dev skip-epochs 30 --at-once"
    )]
    SkipEpochs(SkipArgs),
}

#[derive(Debug, clap::Args)]
struct SkipArgs {
    /// Number of epochs to skip. An epoch of the simulator is one day.
    #[arg(value_name = "N", value_parser = clap::value_parser!(u16).range(1..))]
    count: u16,
    /// Skip all epochs in one step, as if WCDN had been down. By default, the control plane can renew
    /// files in each epoch.
    #[arg(long)]
    at_once: bool,
    /// URL of the simulator's publisher.
    #[arg(long, value_name = "URL", default_value = "http://127.0.0.1:4590")]
    publisher: BaseUrl,
}

impl HasCommon for Args {
    fn common(&self) -> &Common {
        &self.common
    }
}

fn main() -> ExitCode {
    wcdn_daemon::run("wcdn-dev", |args: Args, Signals { shutdown, .. }| async move {
        if let Some(Command::SkipEpochs(skip)) = &args.command
            && !args.common.check_config
        {
            let skipped = shutdown.run_until_cancelled(Box::pin(skip_epochs(skip))).await;
            skipped.unwrap_or(Ok(()))?;
            return Ok(());
        }
        let mut edge: wcdn_node::Config = wcdn_daemon::config::load(
            args.common.config.as_deref(),
            wcdn_daemon::config::variables(),
        )?;
        if edge.access_log == wcdn_node::Config::default().access_log {
            edge.access_log.to = "stdout".into();
            edge.access_log.format = wcdn_node::config::LogFormat::Clf;
        }
        let _temporary_caches = configure_caches(&mut edge, &args)?;
        if args.latency != Latency::INSTANT && args.network != WalrusNetwork::Local {
            let advice = "applies only to the Walrus simulator; remove it, or use --network local";
            return Err(anyhow::anyhow!("--latency {} {advice}", args.latency.name()).into());
        }
        let mut topology = Topology {
            network: args.network,
            latency: args.latency,
            edges_per_region: args.edges_per_region,
            region_fills: args.region_fills,
            control_planes: args.control_planes,
            data: args.data.clone(),
            api_key: args.dev_key.clone(),
            visible_after: args.visible_after.duration(),
            tusky_files: args.tusky_files,
            edge,
            ..Topology::default()
        };
        configure_uploads(&mut topology, &args);
        topology.enable_walrus_sites();
        topology.use_system_congestion_control();
        // A build on the same host would otherwise starve the image workers.
        topology.edge.images.low_priority = false;
        topology.edge.check()?;
        if topology.network == WalrusNetwork::Local {
            topology.control.health.known_blob = Some(seed::demo_blob(topology.encoding)?);
            topology.control.walrus.refresh_interval = REFRESH_INTERVAL;
            topology.control.storing.wallets = vec![MAIN_WALLET_ADDRESS, WALLET_ADDRESS];
        }
        if args.common.check_config {
            return Ok(());
        }
        if let Some(Command::Walrus { address, chain }) = &args.command {
            let standin = walrus::start(&topology, *address, shutdown).await?;
            standin.full_node.set_chain_name(chain.clone());
            println!("Walrus simulator started; the publisher is at {}", standin.publisher_url);
            standin.join().await;
            return Ok(());
        }
        if let WalrusNetwork::Public(network) = topology.network {
            network_check::require_reachable_aggregator(network).await?;
        }
        // Whoever stops it while it starts does not wait until it has.
        if args.processes {
            let starting = Box::pin(ProcessCluster::start(&topology));
            let Some(started) = shutdown.run_until_cancelled(starting).await else {
                return Ok(());
            };
            let cluster = started?;
            welcome(Banner::of_processes(&cluster), cluster.infrastructure(), args.verbose).await?;
            shutdown.cancelled().await;
            cluster.stop().await;
        } else {
            let starting = Box::pin(Cluster::start(&topology));
            let Some(started) = shutdown.run_until_cancelled(starting).await else {
                return Ok(());
            };
            let cluster = started?;
            welcome(Banner::of(&cluster), &cluster, args.verbose).await?;
            shutdown.cancelled().await;
            cluster.stop().await;
        }
        Ok(())
    })
}

/// Runs `skip-epochs`, and prints each epoch that it enters.
async fn skip_epochs(args: &SkipArgs) -> anyhow::Result<()> {
    let skipper = EpochSkipper::new(args.publisher.clone());
    let steps = if args.at_once { 1 } else { args.count };
    for _ in 0..steps {
        let Arrival { epoch, expired } = match args.at_once {
            true => skipper.jump(args.count).await?,
            false => skipper.step().await?,
        };
        match expired {
            0 => println!("Now in epoch {epoch}"),
            1 => println!("Now in epoch {epoch}; 1 blob expired"),
            _ => println!("Now in epoch {epoch}; {expired} blobs expired"),
        }
        tokio::time::sleep(EPOCH_PAUSE).await;
    }
    Ok(())
}

/// Applies the upload flags, and limits the simulator's publisher to the largest blob that they allow.
fn configure_uploads(topology: &mut Topology, args: &Args) {
    let uploads = &mut topology.control.uploads;
    uploads.part_size = args.part_size;
    uploads.max_spool = args.max_spool.unwrap_or(uploads.max_spool);
    uploads.max_file = args.max_file.unwrap_or(uploads.max_file);
    // A simulator that runs alone serves control planes that may not split files.
    let max_body = if args.part_size.bytes() > 0 && args.command.is_none() {
        args.part_size.max(PUBLISHER_MAX_BODY).bytes()
    } else {
        uploads.file_limit().max(topology.control.s3.object_limit(uploads))
    };
    topology.max_body = usize::try_from(max_body).unwrap_or(usize::MAX);
}

/// Applies the cache flags. Each edge uses a subdirectory of `cache.disk.path`.
///
/// Without `--data`, returns the temporary directory of the disk caches, which must outlive the edges.
fn configure_caches(edge: &mut wcdn_node::Config, args: &Args) -> anyhow::Result<Option<TempDir>> {
    if let Some(memory) = args.memory_cache {
        edge.cache.memory = memory;
        // The largest slice that the edge accepts with this much memory.
        edge.fetch.slice = edge.fetch.slice.min(ByteSize::new(memory.bytes() / 16));
    }
    // Subcommands start no edges, and may run on a read-only file system.
    if args.command.is_some() && args.data.is_none() {
        return Ok(None);
    }
    let disk = &mut edge.cache.disk;
    let configured = Some(disk.size).filter(|size| size.bytes() > 0);
    disk.size = args.disk_cache.or(configured).unwrap_or(DEFAULT_DISK_CACHE);
    if disk.size.bytes() == 0 {
        disk.path.clear();
    } else if disk.path.as_os_str().is_empty() {
        let Some(data) = &args.data else {
            let temporary = tempfile::tempdir().context("cannot create a temporary directory")?;
            disk.path = temporary.path().join("cache");
            return Ok(Some(temporary));
        };
        disk.path = data.join("cache");
    }
    Ok(None)
}

/// Stores something to look at, if it can be, and says what there is.
async fn welcome(
    banner: Banner<'_>,
    infrastructure: &Cluster,
    verbose: bool,
) -> anyhow::Result<()> {
    let seeded = match infrastructure.standin() {
        Some(standin) => {
            standin.sites.publish_examples().await?;
            let seeding = seed::through_publisher(&standin.publisher_url);
            let seeded = standin.with_instant_publisher(seeding).await?;
            // Nothing renews the samples, and the control plane probes aggregators with the blob.
            standin.exempt_from_expiry(seeded.blob);
            standin.exempt_from_expiry(seeded.quilt);
            Some(seeded)
        }
        None => None,
    };
    let (banner, seeded) = (banner.with_read_only_key().await, seeded.as_ref());
    println!("{}", if verbose { banner.verbose_text(seeded) } else { banner.text(seeded) });
    Ok(())
}
