//! Parsing of named URLs, `/cdn/n/{vault}/{name}`, and signed URLs, `/cdn/l/{link}/{vault}/{name}`.

use std::borrow::Cow;

use percent_encoding::percent_decode_str;
use wcdn_types::{
    link::{LinkToken, SignedUrlScope},
    normalize_nfc,
    site::SIGNED_PATH_PREFIX,
};

use super::path::PathError;

/// The parts of a named or signed URL, percent-decoded once. Usually borrowed from the path.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct NamedUrlPath<'a> {
    /// The token of a signed URL.
    pub(super) link: Option<Cow<'a, str>>,
    /// The vault's ID or name.
    pub(super) vault: Cow<'a, str>,
    /// The path within the vault, in Unicode NFC and without "." segments. A folder ends with "/" and the root is empty. `None` if no slash
    /// follows the vault.
    pub(super) name: Option<Cow<'a, str>>,
    /// The raw path up to and including the vault.
    pub(super) base: &'a str,
}

/// Maximum length of a file or vault name in bytes. Matches the control plane's limit for file names.
const MAX_NAME_LEN: usize = 1_024;

impl<'a> NamedUrlPath<'a> {
    /// Parses a URL path.
    ///
    /// # Errors
    /// [`PathError::Unknown`] if it names no vault, [`PathError::Identifier`] if the file name is invalid.
    pub(super) fn parse(path: &'a str) -> Result<Self, PathError> {
        let (link, rest) = match path.strip_prefix(SIGNED_PATH_PREFIX) {
            Some(rest) => {
                let (link, rest) = rest.split_once('/').ok_or(PathError::Unknown)?;
                (Some(percent_decode_segment(link)?), rest)
            }
            None => (None, path.strip_prefix("/cdn/n/").ok_or(PathError::Unknown)?),
        };
        let (vault, name) = match rest.split_once('/') {
            Some((vault, name)) => (vault, Some(name)),
            None => (rest, None),
        };
        let suffix_len = name.map_or(0, |name| name.len() + 1);
        let base = path.get(..path.len() - suffix_len).unwrap_or(path);
        let vault = percent_decode_segment(vault)?;
        if vault.is_empty() || vault.contains('/') || vault.len() > MAX_NAME_LEN {
            return Err(PathError::Unknown);
        }
        let name = name.map(parse_name).transpose()?;
        Ok(Self { link, vault, name, base })
    }

    /// Parses a path on a site's host name. `lookup_name` is the vault name that resolves to the site.
    ///
    /// # Errors
    /// As for [`Self::parse`].
    pub(super) fn on_site_host(lookup_name: &'a str, path: &'a str) -> Result<Self, PathError> {
        let name = parse_name(path.strip_prefix('/').ok_or(PathError::Unknown)?)?;
        let name = wcdn_site::merge_slashes(name);
        Ok(Self { link: None, vault: lookup_name.into(), name: Some(name), base: "" })
    }

    /// Parses a path on a vault's custom domain. A signed URL has the same path as on any other host, and names its own vault.
    ///
    /// # Errors
    /// As for [`Self::parse`].
    pub(super) fn on_vault_host(vault_id: &'a str, path: &'a str) -> Result<Self, PathError> {
        if path.starts_with(SIGNED_PATH_PREFIX) {
            return Self::parse(path);
        }
        let name = parse_name(path.strip_prefix('/').ok_or(PathError::Unknown)?)?;
        Ok(Self { link: None, vault: vault_id.into(), name: Some(name), base: "" })
    }

    /// Returns the name used for signatures and website rules.
    pub(super) fn name(&self) -> &str {
        self.name.as_deref().unwrap_or_default()
    }

    /// Whether the file `name` is within the scope of the URL's signature, if it has one. The signature is not checked.
    ///
    /// A folder's URL covers the files below the folder. A file's URL covers what the path itself means, such as
    /// `about.html` for `about`, and no fallback page.
    pub(super) fn signature_covers(&self, name: &str, is_fallback: bool) -> bool {
        match self.link.as_deref().and_then(LinkToken::unverified).map(|token| token.link.covers) {
            None => true,
            Some(SignedUrlScope::File) => !is_fallback || name == self.name(),
            Some(SignedUrlScope::Folder(depth)) => {
                let mut folders = self.name().split('/').take(depth.into());
                let subpath = folders
                    .try_fold(name, |rest, folder| rest.strip_prefix(folder)?.strip_prefix('/'));
                subpath.is_some()
            }
        }
    }
}

/// Returns the version that the query selects. Non-numeric values, which pages use for cache busting, are ignored.
pub(super) fn version_from_query(query: Option<&str>) -> Option<u32> {
    let mut versions = query?.split('&').filter_map(|pair| pair.strip_prefix("version="));
    versions.find_map(|text| {
        let is_number = text.bytes().all(|byte| byte.is_ascii_digit());
        text.parse().ok().filter(|_| is_number)
    })
}

/// Decodes, normalizes and validates a file or folder name. Signatures, passwords and lookups all use the result.
fn parse_name(raw: &str) -> Result<Cow<'_, str>, PathError> {
    if is_plain(raw) {
        return Ok(raw.into());
    }
    let name = wcdn_site::remove_dot_segments(percent_decode_segment(raw)?);
    validate_name(&name)?;
    Ok(name)
}

/// Returns whether a name is valid as it is. Most names are, and need only this one pass.
fn is_plain(name: &str) -> bool {
    let mut previous = b'/';
    for byte in name.bytes() {
        if !byte.is_ascii_graphic() || byte == b'%' || (previous == b'/' && byte == b'.') {
            return false;
        }
        previous = byte;
    }
    name.len() <= MAX_NAME_LEN
}

fn percent_decode_segment(text: &str) -> Result<Cow<'_, str>, PathError> {
    if !text.contains('%') {
        return Ok(normalize_nfc(text));
    }
    let text = percent_decode_str(text).decode_utf8();
    let text = text.map_err(|_| PathError::Identifier("is not valid UTF-8"))?;
    Ok(normalize_nfc(&text).into_owned().into())
}

/// Error for a name with an empty or ".." segment.
pub(super) const INVALID_SEGMENT_ERROR: PathError =
    PathError::Identifier("has a path segment that is empty or \"..\"");

/// Returns whether a segment is empty, as in "a//b". No file has such a name, but a website can still serve its
/// fallback page.
pub(super) fn has_empty_segment(name: &str) -> bool {
    name.starts_with('/') || name.as_bytes().windows(2).any(|pair| pair == b"//")
}

/// Returns whether `name` can name a file rather than a folder.
pub(super) fn is_file_name(name: &str) -> bool {
    !name.is_empty() && !name.ends_with('/') && !has_empty_segment(name)
}

/// Validates a file or folder name. Empty segments are allowed here.
fn validate_name(name: &str) -> Result<(), PathError> {
    if name.len() > MAX_NAME_LEN {
        return Err(PathError::Identifier("is longer than 1,024 bytes"));
    }
    if name.chars().any(char::is_control) {
        return Err(PathError::Identifier("contains control characters"));
    }
    match name.split('/').any(|part| part == "..") {
        true => Err(INVALID_SEGMENT_ERROR),
        false => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// Link, vault and name, and what stands before the name.
    type Read<'a> = (Option<&'a str>, &'a str, Option<&'a str>, &'a str);

    #[test]
    fn a_path_is_decoded_once_and_its_letters_are_composed() {
        let table: [(&str, Read<'_>); 10] = [
            ("/cdn/n/photos/cat.jpg", (None, "photos", Some("cat.jpg"), "/cdn/n/photos")),
            ("/cdn/n/photos/a/b/", (None, "photos", Some("a/b/"), "/cdn/n/photos")),
            ("/cdn/n/photos/", (None, "photos", Some(""), "/cdn/n/photos")),
            ("/cdn/n/photos", (None, "photos", None, "/cdn/n/photos")),
            ("/cdn/n/my%20photos/a%2Fb", (None, "my photos", Some("a/b"), "/cdn/n/my%20photos")),
            ("/cdn/n/v/100%2525", (None, "v", Some("100%25"), "/cdn/n/v")),
            ("/cdn/n/v/a+b&c", (None, "v", Some("a+b&c"), "/cdn/n/v")),
            ("/cdn/n/%D0%B0/u%CC%88", (None, "\u{430}", Some("\u{fc}"), "/cdn/n/%D0%B0")),
            ("/cdn/l/1~1~f~x/v/a", (Some("1~1~f~x"), "v", Some("a"), "/cdn/l/1~1~f~x/v")),
            ("/cdn/l/1%7E1~f~x/v", (Some("1~1~f~x"), "v", None, "/cdn/l/1%7E1~f~x/v")),
        ];
        for (path, expected) in table {
            let read = NamedUrlPath::parse(path).unwrap();
            let read = (read.link.as_deref(), &*read.vault, read.name.as_deref(), read.base);
            assert_eq!(read, expected, "{path}");
        }
    }

    #[test]
    fn missing_vault_and_invalid_file_name_are_distinguished() {
        for path in ["/cdn/n/", "/cdn/n//a", "/cdn/n/a%2Fb/c", "/cdn/l/x", "/cdn/l/x/", "/cdn/x/a"]
        {
            assert_eq!(NamedUrlPath::parse(path), Err(PathError::Unknown), "{path}");
        }
        let long = "x".repeat(MAX_NAME_LEN + 1);
        for name in ["../a", "a/..", "a/../", "a/%2e%2E/b", "./../a", "a%0Ab", "%FF", &long] {
            let read = NamedUrlPath::parse(&format!("/cdn/n/v/{name}")).map(drop);
            assert!(matches!(read, Err(PathError::Identifier(_))), "{name}");
        }
        for (name, expected) in [
            ("a//b", true),
            ("/", true),
            ("a//", true),
            ("%2Fa", true),
            ("a/b/", false),
            ("", false),
        ] {
            let path = format!("/cdn/n/v/{name}");
            let read = NamedUrlPath::parse(&path).unwrap();
            assert_eq!(has_empty_segment(read.name()), expected, "{name}");
        }
    }

    #[test]
    fn dot_segments_are_removed_from_named_signed_and_site_urls() {
        for (raw, expected) in [
            ("./Packages", "Packages"),
            ("a/././b", "a/b"),
            ("a%2F%2e/b", "a/b"),
            ("a/.", "a/"),
            (".", ""),
            (".a/b./...", ".a/b./..."),
        ] {
            for base in ["/cdn/n/v", "/cdn/l/1~1~f~x/v"] {
                let path = format!("{base}/{raw}");
                let parsed = NamedUrlPath::parse(&path).unwrap();
                assert_eq!((parsed.base, parsed.name()), (base, expected));
            }
            let path = format!("/{raw}");
            assert_eq!(NamedUrlPath::on_site_host("/blog", &path).unwrap().name(), expected);
        }
    }

    #[test]
    fn only_a_site_host_reaches_a_site_lookup_name() {
        for path in ["/cdn/n//blog/a", "/cdn/n/%2Fblog/a", "/cdn/n/%2f", "/cdn/l/x/%2Fblog/a"] {
            assert_eq!(NamedUrlPath::parse(path), Err(PathError::Unknown), "{path}");
        }
        let read = NamedUrlPath::on_site_host("/blog", "/cdn/l/x/a%20b").unwrap();
        assert_eq!((&read.link, &*read.vault, read.name()), (&None, "/blog", "cdn/l/x/a b"));
        for path in ["*", "/a/%2e%2e/b"] {
            assert!(NamedUrlPath::on_site_host("/blog", path).is_err(), "{path}");
        }
    }

    #[test]
    fn on_a_vault_domain_every_path_but_a_signed_one_is_a_file_name() {
        let table: [(&str, Read<'_>); 5] = [
            ("/", (None, "vlt_1", Some(""), "")),
            ("/a%20b/./c", (None, "vlt_1", Some("a b/c"), "")),
            ("/cdn/n/other/a", (None, "vlt_1", Some("cdn/n/other/a"), "")),
            ("/cdn%2Fl/x", (None, "vlt_1", Some("cdn/l/x"), "")),
            ("/cdn/l/1~1~f~x/v/a", (Some("1~1~f~x"), "v", Some("a"), "/cdn/l/1~1~f~x/v")),
        ];
        for (path, expected) in table {
            let read = NamedUrlPath::on_vault_host("vlt_1", path).unwrap();
            let read = (read.link.as_deref(), &*read.vault, read.name.as_deref(), read.base);
            assert_eq!(read, expected, "{path}");
        }
        for path in ["*", "/a/%2e%2e/b", "/cdn/l/x/%2Fblog/a"] {
            assert!(NamedUrlPath::on_vault_host("vlt_1", path).is_err(), "{path}");
        }
    }

    #[test]
    fn a_signed_url_covers_only_its_own_files() {
        for (scope, asked, name, is_fallback, expected) in [
            ("d1", "guest/x", "guest/index.html", true, true),
            ("d1", "guest/x", "index.html", true, false),
            ("d1", "guest", "guest/index.html", false, true),
            ("d1", "guest", "guest.html", false, false),
            ("d1", "guest", "guest", false, false),
            ("d1", "guest/x", "guests/x", true, false),
            ("d2", "a/b/c/d", "a/b/404.html", true, true),
            ("d2", "a/b/c/d", "a/404.html", true, false),
            ("d0", "a/b", "index.html", true, true),
            ("f", "about", "about.html", false, true),
            ("d1~i_w64", "guest/x", "logo.jpg", true, false),
            ("f", "deleted.pdf", "index.html", true, false),
        ] {
            let path = format!("/cdn/l/1~1~{scope}~x/v/{asked}");
            let covers = NamedUrlPath::parse(&path).unwrap().signature_covers(name, is_fallback);
            assert_eq!(covers, expected, "{path} {name}");
        }
    }

    #[test]
    fn a_version_is_a_number_and_other_parameters_are_left_alone() {
        for (query, expected) in [
            ("version=7", Some(7)),
            ("a=b&version=12&version=3", Some(12)),
            ("version=1.2.3&version=4", Some(4)),
            ("version=", None),
            ("version=-1", None),
            ("version=+1", None),
            ("version=4294967296", None),
            ("versions=1&Version=2", None),
        ] {
            assert_eq!(version_from_query(Some(query)), expected, "{query}");
        }
        assert_eq!(version_from_query(None), None);
    }

    proptest! {
        #[test]
        fn a_name_is_the_same_however_it_is_encoded(name in "[^/\\p{C}]{1,20}(/[^/\\p{C}]{1,20})?") {
            prop_assume!(validate_name(&name).is_ok() && name.split('/').all(|part| part != "."));
            let encoded: String = name.bytes().map(|byte| format!("%{byte:02X}")).collect();
            let path = format!("/cdn/n/v/{encoded}");
            let read = NamedUrlPath::parse(&path).unwrap();
            prop_assert_eq!(read.name(), &*normalize_nfc(&name));
        }

        #[test]
        fn any_accepted_path_has_a_base_and_a_vault(path in "/cdn/(n|l)/\\PC{0,80}") {
            if let Ok(read) = NamedUrlPath::parse(&path) {
                prop_assert!(path.starts_with(read.base) && !read.vault.is_empty());
            }
        }
    }
}
