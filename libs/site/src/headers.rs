//! Parser for `_headers`: each path line is followed by its headers, one per line.

use std::collections::HashSet;

use http::{
    HeaderMap, HeaderName, HeaderValue,
    header::{
        ACCESS_CONTROL_ALLOW_CREDENTIALS, ACCESS_CONTROL_ALLOW_ORIGIN,
        ACCESS_CONTROL_EXPOSE_HEADERS, CONTENT_ENCODING, CONTENT_SECURITY_POLICY,
        CONTENT_SECURITY_POLICY_REPORT_ONLY, CONTENT_TYPE, LINK, VARY, X_CONTENT_TYPE_OPTIONS,
    },
};

use super::{
    MAX_CREDENTIALS, RequestUrl,
    header_names::HostKind,
    ignored::{Ignored, Reason, excerpt},
    lines::{check_count_below_limit, decode_line, normalize_blanks, numbered_lines},
    media_type::{MediaType, content_coding},
    passwords::{self, Credential, Pair},
    pattern::PathPattern,
    table::RuleTable,
    unsupported::covering_pattern,
};

/// The blocks of a `_headers` file, in order. All blocks that match a path apply to it.
#[derive(Debug, Default)]
pub(super) struct HeaderRules {
    pub(super) blocks: RuleTable<HeaderBlock>,
    /// Total number of lines in all blocks.
    lines: usize,
    /// Whether any block sets `Content-Encoding`.
    pub(super) has_encodings: bool,
    /// Whether any block has credentials.
    pub(super) has_passwords: bool,
    /// Whether any block matches the served file.
    has_file_blocks: bool,
    locks: Locks,
}

/// The paths that the `Basic-Auth` rules of a website vault cover.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Locks {
    #[default]
    None,
    /// Those of the locked blocks.
    Blocks,
    /// All, because it is unknown which paths a rule was meant for.
    All,
}

/// The headers under one path line.
#[derive(Debug, Default)]
pub(super) struct HeaderBlock {
    /// Headers whose values from earlier blocks are discarded.
    replaced: Vec<HeaderName>,
    added: Vec<(HeaderName, HeaderValue)>,
    media: Option<MediaType>,
    credentials: Vec<Credential>,
    /// Whether the block has a `Basic-Auth` rule in a website vault.
    is_locked: bool,
    /// Whether the path matches the name of the served file instead of the requested path. Of such blocks, only the last
    /// one that matches applies.
    matches_file: bool,
    /// Whether the path starts with a host name.
    has_host: bool,
    /// Total size of the block's lines in bytes.
    bytes: usize,
    /// Line number of the block's path.
    pub(super) line: usize,
}

/// The line that makes a block match the served file.
pub(super) const MATCH_FILE: &str = "WCDN-Match: file";

/// Limits on blocks per file, lines per file and characters per line. Security policies can be long.
pub(super) const MAX_RULE_BLOCKS_PER_FILE: usize = 1_000;
const MAX_LINES: usize = 10_000;
const MAX_LINE_CHARS: usize = MAX_HEADER_BYTES_PER_PATH;
const MAX_PATH_CHARS: usize = 2_000;

/// Maximum size in bytes of a block, and of all blocks for one path. Many clients reject larger response headers.
const MAX_HEADER_BYTES_PER_PATH: usize = 16 << 10;

/// Number of `Basic-Auth` blocks that are compared with every file of a deploy. It bounds the CPU time.
const MAX_CHECKED_PASSWORD_BLOCKS: usize = 20;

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
pub const REMOVABLE_HEADERS: [HeaderName; 5] = [
    ACCESS_CONTROL_ALLOW_ORIGIN,
    ACCESS_CONTROL_ALLOW_CREDENTIALS,
    ACCESS_CONTROL_EXPOSE_HEADERS,
    HeaderName::from_static("cross-origin-resource-policy"),
    X_CONTENT_TYPE_OPTIONS,
];

impl HeaderRules {
    /// Parses a file, and lists the lines that it ignores.
    pub(super) fn parse(file: &[u8], host: HostKind) -> (Self, Vec<Ignored>) {
        let (mut headers, mut ignored) = (Self::default(), Vec::new());
        // Headers after an ignored path line must not join the block before it.
        let mut path_error = Some(Reason::NoPath);
        let mut path_line: &[u8] = b"";
        let mut pairs = HashSet::new();
        for (number, line) in numbered_lines(file) {
            let is_path = is_path_pattern_line(line);
            if is_path {
                path_line = line;
            }
            // The limits on lines and bytes do not apply, because they must never drop a password.
            if passwords::is_rule(line) {
                let result = match host {
                    HostKind::Own => headers.add_passwords(line, path_error.is_none(), &mut pairs),
                    HostKind::Shared => {
                        if is_path || path_error.is_some() {
                            headers.lock_ignored_path(path_line);
                        } else {
                            headers.lock_open_block();
                        }
                        Err(Reason::AccessRule("Basic-Auth"))
                    }
                };
                ignored.extend(result.err().map(|reason| Ignored { line: Some(number), reason }));
                if is_path {
                    path_error = Some(Reason::IgnoredPath);
                }
                continue;
            }
            let text = check_count_below_limit(headers.lines, MAX_LINES, "lines");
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
        let has_file_blocks = headers.blocks.iter().any(|(_, block)| block.matches_file);
        (Self { has_encodings, has_file_blocks, ..headers }, ignored)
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
        let has_host = pattern.origin.is_some();
        self.blocks.add(pattern, HeaderBlock { line, has_host, ..HeaderBlock::default() });
        Ok(())
    }

    /// Adds a `Basic-Auth` line to the open block. `seen` collects the different pairs of the file.
    fn add_passwords(
        &mut self,
        line: &[u8],
        has_path: bool,
        seen: &mut HashSet<Pair>,
    ) -> Result<(), Reason> {
        let pairs = passwords::parse_rule(line)?;
        // A rule for one host would leave the same files open on the site's other host names.
        let block = self.blocks.last_mut().filter(|block| has_path && !block.has_host);
        let block = block.ok_or(Reason::PasswordWithoutPath)?;
        seen.extend(pairs.iter().cloned());
        if seen.len() > MAX_CREDENTIALS {
            return Err(Reason::TooManyPasswords);
        }
        for credential in pairs.into_iter().filter_map(Credential::from_hashed) {
            if !block.credentials.contains(&credential) {
                block.credentials.push(credential);
            }
            self.has_passwords = true;
        }
        Ok(())
    }

    fn lock_open_block(&mut self) {
        if let Some(block) = self.blocks.last_mut() {
            block.is_locked = true;
            self.locks = self.locks.max(Locks::Blocks);
        }
    }

    /// Locks every path that an ignored path line may have meant, so that the rest of the vault stays readable.
    fn lock_ignored_path(&mut self, line: &[u8]) {
        match intended_paths(line).filter(|_| self.blocks.len() < MAX_RULE_BLOCKS_PER_FILE) {
            Some(pattern) => {
                self.blocks.add(pattern, HeaderBlock::default());
                self.lock_open_block();
            }
            None => self.locks = Locks::All,
        }
    }

    /// Returns whether a path is locked, or is a name or a compressed copy of a page that is.
    pub(super) fn is_locked(&self, path: &str) -> bool {
        if self.locks != Locks::Blocks {
            return self.locks == Locks::All;
        }
        let original = [".br", ".gz", ".zst"].into_iter().find_map(|it| path.strip_suffix(it));
        with_clean_urls(path)
            .chain(original.into_iter().flat_map(with_clean_urls))
            .any(|path| self.blocks.matching(path.into()).any(|(_, block)| block.is_locked))
    }

    /// Returns the credentials for a path, or for the clean URL of the page that it names.
    pub(super) fn credentials(&self, url: RequestUrl<'_>) -> Option<&[Credential]> {
        if !self.has_passwords {
            return None;
        }
        with_clean_urls(url.path)
            .flat_map(|path| self.blocks.matching(RequestUrl { path, ..url }))
            .filter(|(_, block)| !block.credentials.is_empty())
            .max_by_key(|(_, block)| block.line)
            .map(|(_, block)| block.credentials.as_slice())
    }

    pub(super) fn unmatched_password_paths(&self, files: &[&str]) -> Vec<String> {
        let paths = || files.iter().copied().flat_map(with_clean_urls);
        self.blocks
            .iter()
            .filter(|(_, block)| !block.credentials.is_empty())
            .take(MAX_CHECKED_PASSWORD_BLOCKS)
            .filter(|(pattern, _)| !paths().any(|path| pattern.matches(path)))
            .map(|(pattern, _)| format!("/{}", excerpt(&pattern.example_path())))
            .collect()
    }

    /// Lists the blocks that exceed the size limit together with earlier blocks for the same path.
    pub(super) fn oversized_blocks(&self) -> impl Iterator<Item = Ignored> {
        let oversized = self.blocks.iter().filter(|(pattern, block)| {
            let path = pattern.example_path();
            let preceding =
                self.blocks.matching((&path).into()).take_while(|(_, it)| it.line <= block.line);
            let combined = preceding.filter(|(_, it)| !it.matches_file || it.line == block.line);
            combined.map(|(_, it)| it.bytes).sum::<usize>() > MAX_HEADER_BYTES_PER_PATH
        });
        oversized.map(|(_, block)| Ignored { line: Some(block.line), reason: HEADERS_TOO_LARGE })
    }

    /// Returns the number of accepted lines.
    pub(super) fn len(&self) -> usize {
        self.lines
    }

    /// Returns how many more blocks with one header the file can have.
    pub(super) fn spare_blocks(&self) -> usize {
        let paths = MAX_RULE_BLOCKS_PER_FILE.saturating_sub(self.blocks.len());
        paths.min(MAX_LINES.saturating_sub(self.lines) / 2)
    }

    /// Returns a test for the paths at which a block sets or removes a single-value header, on any host.
    pub(super) fn header_matcher(&self, name: &HeaderName) -> impl Fn(&str) -> bool + use<'_> {
        let blocks = self.blocks.iter().filter(|(_, block)| block.replaced.contains(name));
        let patterns: Vec<&PathPattern> = blocks.map(|(pattern, _)| pattern).collect();
        move |path: &str| patterns.iter().any(|pattern| pattern.matches(path))
    }

    /// Returns the blocks for a URL that serves the file `name`. The block for the file comes last.
    fn matching(&self, url: RequestUrl<'_>, name: &str) -> impl Iterator<Item = &HeaderBlock> {
        let for_file = if self.has_file_blocks { self.file_block(url, name) } else { None };
        let for_path = self.blocks.matching(url).map(|(_, block)| block);
        for_path.filter(|block| !block.matches_file).chain(for_file)
    }

    fn file_block(&self, url: RequestUrl<'_>, name: &str) -> Option<&HeaderBlock> {
        let is_folder = name.is_empty() || name.ends_with('/');
        let name = format!("{name}{}", if is_folder { "index.html" } else { "" });
        let blocks = self.blocks.matching(RequestUrl { path: &name, ..url });
        blocks.map(|(_, block)| block).filter(|block| block.matches_file).last()
    }

    pub(super) fn for_path(&self, url: RequestUrl<'_>) -> HeaderMap {
        self.for_file(url, url.path)
    }

    /// Merges the headers of all blocks that match. The last block wins, except for multi-value headers.
    pub(super) fn for_file(&self, url: RequestUrl<'_>, name: &str) -> HeaderMap {
        let (mut headers, mut remaining_bytes) = (HeaderMap::new(), MAX_HEADER_BYTES_PER_PATH);
        for block in self.matching(url, name) {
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
        self.media_type_of_file(url, url.path)
    }

    pub(super) fn media_type_of_file(&self, url: RequestUrl<'_>, name: &str) -> Option<&MediaType> {
        self.matching(url, name).filter_map(|block| block.media.as_ref()).last()
    }
}

impl HeaderBlock {
    /// Adds a line of the form `Name: value` or `! Name`.
    fn add_line(&mut self, line: &str, host: HostKind) -> Result<(), Reason> {
        self.bytes = Some(self.bytes + line.len())
            .filter(|bytes| *bytes <= MAX_HEADER_BYTES_PER_PATH)
            .ok_or(HEADERS_TOO_LARGE)?;
        if line.eq_ignore_ascii_case(MATCH_FILE) {
            self.matches_file = true;
            return Ok(());
        }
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

/// Returns a path, and the clean URLs of the page that it names.
fn with_clean_urls(path: &str) -> impl Iterator<Item = &str> {
    let page = path.strip_suffix(".html");
    let folder = page.unwrap_or(path).strip_suffix("index");
    let folder = folder.filter(|it| it.is_empty() || it.ends_with('/'));
    [Some(path), page, folder].into_iter().flatten()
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

/// Returns a pattern for all paths that a path line may have meant, on any host. A comment or a `Basic-Auth` rule may follow the path.
fn intended_paths(line: &[u8]) -> Option<PathPattern> {
    let line = normalize_blanks(str::from_utf8(line).ok()?);
    let mut words = line.split_whitespace();
    // Without a scheme or a leading slash, the first segment may be a host name.
    let source = words.next().filter(|it| it.starts_with('/') || it.contains("://"))?;
    // Any other word may be a second path, or the rest of the first.
    if words.next().is_some_and(|it| !it.starts_with('#') && !passwords::is_rule(it.as_bytes())) {
        return None;
    }
    let mut pattern = PathPattern::parse(&covering_pattern(source))?;
    pattern.origin = None;
    Some(pattern)
}

#[cfg(test)]
mod tests;
