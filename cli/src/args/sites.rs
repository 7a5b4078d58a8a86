//! Arguments of the website hosting commands.

mod deploys;
mod domains;
mod walrus_sites;

use std::path::PathBuf;

use clap::{Arg, Args as ClapArgs, Subcommand, builder::NonEmptyStringValueParser};

use self::deploys::{DEPLOY_HELP, PromoteArgs, ROLLBACK_HELP};
pub(crate) use self::{
    deploys::{DeployArgs, DeploysArgs, DeploysCommand, NoWaitArgs, RollbackArgs},
    domains::{DomainTarget, DomainsArgs, DomainsCommand},
    walrus_sites::WalrusSitesCommand,
};
use super::{
    WaitArgs,
    delivery::DeliveryArgs,
    help::examples,
    keep_warm::{KeepWarmArgs, STATUS_HELP},
    tenants::{CHANGE_HELP, CapArgs, SuspendArgs},
};

const SITES_HELP: &str = "\
JSON output:
  A site: {name, owner, vaultId, url, liveDeploy, createdAt, deployedAt, domains, primaryDomain, forceHttps, \
  protection, plainTextFiles, liveDeployMessage, renews}, and `renewalProblem` if it has one
  show: SITE, with `limits` as in `wcdn usage`, or null if your API key cannot read them
  list: {sites: [SITE]}
  update, protect, unprotect: SITE; with --wait, the same as for `wcdn edges receipt`
  download: {deploy, folder, files}
  delete: {change}; with --wait, the same as for `wcdn edges receipt`";

#[derive(Debug, Subcommand)]
pub(crate) enum HostingCommand {
    /// Publish a folder as a website; --preview leaves the live site unchanged
    ///
    /// Creates the site if it does not exist, uploads the content that the site does not have yet, and switches every
    /// edge to the new version. The site does not change until every file is stored. To resume an interrupted deploy,
    /// run the same command again.
    ///
    /// The folder needs index.html or a rule for /, and can have up to 50,000 files. The rules in its _redirects, _headers,
    /// netlify.toml, vercel.json and ws-resources.json apply. Hidden files are skipped, except for the .well-known folder,
    /// and so are system files such as Thumbs.db. Symbolic links to files, and to folders inside DIR, are followed.
    ///
    /// Deployed files are public and cannot be removed from Walrus, unless a Basic-Auth rule or `wcdn sites protect` has
    /// enabled encryption for the site.
    ///
    /// The command first lists its risks, such as a secret, a link that leaves DIR, a mistyped site name, a dropped password
    /// or an unsupported rule. A terminal asks once. Otherwise the command stops with exit code 2 before it uploads
    /// anything, and prints the --allow and --accept flags that accept the risks.
    ///
    /// Of overlapping deploys, the one that started last ends up live. An overtaken deploy fails with exit code 1.
    ///
    /// The exit code is 5 if the files are not stored before --timeout expires, or if an edge has not confirmed the
    /// deploy. With --quiet, only the deploy ID is printed.
    #[command(after_long_help = examples(&[
        "wcdn deploy dist --site blog --save",
        "wcdn deploy",
        "wcdn deploy dist --site blog --preview --message 'New landing page'",
    ]) + DEPLOY_HELP)]
    Deploy(Box<DeployArgs>),
    /// A site's deploy history: list, show ID, delete ID
    #[command(after_long_help = examples(&["wcdn deploys list --site blog"]) + deploys::HELP)]
    Deploys(DeploysArgs),
    /// Make a preview or an earlier deploy live: promote ID
    ///
    /// Nothing is uploaded. The exit code is 5 if an edge has not confirmed the change. With --quiet, only the deploy
    /// ID is printed.
    #[command(after_long_help = examples(&["wcdn promote k3v9q2m7x4ab --site blog"]) + ROLLBACK_HELP)]
    Promote(PromoteArgs),
    /// Switch a site to its previous deploy
    ///
    /// Deploys with the same files and rules as the live one are skipped. To choose a deploy, use `wcdn promote`.
    ///
    /// Nothing is uploaded. The exit code is 5 if an edge has not confirmed the rollback. With --quiet, only the deploy
    /// ID is printed.
    #[command(after_long_help = examples(&["wcdn rollback --site blog"]) + ROLLBACK_HELP)]
    Rollback(RollbackArgs),
    /// Websites; also protect (password), unprotect, download, suspend, resume, limit, walrus VERB
    ///
    /// Without a subcommand, lists sites.
    #[command(after_long_help = examples(&["wcdn sites list"]) + SITES_HELP)]
    Sites {
        #[command(subcommand)]
        command: Option<SitesCommand>,
    },
    /// Custom domains of sites and vaults: list, show, create HOST, check (DNS), certificate, delete
    ///
    /// Without a subcommand, lists each domain's state, and the DNS records that were expected and found.
    #[command(after_long_help = examples(&[
        "wcdn domains list",
        "wcdn domains create www.example.com --site blog",
        "wcdn domains create assets.example.com --vault media",
    ]) + domains::HELP)]
    Domains(DomainsArgs),
}

#[derive(Debug, Subcommand)]
pub(crate) enum SitesCommand {
    /// List sites
    #[command(after_long_help = examples(&["wcdn sites list"]))]
    List,
    /// Show a site's URL, live deploy, domains, protection, renewal and limits
    #[command(after_long_help = examples(&["wcdn sites show blog"]))]
    Show(SiteName),
    /// Show how much of a site is warm in each region, and why the rest is not
    #[command(after_long_help = examples(&["wcdn sites warm-status blog"]) + STATUS_HELP)]
    WarmStatus(SiteName),
    /// Create an empty site, for example to restrict an API key to it before the first deploy
    ///
    /// A name has 1 to 48 lowercase letters, digits and single hyphens.
    #[command(after_long_help = examples(&["wcdn sites create blog --tenant shop"]))]
    Create {
        #[command(flatten)]
        site: SiteName,
        /// Tenant that owns the site [default: the tenant of your API key]
        #[arg(long = "tenant", alias = "owner", value_name = "TENANT", value_parser = NonEmptyStringValueParser::new())]
        owner: Option<String>,
        #[command(flatten)]
        warm: KeepWarmArgs,
    },
    /// Update a site's redirects, warming, image resizing or hotlink protection
    #[command(after_long_help = examples(&[
        "wcdn sites update blog --primary-domain example.com --force-https",
        "wcdn sites update blog --keep-warm",
    ]))]
    Update {
        #[command(flatten)]
        site: SiteName,
        /// Verified domain that the site's other host names redirect to, or `none`. Previews do not redirect
        #[arg(long, value_name = "HOST", required_unless_present_any = ["force_https", "keep_warm", "resize_images", "strict_images", "allowed_referrers"])]
        primary_domain: Option<String>,
        /// Redirect HTTP requests to HTTPS [default for a new site: false]
        #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
        force_https: Option<bool>,
        #[command(flatten)]
        delivery: DeliveryArgs,
        #[command(flatten)]
        warm: KeepWarmArgs,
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
    #[command(mut_arg("name", require_name))]
    Protect(ProtectSiteArgs),
    /// Remove a site's password, and make its live deploy public
    ///
    /// Protected previews and earlier protected deploys do not become public: their URLs return 404. Basic-Auth rules in
    /// _headers still apply.
    #[command(after_long_help = examples(&["wcdn sites unprotect blog --wait"]))]
    #[command(mut_arg("name", require_name))]
    Unprotect {
        #[command(flatten)]
        site: SiteName,
        #[command(flatten)]
        wait: WaitArgs,
    },
    /// Write a deploy's files and rules to a folder
    ///
    /// Every file is verified. Rules that were converted from another format are written to _redirects and _headers.
    #[command(after_long_help = examples(&["wcdn sites download blog", "wcdn sites download blog --deploy k3v9q2m7x4ab --to old"]))]
    Download(DownloadSiteArgs),
    /// Take a site down on every edge, and permanently delete its deploys, domains and files
    #[command(name = "delete", mut_arg("name", require_name))]
    #[command(after_long_help = examples(&["wcdn sites delete blog --wait"]))]
    Rm {
        #[command(flatten)]
        site: SiteName,
        #[command(flatten)]
        deletion: DeletionArgs,
    },
    /// Make a site's URLs return 451 until it is resumed; for operators
    ///
    /// Nothing is deleted. The owner cannot lift the suspension, even by deleting the site and creating it again.
    /// To suspend, resume or limit a site, you can give any of its URLs instead of its name.
    #[command(after_long_help = examples(&["wcdn sites suspend https://blog.example.net/login --reason phishing --wait"]) + CHANGE_HELP)]
    #[command(mut_arg("name", require_name_or_url))]
    Suspend {
        #[command(flatten)]
        site: SiteName,
        #[command(flatten)]
        args: SuspendArgs,
    },
    /// Lift a site's suspension; for operators
    #[command(after_long_help = examples(&["wcdn sites resume blog"]) + CHANGE_HELP)]
    #[command(mut_arg("name", require_name_or_url))]
    Resume {
        #[command(flatten)]
        site: SiteName,
        #[command(flatten)]
        wait: WaitArgs,
    },
    /// Set a site's monthly traffic cap
    #[command(after_long_help = examples(&["wcdn sites limit blog --traffic 500GiB"]) + CHANGE_HELP)]
    #[command(mut_arg("name", require_name_or_url))]
    Limit {
        #[command(flatten)]
        site: SiteName,
        #[command(flatten)]
        cap: CapArgs,
    },
    /// List the names of deleted sites, and the names that operators reserved; for operators
    #[command(after_long_help = examples(&["wcdn sites reserved --tenant shop"]))]
    Reserved {
        /// List only names that are reserved for this tenant
        #[arg(long = "tenant", alias = "owner", value_name = "TENANT", value_parser = NonEmptyStringValueParser::new())]
        owner: Option<String>,
    },
    /// Reserve site names that are not in use; for operators
    #[command(after_long_help = examples(&["wcdn sites reserve www admin login"]))]
    Reserve {
        /// Site names
        #[arg(required = true, value_name = "NAME")]
        names: Vec<String>,
        /// Tenant that may use the names [default: nobody]
        #[arg(long = "tenant", alias = "owner", value_name = "TENANT", value_parser = NonEmptyStringValueParser::new())]
        owner: Option<String>,
    },
    /// Make reserved site names available to every tenant; for operators
    #[command(after_long_help = examples(&["wcdn sites release old-blog"]))]
    Release {
        /// Site names, from `wcdn sites reserved`
        #[arg(required = true, value_name = "NAME")]
        names: Vec<String>,
    },
    /// Sites published on Sui with site-builder: list, refresh, preload
    ///
    /// Without a subcommand, lists the sites that viewers requested, that walrus_sites.allow names, or that have a custom
    /// domain. SIZE is the total size of the blobs and quilts that contain a site's files. EXPIRES is the estimated date
    /// when the first of them expires. Your API key must not be restricted to tenants or vaults.
    #[command(after_long_help = examples(&[
        "wcdn sites walrus list",
        "wcdn sites walrus refresh docs.sui",
    ]) + walrus_sites::HELP)]
    Walrus {
        #[command(subcommand)]
        command: Option<WalrusSitesCommand>,
    },
}

impl SitesCommand {
    /// Returns the site argument, if the command is about one site.
    pub(crate) fn site(&self) -> Option<&SiteName> {
        match self {
            Self::Show(site)
            | Self::WarmStatus(site)
            | Self::Create { site, .. }
            | Self::Update { site, .. }
            | Self::Protect(ProtectSiteArgs { site, .. })
            | Self::Unprotect { site, .. }
            | Self::Download(DownloadSiteArgs { site, .. })
            | Self::Rm { site, .. }
            | Self::Suspend { site, .. }
            | Self::Resume { site, .. }
            | Self::Limit { site, .. } => Some(site),
            Self::List
            | Self::Reserved { .. }
            | Self::Reserve { .. }
            | Self::Release { .. }
            | Self::Walrus { .. } => None,
        }
    }
}

/// A risk of a deploy that `--accept` can name.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub(crate) enum SiteRisk {
    /// Create a site whose name is close to an existing one, or differs from wcdn.toml
    NewSite,
    /// Drop Basic-Auth rules of the live deploy
    DroppedPasswords,
    /// Drop the single-page fallback of the live deploy
    DroppedFallback,
    /// Deploy although edges cannot apply a rule, such as a proxy; the paths of such a routing rule return 501
    UnsupportedRule,
}

impl SiteRisk {
    /// Returns the name in flags and in the API.
    pub(crate) fn name(self) -> String {
        let value = clap::ValueEnum::to_possible_value(&self).expect("no variant is skipped");
        value.get_name().to_owned()
    }
}

/// A site, given as an argument or with `--site`.
#[derive(Debug, ClapArgs)]
pub(crate) struct SiteName {
    /// Name of the site [default: `site` in wcdn.toml]
    name: Option<String>,
    /// Alternative to the NAME argument
    #[arg(long, value_name = "NAME", conflicts_with = "name", value_parser = NonEmptyStringValueParser::new())]
    site: Option<String>,
}

/// Makes a command name its site, because a mistake would expose it or take it down.
fn require_name(name: Arg) -> Arg {
    name.required_unless_present("site").help("Name of the site; wcdn.toml is ignored")
}

fn require_name_or_url(name: Arg) -> Arg {
    require_name(name)
        .value_parser(NonEmptyStringValueParser::new())
        .help("Name or URL of the site; wcdn.toml is ignored")
}

impl SiteName {
    pub(crate) fn given(&self) -> Option<String> {
        self.name.as_ref().or(self.site.as_ref()).cloned()
    }
}

#[derive(Debug, ClapArgs)]
pub(crate) struct ProtectSiteArgs {
    #[command(flatten)]
    site: SiteName,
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
    #[command(flatten)]
    site: SiteName,
    /// Deploy ID, from `wcdn deploys list` [default: the live deploy]
    #[arg(long, value_name = "ID", value_parser = NonEmptyStringValueParser::new())]
    pub(crate) deploy: Option<String>,
    /// New or empty folder to write to [default: the site's name]
    #[arg(long, value_name = "DIR")]
    pub(crate) to: Option<PathBuf>,
}

/// Options for deleting a site, a deploy or a domain.
#[derive(Debug, ClapArgs)]
pub(crate) struct DeletionArgs {
    /// Skip the confirmation prompt. It appears only on a terminal: scripts delete without --yes
    #[arg(long, short)]
    pub(crate) yes: bool,
    #[command(flatten)]
    pub(crate) wait: WaitArgs,
}
