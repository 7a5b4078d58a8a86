//! Where an aggregator or publisher answers.

use std::{fmt, str::FromStr};

use http::{Uri, uri::Scheme};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// An `http` or `https` URL that paths are put behind: no query, no fragment, no credentials, and no
/// slash at its end.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct BaseUrl {
    uri: Uri,
}

/// A text that is no [`BaseUrl`].
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{text:?} is not a valid base URL: {why}")]
pub struct InvalidBaseUrl {
    text: String,
    why: &'static str,
}

/// Bytes of one: with any path behind it, it is still a URI, which may have 65,534.
const MAX_LEN: usize = 2_048;

impl BaseUrl {
    /// The host, without the dot that may end a fully qualified name.
    pub fn host(&self) -> &str {
        self.uri.host().unwrap_or_default().trim_end_matches('.')
    }

    /// Host and port, as written.
    pub fn authority(&self) -> &str {
        self.uri.authority().map_or("", |authority| authority.as_str())
    }

    /// Whether it is the URL of blobs and not that of who has them: paths would be put behind it in vain.
    pub fn is_of_blobs(&self) -> bool {
        self.uri.path().trim_end_matches('/').ends_with("/v1/blobs")
    }

    /// The port, where one is written.
    pub fn port(&self) -> Option<u16> {
        self.uri.port_u16()
    }

    /// The URI of a path below this URL; `path` begins with a slash and is already encoded.
    ///
    /// # Panics
    /// When `path` is no valid path: callers build it from ids and encoded names.
    pub fn join(&self, path: &str) -> Uri {
        let mut parts = self.uri.clone().into_parts();
        let path = [self.uri.path().trim_end_matches('/'), path].concat();
        parts.path_and_query = Some(path.try_into().expect("an encoded path is one"));
        Uri::from_parts(parts).expect("a base URL and a path make a URI")
    }
}

impl FromStr for BaseUrl {
    type Err = InvalidBaseUrl;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let invalid = |why| InvalidBaseUrl { text: text.chars().take(200).collect(), why };
        if text.len() > MAX_LEN {
            return Err(invalid("it is longer than 2,048 bytes"));
        }
        let uri: Uri = text
            .trim_end_matches('/')
            .parse()
            .map_err(|_| invalid("use a form such as https://aggregator.example.com"))?;
        if ![Some(&Scheme::HTTP), Some(&Scheme::HTTPS)].contains(&uri.scheme()) {
            return Err(invalid("it must start with http:// or https://"));
        }
        if uri.host().is_none_or(|host| host.trim_end_matches('.').is_empty()) {
            return Err(invalid("it has no host"));
        }
        if uri.query().is_some() {
            return Err(invalid("it must not have a query string"));
        }
        // The library leaves it out.
        if text.contains('#') {
            return Err(invalid("it must not have a fragment"));
        }
        if uri.authority().is_some_and(|authority| authority.as_str().contains('@')) {
            return Err(invalid("it must not contain credentials"));
        }
        let authority = uri.authority().map_or(0, |authority| authority.as_str().len());
        if uri.port_u16().is_none() && authority > uri.host().map_or(0, str::len) {
            return Err(invalid("the port must be a number up to 65,535"));
        }
        Ok(Self { uri })
    }
}

impl fmt::Display for BaseUrl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.uri.to_string().trim_end_matches('/'))
    }
}

impl Serialize for BaseUrl {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        to.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for BaseUrl {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        String::deserialize(from)?.parse().map_err(serde::de::Error::custom)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn path_is_appended_to_the_host_port_and_prefix() {
        for (base, joined) in [
            ("https://a.example", "https://a.example/x"),
            ("http://a.example:9000/", "http://a.example:9000/x"),
            ("https://a.example/walrus/", "https://a.example/walrus/x"),
            ("https://a.example.", "https://a.example./x"),
            ("http://127.0.0.1:4591", "http://127.0.0.1:4591/x"),
        ] {
            let base: BaseUrl = base.parse().unwrap();
            assert_eq!(base.join("/x").to_string(), joined);
            assert_eq!(base.to_string().parse(), Ok(base));
        }
    }

    #[test]
    fn unusable_base_urls_are_rejected() {
        for text in
            ["", "a.example", "ftp://a.example", "https://", "http://a?b=c", "http://u:p@a", "/x"]
        {
            assert!(text.parse::<BaseUrl>().is_err(), "{text}");
        }
    }

    #[test]
    fn input_the_url_parser_would_ignore_is_rejected() {
        for text in
            ["https://a/x/#y/", "https://a#", "https://a:l/x", "http://a:", "http://a:65536"]
        {
            assert!(text.parse::<BaseUrl>().is_err(), "{text}");
        }
        assert_eq!("http://[::1]:80".parse::<BaseUrl>().unwrap().port(), Some(80));
        assert!("http://[::1]".parse::<BaseUrl>().is_ok());
    }

    #[test]
    fn dots_alone_are_no_host_and_an_endless_url_is_refused() {
        for text in ["http://.", "https://..:80/x"] {
            assert!(text.parse::<BaseUrl>().is_err(), "{text}");
        }
        let long = |length| format!("https://a.example/{}", "x".repeat(length - 18));
        let longest: BaseUrl = long(MAX_LEN).parse().unwrap();
        assert!(longest.join("/v1/blobs").path().ends_with("/v1/blobs"));
        assert!(long(MAX_LEN + 1).parse::<BaseUrl>().is_err());
    }
}
