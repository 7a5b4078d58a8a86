//! DNS checks of a custom domain. The control plane never connects to a host that a tenant names.

use std::{
    net::{IpAddr, SocketAddr},
    time::Duration,
};

use hickory_resolver::{
    TokioResolver,
    config::{ConnectionConfig, NameServerConfig, ResolveHosts, ResolverConfig},
    net::{NetError, runtime::TokioRuntimeProvider},
    proto::rr::{RData, RecordType},
};
use tokio::{join, time::timeout};
use wcdn_store::domains::model::{Domain, RecordCheck};

/// Prefix of the name of the TXT record that proves ownership.
pub(super) const OWNERSHIP_PREFIX: &str = "_wcdn.";

/// Timeout of one query, and of a lookup with its retries.
const QUERY_TIMEOUT: Duration = Duration::from_secs(2);
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(6);

/// Limits on the record values that are stored and shown.
const MAX_SHOWN_VALUES: usize = 10;
const MAX_SHOWN_CHARS: usize = 255;

/// A DNS client without a cache.
#[derive(Debug)]
pub(super) struct DnsChecker {
    resolver: Option<TokioResolver>,
}

impl DnsChecker {
    /// Creates a client of `servers`, or of the system's servers if there are none.
    pub(super) fn new(servers: &[SocketAddr]) -> Self {
        let resolver = build_resolver(servers).inspect_err(|error| {
            tracing::warn!(%error, "cannot check custom domains; set sites.dns_servers");
        });
        Self { resolver: resolver.ok() }
    }

    /// Checks the TXT record, and whether the host name points to `target`. Returns the results in that order.
    pub(super) async fn check(
        &self,
        domain: &Domain,
        target: Option<&str>,
    ) -> (RecordCheck, RecordCheck) {
        let routing = async {
            match target {
                Some(target) => self.check_routing(&domain.host, target).await,
                None => Ok(RecordCheck::default()),
            }
        };
        let (ownership, routing) = join!(self.check_ownership(domain), routing);
        let failed = |problem| RecordCheck { found: Vec::new(), problem };
        let (ownership, mut routing) =
            (ownership.unwrap_or_else(failed), routing.unwrap_or_else(failed));
        // The resolver may know the operator's internal names, whose records tenants must not see.
        if !ownership.problem.is_empty() && !domain.is_verified {
            routing.found.retain(|value| Some(value.as_str()) == target);
        }
        (ownership, routing)
    }

    async fn check_ownership(&self, domain: &Domain) -> Result<RecordCheck, String> {
        let name = format!("{OWNERSHIP_PREFIX}{}", domain.host);
        let records = self.lookup(&name, RecordType::TXT).await?;
        let values = records.iter().filter_map(|record| match record {
            RData::TXT(txt) => Some(String::from_utf8_lossy(&txt.txt_data.concat()).into_owned()),
            _ => None,
        });
        let values: Vec<String> = values.collect();
        let problem = match values.iter().any(|value| value.trim() == domain.token) {
            true => String::new(),
            false => format!("{name} has no TXT record with the value {}", domain.token),
        };
        Ok(RecordCheck { found: printable(values), problem })
    }

    async fn check_routing(&self, host: &str, target: &str) -> Result<RecordCheck, String> {
        let (aliases, addresses, expected) = join!(
            self.lookup(host, RecordType::CNAME),
            self.addresses(host),
            self.addresses(target)
        );
        let mut found: Vec<String> = aliases?
            .iter()
            .filter_map(|record| match record {
                RData::CNAME(alias) => Some(alias.0.to_ascii().to_ascii_lowercase()),
                _ => None,
            })
            .map(|alias| alias.trim_end_matches('.').to_owned())
            .collect();
        let mut problem = String::new();
        if !found.iter().any(|alias| alias == target) {
            let addresses = addresses?;
            if !shares_addresses(&addresses, &expected?) {
                problem = format!(
                    "{host} does not point to {target}; create a CNAME record, or an ALIAS record at an apex, and \
                     delete other A and AAAA records"
                );
            }
            if found.is_empty() {
                found = addresses.iter().map(ToString::to_string).collect();
            }
        }
        Ok(RecordCheck { found: printable(found), problem })
    }

    async fn addresses(&self, name: &str) -> Result<Vec<IpAddr>, String> {
        let (v4, v6) = join!(self.lookup(name, RecordType::A), self.lookup(name, RecordType::AAAA));
        Ok(v4?.iter().chain(&v6?).filter_map(RData::ip_addr).collect())
    }

    /// Looks up records. A name that does not exist has none.
    async fn lookup(&self, name: &str, kind: RecordType) -> Result<Vec<RData>, String> {
        let failed = |cause: &str| format!("the DNS lookup of {name} ({kind}) failed: {cause}");
        let resolver =
            self.resolver.as_ref().ok_or_else(|| failed("no DNS server is configured"))?;
        // The trailing dot disables the system's search domains.
        match timeout(LOOKUP_TIMEOUT, Box::pin(resolver.lookup(format!("{name}."), kind))).await {
            Ok(Ok(lookup)) => Ok(lookup.answers().iter().map(|it| it.data.clone()).collect()),
            Ok(Err(error)) if error.is_no_records_found() => Ok(Vec::new()),
            Ok(Err(error)) => Err(failed(&wcdn_acme::error::reason(&error))),
            Err(_) => Err(failed("timed out")),
        }
    }
}

fn build_resolver(servers: &[SocketAddr]) -> Result<TokioResolver, NetError> {
    let name_server = |address: &SocketAddr| {
        let mut connections = vec![ConnectionConfig::udp(), ConnectionConfig::tcp()];
        connections.iter_mut().for_each(|connection| connection.port = address.port());
        NameServerConfig::new(address.ip(), true, connections)
    };
    let mut builder = match servers {
        [] => TokioResolver::builder_tokio()?,
        _ => TokioResolver::builder_with_config(
            ResolverConfig::from_name_servers(servers.iter().map(name_server).collect()),
            TokioRuntimeProvider::default(),
        ),
    };
    let options = builder.options_mut();
    (options.cache_size, options.timeout) = (0, QUERY_TIMEOUT);
    options.use_hosts_file = ResolveHosts::Never;
    builder.build()
}

/// Returns whether each address family in `found` has an expected address. A stale AAAA record fails the check,
/// because browsers and certificate authorities prefer IPv6.
fn shares_addresses(found: &[IpAddr], expected: &[IpAddr]) -> bool {
    let has_match =
        |is_v4: bool| found.iter().any(|ip| ip.is_ipv4() == is_v4 && expected.contains(ip));
    !found.is_empty() && found.iter().all(|ip| has_match(ip.is_ipv4()))
}

fn printable(values: Vec<String>) -> Vec<String> {
    let clean = |value: String| {
        let visible = |c: char| if c == ' ' || c.is_ascii_graphic() { c } else { '?' };
        value.chars().take(MAX_SHOWN_CHARS).map(visible).collect()
    };
    values.into_iter().take(MAX_SHOWN_VALUES).map(clean).collect()
}
