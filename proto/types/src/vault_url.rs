//! Named (`/cdn/n/…`) and signed (`/cdn/l/…`) URLs. Only a control plane can resolve them to content.

use std::{borrow::Cow, fmt};

use crate::written;

/// The path and query of a named or signed URL, or a [whole URL](Self::with_host).
/// `Display` and `Debug` omit the signature.
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct VaultUrl {
    url: String,
    rest: Option<String>,
}

/// Precedes the [rest of a list's line](VaultUrl::rest_of_line). It is a fragment, so older control planes ignore it.
const REST_MARK: &str = "#wcdn-rest=";

/// Replaces a signature in messages and logs.
const REDACTED: &str = "REDACTED";

/// The start of a signed path or of an S3 signature: plain, and percent-encoded as one segment of a REST path.
const SIGNED_PATH_PREFIXES: [&str; 4] = ["/cdn/l/", "%2fcdn%2fl%2f", "signature=", "signature%3d"];

impl VaultUrl {
    /// Parses a URL or a path, ignoring the scheme, the host, a path prefix and the fragment. Returns `None` for any other text,
    /// including URLs that contain an ID.
    pub fn parse(text: &str) -> Option<Self> {
        let rest = Self::rest_of_line(text);
        let text = written::trim_pasted_text(text).split('#').next()?;
        let (origin, path) = text.split_at(text.find("/cdn/")?);
        let is_in_vault = path.starts_with("/cdn/n/") || path.starts_with("/cdn/l/");
        let is_origin = !origin.contains(|c: char| c.is_whitespace() || "?,;|!".contains(c))
            && !origin.contains("/ipfs/");
        (is_in_vault && is_origin && !path.contains(char::is_control))
            .then(|| Self::new(path.into(), rest))
    }

    /// Keeps a whole URL without its fragment, if it has a host. Only a control plane knows whether the host belongs to a site.
    ///
    /// The scheme may be missing. URLs that an abuse report has defanged, such as `hxxps://example[.]com/`, are restored.
    pub fn with_host(text: &str) -> Option<Self> {
        if !text.contains('/') {
            return None;
        }
        let rest_of_line = Self::rest_of_line(text);
        let text = written::trim_pasted_text(text.trim_start_matches('=')).split('#').next()?;
        let text = text.replace("[.]", ".").replace("[:]", ":").replace("[://]", "://");
        let (scheme, rest) = match text.split_once("://") {
            Some((scheme, rest)) if !scheme.contains(['/', '.']) => (
                scheme.replace(written::is_invisible, "").to_ascii_lowercase().replace("xx", "tt")
                    + "://",
                rest,
            ),
            _ => (String::new(), text.as_str()),
        };
        let (host, path) = rest.split_at(rest.find(['/', '?']).unwrap_or(rest.len()));
        let host =
            host.replace(written::is_invisible, "").replace("(.)", ".").replace("[dot]", ".");
        let is_http = match scheme.as_str() {
            "" => host.trim_matches('.').contains('.') && !host.starts_with('!'),
            scheme => matches!(scheme, "http://" | "https://") && !host.is_empty(),
        };
        let is_one = !host.contains(char::is_whitespace) && !rest.contains(char::is_control);
        (is_http && is_one).then(|| Self::new(format!("{scheme}{host}{path}"), rest_of_line))
    }

    pub(crate) fn new(url: String, rest: Option<&str>) -> Self {
        Self { url, rest: rest.map(str::to_owned) }
    }

    /// Returns the path and query with the signature. Never print or log it.
    pub fn expose(&self) -> &str {
        &self.url
    }

    /// Returns the text that a control plane resolves: the URL and the [rest of its line](Self::rest_of_line). Never print or log it.
    pub fn expose_with_rest(&self) -> String {
        match &self.rest {
            Some(rest) => format!("{}{REST_MARK}{rest}", self.url),
            None => self.url.clone(),
        }
    }

    /// Returns the text that followed a URL in a list, given the result of [`Self::expose_with_rest`]. It is either a note or the
    /// end of a file name, and only a control plane can determine which.
    pub fn rest_of_line(text: &str) -> Option<&str> {
        text.split_once(REST_MARK).map(|(_, rest)| rest)
    }

    /// Removes the signature from every signed URL in `text`.
    pub fn redact(text: &str) -> Cow<'_, str> {
        let lower = text.to_ascii_lowercase();
        let next = |from: usize| {
            let rest = lower.get(from..)?;
            SIGNED_PATH_PREFIXES
                .iter()
                .filter_map(|mark| Some(from + rest.find(mark)? + mark.len()))
                .min()
        };
        let (mut redacted, mut done) = (String::new(), 0);
        while let Some(start) = next(done) {
            let rest = lower.get(start..).unwrap_or_default();
            let end = rest.find(|c: char| c == '/' || c.is_whitespace()).unwrap_or(rest.len());
            let end = rest.get(..end).and_then(|token| token.find("%2f")).unwrap_or(end);
            redacted.push_str(text.get(done..start).unwrap_or_default());
            redacted.push_str(REDACTED);
            done = start + end;
        }
        match done {
            0 => text.into(),
            _ => (redacted + text.get(done..).unwrap_or_default()).into(),
        }
    }
}

impl fmt::Display for VaultUrl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&Self::redact(&self.url))
    }
}

impl fmt::Debug for VaultUrl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("VaultUrl").field(&Self::redact(&self.url)).finish()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{DenylistReader, InvalidLine};

    #[test]
    fn named_and_signed_urls_are_recognized() {
        for (text, path) in [
            ("https://a.example/cdn/n/v/a%20b?version=2#top", Some("/cdn/n/v/a%20b?version=2")),
            (" <a.example:81/prefix/cdn/l/1~1~f~x/v/a>", Some("/cdn/l/1~1~f~x/v/a")),
            ("/cdn/n/v/", Some("/cdn/n/v/")),
            ("https://a.example/cdn/ID/cdn/n/v/a", None),
            ("https://a.example/ipfs/CID/cdn/n/v/a", None),
            ("https://a.example/?to=/cdn/n/v/a", None),
            ("ID /cdn/n/v/a", None),
        ] {
            assert_eq!(VaultUrl::parse(text).as_ref().map(VaultUrl::expose), path, "{text}");
        }
    }

    #[test]
    fn signatures_are_redacted() {
        for (text, shown) in [
            ("/cdn/l/1~1~f~Sig/v/a /cdn/l/1~1~f~Sig", "/cdn/l/REDACTED/v/a /cdn/l/REDACTED"),
            ("/pins/%2Fcdn%2Fl%2F1~1~f~Sig%2Fv%2Fa", "/pins/%2Fcdn%2Fl%2FREDACTED%2Fv%2Fa"),
            ("/cdn/n/v/ä", "/cdn/n/v/ä"),
        ] {
            assert_eq!(VaultUrl::redact(text), shown);
        }
        let url = VaultUrl::parse("/cdn/l/1~1~f~Sig/v/a").unwrap();
        assert!(!format!("{url} {url:?}").contains("Sig"));
    }

    #[test]
    fn a_list_yields_its_urls_only_on_request() {
        let text = b"/cdn/l/1~1~f~Sig/v/a court order\n/cdn/n/v/b,spam\n/cdn/n/v/c /cdn/n/v/d\n";
        let mut reader = DenylistReader::with_urls();
        reader.push(text).unwrap();
        let (list, urls) = reader.end_with_urls().unwrap();
        let urls: Vec<_> = urls.iter().map(|it| (it.line, it.url.expose(), &*it.reason)).collect();
        assert_eq!(urls, [(1, "/cdn/l/1~1~f~Sig/v/a", "court order"), (2, "/cdn/n/v/b", "spam")]);
        assert_eq!((list.damaged, &list.damaged_lines[0].problem), (1, &InvalidLine::IdInReason));
        let mut reader = DenylistReader::default();
        reader.push(text).unwrap();
        let first = reader.end().unwrap().damaged_lines.remove(0);
        assert_eq!(first.text, "/cdn/l/REDACTED/v/a court order");
        assert_eq!(first.problem, InvalidLine::VaultName);
    }
}
