//! Arguments of `wcdn sites walrus`.

use clap::{Subcommand, builder::NonEmptyStringValueParser};
use wcdn_proto::{Region, Span};

use crate::args::help::{self, examples};

pub(super) const HELP: &str = "\
JSON output:
  A site: {objectId, name, url, suinsNames, version, files, bytes, expiresAt, updatedAt, ignoredEntries, problem}
  list: {domain, sites: [SITE]}

  `domain` is the value of walrus_sites.domain, or null if Walrus Sites are disabled.";

const REFRESH_HELP: &str = "\
JSON output:
  {sites: [SITE], change, receipt}

  `receipt` is the output of `wcdn edges receipt`, or null with --no-wait. `wcdn sites walrus --help` lists the fields of a site.";

#[derive(Debug, Subcommand)]
pub(crate) enum WalrusSitesCommand {
    /// List the Walrus Sites that this network serves
    #[command(after_long_help = examples(&["wcdn sites walrus list"]))]
    List,
    /// Read a site from Sui now, and wait until every edge serves its current version
    ///
    /// The control plane also finds updates by polling. A site that is not listed yet is added. Without SITE, the command
    /// checks all listed sites, and prints those that changed.
    ///
    /// The exit code is 5 if an edge has not confirmed the change, or if a site's newer version cannot be served. With
    /// --quiet, only the change ID is printed.
    #[command(after_long_help = examples(&[
        "wcdn sites walrus refresh docs.sui",
        "wcdn sites walrus refresh https://docs.wal.example.com/",
        "wcdn sites walrus refresh --no-wait",
    ]) + REFRESH_HELP)]
    Refresh {
        /// SuiNS name, object ID in hexadecimal or base36, or URL of the site [default: all listed sites]
        #[arg(value_parser = NonEmptyStringValueParser::new())]
        site: Option<String>,
        /// Exit once the change is committed, without waiting for the edges to confirm it
        #[arg(long)]
        no_wait: bool,
        /// Maximum time to wait for the edges to confirm the change
        #[arg(long, value_name = "DURATION", default_value_t = Span::secs(60))]
        timeout: Span,
    },
    /// Fetch a site's files into each region's cache before viewers request them
    ///
    /// The command preloads the blobs and quilts of the site's current version. To see the status of the preload later,
    /// run `wcdn cache preload --job JOB`. With --wait, the exit code is 5 if a blob could not be fetched or the preload is
    /// incomplete.
    #[command(after_long_help = examples(&[
        "wcdn sites walrus preload docs.sui --region eu-west --wait",
    ]) + help::PRELOAD)]
    Preload {
        /// SuiNS name, object ID in hexadecimal or base36, or URL of the site
        #[arg(value_parser = NonEmptyStringValueParser::new())]
        site: String,
        /// Preload only in this region; can be repeated [default: all regions]
        #[arg(long = "region", value_name = "REGION")]
        regions: Vec<Region>,
        /// Wait until every blob is cached or has failed
        #[arg(long)]
        wait: bool,
        /// Maximum time to wait with --wait
        #[arg(long, value_name = "DURATION", default_value_t = Span::secs(300))]
        timeout: Span,
    },
}
