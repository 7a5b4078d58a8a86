//! Arguments of `wcdn domains`.

use std::path::PathBuf;

use clap::{ArgGroup, Args as ClapArgs, Subcommand, builder::NonEmptyStringValueParser};
use wcdn_proto::{ObjectId, walrus_site::WalrusSiteName};

use super::DeletionArgs;
use crate::{args::help::examples, text::quoted};

pub(super) const HELP: &str = "\
JSON output:
  A domain: {host, site, state, records: [{type, name, expected, found, ok}], certificate: {issuer, expiresAt, uploaded}, \
  problem, createdAt, checkedAt, nextCheckAt}
  list: {domains: [DOMAIN]}
  delete: {change}; with --wait, the same as for `wcdn edges receipt`

  `site` is the name of the site, or the object ID of a Walrus Site. A vault's domain has an empty `site`, the name of its
  `vault`, and `reachable`, which is true once the vault's URLs can use the domain.

  A domain's `state` is one of:
    pending   Ownership is not verified yet, so nothing is served at this host name
    verified  The domain is served, but has no certificate yet
    active    The domain is served with a valid certificate
    failing   The domain is still served, but a DNS check or a certificate order failed";

#[derive(Debug, ClapArgs)]
#[command(args_conflicts_with_subcommands = true)]
pub(crate) struct DomainsArgs {
    #[command(subcommand)]
    pub(crate) command: Option<DomainsCommand>,
    #[command(flatten)]
    pub(crate) list: DomainFilterArgs,
}

#[derive(Debug, ClapArgs)]
pub(crate) struct DomainFilterArgs {
    /// Include only this site's domains
    #[arg(long, value_name = "NAME", value_parser = NonEmptyStringValueParser::new())]
    site: Option<String>,
    /// Include only the domains of the Walrus Site with this object ID, in hexadecimal or base36
    #[arg(long, value_name = "ID", value_parser = parse_walrus_site, conflicts_with = "site")]
    walrus_site: Option<ObjectId>,
    /// Include only this vault's domains
    #[arg(long, value_name = "VAULT", value_parser = NonEmptyStringValueParser::new())]
    #[arg(conflicts_with_all = ["site", "walrus_site"])]
    vault: Option<String>,
}

#[derive(Debug, Subcommand)]
pub(crate) enum DomainsCommand {
    /// List domains, with their state and DNS records
    #[command(after_long_help = examples(&["wcdn domains list --site blog"]))]
    List(DomainFilterArgs),
    /// Show a domain's state, certificate and DNS records
    #[command(after_long_help = examples(&["wcdn domains show www.example.com"]))]
    Show {
        /// Host name, such as www.example.com
        host: String,
        #[command(flatten)]
        filter: DomainFilterArgs,
    },
    /// Add a domain to a site or a vault, and print the DNS records to create
    ///
    /// The control plane checks the records periodically. Once the TXT record proves that you own the domain, edges
    /// serve the site or the vault's files at this host name, and the control plane orders a certificate.
    #[command(name = "create")]
    #[command(after_long_help = examples(&[
        "wcdn domains create www.example.com --site blog",
        "wcdn domains create assets.example.com --vault media",
        "wcdn domains create example.com --walrus-site 29gjzk8yjl1v7zm2etee1siyzaqfj9jaru5ufs6yyh1yqsgun2",
    ]))]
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
    /// Remove a domain from a site or a vault, and delete its certificate
    #[command(name = "delete")]
    #[command(after_long_help = examples(&["wcdn domains delete www.example.com --site blog --wait"]))]
    Rm {
        #[command(flatten)]
        domain: DomainArgs,
        #[command(flatten)]
        deletion: DeletionArgs,
    },
}

/// One domain of a site or a vault.
#[derive(Debug, ClapArgs)]
#[command(group = ArgGroup::new("target").args(["site", "walrus_site", "vault"]))]
pub(crate) struct DomainArgs {
    /// Host name, such as www.example.com
    host: String,
    /// Name of the site [default: `site` in wcdn.toml]
    #[arg(long, value_name = "NAME", value_parser = NonEmptyStringValueParser::new())]
    site: Option<String>,
    /// Object ID of a Walrus Site, in hexadecimal or base36. `wcdn sites walrus list` lists the IDs
    #[arg(long, value_name = "ID", value_parser = parse_walrus_site)]
    walrus_site: Option<ObjectId>,
    /// Name or ID of a vault, whose files the domain serves at its root
    #[arg(long, value_name = "VAULT", value_parser = NonEmptyStringValueParser::new())]
    vault: Option<String>,
}

/// The API's `site` and `vault` fields. At most one is set.
#[derive(Debug)]
pub(crate) struct DomainTarget {
    pub(crate) site: String,
    pub(crate) vault: String,
}

impl DomainsArgs {
    /// Returns the value of `--site`, if the command cannot run without one.
    pub(crate) fn required_site(&mut self) -> Option<&mut Option<String>> {
        use DomainsCommand as C;
        match self.command.as_mut()? {
            C::List(_) | C::Show { .. } => None,
            C::Add(domain)
            | C::Check(domain)
            | C::Certificate { domain, .. }
            | C::Rm { domain, .. } => {
                let has_other_target = domain.walrus_site.is_some() || domain.vault.is_some();
                (!has_other_target).then_some(&mut domain.site)
            }
        }
    }
}

impl DomainFilterArgs {
    /// Returns the API's filter, which is empty for all domains.
    pub(crate) fn into_target(self) -> DomainTarget {
        DomainTarget::new(self.site, self.walrus_site, self.vault)
    }
}

impl DomainArgs {
    pub(crate) fn into_host_and_target(self) -> (String, DomainTarget) {
        (self.host, DomainTarget::new(self.site, self.walrus_site, self.vault))
    }
}

impl DomainTarget {
    fn new(site: Option<String>, walrus_site: Option<ObjectId>, vault: Option<String>) -> Self {
        let site = walrus_site.map(|id| id.to_string()).or(site).unwrap_or_default();
        Self { site, vault: vault.unwrap_or_default() }
    }
}

/// Parses an object ID in hexadecimal or base36, or a URL whose host starts with the ID.
fn parse_walrus_site(text: &str) -> Result<ObjectId, String> {
    let first_label = text.split_once("://").and_then(|(_, rest)| rest.split('.').next());
    match first_label.unwrap_or(text).parse() {
        Ok(WalrusSiteName::Object(id)) => Ok(id),
        Ok(WalrusSiteName::SuiNs(_)) => Err(format!(
            "a custom domain needs the site's object ID, not a SuiNS name; to find the ID, run: wcdn sites walrus \
             refresh {}",
            quoted(text.trim())
        )),
        Err(_) => Err("expected a Sui object ID in hexadecimal (0x…) or base36; \
                       `wcdn sites walrus list` lists the IDs"
            .to_owned()),
    }
}
