//! The scenarios, and which of them run by default.

use std::time::Duration;

use anyhow::Context as _;
use clap::ValueEnum;

use crate::{
    Args,
    claims::{self, Claim, backups, mainnet, scale},
    figures::Figures,
    hits::{self, Plan, row::Row},
    process,
};

/// A benchmark scenario. They are listed in the order of `--all`: headline results first, and the slowest scenarios last.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum Scenario {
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
    /// API calls with a session compared with an API key, and the time that a revocation takes.
    Sessions,
    /// Hits by named URL and signed URL compared with blob URL, and memory for one million file names.
    Names,
    /// Hits and misses by ID, relative to the build of --baseline-edge. Without that option, --all skips it.
    ById,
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
    /// CPU time of small S3 requests in a default, encrypted bucket, relative to a public one.
    S3Small,
    /// One tenant's latency while another saturates each shared resource, and the cost of listing large deploys.
    Fairness,
    /// Pending files, uploads, new edges and rollbacks over long links, compared with plain HTTP.
    WideArea,
    /// A vault that follows a wallet of 100,000 blobs: the first pass, an idle pass, an edge's memory, and the delay of a new blob.
    Follow,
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
    /// The scenarios that run unless others are selected. Together they must stay within 40 minutes.
    pub(crate) const DEFAULT: [Self; 15] = [
        Self::Viewer,
        Self::Browsers,
        Self::Handshakes,
        Self::Hits,
        Self::Instructions,
        Self::Disk,
        Self::Memory,
        Self::ColdReads,
        Self::ColdSite,
        Self::ColdVideo,
        Self::Proof,
        Self::Herd,
        Self::Propagation,
        Self::Uploads,
        Self::SiteReplication,
    ];

    pub(crate) fn name(self) -> String {
        self.to_possible_value().expect("no scenario is hidden").get_name().to_owned()
    }

    pub(crate) fn measure(self, args: &Args) -> anyhow::Result<Vec<Figures>> {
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
            Self::ById if args.all && args.baseline_edge.is_none() => return Ok(Vec::new()),
            Self::ById => {
                let baseline = args.baseline_edge.as_deref();
                let baseline = baseline.context("name an older wcdn-node with --baseline-edge")?;
                return claims::by_id::measure(baseline, args.quick);
            }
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
                let default = if args.quick { &all[..2] } else { all };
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
            Self::Sessions => claims::sessions::measure,
            Self::Audit => claims::audit::measure,
            Self::Events => claims::events::measure,
            Self::Uploads => claims::uploads::measure,
            Self::LiveUploads => claims::live_uploads::measure,
            Self::LargeFiles => claims::large_files::measure,
            Self::Encryption => claims::encryption::measure,
            Self::Resize => claims::resize::measure,
            Self::Variants => claims::variants::measure,
            Self::Fairness => claims::fairness::measure,
            Self::Follow => claims::follow::measure,
            Self::Files => claims::files::measure,
            Self::Names => claims::names::measure,
            Self::S3 => claims::s3::measure,
            Self::S3Small => claims::s3::small_objects::measure,
            Self::Sites => claims::sites::measure,
            Self::SiteReplication => claims::sites::replication::measure,
            Self::WalrusSites => claims::sites::walrus::measure,
            Self::Traffic => claims::traffic::measure,
            Self::WideArea => claims::wide_area::measure,
        };
        measure(args.quick)
    }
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
    let default_rows = if args.all { &Row::ALL[..] } else { &Row::DEFAULT };
    Ok(Plan {
        rounds: if args.quick { 1 } else { args.rounds },
        time: Duration::try_from_secs_f64(args.seconds).context("invalid --seconds")?,
        connections: args.connections,
        rows: args.rows.as_deref().unwrap_or(default_rows).to_vec(),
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
