//! DNS checks of a custom domain. The control plane never connects to a host that a tenant names.

use std::{
    collections::BTreeSet,
    net::{IpAddr, SocketAddr},
    time::Duration,
};

use futures_util::future::join_all;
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

    /// Checks the TXT record, and whether the host name points to `target` or to `edge_hosts`. Returns the results in
    /// that order. An error is a failed lookup, which says nothing about the record.
    pub(super) async fn check(
        &self,
        domain: &Domain,
        target: Option<&str>,
        edge_hosts: &BTreeSet<String>,
    ) -> (Result<RecordCheck, String>, Result<RecordCheck, String>) {
        let ownership = self.check_ownership(domain);
        let Some(target) = target else { return (ownership.await, Ok(RecordCheck::default())) };
        let (ownership, mut routing) =
            join!(ownership, self.check_routing(&domain.host, target, edge_hosts));
        let is_owner =
            domain.is_verified || ownership.as_ref().is_ok_and(RecordCheck::is_confirmed);
        // The resolver may know the operator's internal names, whose records tenants must not see.
        if !is_owner && let Ok(routing) = &mut routing {
            routing.found.retain(|value| value == target);
            if !routing.problem.is_empty() {
                routing.problem = not_routed(&domain.host, target);
            }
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
        Ok(RecordCheck { found: printable(values), problem, ..RecordCheck::default() })
    }

    async fn check_routing(
        &self,
        host: &str,
        target: &str,
        edge_hosts: &BTreeSet<String>,
    ) -> Result<RecordCheck, String> {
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
        let mut check = RecordCheck::default();
        if !found.iter().any(|alias| alias == target) {
            let addresses = addresses?;
            let unknown = self.unknown_addresses(&addresses, &expected?, edge_hosts).await?;
            if unknown.len() == addresses.len() {
                check.problem = not_routed(host, target);
                check.is_unrecognized = !unknown.is_empty();
            } else if !unknown.is_empty() {
                let stale = printable(unknown).join(", ");
                check.problem = format!(
                    "{host} also resolves to {stale}, so some viewers may not reach the CDN; delete the stale A or \
                     AAAA records"
                );
            }
            if found.is_empty() {
                found = addresses.iter().map(ToString::to_string).collect();
            }
        }
        Ok(RecordCheck { found: printable(found), ..check })
    }

    /// Returns the addresses that are neither expected nor those of an edge. With GeoDNS, `expected` covers only the
    /// region nearest to this control plane.
    async fn unknown_addresses(
        &self,
        addresses: &[IpAddr],
        expected: &[IpAddr],
        edge_hosts: &BTreeSet<String>,
    ) -> Result<Vec<String>, String> {
        let mut unknown = addresses.to_vec();
        unknown.retain(|address| !expected.contains(address));
        if unknown.is_empty() {
            return Ok(Vec::new());
        }
        let lookups: Vec<_> = edge_hosts.iter().map(|host| self.addresses(host)).collect();
        let edges = join_all(lookups).await;
        unknown.retain(|address| !edges.iter().flatten().any(|known| known.contains(address)));
        match edges.into_iter().find_map(Result::err) {
            Some(error) if !unknown.is_empty() => Err(error),
            _ => Ok(unknown.iter().map(ToString::to_string).collect()),
        }
    }

    async fn addresses(&self, name: &str) -> Result<Vec<IpAddr>, String> {
        if let Ok(address) = name.trim_matches(['[', ']']).parse::<IpAddr>() {
            return Ok(vec![address]);
        }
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

/// Returns whether `host` is a registered domain, such as `example.com`, which cannot have a CNAME record.
pub(super) fn is_apex(host: &str) -> bool {
    registered_domain(host) == Some(host)
}

/// Returns the registered domain that `host` belongs to, or `None` for a public suffix.
// Call `psl` only here: it compiles the whole suffix list into every codegen unit that uses it.
#[inline(never)]
pub(super) fn registered_domain(host: &str) -> Option<&str> {
    psl::domain_str(host)
}

fn not_routed(host: &str, target: &str) -> String {
    let record = if is_apex(host) { "an ALIAS or ANAME" } else { "a CNAME" };
    format!(
        "{host} does not point to {target} or to a known edge; it needs {record} record, and no other A or AAAA \
         records"
    )
}

fn printable(values: Vec<String>) -> Vec<String> {
    let clean = |value: String| {
        let visible = |c: char| if c == ' ' || c.is_ascii_graphic() { c } else { '?' };
        value.chars().take(MAX_SHOWN_CHARS).map(visible).collect()
    };
    values.into_iter().take(MAX_SHOWN_VALUES).map(clean).collect()
}
