//! The command line: commands, arguments and their help text.

use std::path::PathBuf;

use clap::{Args as ClapArgs, Parser, Subcommand};
use clap_complete::Shell;
use wcdn_proto::Span;

use self::help::examples;
pub(crate) use self::{
    alerts::{
        AlertsArgs, AlertsCommand, ChannelArgs, ChannelKindArg, ChannelsArgs, ChannelsCommand,
        RuleArgs, RuleKindArg, SeverityArg,
    },
    audit::{AuditArgs, AuditCommand, FilterArgs, Format},
    blocks::{BlocksArgs, BlocksCommand, ImportArgs},
    changes::{
        BlockArgs, EventsArgs, ExplainArgs, IdArgs, PurgeArgs, ReceiptArgs, TokenArgs, UnblockArgs,
    },
    doctor::DoctorArgs,
    download::DownloadArgs,
    export::ExportArgs,
    files::{Destination, FilesArgs, FilesCommand, FilesListArgs, SelectorArgs, UploadArgs},
    import::{ImportAccountArgs, ImportCommand, ImportFilesArgs, ImportListArgs},
    keys::{HooksArgs, HooksCommand, KeysArgs, KeysCommand, SettingsArgs},
    leading_dash::escape_dash_ids,
    links::{LinkArgs, LinkTarget, LinksArgs, LinksCommand},
    login::LoginArgs,
    members::{MembersArgs, MembersCommand, ShareArgs},
    nodes::{NodesArgs, NodesCommand},
    origins::{ListArgs, OneArgs, OriginsArgs, OriginsCommand},
    stats::{StatsArgs, StatsFilterArgs, TopKindArg},
    vaults::{VaultSettingsArgs, VaultsArgs, VaultsCommand, VaultsListArgs},
    wait::WaitArgs,
    webhooks::{DeliveryStateArg, WebhooksArgs, WebhooksCommand},
};

mod alerts;
mod audit;
mod blocks;
mod changes;
mod doctor;
mod download;
mod export;
mod files;
mod help;
mod import;
mod keys;
mod leading_dash;
mod links;
mod login;
mod members;
mod nodes;
mod origins;
mod pins;
pub(crate) mod sites;
mod stats;
pub(crate) mod tenants;
#[cfg(test)]
mod tests;
mod vaults;
mod wait;
mod webhooks;

pub(crate) use pins::{PinArgs, PinWord, PinsArgs, PreloadArgs, UnpinArgs};

/// Manage a WCDN network: upload files, purge caches and inspect nodes
#[derive(Debug, Parser)]
#[command(name = "wcdn", version, max_term_width = 100)]
#[command(after_long_help = examples(&[
    "wcdn login http://127.0.0.1:4500",
    "wcdn vaults create photos",
    "wcdn upload cat.jpg --vault photos --wait",
]) + help::PROGRAM)]
pub(crate) struct Args {
    #[command(flatten)]
    pub(crate) connection: ConnectionArgs,
    #[command(flatten)]
    pub(crate) output: OutputArgs,
    #[command(subcommand)]
    pub(crate) command: Command,
}

/// How to reach the control plane.
#[derive(Debug, Clone, ClapArgs)]
#[command(next_help_heading = "Connection")]
pub(crate) struct ConnectionArgs {
    /// Address of the control plane, as a URL or host:port. For failover, separate several addresses with commas [env:
    /// WCDN_ENDPOINT] [default: http://127.0.0.1:4501]
    ///
    /// You can connect to either the control plane's gRPC port or its dashboard port. An address without http:// or
    /// https:// uses TLS only if you set a CA file, for example with --ca-file.
    #[arg(long, global = true, value_name = "URL")]
    pub(crate) endpoint: Option<String>,
    /// File that contains the API key. Alternatively, set WCDN_API_KEY to the key
    ///
    /// No flag accepts the key itself, because command lines are visible to other users and are saved in the shell
    /// history.
    #[arg(long, global = true, value_name = "FILE")]
    pub(crate) api_key_file: Option<PathBuf>,
    /// PEM file of CA certificates to trust instead of the public CAs [env: WCDN_CA_FILE]
    #[arg(long, global = true, value_name = "FILE")]
    pub(crate) ca_file: Option<PathBuf>,
    /// Profile to use from the configuration file. The profile's settings override environment variables
    #[arg(long, global = true, value_name = "NAME")]
    pub(crate) profile: Option<String>,
    /// Timeout for each request to the control plane
    #[arg(long, global = true, value_name = "DURATION", default_value_t = Span::secs(10))]
    pub(crate) call_timeout: Span,
}

/// Output options.
#[derive(Debug, Clone, Copy, ClapArgs)]
#[command(next_help_heading = "Output")]
pub(crate) struct OutputArgs {
    /// Print JSON instead of text. Commands that stream events print one JSON object per line
    #[arg(long, global = true)]
    pub(crate) json: bool,
    /// Hide progress and table headers. Commands that change the edges, such as purge, print only the change ID
    #[arg(long, short, global = true)]
    pub(crate) quiet: bool,
}

#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Verify an API key and save it, with the control plane's address, for later commands
    ///
    /// If the URL ends in #key=API_KEY, that API key is used. Otherwise, the API key comes from --api-key-file or,
    /// without that flag, from the WCDN_API_KEY environment variable. If no API key is given, the command prompts for
    /// one or reads it from standard input. Nothing is saved unless the control plane accepts the key.
    ///
    /// Without --profile, the login is saved in the profile named "default". Other commands use the "default" profile
    /// automatically. Settings are saved in ~/.config/wcdn/config.toml, and the API key in
    /// ~/.config/wcdn/credentials/PROFILE. Only you can read the saved files. Logging in keeps the other profiles and
    /// the comments in config.toml.
    ///
    /// The CLI uses gRPC. If the dashboard is behind a proxy that does not forward gRPC, such as an HTTP ingress, log
    /// in with the control plane's gRPC address (port 4501 by default).
    #[command(after_long_help = examples(&[
        "wcdn login http://127.0.0.1:4500",
        "wcdn login 'http://127.0.0.1:4500/#key=wcdn_...'",
        "wcdn login https://control.example.com:4501 --profile prod --api-key-file prod.key",
    ]) + help::LOGIN)]
    Login(LoginArgs),
    #[command(flatten)]
    Hosting(sites::HostingCommand),
    /// Upload files and folders to Walrus, and serve them in every region
    ///
    /// A trailing slash leaves the folder's name out of the uploaded file names: `wcdn upload dist/` creates app.js,
    /// while `wcdn upload dist` creates dist/app.js. Hidden files are included. Symbolic links to files are followed,
    /// but links to folders are not.
    ///
    /// Uploading to an existing file name creates a new version, unless the content is unchanged. To resume an
    /// interrupted upload, run the same command again; any control plane of the network can resume it.
    ///
    /// Anyone can read data on Walrus. Files for an end-to-end encrypted vault are encrypted locally before upload.
    /// In a vault with server-side encryption, the control plane encrypts them. Uploading
    /// .git/, .env files or private keys to an unencrypted vault needs confirmation on a terminal. In a script,
    /// sensitive files such as .env are uploaded with a warning instead of a prompt.
    ///
    /// Pages (HTML files, _redirects and _headers) are uploaded last, once the other files are being served. Unless you
    /// pass --wait, the command delays uploading HTML pages only until --timeout expires or another file has been
    /// failing for 20 seconds. The command warns you if it uploads HTML pages before the other files are being served.
    /// If an asset such as an image or script fails to upload, the website keeps its old HTML pages.
    #[command(after_long_help = examples(&[
        "wcdn upload dist/ --vault site --wait",
        "wcdn upload dist/ --vault site --exclude '*.map' --delete --dry-run",
        "pg_dump app | wcdn upload - --name backup.sql --vault backups --encrypt",
    ]) + help::UPLOAD)]
    Upload(Box<UploadArgs>),
    /// Download a file, and decrypt it if its vault is encrypted
    ///
    /// The file is fetched from the nearest edge, with failover to the next edge. The content is verified against the
    /// file's digest or blob ID before anything is written. Even with --range, an unencrypted file is downloaded in
    /// full so that it can be verified. An existing local file is overwritten only if --output names that file.
    #[command(after_long_help = examples(&[
        "wcdn download photos/cat.jpg",
        "wcdn download films/long.mp4 --range 0-999999 -o - | ffprobe -",
    ]) + help::DOWNLOAD)]
    Download(DownloadArgs),
    /// List and manage files and their versions
    ///
    /// Without a subcommand, lists files.
    #[command(after_long_help = examples(&[
        "wcdn files --vault photos --search cat",
        "wcdn files show photos/cat.jpg",
    ]) + help::FILES)]
    Files(Box<FilesArgs>),
    /// List and manage vaults, which are containers for files, like S3 buckets
    ///
    /// Without a subcommand, lists vaults.
    #[command(after_long_help = examples(&["wcdn vaults", "wcdn vaults create photos --renew"]) + help::VAULTS)]
    Vaults(Box<VaultsArgs>),
    /// List and manage the API keys that a vault is shared with
    ///
    /// Without a subcommand, lists the vault's members. A member's permissions are limited both by its role and by the
    /// scopes of its API key.
    #[command(after_long_help = examples(&[
        "wcdn members photos",
        "wcdn members photos add ann --role contributor --until 90d",
    ]) + help::MEMBERS)]
    Members(Box<MembersArgs>),
    /// Accept an invitation to become a member of a vault
    #[command(after_long_help = examples(&["wcdn join \"$INVITATION_CODE\""]) + help::JOIN)]
    Join {
        /// Invitation code printed by `wcdn members VAULT invite`
        code: String,
    },
    /// Show your public key, which a vault owner needs in order to share an encrypted vault with you
    ///
    /// Your private key is generated on first use and stored next to the configuration file. If you lose your private
    /// key, you can no longer decrypt your vaults. To regain access to a vault, ask its owner to add your new public
    /// key, or run `wcdn vaults recover` with the recovery code.
    #[command(after_long_help = examples(&["wcdn identity"]) + help::IDENTITY)]
    Identity,
    /// Create a signed URL, which gives temporary access to a file or folder without an API key
    ///
    /// Prints one URL per region. A signed URL for a folder covers every file in it, so relative links in HTML pages
    /// and playlists work. In a public vault, edges ignore a signed URL's expiry and restrictions, because the files
    /// are public anyway.
    ///
    /// Signed URLs are not stored, so you cannot list or revoke them individually. `wcdn links rotate VAULT` revokes
    /// all signed URLs of a vault.
    #[command(after_long_help = examples(&[
        "wcdn link photos/cat.jpg --expires 7d",
        "wcdn link films/2026/ --region eu-west",
    ]) + help::LINK)]
    Link(LinkArgs),
    /// Revoke a vault's signed URLs, or show the secret that signs them
    #[command(after_long_help = examples(&["wcdn links rotate photos --wait"]) + help::LINKS)]
    Links(LinksArgs),
    /// Import files from the Tusky storage service, or add files that are already on Walrus
    #[command(after_long_help = examples(&["wcdn import list files.csv --vault photos"]))]
    Import(ImportFilesArgs),
    /// Export a vault's files, or a list of all their versions
    ///
    /// The exported list has one row per file version, oldest first, with the current version last. `wcdn import list`
    /// can import the list into this or another WCDN network. Files in the trash are not exported.
    ///
    /// --to downloads each file's current version from the nearest region, and verifies its content. If you export to
    /// the same folder again, files that are already fully downloaded are skipped. The checksums of downloaded files
    /// are saved in FOLDER/.wcdn-export. If a file's name is invalid on the local file system, the command reports it
    /// and saves the file as .wcdn-aside/FILE_ID.
    #[command(after_long_help = examples(&[
        "wcdn export --vault photos --list photos.csv --to photos/",
    ]) + help::EXPORT)]
    Export(ExportArgs),
    /// Remove content from the cache of every edge
    ///
    /// To purge specific content, list up to 100,000 IDs, URLs or files (as VAULT/NAME). To purge in bulk, use a filter
    /// such as --vault, or use --all. If you combine filters, a file must match all of them. A filter purges every
    /// version of the files that match it at the time of the purge. A URL can also be that of a file on a Walrus Site.
    ///
    /// If small files were stored together as one batch, purging one of them purges the whole batch. If any of the
    /// selected content is pinned, nothing is purged unless you pass --force.
    #[command(after_long_help = examples(&[
        "wcdn purge https://cdn.example.com/cdn/n/photos/cat.jpg --wait",
        "wcdn purge M4hsZGQ1oCktdzegB6HnI6Mi28S2nqOPHxK-W7_4BUk",
        "wcdn purge --vault photos --pattern '*.png' --dry-run",
    ]) + help::CHANGE)]
    Purge(Box<PurgeArgs>),
    /// Block content, so that every edge returns HTTP 451 for it
    ///
    /// Downloads of the blocked content that are in progress are aborted. A block applies to the content, not to its
    /// name: if you upload a new version of a blocked file, edges serve the new version. Blocked content stays
    /// available on Walrus itself.
    ///
    /// An uploaded file can have two IDs: a Walrus blob ID and an IPFS CID. Blocking a file blocks both its Walrus ID
    /// and its IPFS ID, so the output can count more IDs than you entered.
    #[command(after_long_help = examples(&[
        "wcdn block https://cdn.example.com/cdn/n/photos/cat.jpg --reason 'court order' --wait",
        "wcdn block --from-file takedowns.txt",
    ]) + help::CHANGE)]
    Block(BlockArgs),
    /// Remove a block, so that edges serve the content again
    #[command(after_long_help = examples(&[
        "wcdn unblock M4hsZGQ1oCktdzegB6HnI6Mi28S2nqOPHxK-W7_4BUk --wait",
    ]) + help::CHANGE)]
    Unblock(UnblockArgs),
    /// List blocked content, or import a denylist
    #[command(after_long_help = examples(&["wcdn blocks"]) + help::BLOCKS)]
    Blocks(BlocksArgs),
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
        "wcdn pin https://cdn.example.com/cdn/n/films/trailer.mp4 --note 'launch week' --wait",
    ]) + help::PIN)]
    Pin(PinArgs),
    /// Remove pins, so that the blobs can be evicted from the cache again
    #[command(after_long_help = examples(&[
        "wcdn unpin M4hsZGQ1oCktdzegB6HnI6Mi28S2nqOPHxK-W7_4BUk --wait",
    ]) + help::CHANGE)]
    Unpin(UnpinArgs),
    /// List pinned blobs and the state of each pin
    #[command(after_long_help = examples(&["wcdn pins --state degraded"]) + help::PINS)]
    Pins(PinsArgs),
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
        "wcdn preload --from-file launch.txt --region eu-west --wait",
    ]) + help::PRELOAD)]
    Preload(PreloadArgs),
    /// Send a test message to every edge, to check that purges and other changes can reach them
    #[command(after_long_help = examples(&["wcdn barrier --wait"]) + help::CHANGE)]
    Barrier(WaitArgs),
    /// Show which edges have applied a change, such as a purge, and how long each took
    ///
    /// The exit code is 5 if any edge has not applied the change.
    #[command(after_long_help = examples(&["wcdn receipt \"$CHANGE_ID\" --wait"]) + help::RECEIPT)]
    Receipt(ReceiptArgs),
    /// List edge nodes, including offline ones, or take a node out of service
    #[command(after_long_help = examples(&[
        "wcdn nodes",
        "wcdn nodes cordon us-west-1 --reason 'disk replacement'",
    ]) + help::NODES)]
    Nodes(NodesArgs),
    /// List firing alerts, and manage alert rules, notification channels and silences
    #[command(after_long_help = examples(&[
        "wcdn alerts",
        "wcdn alerts create errors --metric error_rate --by region --above 2 --for 5m",
    ]) + help::ALERTS)]
    Alerts(Box<AlertsArgs>),
    /// List and manage origins: the Walrus aggregators that serve reads, and the publishers that store uploads
    ///
    /// Without a subcommand, shows the health of each origin, with a score from 0 to 100. In the 24-hour chart, each
    /// bar shows an origin's success rate for one hour.
    #[command(after_long_help = examples(&["wcdn origins --healthy --best 3"]) + help::ORIGINS)]
    Origins(OriginsArgs),
    /// Show the event log, which records every change that is sent to the edges
    #[command(after_long_help = examples(&["wcdn events", "wcdn events --after 1:42 --follow"]) + help::EVENTS)]
    Events(EventsArgs),
    /// Show whether content is cached, blocked or pinned on each live edge
    #[command(after_long_help = examples(&[
        "wcdn explain https://cdn.example.com/cdn/n/photos/cat.jpg",
    ]) + help::EXPLAIN)]
    Explain(ExplainArgs),
    /// List and manage API keys
    #[command(after_long_help = examples(&[
        "wcdn keys",
        "wcdn keys create ci --scope files:write --vault site",
    ]) + help::KEYS)]
    Keys(KeysArgs),
    /// List and manage purge hooks: URLs that other systems call to trigger a purge
    #[command(after_long_help = examples(&["wcdn hooks"]) + help::HOOKS)]
    Hooks(HooksArgs),
    /// List and manage webhooks, which send WCDN events to your own servers
    ///
    /// docs/reference/events.md lists the events, and docs/guides/webhooks.md explains how to verify signatures.
    #[command(after_long_help = examples(&["wcdn webhooks"]) + help::WEBHOOKS)]
    Webhooks(Box<WebhooksArgs>),
    /// Show traffic statistics: requests, bandwidth, latency, top content and monthly usage
    ///
    /// Use at most one of the filters --region, --node, --vault, --content and --key. Edges report their traffic every
    /// ten seconds. Referrers, countries and status codes come from a sample of 1 in 64 requests.
    #[command(after_long_help = examples(&[
        "wcdn stats --from 7d --region eu-west",
        "wcdn stats --day yesterday --top name",
        "wcdn stats --usage 2026-12 --csv > december.csv",
    ]) + help::STATS)]
    Stats(Box<StatsArgs>),
    /// Show this month's spending and traffic, budgets, caps, suspensions, and what expires next
    ///
    /// For each vault's usage in any month, use `wcdn stats --usage`.
    #[command(after_long_help = examples(&["wcdn usage", "wcdn usage --owner shop"]) + tenants::USAGE_HELP)]
    Usage {
        /// Show only this tenant
        #[arg(long, value_name = "OWNER", value_parser = clap::builder::NonEmptyStringValueParser::new())]
        owner: Option<String>,
    },
    /// Suspend, resume and limit owners (tenants)
    #[command(subcommand, after_long_help = examples(&["wcdn owners limit shop --traffic 2TiB"]) + tenants::CHANGE_HELP)]
    Owners(tenants::OwnersCommand),
    /// List, export and verify the audit log
    ///
    /// Without a subcommand, lists the most recent entries that match all of the filters.
    #[command(after_long_help = examples(&["wcdn audit --from 24h --action key."]) + help::AUDIT)]
    Audit(Box<AuditArgs>),
    /// Show the control plane's version, latest event, live edges and known Walrus storage nodes
    #[command(after_long_help = examples(&["wcdn status"]) + help::STATUS)]
    Status,
    /// Diagnose problems in a deployment
    ///
    /// Checks nodes and their versions, public URLs, clock skew and certificate expiry. Tests the Walrus publishers and
    /// storage nodes. Checks that the control plane can read the current list of Walrus storage nodes. Checks that each
    /// Walrus aggregator supports HTTP range requests. Reads and verifies a blob in each region. Warns if anyone can
    /// use your edges to fetch any blob on Walrus.
    ///
    /// The checks run on the control plane and the edges, and take up to 25 seconds. Your API key needs the nodes:admin
    /// scope. The checks cost nothing unless you pass --upload. The exit code is 1 if a check fails, and 0 if there are
    /// only warnings. With --quiet, only warnings and failures are printed.
    #[command(after_long_help = examples(&["wcdn doctor", "wcdn doctor --upload photos"]) + help::DOCTOR)]
    Doctor(DoctorArgs),
    /// Print a shell completion script
    #[command(after_long_help = examples(&["wcdn completions bash > ~/.local/share/bash-completion/completions/wcdn"]))]
    Completions {
        /// Shell to generate the script for
        shell: Shell,
    },
}
