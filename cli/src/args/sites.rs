//! Arguments of the website hosting commands.

mod domains;
mod walrus_sites;

use std::path::PathBuf;

use clap::{Args as ClapArgs, Subcommand, builder::NonEmptyStringValueParser};
use wcdn_proto::Span;

pub(crate) use self::{
    domains::{DomainsArgs, DomainsCommand},
    walrus_sites::WalrusSitesCommand,
};
use super::{
    WaitArgs,
    help::examples,
    tenants::{CHANGE_HELP, CapArgs, SubjectArgs, SuspendArgs, parse_budget},
};

const DEPLOY_HELP: &str = "\
JSON output:
  {url, deploy: DEPLOY, uploaded, unchanged, skipped: [path], change, receipt}

  `url` is the URL of the site, or of the preview. `receipt` is the output of `wcdn receipt`, or null with --no-wait. \
  `wcdn deployments --help` lists the fields of a deploy.";

const DEPLOYMENTS_HELP: &str = "\
JSON output:
  A deploy: {id, site, state, url, message, files, bytes, createdAt, createdBy, costFrost, expiresAt, missingFiles, \
  storingFiles, problem}
  No subcommand: {deploys: [DEPLOY]}
  delete: {change}; with --wait, the same as for `wcdn receipt`

  A deploy's `state` is one of:
    uploading   Files are missing or being stored
    ready       Every file is stored, but the deploy was not published
    failed      A file could not be stored
    live        The site serves this deploy
    superseded  The deploy was live earlier, and you can roll back to it
    preview     The deploy is served only at its own URL
    expired     Some of the deploy's files have expired or were deleted";

const ROLLBACK_HELP: &str = "\
JSON output:
  {url, deploy: DEPLOY, change, receipt}

  The fields are the same as for `wcdn deploy`.";

const SITES_HELP: &str = "\
JSON output:
  A site: {name, owner, vaultId, url, liveDeploy, createdAt, deployedAt, domains, primaryDomain, forceHttps, \
  protection, plainTextFiles}
  No subcommand: {sites: [SITE]}
  update, protect, unprotect: SITE; with --wait, the same as for `wcdn receipt`
  download: {deploy, folder, files}
  delete: {change}; with --wait, the same as for `wcdn receipt`";

#[derive(Debug, Subcommand)]
pub(crate) enum HostingCommand {
    /// Publish a folder as a website with its own host name
    ///
    /// Creates the site if it does not exist, uploads the content that the site does not have yet, and switches every
    /// edge to the new version. The site does not change until every file is stored. To resume an interrupted deploy,
    /// run the same command again.
    ///
    /// The folder needs index.html or a rule for /, and can have up to 50,000 files. The rules in its _redirects, _headers,
    /// netlify.toml, vercel.json and ws-resources.json apply. An unsupported rule gives a warning, unless it restricts
    /// access. Hidden files are skipped, except for the .well-known folder. Symbolic links to files, and to folders inside
    /// DIR, are followed.
    ///
    /// Deployed files are public and cannot be removed from Walrus, unless a Basic-Auth rule or `wcdn sites protect` has
    /// enabled encryption for the site. Source code, server code and new files that look
    /// sensitive need confirmation on a terminal, and --allow or --yes in a script.
    ///
    /// The exit code is 5 if the files are not stored before --timeout expires, or if an edge has not confirmed the
    /// deploy. With --quiet, only the deploy ID is printed.
    #[command(after_long_help = examples(&[
        "wcdn deploy dist --site blog",
        "wcdn deploy dist --site blog --preview --message 'New landing page'",
    ]) + DEPLOY_HELP)]
    Deploy(DeployArgs),
    /// List a site's deploys, newest first, or delete one
    #[command(after_long_help = examples(&["wcdn deployments blog"]) + DEPLOYMENTS_HELP)]
    Deployments(DeploymentsArgs),
    /// Switch a site to an earlier deploy, or make a preview live
    ///
    /// Nothing is uploaded. The exit code is 5 if an edge has not confirmed the rollback. With --quiet, only the deploy
    /// ID is printed.
    #[command(after_long_help = examples(&["wcdn rollback blog", "wcdn rollback blog k3v9q2m7x4ab"]) + ROLLBACK_HELP)]
    Rollback(RollbackArgs),
    /// List, create, update, protect, download, delete, suspend and limit sites
    ///
    /// Without a subcommand, lists sites.
    #[command(after_long_help = examples(&["wcdn sites"]) + SITES_HELP)]
    Sites {
        #[command(subcommand)]
        command: Option<SitesCommand>,
    },
    /// List, refresh and preload Walrus Sites, which their owners publish on Sui with site-builder
    ///
    /// Without a subcommand, lists the sites that viewers requested, that walrus_sites.allow names, or that have a custom
    /// domain. SIZE is the total size of the blobs and quilts that contain a site's files. EXPIRES is the estimated date
    /// when the first of them expires. Your API key must not be restricted to owners or vaults.
    #[command(after_long_help = examples(&[
        "wcdn walrus-sites",
        "wcdn walrus-sites refresh docs.sui",
    ]) + walrus_sites::HELP)]
    WalrusSites {
        #[command(subcommand)]
        command: Option<WalrusSitesCommand>,
    },
    /// List and manage the custom domains of sites
    ///
    /// Without a subcommand, lists each domain's state, and the DNS records that were expected and found.
    #[command(after_long_help = examples(&[
        "wcdn domains",
        "wcdn domains add www.example.com --site blog",
    ]) + domains::HELP)]
    Domains(DomainsArgs),
}

#[derive(Debug, ClapArgs)]
pub(crate) struct DeployArgs {
    /// Folder that contains the built website, such as dist
    #[arg(value_name = "DIR")]
    pub(crate) folder: PathBuf,
    /// Name of the site, which is the first label of its host name: lowercase letters, digits and hyphens
    #[arg(long, value_name = "NAME", value_parser = NonEmptyStringValueParser::new())]
    pub(crate) site: String,
    /// Serve the deploy only at its own URL, without changing the live site
    #[arg(long)]
    pub(crate) preview: bool,
    /// Go live as soon as the files are uploaded, and store them on Walrus in the background
    #[arg(long)]
    pub(crate) instant: bool,
    /// Check the folder and estimate the cost, without changing anything
    #[arg(long)]
    pub(crate) dry_run: bool,
    /// Stop before uploading anything if the estimated storage cost exceeds this amount of WAL
    #[arg(long, value_name = "WAL", value_parser = parse_budget)]
    pub(crate) max_cost: Option<u64>,
    /// Description of the deploy, such as a commit message
    #[arg(long, short, value_name = "TEXT", default_value = "", hide_default_value = true)]
    pub(crate) message: String,
    /// Skip files and folders that match this gitignore pattern; can be repeated
    ///
    /// Patterns are relative to DIR. You can list more patterns in a .wcdnignore file.
    #[arg(long, value_name = "PATTERN")]
    pub(crate) exclude: Vec<String>,
    /// Also apply the rules of this netlify.toml, vercel.json or ws-resources.json; can be repeated
    #[arg(long, value_name = "FILE")]
    pub(crate) rules: Vec<PathBuf>,
    /// Serve index.html, or 200.html if it exists, for paths that have no file or rule, as a single-page app needs
    #[arg(long)]
    pub(crate) spa: bool,
    /// Stop if there is a warning about a rule or a skipped file
    #[arg(long)]
    pub(crate) strict: bool,
    /// Publish this file or folder although it looks sensitive; can be repeated
    #[arg(long, value_name = "PATH", value_parser = NonEmptyStringValueParser::new())]
    pub(crate) allow: Vec<String>,
    /// Publish sensitive files or source code without a confirmation prompt
    #[arg(long, short)]
    pub(crate) yes: bool,
    /// Number of files to upload in parallel [default: 32, of which 8 may be above 64 KiB]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=64))]
    pub(crate) jobs: Option<u16>,
    #[command(flatten)]
    pub(crate) wait: NoWaitArgs,
}

/// Options of the commands that wait for their receipt by default.
#[derive(Debug, ClapArgs)]
pub(crate) struct NoWaitArgs {
    /// Exit once the change is committed, without waiting for the edges to confirm it
    #[arg(long)]
    pub(crate) no_wait: bool,
    /// Maximum time to wait for the edges to confirm the change. A deploy also waits this long for its files to be
    /// stored
    #[arg(long, value_name = "DURATION", default_value_t = Span::secs(600))]
    pub(crate) timeout: Span,
}

#[derive(Debug, ClapArgs)]
pub(crate) struct DeploymentsArgs {
    /// Name of the site
    #[arg(value_name = "NAME")]
    pub(crate) site: String,
    #[command(subcommand)]
    pub(crate) command: Option<DeploymentsCommand>,
}

#[derive(Debug, Subcommand)]
pub(crate) enum DeploymentsCommand {
    /// Permanently delete a deploy that is not live, and stop serving its URL
    #[command(name = "delete", alias = "rm")]
    #[command(after_long_help = examples(&["wcdn deployments blog delete k3v9q2m7x4ab --wait"]))]
    Rm {
        /// Deploy ID
        deploy: String,
        #[command(flatten)]
        deletion: DeletionArgs,
    },
}

#[derive(Debug, ClapArgs)]
pub(crate) struct RollbackArgs {
    /// Name of the site
    #[arg(value_name = "NAME")]
    pub(crate) site: String,
    /// ID of the deploy to make live, from `wcdn deployments` [default: the deploy that the live one replaced]
    #[arg(value_parser = NonEmptyStringValueParser::new())]
    pub(crate) deploy: Option<String>,
    #[command(flatten)]
    pub(crate) wait: NoWaitArgs,
}

#[derive(Debug, Subcommand)]
pub(crate) enum SitesCommand {
    /// Create an empty site, for example to restrict an API key to it before the first deploy
    #[command(after_long_help = examples(&["wcdn sites create blog --owner shop"]))]
    Create {
        /// Name of the site: 1 to 48 lowercase letters, digits and single hyphens
        name: String,
        /// Tenant that owns the site [default: the tenant of your API key]
        #[arg(long, value_name = "OWNER", default_value = "", hide_default_value = true)]
        owner: String,
    },
    /// Set a site's primary domain, or redirect HTTP to HTTPS
    #[command(after_long_help = examples(&["wcdn sites update blog --primary-domain example.com --force-https"]))]
    Update {
        /// Name of the site
        name: String,
        /// Verified domain that the site's other host names redirect to, or `none`. Previews do not redirect
        #[arg(long, value_name = "HOST", required_unless_present = "force_https")]
        primary_domain: Option<String>,
        /// Redirect HTTP requests to HTTPS [default for a new site: false]
        #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
        force_https: Option<bool>,
        #[command(flatten)]
        wait: WaitArgs,
    },
    /// Require a password for a site or its previews, or change the password
    ///
    /// Viewers log in with HTTP Basic authentication and any user name. Later deploys are stored encrypted. Files that
    /// earlier deploys published remain readable on Walrus.
    #[command(after_long_help = examples(&[
        "wcdn sites protect blog --wait",
        "wcdn sites protect blog --previews-only --password-file password.txt",
    ]))]
    Protect(ProtectSiteArgs),
    /// Remove a site's password, and make its live deploy public
    ///
    /// Protected previews and earlier protected deploys do not become public: their URLs return 404. Basic-Auth rules in
    /// _headers still apply.
    #[command(after_long_help = examples(&["wcdn sites unprotect blog --wait"]))]
    Unprotect {
        /// Name of the site
        name: String,
        #[command(flatten)]
        wait: WaitArgs,
    },
    /// Write a deploy's files and rules to a folder
    ///
    /// Every file is verified. Rules that were converted from another format are written to _redirects and _headers.
    #[command(after_long_help = examples(&["wcdn sites download blog", "wcdn sites download blog k3v9q2m7x4ab --to old"]))]
    Download(DownloadSiteArgs),
    /// Take a site down on every edge, and permanently delete its deploys, domains and files
    #[command(name = "delete", alias = "rm")]
    #[command(after_long_help = examples(&["wcdn sites delete blog --wait"]))]
    Rm {
        /// Name of the site
        name: String,
        #[command(flatten)]
        deletion: DeletionArgs,
    },
    /// Make a site's URLs return 451 until it is resumed; for operators
    ///
    /// Nothing is deleted. The owner cannot lift the suspension, even by deleting the site and creating it again.
    #[command(after_long_help = examples(&["wcdn sites suspend https://blog.example.net/login --reason phishing --wait"]) + CHANGE_HELP)]
    Suspend(SuspendArgs),
    /// Lift a site's suspension; for operators
    #[command(after_long_help = examples(&["wcdn sites resume blog"]) + CHANGE_HELP)]
    Resume(SubjectArgs),
    /// Set a site's monthly traffic cap
    #[command(after_long_help = examples(&["wcdn sites limit blog --traffic 500GiB"]) + CHANGE_HELP)]
    Limit(CapArgs),
    /// List the names of deleted sites, and the names that operators reserved; for operators
    #[command(after_long_help = examples(&["wcdn sites reserved --owner shop"]))]
    Reserved {
        /// List only names that are reserved for this tenant
        #[arg(long, value_name = "OWNER", value_parser = NonEmptyStringValueParser::new())]
        owner: Option<String>,
    },
    /// Reserve site names that are not in use; for operators
    #[command(after_long_help = examples(&["wcdn sites reserve www admin login"]))]
    Reserve {
        /// Site names
        #[arg(required = true, value_name = "NAME")]
        names: Vec<String>,
        /// Tenant that may use the names [default: nobody]
        #[arg(long, value_name = "OWNER", value_parser = NonEmptyStringValueParser::new())]
        owner: Option<String>,
    },
    /// Make reserved site names available to every tenant; for operators
    #[command(after_long_help = examples(&["wcdn sites release old-blog"]))]
    Release {
        /// Site names, from `wcdn sites reserved`
        #[arg(required = true, value_name = "NAME")]
        names: Vec<String>,
    },
}

#[derive(Debug, ClapArgs)]
pub(crate) struct ProtectSiteArgs {
    /// Name of the site
    pub(crate) name: String,
    /// Protect only the URLs of previews and other single deploys; the live site is public
    #[arg(long)]
    pub(crate) previews_only: bool,
    /// File that contains the password, or - for standard input [default: prompt for it]
    #[arg(long, value_name = "FILE")]
    pub(crate) password_file: Option<PathBuf>,
    #[command(flatten)]
    pub(crate) wait: WaitArgs,
}

#[derive(Debug, ClapArgs)]
pub(crate) struct DownloadSiteArgs {
    /// Name of the site
    pub(crate) name: String,
    /// Deploy ID, from `wcdn deployments` [default: the live deploy]
    #[arg(value_parser = NonEmptyStringValueParser::new())]
    pub(crate) deploy: Option<String>,
    /// New or empty folder to write to [default: the site's name]
    #[arg(long, value_name = "DIR")]
    pub(crate) to: Option<PathBuf>,
}

/// Options for deleting a site, a deploy or a domain.
#[derive(Debug, ClapArgs)]
pub(crate) struct DeletionArgs {
    /// Skip the confirmation prompt, which appears only on a terminal
    #[arg(long, short)]
    pub(crate) yes: bool,
    #[command(flatten)]
    pub(crate) wait: WaitArgs,
}
