//! The scheme and host in front of a rule's path.

/// A scheme and a host. In the host, `:name` matches one label, and a leading `*` matches one or more. Ports are ignored.
#[derive(Debug)]
pub(super) struct OriginPattern {
    /// `None` matches both schemes.
    pub(super) is_https: Option<bool>,
    pub(super) host: Box<str>,
}

impl OriginPattern {
    /// Splits a URL into its origin and its path. Returns `None` for other text, or if the host is unsupported.
    pub(super) fn split(url: &str) -> Option<(Self, &str)> {
        let (scheme, rest) = url.split_once("://")?;
        let is_https = scheme.eq_ignore_ascii_case("https");
        let (host, path) = rest.find('/').map_or((rest, "/"), |at| rest.split_at(at));
        let without_port = host.rsplit_once(':').filter(|(_, port)| port.parse::<u16>().is_ok());
        let host = without_port.map_or(host, |(host, _)| host);
        let host = to_ascii_host(host)?;
        let host = host.trim_end_matches('.');
        let is_label = |(at, label): (usize, &str)| {
            let name = label.strip_prefix(':').unwrap_or(label);
            (at, label) == (0, "*")
                || !name.is_empty()
                    && name.chars().all(|c| c.is_ascii_alphanumeric() || "-_".contains(c))
        };
        let is_valid = (is_https || scheme.eq_ignore_ascii_case("http"))
            && host.split('.').enumerate().all(is_label);
        is_valid.then(|| (Self { is_https: Some(is_https), host: host.into() }, path))
    }

    pub(super) fn matches_host(&self, host: &str) -> bool {
        let mut labels = host.rsplit('.').filter(|label| !label.is_empty());
        let matches = |expected: &str| {
            labels.next().is_some_and(|label| {
                expected.starts_with([':', '*']) || expected.eq_ignore_ascii_case(label)
            })
        };
        self.host.rsplit('.').all(matches)
            && (self.host.starts_with('*') || labels.next().is_none())
    }
}

/// Converts the Unicode labels of a host name to Punycode, in which browsers send them. Other labels may be patterns, and are unchanged.
pub(super) fn to_ascii_host(host: &str) -> Option<String> {
    // Some characters map to delimiters, such as a full-width slash.
    let is_name =
        |text: &String| text.chars().all(|c| c.is_ascii_alphanumeric() || "-_.".contains(c));
    let convert = |label: &str| match label.is_ascii() {
        true => Some(label.to_owned()),
        false => idna::domain_to_ascii(label).ok().filter(is_name),
    };
    Some(host.split('.').map(convert).collect::<Option<Vec<_>>>()?.join("."))
}
