//! The command line: commands, arguments and their help text.

use std::{ffi::OsString, path::PathBuf};

use clap::{Args as ClapArgs, CommandFactory as _, FromArgMatches as _, Parser, Subcommand};
use clap_complete::Shell;
use wcdn_proto::Span;

pub(crate) use self::{
    alerts::{
        AlertsArgs, AlertsCommand, ChannelArgs, ChannelKindArg, ChannelsArgs, ChannelsCommand,
        RuleArgs, RuleKindArg, RulesCommand, SeverityArg, SilencesCommand,
    },
    audit::{AuditArgs, AuditCommand, FilterArgs, Format},
    blocks::{BlocksArgs, BlocksCommand, ImportArgs},
    cache::{CacheCommand, PinsCommand},
    changes::{
        BlockArgs, EventsArgs, ExplainArgs, IdArgs, PurgeArgs, ReceiptArgs, TokenArgs, UnblockArgs,
    },
    doctor::{DoctorArgs, DoctorCommand, WalrusArgs, WalrusNetwork},
    download::DownloadArgs,
    export::ExportArgs,
    files::{Destination, FilesArgs, FilesCommand, FilesListArgs, SelectorArgs, UploadArgs},
    import::{
        ImportAccountArgs, ImportCatalogArgs, ImportCommand, ImportFilesArgs, ImportListArgs,
    },
    keys::{DeleteKeyArgs, HooksArgs, HooksCommand, KeysArgs, KeysCommand, SettingsArgs},
    links::{
        LinkArgs, LinkTarget, LinksArgs, LinksCommand, UploadUrlArgs, UploadUrlsArgs,
        UploadUrlsCommand,
    },
    login::LoginArgs,
    members::{InvitationsArgs, InvitationsCommand, MembersArgs, MembersCommand, ShareArgs},
    nodes::{NodesArgs, NodesCommand},
    origins::{ListArgs, OneArgs, OriginsArgs, OriginsCommand},
    stats::{StatsArgs, StatsFilterArgs, TopKindArg},
    vaults::{FollowArgs, VaultsArgs, VaultsCommand, VaultsGroup, VaultsListArgs},
    wait::WaitArgs,
    webhooks::{DeliveryStateArg, EventFilterArgs, WebhooksArgs, WebhooksCommand},
};
use self::{help::examples, leading_dash::escape_dash_ids};

mod alerts;
mod aliases;
mod audit;
mod blocks;
mod cache;
mod changes;
pub(crate) mod delivery;
mod doctor;
mod download;
mod export;
mod files;
mod help;
mod import;
pub(crate) mod keep_warm;
mod keys;
mod leading_dash;
mod links;
mod login;
mod members;
mod nodes;
mod origins;
mod overview;
mod pins;
pub(crate) mod regions;
pub(crate) mod sites;
mod sizes;
mod stats;
pub(crate) mod team;
pub(crate) mod tenants;
#[cfg(test)]
mod tests;
pub(crate) mod vault_settings;
mod vaults;
mod wait;
mod webhooks;

pub(crate) use pins::{PinArgs, PinWord, PinsArgs, PreloadArgs, UnpinArgs};

/// Deploy websites, store files and manage a CDN on Walrus
#[derive(Debug, Parser)]
#[command(name = "wcdn", version, max_term_width = overview::MAX_WIDTH, after_long_help = help::PROGRAM)]
pub(crate) struct Args {
    #[command(flatten)]
    pub(crate) connection: ConnectionArgs,
    #[command(flatten)]
    pub(crate) output: OutputArgs,
    #[command(subcommand)]
    pub(crate) command: Command,
    /// Notes for standard error about how values were read.
    #[arg(skip)]
    pub(crate) notes: Vec<String>,
}

impl Args {
    /// Parses a command line in any accepted spelling.
    pub(crate) fn read(line: impl IntoIterator<Item = OsString>) -> Result<Self, clap::Error> {
        let mut parser = Self::parser();
        let matches = parser.try_get_matches_from_mut(aliases::expand(escape_dash_ids(line)))?;
        let args = Self::from_arg_matches(&matches).map_err(|error| error.format(&mut parser))?;
        Ok(Self { notes: sizes::notes(&parser, &matches), ..args })
    }

    fn parser() -> clap::Command {
        let root = aliases::explain_site_option(Self::command());
        overview::group_commands(root.mut_subcommands(aliases::standardize_verbs))
    }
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
    /// Also print details, such as the result of a change on each edge
    #[arg(long, global = true)]
    pub(crate) verbose: bool,
}

#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Sign in to a control plane, or save an API key for it: login URL
    ///
    /// People sign in with --sso, and CI jobs with --trust-rule. Both get a session, which expires.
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
        "wcdn login https://control.example.com --sso",
        "wcdn login https://control.example.com --trust-rule blog",
        "wcdn login 'http://127.0.0.1:4500/#key=wcdn_...'",
        "wcdn login https://control.example.com:4501 --profile prod --api-key-file prod.key",
    ]) + help::LOGIN)]
    Login(LoginArgs),
    /// End your session, or remove the saved API key from this computer
    ///
    /// An API key stays valid until you revoke it with `wcdn keys delete`. The profile's settings, other profiles and
    /// your private key for encrypted vaults are kept. Until the next login, the profile needs WCDN_API_KEY or --api-key-file.
    #[command(after_long_help = examples(&["wcdn logout --profile prod"]) + help::LOGOUT)]
    Logout,
    /// Show the session or API key that you are using, and its permissions
    #[command(after_long_help = examples(&["wcdn whoami"]))]
    Whoami,
    #[command(flatten)]
    Hosting(sites::HostingCommand),
    /// Upload files and folders to a vault
    ///
    /// A trailing slash leaves the folder's name out of the uploaded file names: `wcdn upload dist/` creates app.js,
    /// while `wcdn upload dist` creates dist/app.js. Hidden files are included, except for system files such as .DS_Store
    /// and Thumbs.db. Symbolic links to files are followed, but links to folders are not.
    ///
    /// Uploading to an existing file name creates a new version, unless the content is unchanged. To resume an
    /// interrupted upload, run the same command again; any control plane of the network can resume it.
    ///
    /// Anyone can read data on Walrus. Files for an end-to-end encrypted vault are encrypted locally before upload.
    /// In a vault with server-side encryption, the control plane encrypts them.
    ///
    /// If the vault is public or not encrypted, the command first lists its risks, such as .env files, private keys and
    /// links that leave the folder. A terminal asks once. Otherwise the command stops with exit code 2 before it uploads
    /// anything, and prints the --allow and --accept flags that accept the risks.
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
    /// Download a file, given as VAULT/NAME
    ///
    /// A file in an encrypted vault is decrypted.
    /// The file is fetched from the nearest edge, with failover to the next edge. The content is verified against the
    /// file's digest or blob ID before anything is written. Even with --range, an unencrypted file is downloaded in
    /// full so that it can be verified; for a split file, only the parts in the range are.
    /// An existing local file is overwritten only if --output names that file.
    #[command(after_long_help = examples(&[
        "wcdn download photos/cat.jpg",
        "wcdn download films/long.mp4 --range 0-999999 -o - | ffprobe -",
    ]) + help::DOWNLOAD)]
    Download(DownloadArgs),
    /// Stored files: list, show, versions, rollback, move, tag, trash, restore, delete
    ///
    /// Without a subcommand, lists files.
    #[command(after_long_help = examples(&[
        "wcdn files list --vault photos --search cat",
        "wcdn files show photos/cat.jpg",
    ]) + help::FILES)]
    Files(Box<FilesArgs>),
    /// Buckets for files; also empty, export, import, members VERB, invitations VERB, join
    ///
    /// A vault is a container for files, like an S3 bucket. Without a subcommand, lists vaults.
    #[command(after_long_help = examples(&["wcdn vaults list", "wcdn vaults create photos --access public"]) + help::VAULTS)]
    Vaults(Box<VaultsArgs>),
    /// Signed URLs and upload URLs: create, upload, uploads VERB, rotate (revokes), secret
    #[command(after_long_help = examples(&["wcdn links create photos/cat.jpg --expires 7d", "wcdn links rotate photos --wait"]) + help::LINKS)]
    Links(LinksArgs),
    /// Remove a URL, a file, a --vault or --all content from every edge's cache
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
    /// Takedowns, which make edges return 451: list, create URL, delete URL, import FILE
    #[command(after_long_help = examples(&["wcdn blocks list"]) + help::BLOCKS)]
    Blocks(BlocksArgs),
    /// Cache servers: list, show, cordon, uncordon, delete, ping, receipt, events, regions VERB
    #[command(after_long_help = examples(&[
        "wcdn edges list",
        "wcdn edges cordon us-west-1 --reason 'disk replacement'",
    ]) + help::NODES)]
    Edges(NodesArgs),
    /// Monitoring: list, acknowledge, metrics, rules VERB, channels VERB, silences VERB
    #[command(after_long_help = examples(&[
        "wcdn alerts list",
        "wcdn alerts rules create errors --metric error_rate --by region --above 2 --for 5m",
    ]) + help::ALERTS)]
    Alerts(Box<AlertsArgs>),
    /// Walrus aggregators and publishers; also probe, eject, restore, export, import
    ///
    /// Aggregators serve reads, and publishers store uploads.
    /// The list shows the health of each origin, with a score from 0 to 100. In the 24-hour chart, each
    /// bar shows an origin's success rate for one hour.
    #[command(after_long_help = examples(&["wcdn origins list --healthy --best 3"]) + help::ORIGINS)]
    Origins(OriginsArgs),
    /// API keys, which delete revokes; also rotate, transfer, s3 (S3 credentials)
    #[command(after_long_help = examples(&[
        "wcdn keys list",
        "wcdn keys create ci --scope files:write --vault site",
    ]) + help::KEYS)]
    Keys(KeysArgs),
    /// People and CI: people VERB, sessions VERB, trust VERB (keyless CI), offboard
    #[command(subcommand, after_long_help = examples(&["wcdn team people list", "wcdn team offboard ann@example.com"]))]
    Team(Box<team::TeamCommand>),
    /// Edge caches: explain URL, preload URL, pins VERB (keep cached), hooks VERB (purge hooks)
    #[command(after_long_help = examples(&["wcdn cache explain photos/cat.jpg"]))]
    #[command(subcommand)]
    Cache(CacheCommand),
    /// Event notifications to your servers; also test, deliveries, resend, rotate
    ///
    /// docs/reference/events.md lists the events, and docs/guides/webhooks.md explains how to verify signatures.
    #[command(after_long_help = examples(&["wcdn webhooks list"]) + help::WEBHOOKS)]
    Webhooks(Box<WebhooksArgs>),
    /// Show traffic: requests, bandwidth, hit rate, latency and top content
    ///
    /// Use at most one of the filters --region, --edge, --vault, --content and --key. Edges report their traffic every
    /// ten seconds. Referrers, countries and status codes are estimated from a sample, and marked with "~". With --site or
    /// --vault, the summary also lists the top failing paths and referrers.
    #[command(after_long_help = examples(&[
        "wcdn stats --from 7d --region eu-west",
        "wcdn stats --day yesterday --top name",
        "wcdn stats --site blog --top failure",
        "wcdn stats --usage 2026-12 --csv > december.csv",
    ]) + help::STATS)]
    Stats(Box<StatsArgs>),
    /// Show spending, budgets, caps, upcoming renewals and their funding
    ///
    /// Shows this month's totals, the renewals of the next 12 months, and the files that expire next. An unrestricted API
    /// key also sees the publishers' wallets, and the date until which renewals are funded.
    ///
    /// For each vault's usage in any month, use `wcdn stats --usage`.
    #[command(after_long_help = examples(&["wcdn usage", "wcdn usage --tenant shop", "wcdn usage --site blog"]) + tenants::USAGE_HELP)]
    Usage(tenants::UsageArgs),
    /// Customers or teams that own vaults and sites; also suspend, resume, limit
    #[command(subcommand, after_long_help = examples(&["wcdn tenants create shop", "wcdn tenants limit shop --traffic 2TiB"]) + tenants::CHANGE_HELP)]
    Tenants(tenants::TenantsCommand),
    /// The audit log of who did what: list, export, verify
    ///
    /// Without a subcommand, lists the most recent entries that match all of the filters.
    #[command(after_long_help = examples(&["wcdn audit list --from 24h --action key."]) + help::AUDIT)]
    Audit(Box<AuditArgs>),
    /// Show whether the deployment is serving, funded and backed up, and whether any job is failing
    #[command(after_long_help = examples(&["wcdn status", "wcdn status --jobs"]) + help::STATUS)]
    Status {
        /// List every background job, with its last success, backlog and last error
        #[arg(long)]
        jobs: bool,
    },
    /// Diagnose problems in the network
    ///
    /// Checks edges and their versions, public URLs, clock skew and certificate expiry. Tests the Walrus publishers and
    /// storage nodes. Checks that the control plane can read the current list of Walrus storage nodes. Checks that each
    /// Walrus aggregator supports HTTP range requests. Reads and verifies a blob in each region. Warns if anyone can
    /// use your edges to fetch any blob on Walrus.
    ///
    /// Fails if the publisher's wallet is empty, renewals are at risk, or files have expired although their vault renews.
    /// Warns if the wallet or a budget is too small for the next 60 days, or no alert channel is enabled.
    ///
    /// The checks run on the control plane and the edges, and take up to 25 seconds. Your API key needs the nodes:admin
    /// scope. The checks cost nothing unless you pass --upload. The exit code is 1 if a check fails, and 0 if there are
    /// only warnings. With --quiet, only warnings and failures are printed.
    #[command(after_long_help = examples(&["wcdn doctor", "wcdn doctor --upload photos"]) + help::DOCTOR)]
    Doctor(DoctorArgs),
    /// Print a completion script for a shell, such as bash, zsh or fish
    #[command(after_long_help = examples(&["wcdn completions bash > ~/.local/share/bash-completion/completions/wcdn"]))]
    Completions {
        /// Shell to generate the script for
        shell: Shell,
    },
}
