//! Parser for `_headers`: each path line is followed by its headers, one per line.

use http::{
    HeaderMap, HeaderName, HeaderValue,
    header::{
        ACCESS_CONTROL_ALLOW_CREDENTIALS, ACCESS_CONTROL_ALLOW_ORIGIN,
        ACCESS_CONTROL_EXPOSE_HEADERS, CONTENT_ENCODING, CONTENT_SECURITY_POLICY,
        CONTENT_SECURITY_POLICY_REPORT_ONLY, CONTENT_TYPE, LINK, VARY, X_CONTENT_TYPE_OPTIONS,
    },
};

use super::{
    RequestUrl,
    header_names::{BASIC_AUTH, HostKind},
    ignored::{Ignored, Reason, excerpt},
    lines::{check_count_below_limit, decode_line, normalize_blanks, numbered_lines},
    media_type::{MediaType, content_coding},
    pattern::PathPattern,
    table::RuleTable,
};

/// The blocks of a `_headers` file, in order. All blocks that match a path apply to it.
#[derive(Debug, Default)]
pub(super) struct HeaderRules {
    pub(super) blocks: RuleTable<HeaderBlock>,
    /// Total number of lines in all blocks.
    lines: usize,
    /// Whether any block sets `Content-Encoding`.
    pub(super) has_encodings: bool,
}

/// The headers under one path line.
#[derive(Debug, Default)]
pub(super) struct HeaderBlock {
    /// Headers whose values from earlier blocks are discarded.
    replaced: Vec<HeaderName>,
    added: Vec<(HeaderName, HeaderValue)>,
    media: Option<MediaType>,
    /// Total size of the block's lines in bytes.
    bytes: usize,
    /// Line number of the block's path.
    pub(super) line: usize,
}

/// Limits on blocks per file, lines per file and characters per line. Security policies can be long.
const MAX_RULE_BLOCKS_PER_FILE: usize = 1_000;
const MAX_LINES: usize = 10_000;
const MAX_LINE_CHARS: usize = MAX_HEADER_BYTES_PER_PATH;
const MAX_PATH_CHARS: usize = 2_000;

/// Maximum size in bytes of a block, and of all blocks for one path. Many clients reject larger response headers.
const MAX_HEADER_BYTES_PER_PATH: usize = 16 << 10;

const HEADERS_TOO_LARGE: Reason = Reason::HeadersTooLarge { limit: MAX_HEADER_BYTES_PER_PATH };

/// Headers whose values accumulate across blocks.
const MULTI_VALUE_HEADERS: [HeaderName; 5] = [
    CONTENT_SECURITY_POLICY,
    CONTENT_SECURITY_POLICY_REPORT_ONLY,
    LINK,
    VARY,
    HeaderName::from_static("x-robots-tag"),
];

/// The edge's default headers that a site on its own host can remove. Its rules then return an empty value.
pub const REMOVABLE_HEADERS: [HeaderName; 4] = [
    ACCESS_CONTROL_ALLOW_ORIGIN,
    ACCESS_CONTROL_ALLOW_CREDENTIALS,
    ACCESS_CONTROL_EXPOSE_HEADERS,
    X_CONTENT_TYPE_OPTIONS,
];

impl HeaderRules {
    /// Parses a file, and lists the lines that it ignores.
    pub(super) fn parse(file: &[u8], host: HostKind) -> (Self, Vec<Ignored>) {
        let (mut headers, mut ignored) = (Self::default(), Vec::new());
        // Headers after an ignored path line must not join the block before it.
        let mut path_error = Some(Reason::NoPath);
        for (number, line) in numbered_lines(file) {
            let is_path = is_path_pattern_line(line);
            let text = match has_password(line) {
                true => Err(Reason::AccessRule("Basic-Auth")),
                false => check_count_below_limit(headers.lines, MAX_LINES, "lines"),
            };
            let text = text.and_then(|()| {
                decode_line(line, if is_path { MAX_PATH_CHARS } else { MAX_LINE_CHARS })
            });
            let result = text.and_then(|text| match (&path_error, headers.blocks.last_mut()) {
                _ if is_path => headers.begin_block(number, text, host),
                (None, Some(block)) => block.add_line(&normalize_blanks(text), host),
                (error, _) => Err(error.clone().unwrap_or(Reason::NoPath)),
            });
            if is_path {
                path_error = result.is_err().then_some(Reason::IgnoredPath);
            }
            match result {
                Ok(()) => headers.lines += 1,
                Err(reason) => ignored.push(Ignored { line: Some(number), reason }),
            }
        }
        let has_encodings = (headers.blocks.iter().flat_map(|(_, block)| &block.added))
            .any(|(name, _)| name == CONTENT_ENCODING);
        (Self { has_encodings, ..headers }, ignored)
    }

    fn begin_block(&mut self, line: usize, path: &str, host: HostKind) -> Result<(), Reason> {
        check_count_below_limit(self.blocks.len(), MAX_RULE_BLOCKS_PER_FILE, "paths")?;
        // Other words on the line are a header or a comment, and the path would never match.
        let visible = normalize_blanks(path);
        let has_other_words = ["* ", ": ", "/ "].iter().any(|it| visible.contains(it));
        let pattern = PathPattern::parse(if visible.contains(' ') { path } else { &visible });
        let pattern =
            pattern.filter(|it| !has_other_words && (host == HostKind::Own || it.origin.is_none()));
        let mut pattern = pattern.ok_or_else(|| Reason::Path(excerpt(path)))?;
        if let Some(origin) = &mut pattern.origin {
            // As on Cloudflare Pages, the headers for an HTTPS URL apply to HTTP too.
            origin.is_https.take_if(|is_https| *is_https);
        }
        self.blocks.add(pattern, HeaderBlock { line, ..HeaderBlock::default() });
        Ok(())
    }

    /// Lists the blocks that exceed the size limit together with earlier blocks for the same path.
    pub(super) fn oversized_blocks(&self) -> impl Iterator<Item = Ignored> {
        let oversized = self.blocks.iter().filter(|(pattern, block)| {
            let path = pattern.example_path();
            let preceding =
                self.blocks.matching((&path).into()).take_while(|(_, it)| it.line <= block.line);
            preceding.map(|(_, it)| it.bytes).sum::<usize>() > MAX_HEADER_BYTES_PER_PATH
        });
        oversized.map(|(_, block)| Ignored { line: Some(block.line), reason: HEADERS_TOO_LARGE })
    }

    /// Returns the number of accepted lines.
    pub(super) fn len(&self) -> usize {
        self.lines
    }

    /// Merges the headers of all blocks that match a path. The last block wins, except for multi-value headers.
    pub(super) fn for_path(&self, url: RequestUrl<'_>) -> HeaderMap {
        let (mut headers, mut remaining_bytes) = (HeaderMap::new(), MAX_HEADER_BYTES_PER_PATH);
        for (_, block) in self.blocks.matching(url) {
            let Some(left) = remaining_bytes.checked_sub(block.bytes) else { break };
            remaining_bytes = left;
            for name in &block.replaced {
                headers.remove(name);
            }
            for (name, value) in &block.added {
                headers.append(name.clone(), value.clone());
            }
        }
        headers
    }

    pub(super) fn media_type(&self, url: RequestUrl<'_>) -> Option<&MediaType> {
        let mut media = None;
        for (_, block) in self.blocks.matching(url) {
            media = block.media.as_ref().or(media);
        }
        media
    }
}

impl HeaderBlock {
    /// Adds a line of the form `Name: value` or `! Name`.
    fn add_line(&mut self, line: &str, host: HostKind) -> Result<(), Reason> {
        self.bytes = Some(self.bytes + line.len())
            .filter(|bytes| *bytes <= MAX_HEADER_BYTES_PER_PATH)
            .ok_or(HEADERS_TOO_LARGE)?;
        if let Some(name) = line.strip_prefix('!') {
            let name = parse_header_name(name)?;
            if !host.allows(&name, "") {
                return Err(Reason::ReservedHeader(excerpt(name.as_str())));
            }
            if host == HostKind::Own
                && REMOVABLE_HEADERS.contains(&name)
                && self.added.iter().all(|(added, _)| *added != name)
            {
                self.added.push((name.clone(), HeaderValue::from_static("")));
            }
            self.replaced.push(name);
            return Ok(());
        }
        let (name, value) = line.split_once(':').ok_or_else(|| Reason::NoColon(excerpt(line)))?;
        let (name, value) = (parse_header_name(name)?, value.trim());
        if !host.allows(&name, value) {
            return Err(Reason::ReservedHeader(excerpt(name.as_str())));
        }
        if value.is_empty() {
            return Err(Reason::NoValue(excerpt(name.as_str())));
        }
        if let Some(character) = value.chars().find(|it| !(' '..='~').contains(it)) {
            return Err(Reason::NotAscii(character));
        }
        if name == CONTENT_TYPE {
            let media = MediaType::declared(value);
            self.media = Some(media.ok_or_else(|| Reason::MediaType(excerpt(value)))?);
            return Ok(());
        }
        let value = if name == CONTENT_ENCODING {
            let coding = content_coding(value).ok_or_else(|| Reason::Encoding(excerpt(value)))?;
            // A second value would tell clients to decompress twice.
            self.added.retain(|(name, _)| name != CONTENT_ENCODING);
            coding
        } else {
            HeaderValue::from_str(value).expect("it is printable ASCII")
        };
        if !MULTI_VALUE_HEADERS.contains(&name) {
            self.replaced.push(name.clone());
        }
        if REMOVABLE_HEADERS.contains(&name) {
            self.added.retain(|(added, value)| *added != name || !value.is_empty());
        }
        self.added.push((name, value));
        Ok(())
    }
}

fn parse_header_name(text: &str) -> Result<HeaderName, Reason> {
    HeaderName::from_bytes(text.trim().as_bytes()).map_err(|_| Reason::HeaderName(excerpt(text)))
}

/// Returns whether a line starts a block.
fn is_path_pattern_line(line: &[u8]) -> bool {
    [&b"/"[..], b"https://", b"http://"].into_iter().any(|prefix| line.starts_with(prefix))
        || !line.iter().any(|byte| b": ;".contains(byte))
            && line.iter().any(|byte| b"*/".contains(byte))
}

/// Returns whether a line has a `Basic-Auth` directive, even a malformed one.
fn has_password(line: &[u8]) -> bool {
    let line = normalize_blanks(&String::from_utf8_lossy(line)).to_ascii_lowercase();
    let start = line.trim_start_matches(|c: char| !c.is_ascii_alphanumeric() && !"/!".contains(c));
    start.split([':', '=', ' ', '"']).next() == Some(BASIC_AUTH) || line.contains(" basic-auth:")
}

#[cfg(test)]
mod tests {
    use std::iter;

    use proptest::prelude::*;

    use super::*;

    fn parse(file: &[u8]) -> (HeaderRules, Vec<Ignored>) {
        HeaderRules::parse(file, HostKind::Shared)
    }

    /// What a file says of a path, in the order of names.
    fn said(file: &str, path: &str) -> Vec<String> {
        let headers = parse(file.as_bytes()).0.for_path(path.into());
        let line = |(name, value): (&HeaderName, &HeaderValue)| {
            format!("{name}: {}", value.to_str().unwrap())
        };
        let mut lines: Vec<_> = headers.iter().map(line).collect();
        lines.sort_by(|one, other| one.split(':').next().cmp(&other.split(':').next()));
        lines
    }

    const FILE: &str = "
# for all
/*
  X-Frame-Options: DENY
  Cache-Control: max-age=0
  Cache-Control: must-revalidate
  Content-Security-Policy: default-src 'self'
/assets/*
\tcache-control:public, max-age=31536000, immutable
  ! X-Frame-Options
  Link: <https://example.com/a>; rel=\"canonical\"
/assets/*.js
  Content-Security-Policy: script-src 'none'
";

    #[test]
    fn the_last_block_counts_and_policies_are_joined() {
        let everywhere = [
            "cache-control: max-age=0",
            "cache-control: must-revalidate",
            "content-security-policy: default-src 'self'",
            "x-frame-options: DENY",
        ];
        assert_eq!(said(FILE, ""), everywhere);
        assert_eq!(said(FILE, "a/b"), everywhere);
        let asset = [
            "cache-control: public, max-age=31536000, immutable",
            "content-security-policy: default-src 'self'",
            "content-security-policy: script-src 'none'",
            "link: <https://example.com/a>; rel=\"canonical\"",
        ];
        assert_eq!(said(FILE, "assets/a.js"), asset);
        assert_eq!(parse(FILE.as_bytes()).1.len(), 0);
    }

    #[test]
    fn reserved_headers_are_ignored() {
        for line in [
            "Set-Cookie: a=b",
            "CONTENT-LENGTH: 1",
            "Transfer-Encoding: chunked",
            "Strict-Transport-Security: max-age=1",
            "Clear-Site-Data: \"*\"",
            "Access-Control-Allow-Origin: *",
            "X-Content-Type-Options: sniff",
            "X-Accel-Redirect: /secret",
            "CDN-Cache-Control: max-age=1",
            "Surrogate-Control: max-age=1",
            "X-Title: gr\u{fc}n",
            "X-Title: \u{7f}",
            "X Title: a",
            "X-Title:",
            ": a",
            "Basic-Auth",
        ] {
            let file = format!("/*\n  {line}\n  X-Last: 1");
            assert_eq!(said(&file, "a"), ["x-last: 1"], "{line}");
            assert_eq!(parse(file.as_bytes()).1.len(), 1, "{line}");
        }
    }

    #[test]
    fn headers_after_an_invalid_path_are_ignored() {
        let long = format!("/{}", "a".repeat(MAX_LINE_CHARS));
        for path in ["https://example.com/*", "/*/:a", "/a?b", long.as_str()] {
            let file = format!("X-None: 0\n/*\n  X-A: 1\n{path}\n  X-B: 2\n  ! X-A\n");
            assert_eq!(said(&file, "a"), ["x-a: 1"], "{path}");
            assert_eq!(parse(file.as_bytes()).1.len(), 4, "{path}");
        }
    }

    #[test]
    fn content_type_rule_is_parsed_and_classified_as_active_or_not() {
        let file = b"/*\n content-type: text/plain\n/feed\n Content-Type: text/html, x/y\n/a\n Content-Type: text/html";
        let (headers, passed_over) = parse(file);
        let media =
            |path: &str| headers.media_type(path.into()).map(|it| (it.as_str(), it.is_active()));
        assert_eq!(media("a"), Some(("text/html", true)));
        assert_eq!(media("feed"), Some(("text/plain", false)));
        assert!(headers.for_path("a".into()).is_empty());
        assert_eq!(passed_over.len(), 1);
    }

    #[test]
    fn blocks_and_bytes_have_a_limit() {
        let blocks: String =
            (0..=MAX_RULE_BLOCKS_PER_FILE).map(|n| format!("/{n}\n  X-N: {n}\n")).collect();
        assert_eq!(said(&blocks, "999"), ["x-n: 999"]);
        assert_eq!(said(&blocks, "1000"), [""; 0]);
        assert_eq!(parse(blocks.as_bytes()).1.len(), 2);
        let block = |name: &str, lines: usize| -> String {
            iter::once("/*\n".to_owned())
                .chain((0..lines).map(|n| format!("{name}{n}:a\n")))
                .collect()
        };
        let (full, passed_over) = parse(block("x", 10_000).as_bytes());
        assert_eq!(full.for_path("a".into()).len() + passed_over.len(), 10_000);
        assert!(passed_over.len() > 5_000);
        let two = block("x", 2_000) + &block("y", 2_000);
        assert_eq!(said(&two, "a").len(), 2_000, "the second one has no room");
    }

    proptest! {
        #[test]
        fn rules_never_yield_reserved_or_invalid_headers(
            lines in prop::collection::vec("(/\\*|/a| |!|(?i:set-cookie|age|link|x-a)|: ?|\\PC){0,6}", 0..12),
        ) {
            let file = format!("/*\n{}", lines.join("\n"));
            for (name, value) in &parse(file.as_bytes()).0.for_path("a".into()) {
                let is_visible = value.as_bytes().iter().all(|byte| (32..127).contains(byte));
                prop_assert!(is_visible && HostKind::Shared.allows(name, ""), "{name}: {value:?}");
            }
        }
    }
}
