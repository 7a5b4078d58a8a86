//! Arguments of `wcdn deploy`, `promote`, `rollback` and `deploys`.

use std::path::PathBuf;

use clap::{Args as ClapArgs, Subcommand, builder::NonEmptyStringValueParser};
use wcdn_proto::Span;

use super::DeletionArgs;
use crate::args::{help::examples, tenants::parse_budget};

pub(super) const DEPLOY_HELP: &str = "\
Project file:
  Commands look for wcdn.toml in the current folder, then in its parents. `dir` is relative to the file, and must be inside \
  the file's folder. If the file is in a parent folder, deploying a DIR other than `dir` needs --site. DIR/wcdn.toml is not \
  deployed, but a wcdn.toml in a subfolder of DIR is.

    site = \"blog\"
    dir = \"dist\"
    spa = true
    exclude = [\"*.map\"]

JSON output:
  {url, deploy: DEPLOY, uploaded, unchanged, skipped: [path], change, receipt}, and `risks` if you accepted any at the prompt
  With --immutable, also `immutable`: {files, reused: [path], overLimit}
  With --dry-run: {dryRun, files, estimate, risks: [{kind, subject, message, field, value}]}

  The flag --FIELD VALUE accepts a risk. `url` is the URL of the site, or of the preview. `receipt` is the output of `wcdn edges receipt`, or null with --no-wait. \
  `wcdn deploys --help` lists the fields of a deploy.";

pub(super) const HELP: &str = "\
JSON output:
  A deploy: {id, site, state, url, message, files, bytes, createdAt, createdBy, costFrost, expiresAt, missingFiles, \
  storingFiles, problem}, and `branch` and `branchUrl` for the preview of a branch
  list: {deploys: [DEPLOY]}
  delete: {change}; with --wait, the same as for `wcdn edges receipt`

  A deploy's `state` is one of:
    uploading   Files are missing or being stored
    ready       Every file is stored, but the deploy was not published
    failed      A file could not be stored
    live        The site serves this deploy
    superseded  The deploy was live earlier, and you can roll back to it
    overtaken   A newer deploy, a rollback or a promotion came first, so the deploy cannot be published
    preview     The deploy is served only at its own URL
    expired     Some of the deploy's files have expired or were deleted";

pub(super) const ROLLBACK_HELP: &str = "\
JSON output:
  {url, deploy: DEPLOY, change, receipt}

  The fields are the same as for `wcdn deploy`.";

#[derive(Debug, ClapArgs)]
pub(crate) struct DeployArgs {
    /// Folder that contains the built website, such as dist [default: `dir` in wcdn.toml]
    #[arg(value_name = "DIR")]
    pub(crate) given_folder: Option<PathBuf>,
    /// Name of the site, which is the first label of its host name: lowercase letters, digits and hyphens [default:
    /// `site` in wcdn.toml]
    #[arg(long = "site", value_name = "NAME", value_parser = NonEmptyStringValueParser::new())]
    pub(crate) given_site: Option<String>,
    // The values to use, once wcdn.toml has supplied the omitted ones.
    #[arg(skip)]
    pub(crate) folder: PathBuf,
    #[arg(skip)]
    pub(crate) site: String,
    #[arg(skip)]
    pub(crate) instant: bool,
    #[arg(skip)]
    pub(crate) immutable: bool,
    #[arg(skip)]
    pub(crate) spa: bool,
    #[arg(skip)]
    pub(crate) strict: bool,
    #[arg(skip)]
    pub(crate) require_encryption: bool,
    /// After a successful deploy, save the site, DIR and options in ./wcdn.toml, so that later commands can omit them
    ///
    /// The saved options are --spa, --strict, --require-encryption, --instant, --immutable, --max-cost, --exclude, --rules and
    /// --allow. A later flag replaces a saved value, as in --spa=false, or adds to a saved list.
    #[arg(long, conflicts_with = "dry_run")]
    pub(crate) save: bool,
    /// Ignore everything in wcdn.toml except `site` and `dir`
    #[arg(long)]
    pub(crate) no_saved_options: bool,
    /// Serve the deploy only at its own URL, without changing the live site
    #[arg(long)]
    pub(crate) preview: bool,
    /// Deploy a preview, and serve it also at a URL that follows this branch
    ///
    /// The URL is BRANCH--SITE on the sites domain, so anyone can guess it. To keep previews private, run `wcdn sites
    /// protect SITE --previews-only`.
    #[arg(long, value_name = "NAME", value_parser = NonEmptyStringValueParser::new())]
    pub(crate) branch: Option<String>,
    /// Go live as soon as the files are uploaded, and store them on Walrus in the background
    #[arg(long = "instant", value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    pub(crate) given_instant: Option<bool>,
    /// Let browsers cache fingerprinted files, such as assets/index-B3xK9aQz.js, for a year
    ///
    /// Your own Cache-Control rules take precedence. A name that an earlier deploy used for different content is skipped.
    #[arg(long = "immutable", value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    pub(crate) given_immutable: Option<bool>,
    /// List the risks, check the size limits and estimate the cost, without changing anything
    ///
    /// The command fails if a real deploy without a terminal would stop.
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
    #[arg(long = "spa", value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    pub(crate) given_spa: Option<bool>,
    /// Stop on a warning about a rule or a skipped file, and on a risk even at a terminal
    #[arg(long = "strict", value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    pub(crate) given_strict: Option<bool>,
    /// Stop unless the deploy will be stored encrypted
    #[arg(long = "require-encryption", value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    pub(crate) given_require_encryption: Option<bool>,
    /// Accept an intended risk of this kind; can be repeated
    #[arg(long, value_name = "KIND", value_delimiter = ',')]
    pub(crate) accept: Vec<super::SiteRisk>,
    /// Publish this file or folder although it looks like a secret or like code, or links outside DIR; can be repeated
    #[arg(long, value_name = "PATH", value_parser = NonEmptyStringValueParser::new())]
    pub(crate) allow: Vec<String>,
    /// Never prompt. This accepts no risk; use --allow or --accept for that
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
pub(crate) struct DeploysArgs {
    /// Name of the site [default: `site` in wcdn.toml]
    #[arg(long, global = true, value_name = "NAME")]
    pub(crate) site: Option<String>,
    #[command(subcommand)]
    pub(crate) command: Option<DeploysCommand>,
}

#[derive(Debug, Subcommand)]
pub(crate) enum DeploysCommand {
    /// List a site's deploys, newest first
    #[command(after_long_help = examples(&["wcdn deploys list --site blog"]))]
    List,
    /// Show a deploy's state, URL, size and cost
    #[command(after_long_help = examples(&["wcdn deploys show k3v9q2m7x4ab --site blog"]))]
    Show {
        /// Deploy ID
        deploy: String,
    },
    /// Permanently delete a deploy that is not live, and stop serving its URL
    #[command(after_long_help = examples(&["wcdn deploys delete k3v9q2m7x4ab --site blog --wait"]))]
    Delete {
        /// Deploy ID
        deploy: String,
        #[command(flatten)]
        deletion: DeletionArgs,
    },
}

#[derive(Debug, ClapArgs)]
pub(crate) struct RollbackArgs {
    /// Name of the site [default: `site` in wcdn.toml]
    #[arg(long, value_name = "NAME")]
    pub(crate) site: Option<String>,
    /// ID of the deploy to make live, as for `wcdn promote`
    #[arg(long, hide = true, alias = "deploy", value_name = "DEPLOY", value_parser = NonEmptyStringValueParser::new())]
    pub(crate) to: Option<String>,
    /// Roll back even if that makes password-protected content public
    #[arg(long)]
    pub(crate) make_public: bool,
    #[command(flatten)]
    pub(crate) wait: NoWaitArgs,
}

#[derive(Debug, ClapArgs)]
pub(crate) struct PromoteArgs {
    /// Deploy ID, or the URL of a preview
    #[arg(value_parser = parse_deploy)]
    deploy: (String, Option<String>),
    /// Name of the site [default: the site in the preview's URL, or `site` in wcdn.toml]
    #[arg(long, value_name = "NAME")]
    site: Option<String>,
    /// Promote the deploy even if that makes password-protected content public
    #[arg(long)]
    make_public: bool,
    #[command(flatten)]
    wait: NoWaitArgs,
}

impl From<PromoteArgs> for RollbackArgs {
    fn from(
        PromoteArgs { deploy: (id, site_in_url), site, make_public, wait }: PromoteArgs,
    ) -> Self {
        Self { site: site.or(site_in_url), to: Some(id), make_public, wait }
    }
}

/// Parses a deploy ID, or a URL whose host starts with `ID--SITE`. Returns the ID and the site.
fn parse_deploy(text: &str) -> Result<(String, Option<String>), &'static str> {
    let host = text.split_once("://").map_or(text, |(_, rest)| rest);
    let label = host.split(['.', '/', ':']).next().unwrap_or_default();
    match label.split_once("--") {
        Some((id, site)) if !id.is_empty() => Ok((id.to_owned(), Some(site.to_owned()))),
        None if label == text && !text.is_empty() => Ok((text.to_owned(), None)),
        _ => Err("expected a deploy ID or a preview's URL; `wcdn deploys list` shows both"),
    }
}
