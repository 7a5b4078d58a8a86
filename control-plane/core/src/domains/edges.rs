//! The requests with which edges load custom domains, certificates and challenges.

use prost::Message as _;
use wcdn_config::is_host_name;
use wcdn_proto::{
    pb::edge::v1 as edge,
    site::{is_within, subdomain_of},
};
use wcdn_store::domains::model::Domain;

use super::{DomainManager, certificate::open_key};
use crate::{records::Records, refusal::Refusal};

const MAX_HOSTS_PER_REQUEST: usize = 50;

/// Maximum number of pending and removed domains that edges receive.
const MAX_INACTIVE_HOSTS: u32 = 10_000;

/// Lists the domains of both kinds of site and the custom domains, unless the edge already has this list.
#[wcdn_boxed::boxed]
pub async fn list_hosts(
    records: &Records,
    domains: &DomainManager,
    request: edge::ListHostsRequest,
) -> Result<edge::ListHostsResponse, Refusal> {
    let hosts = records.store.in_time(records.store.verified_hosts()).await?;
    let inactive = records.store.in_time(records.store.inactive_hosts(MAX_INACTIVE_HOSTS)).await?;
    let own_hosts = domains.own_hosts();
    // A pending claim proves nothing. Unless the operator has listed its host names, it could be for one of them.
    let trusts_claims = domains.config.park_pending_domains;
    let inactive = inactive.into_iter().filter(|(host, was_verified)| {
        (*was_verified || trusts_claims) && !own_hosts.iter().any(|own| is_within(host, own))
    });
    let is_below_sites = |host: &&String| subdomain_of(host, &domains.config.domain).is_some();
    let list = edge::ListHostsResponse {
        inactive_hosts: inactive.map(|(host, _)| host).collect(),
        own_hosts: own_hosts.iter().filter(is_below_sites).cloned().collect(),
        has_own_hosts: true,
        sites_domain: domains.config.domain.clone(),
        walrus_sites_domain: domains.walrus_sites_domain.to_string(),
        hosts,
        ..Default::default()
    };
    let version = blake3::hash(&list.encode_to_vec()).as_bytes().to_vec();
    let list = if request.version == version { Default::default() } else { list };
    Ok(edge::ListHostsResponse { version: version.into(), ..list })
}

/// Returns certificates with their decrypted private keys.
#[wcdn_boxed::boxed]
pub async fn get_certificates(
    records: &Records,
    domains: &DomainManager,
    request: edge::GetCertificatesRequest,
) -> Result<edge::GetCertificatesResponse, Refusal> {
    let count = request.hosts.len();
    if count > MAX_HOSTS_PER_REQUEST {
        let problem = format!("has {count} entries; the maximum is {MAX_HOSTS_PER_REQUEST}");
        return Err(Refusal::invalid("hosts", problem));
    }
    let decrypt = |domain: Domain| {
        let (host, certificate) = (domain.host, domain.certificate?);
        let key = open_key(&domains.sealer, &host, &certificate)?;
        Some(edge::HostCertificate {
            host,
            certificate_id: certificate.id,
            certificate_pem: certificate.chain_pem,
            key_pem: String::from_utf8(key.bytes).ok()?,
        })
    };
    let certificates = find(records, request.hosts).await?.into_iter().filter_map(decrypt);
    Ok(edge::GetCertificatesResponse { certificates: certificates.collect() })
}

/// Returns the response to a host's pending challenge, if the token matches.
#[wcdn_boxed::boxed]
pub async fn find_challenge(
    records: &Records,
    _domains: &DomainManager,
    request: edge::FindChallengeRequest,
) -> Result<edge::FindChallengeResponse, Refusal> {
    let challenge = find(records, vec![request.host]).await?.pop().and_then(|it| it.challenge);
    let challenge = challenge.filter(|challenge| challenge.token == request.token);
    let key_authorization = challenge.map(|it| it.key_authorization).unwrap_or_default();
    Ok(edge::FindChallengeResponse { key_authorization })
}

async fn find(records: &Records, mut hosts: Vec<String>) -> Result<Vec<Domain>, Refusal> {
    hosts.retain(|host| is_host_name(host));
    Ok(records.store.in_time(records.store.verified_domains(&hosts)).await?)
}
