//! Parsing of custom host names.

use wcdn_config::{Sites, is_host_name};
use wcdn_proto::site::is_within;
use wcdn_walrus::BaseUrl;

use super::dns::{OWNERSHIP_PREFIX, registered_domain};
use crate::refusal::Refusal;

/// Maximum length of a host name, so that the name of its TXT record is valid too.
const MAX_HOST_LENGTH: usize = 253 - OWNERSHIP_PREFIX.len();

/// Maximum size of the Unicode form, which bounds the cost of converting it.
const MAX_INPUT_BYTES: usize = 1024;

/// Converts a host name to lowercase ASCII without a trailing dot.
pub(super) fn parse(text: &str) -> Result<String, Refusal> {
    if text.starts_with("*.") {
        return Err(invalid(text, "wildcards are not supported; add each host name separately"));
    }
    let ascii = (text.len() <= MAX_INPUT_BYTES).then(|| idna::domain_to_ascii(text).ok()).flatten();
    let ascii = ascii.unwrap_or_default();
    let host = ascii.strip_suffix('.').unwrap_or(&ascii);
    if !is_host_name(host) || host.len() > MAX_HOST_LENGTH {
        let problem = format!(
            "use a host name such as www.example.com, of at most {MAX_HOST_LENGTH} characters, not a URL or an IP \
             address"
        );
        return Err(invalid(text, &problem));
    }
    Ok(host.to_owned())
}

/// Rejects public suffixes and the operator's own host names.
pub(super) fn check_claimable(
    host: &str,
    config: &Sites,
    walrus_sites_domain: &str,
    edge_urls: &[String],
) -> Result<(), Refusal> {
    let is_edge = |url: &String| {
        url.parse::<BaseUrl>().is_ok_and(|url| url.host().eq_ignore_ascii_case(host))
    };
    if config
        .reserved_hosts
        .iter()
        .map(String::as_str)
        .chain([&*config.domain, walrus_sites_domain])
        .any(|parent| is_within(host, parent))
        || edge_urls.iter().any(is_edge)
    {
        return Err(invalid(host, "this host name is reserved for the CDN; use your own domain"));
    }
    if registered_domain(host).is_none() {
        return Err(invalid(host, "a public suffix cannot be added; use a domain that you own"));
    }
    Ok(())
}

fn invalid(text: &str, problem: &str) -> Refusal {
    let shown: String = text.chars().take(100).collect();
    Refusal::invalid("host", format!("is {shown:?}; {problem}"))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn only_registrable_host_names_of_tenants_can_be_claimed() {
        let config = Sites {
            domain: "sites.example.net".into(),
            reserved_hosts: vec!["cdn.example".into()],
            ..Sites::default()
        };
        let claim = |text: &str| {
            let host = parse(text).ok()?;
            let edges = ["https://Edge.example.org:8443/".to_owned()];
            check_claimable(&host, &config, "wal.example.net", &edges).ok().map(|()| host)
        };
        assert_eq!(claim("WWW.Bücher.de.").unwrap(), "www.xn--bcher-kva.de");
        for text in ["example.co.uk", "mysites.example.net", "mywal.example.net", "me.github.io"] {
            assert_eq!(claim(text).unwrap(), text);
        }
        let rejected = "|*.example.com|192.0.2.1|[2001:db8::1]|a.0x7f|https://example.com|example.com:443|a..com|\
            a_b.com|a\0.com|co.uk|github.io|intranet|sites.example.net|a.b.sites.example.net|app.cdn.example|\
            edge.example.org|wal.example.net|app.docs.wal.example.net";
        for text in rejected.split('|').chain([format!("{}com", "a.".repeat(124)).as_str()]) {
            assert_eq!(claim(text), None, "{text}");
        }
    }

    proptest! {
        #[test]
        fn a_parsed_host_name_parses_to_itself(text in "\\PC{0,20}|[a-zA-Zßü。.-]{0,20}") {
            if let Ok(host) = parse(&text) {
                prop_assert_eq!(parse(&host).ok(), Some(host));
            }
        }
    }
}
