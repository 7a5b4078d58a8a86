//! Parsing of the hosts that may embed a vault's files.

use std::net::Ipv4Addr;

use wcdn_config::is_host_name;

use super::InvalidField;

const FIELD: &str = "allowed_referrers";

const MAX_HOSTS: usize = 50;

/// Maximum size of all hosts together. Every edge holds the list of every vault and site in memory.
const MAX_BYTES: usize = 1_024;

/// Converts a list to the lowercase ASCII form that browsers send, and removes duplicates.
pub(crate) fn referrers(entries: &[String]) -> Result<Vec<String>, InvalidField> {
    check_size(entries)?;
    let mut hosts = Vec::new();
    for entry in entries {
        let Some(host) = normalize(entry.trim()) else {
            let problem = format!(
                "contains {entry:?}; use a host such as example.com or *.example.com, \
                 without a scheme, port or path"
            );
            return Err(InvalidField::new(FIELD, problem));
        };
        if matches!(host.as_str(), "any" | "none") {
            let problem = format!(
                "contains {entry:?}, which is not a host; remove it, or clear the list to allow \
                 every referrer"
            );
            return Err(InvalidField::new(FIELD, problem));
        }
        if !hosts.contains(&host) {
            hosts.push(host);
        }
    }
    // The ASCII form of an internationalized name can be longer.
    check_size(&hosts)?;
    Ok(hosts)
}

fn check_size(hosts: &[String]) -> Result<(), InvalidField> {
    let count = hosts.len();
    let bytes: usize = hosts.iter().map(String::len).sum();
    if count <= MAX_HOSTS && bytes <= MAX_BYTES {
        return Ok(());
    }
    let problem = format!(
        "has {count} hosts of {bytes} bytes; the maximum is {MAX_HOSTS} hosts of {MAX_BYTES} \
         bytes together, so combine subdomains as *.example.com"
    );
    Err(InvalidField::new(FIELD, problem))
}

fn normalize(entry: &str) -> Option<String> {
    if entry.parse::<Ipv4Addr>().is_ok() {
        return Some(entry.to_owned());
    }
    let (wildcard, name) = entry.strip_prefix("*.").map_or(("", entry), |name| ("*.", name));
    let ascii = idna::domain_to_ascii(name).ok()?;
    let host = ascii.strip_suffix('.').unwrap_or(&ascii);
    is_host_name(host).then(|| format!("{wildcard}{host}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hosts_are_normalized_and_deduplicated() {
        let entries = [" Shop.Example. ", "shop.example", "*.bücher.example", "127.0.0.1"];
        let hosts = referrers(&entries.map(str::to_owned)).unwrap();
        assert_eq!(hosts, ["shop.example", "*.xn--bcher-kva.example", "127.0.0.1"]);
    }

    #[test]
    fn keywords_are_not_hosts() {
        for keyword in ["any", "None"] {
            assert!(referrers(&["a.test", keyword].map(str::to_owned)).is_err(), "{keyword}");
        }
    }

    #[test]
    fn urls_and_oversized_lists_are_rejected() {
        for entry in ["", "*", "*.", "a.*.test", "https://a.test", "a.test:80", "a\nb", "a\0"] {
            assert!(referrers(&[entry.to_owned()]).is_err(), "{entry:?}");
        }
        assert!(referrers(&vec!["a.test".to_owned(); MAX_HOSTS + 1]).is_err());
        assert!(referrers(&vec!["a".repeat(60); 20]).is_err());
    }
}
