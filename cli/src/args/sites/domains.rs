//! Arguments of `wcdn domains`.

use std::path::PathBuf;

use clap::{Args as ClapArgs, Subcommand, builder::NonEmptyStringValueParser};

use super::DeletionArgs;
use crate::args::help::examples;

pub(super) const HELP: &str = "\
JSON output:
  A domain: {host, site, state, records: [{type, name, expected, found, ok}], certificate: {issuer, expiresAt, uploaded}, \
  problem, createdAt, checkedAt, nextCheckAt}
  No subcommand: {domains: [DOMAIN]}
  delete: {change}; with --wait, the same as for `wcdn receipt`

  A domain's `state` is one of:
    pending   Ownership is not verified yet, so the site is not served at this host name
    verified  The site is served, but the domain has no certificate yet
    active    The site is served with a valid certificate
    failing   The site is still served, but a DNS check or a certificate order failed";

#[derive(Debug, ClapArgs)]
#[command(args_conflicts_with_subcommands = true)]
pub(crate) struct DomainsArgs {
    #[command(subcommand)]
    pub(crate) command: Option<DomainsCommand>,
    /// List only this site's domains
    #[arg(long, value_name = "NAME", value_parser = NonEmptyStringValueParser::new())]
    pub(crate) site: Option<String>,
}

#[derive(Debug, Subcommand)]
pub(crate) enum DomainsCommand {
    /// Add a domain to a site, and print the DNS records to create
    ///
    /// The control plane checks the records periodically. Once the TXT record proves that you own the domain, edges
    /// serve the site at this host name, and the control plane orders a certificate.
    #[command(after_long_help = examples(&["wcdn domains add www.example.com --site blog"]))]
    Add(DomainArgs),
    /// Check a domain's DNS records now
    ///
    /// The exit code is 5 if the domain is pending or failing.
    #[command(after_long_help = examples(&["wcdn domains check www.example.com --site blog"]))]
    Check(DomainArgs),
    /// Upload a TLS certificate for a verified domain, or return to automatic certificates
    ///
    /// An uploaded certificate is not renewed automatically.
    #[command(after_long_help = examples(&[
        "wcdn domains certificate www.example.com --site blog --cert fullchain.pem --key key.pem",
        "wcdn domains certificate www.example.com --site blog --clear",
    ]))]
    Certificate {
        #[command(flatten)]
        domain: DomainArgs,
        /// PEM file with the certificate chain, starting with the domain's certificate
        #[arg(long, value_name = "FILE", requires = "key", required_unless_present = "clear")]
        cert: Option<PathBuf>,
        /// PEM file with the unencrypted private key
        #[arg(long, value_name = "FILE", requires = "cert")]
        key: Option<PathBuf>,
        /// Delete the uploaded certificate, and order certificates automatically again
        #[arg(long, conflicts_with_all = ["cert", "key"])]
        clear: bool,
    },
    /// Remove a domain from a site, and delete its certificate
    #[command(name = "delete", alias = "rm")]
    #[command(after_long_help = examples(&["wcdn domains delete www.example.com --site blog --wait"]))]
    Rm {
        #[command(flatten)]
        domain: DomainArgs,
        #[command(flatten)]
        deletion: DeletionArgs,
    },
}

/// One domain of a site.
#[derive(Debug, ClapArgs)]
pub(crate) struct DomainArgs {
    /// Host name, such as www.example.com
    pub(crate) host: String,
    /// Name of the site
    #[arg(long, value_name = "NAME", value_parser = NonEmptyStringValueParser::new())]
    pub(crate) site: String,
}
