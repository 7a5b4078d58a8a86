//! Parsing of API key permissions and limits.

use std::{collections::BTreeSet, net::IpAddr};

use ipnet::IpNet;
use wcdn_daemon::proxy;
use wcdn_proto::{Scopes, pb::admin::v1 as admin};
use wcdn_store::{
    keys::model::{Rotation, Settings},
    now_ms,
};

use crate::{ops::parse::text, refusal::Refusal};

/// Maximum number of vaults, owners and networks per key.
const MAX_VAULTS_OR_OWNERS_PER_KEY: usize = 100;
const MAX_IP_NETWORKS_PER_KEY: usize = 100;

/// Highest rate limit that a key can have.
const MAX_PER_MINUTE: u32 = 10_000_000;

/// Validates the key settings of a request.
pub(super) fn parse(requested: Option<admin::KeySettings>) -> Result<Settings, Refusal> {
    let requested = requested.ok_or_else(|| Refusal::invalid("settings", "is missing"))?;
    let mut scopes = Scopes::NONE;
    for (n, name) in requested.scopes.iter().enumerate() {
        let invalid =
            |error| Refusal::invalid(format!("scopes[{n}]"), format!("is invalid: {error}"));
        scopes.add(name).map_err(invalid)?;
    }
    if scopes.is_empty() {
        let problem =
            "is empty; specify at least one scope, such as cache:purge, or * for all scopes";
        return Err(Refusal::invalid("scopes", problem));
    }
    if requested.per_minute > MAX_PER_MINUTE {
        let problem = format!("is {}; the maximum is {MAX_PER_MINUTE}", requested.per_minute);
        return Err(Refusal::invalid("per_minute", problem));
    }
    if requested.expires_at_ms > 0 && requested.expires_at_ms <= now_ms() {
        return Err(Refusal::invalid("expires_at_ms", "is in the past"));
    }
    Ok(Settings {
        scopes,
        vaults: parse_vault_or_owner_names("vaults", "vault", requested.vaults)?,
        owners: parse_vault_or_owner_names("owners", "tenant", requested.owners)?,
        networks: parse_networks(&requested.networks)?,
        per_minute: requested.per_minute,
        expires_at_ms: requested.expires_at_ms,
        max_file: requested.max_file,
        max_bytes: requested.max_bytes,
        member_only: requested.member_only.unwrap_or(false),
        rotation: Rotation::default(),
    })
}

/// Validates and deduplicates vault or owner names.
fn parse_vault_or_owner_names(
    list_field: &str,
    noun: &str,
    names: Vec<String>,
) -> Result<Vec<String>, Refusal> {
    check_list_length(list_field, names.len(), MAX_VAULTS_OR_OWNERS_PER_KEY)?;
    let mut unique = BTreeSet::new();
    for (n, name) in names.into_iter().enumerate() {
        let field = format!("{list_field}[{n}]");
        let name = text(&field, name)?;
        if name.is_empty() {
            return Err(Refusal::invalid(field, format!("is empty; specify the {noun}")));
        }
        unique.insert(name);
    }
    Ok(unique.into_iter().collect())
}

fn parse_networks(texts: &[String]) -> Result<Vec<IpNet>, Refusal> {
    check_list_length("networks", texts.len(), MAX_IP_NETWORKS_PER_KEY)?;
    let texts = texts.iter().enumerate();
    texts.map(|(n, text)| parse_network(&format!("networks[{n}]"), text)).collect()
}

/// Parses a CIDR range or a single IP address.
pub(crate) fn parse_network(field: &str, text: &str) -> Result<IpNet, Refusal> {
    let text = text.trim();
    let quoted: String = text.chars().take(60).collect();
    let problem = format!(
        "is {quoted:?}; expected an IP address or a CIDR range such as 10.0.0.0/8 or 2001:db8::/32"
    );
    let parsed = proxy::parse_network(text).or_else(|_| text.parse::<IpAddr>().map(IpNet::from));
    let network = parsed.map_err(|_| Refusal::invalid(field, problem))?;
    // Client addresses are never IPv4-mapped, so convert mapped ranges to IPv4.
    Ok(proxy::plain(&network).map_or(network, IpNet::V4).trunc())
}

fn check_list_length(field: &str, count: usize, max: usize) -> Result<(), Refusal> {
    if count <= max {
        return Ok(());
    }
    Err(Refusal::invalid(field, format!("has {count} entries; the maximum is {max}")))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn wrong(given: admin::KeySettings) -> String {
        let Err(Refusal::Invalid { violations }) = parse(Some(given)) else { panic!("accepted") };
        format!("{} {}", violations[0].field, violations[0].problem)
    }

    fn given() -> admin::KeySettings {
        let scopes = vec!["cache:purge".to_owned()];
        admin::KeySettings { scopes, ..admin::KeySettings::default() }
    }

    #[test]
    fn invalid_settings_report_the_field_and_the_remedy() {
        let none = admin::KeySettings { scopes: vec![], ..given() };
        assert!(wrong(none).starts_with("scopes is empty"));
        let scopes = vec!["cache:read".to_owned(), "cache:eat".to_owned()];
        let unknown = wrong(admin::KeySettings { scopes, ..given() });
        assert!(unknown.starts_with("scopes[1] is invalid: \"cache:eat\""), "{unknown}");
        let networks = vec!["10.0.0.0/33".to_owned()];
        let network = wrong(admin::KeySettings { networks, ..given() });
        assert!(network.starts_with("networks[0] is \"10.0.0.0/33\""), "{network}");
        let past = wrong(admin::KeySettings { expires_at_ms: 1, ..given() });
        assert!(past.contains("is in the past"), "{past}");
    }

    #[test]
    fn networks_are_normalized_to_cidr_prefixes() {
        let networks = ["10.1.2.3/8", " 192.0.2.7 ", "2001:db8::1/32", "::ffff:10.0.0.0/104"];
        let networks = networks.map(str::to_owned).to_vec();
        let settings = parse(Some(admin::KeySettings { networks, ..given() })).unwrap();
        let told: Vec<_> = settings.networks.iter().map(ToString::to_string).collect();
        assert_eq!(told, ["10.0.0.0/8", "192.0.2.7/32", "2001:db8::/32", "10.0.0.0/8"]);
    }
}
