//! The authority that a certificate is ordered from.

use std::{collections::BTreeSet, net::IpAddr, path::PathBuf};

use serde::{Deserialize, Serialize};
use wcdn_daemon::config::Problems;
use wcdn_types::Span;

use super::super::{Identity, Listen};

/// An order with ACME (RFC 8555). The authority must reach this node at port 80 of every name.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Acme {
    /// The URL of the authority's directory.
    pub directory: String,
    /// The names that the certificate is for.
    pub names: Vec<String>,
    /// Whom the authority may write to, such as `mailto:ops@example.com`.
    pub contact: Vec<String>,
    /// Whether you agree to the authority's terms of service; nothing is ordered otherwise.
    pub agree_to_terms: bool,
    /// The file with the authorities (PEM) that sign its certificate; those of the web without it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ca_file: Option<PathBuf>,
    /// The least pause between two orders; after failures it doubles, up to six hours.
    pub retry: Span,
}

const LETS_ENCRYPT: &str = "https://acme-v02.api.letsencrypt.org/directory";

/// Names of one certificate: an order has a token for each.
pub(crate) const MAX_CERTIFICATE_NAMES: usize = 100;

/// Authorities count orders: below this a node would soon be refused.
const LEAST_RETRY: Span = Span::secs(1);

/// A week: after a longer pause a short-lived certificate would have expired.
const MOST_RETRY: Span = Span::secs(7 * 24 * 60 * 60);

impl Default for Acme {
    fn default() -> Self {
        Self {
            directory: LETS_ENCRYPT.to_owned(),
            names: Vec::new(),
            contact: Vec::new(),
            agree_to_terms: false,
            ca_file: None,
            retry: Span::secs(300),
        }
    }
}

impl Acme {
    pub(super) fn check(&self, node: &Identity, listen: &Listen, problems: &mut Problems) {
        if listen.tls.is_none() {
            problems.push(
                "tls.acme",
                "requires listen.tls, the address at which the certificate is served",
            );
        }
        if node.state_dir.is_none() {
            problems.push(
                "tls.acme",
                "requires node.state_dir, where the certificate and account are stored",
            );
        }
        if !self.agree_to_terms {
            problems.push(
                "tls.acme.agree_to_terms",
                "is not true; read the certificate authority's terms of service, then set it to true",
            );
        }
        let directory = self.directory.parse::<http::Uri>();
        let is_sound = |uri: &http::Uri| uri.scheme_str() == Some("https") && uri.host().is_some();
        if !directory.as_ref().is_ok_and(is_sound) {
            let problem = format!("is {:?}; it must be an https URL", self.directory);
            problems.push("tls.acme.directory", problem);
        }
        for contact in self.contact.iter().filter(|contact| !is_contact(contact)) {
            let problem =
                format!("contains {contact:?}; use mailto: followed by one email address");
            problems.push("tls.acme.contact", problem);
        }
        if !(LEAST_RETRY..=MOST_RETRY).contains(&self.retry) {
            let retry = self.retry;
            let problem = format!("is {retry}; it must be between {LEAST_RETRY} and {MOST_RETRY}");
            problems.push("tls.acme.retry", problem);
        }
        self.check_names(problems);
    }

    fn check_names(&self, problems: &mut Problems) {
        const KEY: &str = "tls.acme.names";
        if self.names.is_empty() || self.names.len() > MAX_CERTIFICATE_NAMES {
            let (count, most) = (self.names.len(), MAX_CERTIFICATE_NAMES);
            problems.push(KEY, format!("has {count} names; a certificate must have 1 to {most}"));
        }
        let mut seen = BTreeSet::new();
        for name in &self.names {
            if let Err(problem) = check_name(name) {
                problems.push(KEY, format!("contains {name:?}, {problem}"));
            } else if !seen.insert(name) {
                problems.push(KEY, format!("contains {name} twice"));
            }
        }
    }
}

/// Whether it is a name that HTTP-01 can prove, as the authority will write it (RFC 1123 §2.1).
fn check_name(name: &str) -> Result<(), &'static str> {
    if name.starts_with("*.") {
        return Err(
            "but wildcards need the unsupported DNS challenge; list each name, or use tls.certificate and tls.key",
        );
    }
    if name.trim_matches(['[', ']']).parse::<IpAddr>().is_ok() {
        return Err("which is an IP address; use a host name");
    }
    if !name.is_ascii() {
        return Err("which is not ASCII; use its Punycode form (xn--…)");
    }
    if name.bytes().any(|byte| byte.is_ascii_uppercase()) {
        return Err("which has uppercase letters; use lower case");
    }
    let is_label = |label: &str| {
        let is_of_alphabet = |byte: u8| byte.is_ascii_alphanumeric() || byte == b'-';
        (1..=63).contains(&label.len())
            && label.bytes().all(is_of_alphabet)
            && !label.starts_with('-')
            && !label.ends_with('-')
    };
    // The last label of a name is never a number alone (RFC 3696 §2); of an address it would be, which may be
    // written with 0x, too.
    let is_number = |label: &str| match label.strip_prefix("0x") {
        Some(digits) => digits.bytes().all(|byte| byte.is_ascii_hexdigit()),
        None => label.bytes().all(|byte| byte.is_ascii_digit()),
    };
    let is_sound = name.len() <= 253
        && name.split('.').all(is_label)
        && !name.rsplit('.').next().is_some_and(is_number);
    if is_sound {
        Ok(())
    } else {
        Err("which is not a valid host name; use a name such as cdn.example.com")
    }
}

/// `mailto:` and one address, without the headers that a URL may have (RFC 8555 §7.3).
fn is_contact(text: &str) -> bool {
    let Some((user, host)) = text.strip_prefix("mailto:").and_then(|it| it.split_once('@')) else {
        return false;
    };
    let is_plain = |byte: u8| byte.is_ascii_graphic() && !b",?&<>\"@;:\\".contains(&byte);
    !user.is_empty() && user.bytes().all(is_plain) && check_name(host).is_ok() && text.len() <= 320
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn names_are_those_of_hosts() {
        let long = format!("{}.test", "a".repeat(64));
        let longest = vec!["a".repeat(63); 4].join(".");
        for (name, problem) in [
            ("*.example.com", "wildcard"),
            ("127.0.0.1", "address"),
            ("[::1]", "address"),
            ("CDN.example.com", "lower case"),
            ("bücher.example", "xn--"),
            ("cdn.example.com.", "not a valid host name"),
            ("", "not a valid host name"),
            ("a..b", "not a valid host name"),
            ("-a.test", "not a valid host name"),
            ("a_b.test", "not a valid host name"),
            ("cdn.example.com:443", "not a valid host name"),
            ("a.*.test", "not a valid host name"),
            ("1.2.3", "not a valid host name"),
            ("a.0x1f", "not a valid host name"),
            ("0x", "not a valid host name"),
            (&long, "not a valid host name"),
            (&longest, "not a valid host name"),
        ] {
            let told = check_name(name).unwrap_err();
            assert!(told.contains(problem), "{name}: {told}");
        }
        for name in ["cdn.example.com", "localhost", "xn--bcher-kva.example", "3com.test", "a-b.c"]
        {
            assert_eq!(check_name(name), Ok(()), "{name}");
        }
    }

    #[test]
    fn contacts_are_addresses_for_letters() {
        for text in ["mailto:ops@example.com", "mailto:ops+cdn@example.com"] {
            assert!(is_contact(text), "{text}");
        }
        for text in [
            "ops@example.com",
            "mailto:",
            "mailto:ops",
            "mailto:@example.com",
            "mailto:a@b.test,c@d.test",
            "mailto:a@b.test?subject=x",
            "mailto:a b@c.test",
            "tel:+123",
        ] {
            assert!(!is_contact(text), "{text}");
        }
    }

    proptest! {
        #[test]
        fn a_name_that_passes_is_one_for_tls_too(name in "\\PC{0,40}|[a-z0-9.-]{1,80}") {
            if check_name(&name).is_ok() {
                let tls = rustls::pki_types::ServerName::try_from(name.as_str());
                prop_assert!(matches!(tls, Ok(rustls::pki_types::ServerName::DnsName(_))));
            }
            let _parsed = is_contact(&format!("mailto:{name}"));
        }
    }
}
