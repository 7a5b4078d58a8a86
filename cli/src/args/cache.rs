//! Subcommands of `wcdn cache`.

use clap::Subcommand;

use super::{
    ExplainArgs, HooksArgs, PinArgs, PinsArgs, PreloadArgs, UnpinArgs,
    help::{self, examples},
};

#[derive(Debug, Subcommand)]
pub(crate) enum CacheCommand {
    /// Show why a URL fails or was slow, and where its content is cached
    ///
    /// For a URL or VAULT/NAME, prints the status that a viewer without credentials gets, the site, vault, rule and
    /// version that apply, the cause, suggested fixes, and the slowest fetches of the last hour. This requires the
    /// files:read scope. The cache status on each edge requires cache:read and an unrestricted API key. For a blob ID,
    /// prints only the cache status; use the blob's URL to see its fetches.
    ///
    /// The exit code is 2 if the URL is not served and no cache status is available.
    #[command(after_long_help = examples(&[
        "wcdn cache explain https://cdn.example.com/cdn/n/photos/cat.jpg",
    ]) + help::EXPLAIN)]
    Explain(ExplainArgs),
    /// Fetch blobs into each region's cache before viewers request them
    ///
    /// One edge per region fetches each blob, at a lower priority than viewer requests, and shares it with the region's
    /// other edges. If small files were stored together as one batch, preloading one of them preloads the whole batch.
    /// One command can preload at most 10,000 IDs.
    ///
    /// To see the status of an earlier preload, use --job. A preload's status is kept for one hour, and only on the
    /// control plane that started the preload. The exit code is 5 if a blob could not be fetched or the preload is
    /// incomplete.
    #[command(after_long_help = examples(&[
        "wcdn cache preload --from-file launch.txt --region eu-west --wait",
    ]) + help::PRELOAD)]
    Preload(PreloadArgs),
    /// List, create and delete pins, which keep content cached
    #[command(after_long_help = examples(&["wcdn cache pins list"]) + help::PINS)]
    #[command(args_conflicts_with_subcommands = true)]
    Pins {
        #[command(subcommand)]
        command: Option<PinsCommand>,
        #[command(flatten)]
        list: PinsArgs,
    },
    /// List and manage purge hooks: URLs that other systems call to trigger a purge
    #[command(after_long_help = examples(&["wcdn cache hooks list"]) + help::HOOKS)]
    Hooks(HooksArgs),
}

#[derive(Debug, Subcommand)]
pub(crate) enum PinsCommand {
    /// List pinned blobs and the state of each pin
    #[command(after_long_help = examples(&["wcdn cache pins list --state degraded"]))]
    List(PinsArgs),
    /// Keep blobs cached on two edges in each region
    ///
    /// Pinned blobs use reserved memory (the edge setting cache.pinned_memory), so they never evict other cached
    /// content. An edge that loses a pinned blob fetches it again from Walrus or from another edge, if a copy exists.
    /// A pinned blob that fits in cache.pinned_memory is also kept in Redis. A region with only one edge keeps one copy outside Redis.
    ///
    /// An edge with a disk cache also keeps pinned blobs on disk, in up to three quarters of cache.disk.size, so pins can
    /// exceed its memory.
    ///
    /// If small files were stored together as one batch, pinning one of them pins the whole batch. One command can pin
    /// at most 10,000 IDs. With --wait, the exit code is 5 unless every pin reaches the state "held" (fully cached).
    #[command(after_long_help = examples(&[
        "wcdn cache pins create https://cdn.example.com/cdn/n/films/trailer.mp4 --note 'launch week' --wait",
    ]) + help::PIN)]
    Create(PinArgs),
    /// Remove pins, so that the blobs can be evicted from the cache again
    #[command(after_long_help = examples(&[
        "wcdn cache pins delete M4hsZGQ1oCktdzegB6HnI6Mi28S2nqOPHxK-W7_4BUk --wait",
    ]) + help::CHANGE)]
    Delete(UnpinArgs),
}
