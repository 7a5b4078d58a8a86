//! Lists of what is not to be served, and of ids for any other purpose: plain ones, what spreadsheets save, and
//! compact denylists (IPIP-383).
//!
//! A plain list has ids, one a line or several; a line that begins with `#` is a remark, and what follows an id is
//! said of it. In a table that is what the other cells say, or the one whose column is called `reason` or `note`
//! in a line above, where there is one. A compact denylist, as IPFS gateways share them, may begin with a header
//! in YAML that a line `---` ends. The last line on an id counts:
//!
//! ```text
//! 24OevQf1VepPcILcCHHXryBGpV_tSvtcVxd0EIgxNHU court order 2026/117
//! 24OevQf1VepPcILcCHHXryBGpV_tSvtcVxd0EIgxNHU;"court order; 2026/117"
//! /walrus/24OevQf1VepPcILcCHHXryBGpV_tSvtcVxd0EIgxNHU
//! https://any.host/cdn/24OevQf1VepPcILcCHHXryBGpV_tSvtcVxd0EIgxNHU?download
//! /v1/blobs/by-quilt-patch-id/6XUOE-Q5-nAXHRifN6n9nomVDtHZQbGuAkW3PjlBuKoBAQDQAA
//! !/walrus/24OevQf1VepPcILcCHHXryBGpV_tSvtcVxd0EIgxNHU
//! /ipfs/bafybeihvvulpp4evxj7x7armbqcyg6uezzuig6jp3lktpbovlqfkuqeuoq
//! /ipfs/bafybeihvvulpp4evxj7x7armbqcyg6uezzuig6jp3lktpbovlqfkuqeuoq/a/path
//! //QmX9dhRcQcKUw3Ws8485T5a9dtjrSCQaUAHnG4iK9i4ceM
//! ```
//!
//! The last two cannot be withheld: only an edge knows where a path leads, and a hash does not tell what it is of. What names
//! something that no edge serves, or that nobody can tell, is counted; what names nothing is told with its line, and so is an id
//! where a reason should be.

mod columns;
mod line;
#[cfg(test)]
mod tests;

use std::{collections::BTreeMap, fmt};

use wcdn_ipfs::Cid;

pub use self::line::InvalidLine;
use self::{
    columns::ColumnLayout,
    line::{Item, Line},
};
use crate::{
    ContentId, MAX_BLOCKS, RemovalTarget, VaultUrl,
    content_ref::{self, ContentRef, UnsupportedRef},
    written::Utf8Transcoder,
};

/// Bytes of a line, as the format has it.
const MAX_LINE: usize = 2 << 20;

/// Bytes of a header, as the format has it.
const MAX_HEADER: usize = 1 << 20;

/// Bytes of a list: some times those of the largest that are shared.
const MAX_BYTES: usize = 256 << 20;

/// Damaged lines that are told; the others are counted.
const MAX_TOLD: usize = 100;

/// Characters of a damaged line that are told.
const MAX_SHOWN: usize = 80;

/// What a list names.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Denylist {
    /// Lines that were read.
    pub lines: u64,
    /// What is to be withheld of Walrus, and what is said of it: maybe nothing.
    pub blocks: BTreeMap<ContentId, String>,
    /// The same of IPFS.
    pub cids: BTreeMap<Cid, String>,
    /// Lines that are remarks, or of a header.
    pub remarks: u64,
    /// Lines that take an id out that a line before them may have named.
    pub allowed: u64,
    /// Lines that name what no edge serves.
    pub not_served: NotServed,
    /// Lines that make no sense.
    pub damaged: u64,
    /// The first of them.
    pub damaged_lines: Vec<DamagedLine>,
}

/// Lines that name what no edge serves, whether they deny or allow it.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct NotServed {
    /// `/ipfs/CID/PATH`, and CIDs by whose hash nothing can be checked.
    pub ipfs: u64,
    /// `/ipns/…`.
    pub ipns: u64,
    /// `//…`, a hash of a path of IPFS.
    pub hashed: u64,
}

/// A line that makes no sense.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DamagedLine {
    /// From 1.
    pub number: u64,
    /// How it begins.
    pub text: String,
    /// What is wrong with it, and the remedy.
    pub problem: InvalidLine,
}

/// A line with a named or signed URL.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ListedUrl {
    /// The line number, from 1.
    pub line: u64,
    /// The URL.
    pub url: VaultUrl,
    /// The reason on that line, or an empty string.
    pub reason: String,
}

/// A list that names more than can be withheld, or does not come to an end.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum DenylistTooLarge {
    /// Ids.
    #[error("the blocklist has more than {MAX_BLOCKS} IDs, which is the most that can be blocked")]
    Ids,
    /// Bytes.
    #[error("the list is larger than {} MiB; split it into smaller lists", MAX_BYTES >> 20)]
    Bytes,
}

/// Reads a list as its bytes come; holds what it names, and one line.
#[derive(Debug, Default)]
pub struct DenylistReader {
    list: Denylist,
    decoder: Utf8Transcoder,
    /// What a line above has called them.
    columns: Option<ColumnLayout>,
    /// The line that has begun.
    line: Vec<u8>,
    /// Whether that is longer than it may be: the rest of it is passed over.
    is_too_long: bool,
    /// Whether the line before ended with a return, which a line feed may follow.
    is_after_return: bool,
    /// Bytes so far.
    read: usize,
    header: Header,
    /// The named and signed URLs so far. `None` if the caller cannot resolve them.
    urls: Option<Vec<ListedUrl>>,
    /// Whether every URL with a host is collected.
    keeps_hosts: bool,
    /// The last line that allows an ID, if collected URLs precede it.
    allowed_at: BTreeMap<RemovalTarget, u64>,
}

/// Whether what was read may turn out to be a header.
#[derive(Debug, Default, PartialEq, Eq)]
enum Header {
    /// It may be.
    #[default]
    Possible,
    /// It may be, and says that the format is another one, in this line.
    Strange(DamagedLine),
    /// It has ended.
    Over,
}

impl DenylistReader {
    /// Creates a reader that collects named and signed URLs. The default reader reports them as damaged lines.
    pub fn with_urls() -> Self {
        Self { urls: Some(Vec::new()), ..Self::default() }
    }

    /// Creates a reader that also collects every URL with a host, even if its path has an ID.
    pub fn with_hosts() -> Self {
        Self { keeps_hosts: true, ..Self::with_urls() }
    }

    /// Reads on.
    ///
    /// # Errors
    /// [`DenylistTooLarge`]; then there is no point in reading further.
    pub fn push(&mut self, bytes: &[u8]) -> Result<(), DenylistTooLarge> {
        let mut decoder = std::mem::take(&mut self.decoder);
        let pushed = self.split(&decoder.push(bytes));
        self.decoder = decoder;
        pushed
    }

    /// What the list names, now that all of it was read.
    ///
    /// # Errors
    /// As of [`Self::push`].
    pub fn end(self) -> Result<Denylist, DenylistTooLarge> {
        self.end_with_urls().map(|(list, _)| list)
    }

    /// Returns the list, and the URLs that a reader created by [`Self::with_urls`] collected.
    ///
    /// # Errors
    /// Same as [`Self::push`].
    pub fn end_with_urls(mut self) -> Result<(Denylist, Vec<ListedUrl>), DenylistTooLarge> {
        let rest = self.decoder.flush_remaining();
        self.split(&rest)?;
        if !self.line.is_empty() || self.is_too_long {
            self.end_line()?;
        }
        let mut urls = self.urls.unwrap_or_default();
        urls.retain(|listed| {
            let id = RemovalTarget::named(listed.url.expose()).ok();
            id.and_then(|id| self.allowed_at.get(&id)).is_none_or(|line| *line < listed.line)
        });
        Ok((self.list, urls))
    }

    fn names_nothing(&self) -> bool {
        self.list.names_nothing() && self.urls.as_ref().is_none_or(Vec::is_empty)
    }

    fn split(&mut self, mut text: &[u8]) -> Result<(), DenylistTooLarge> {
        while let Some(end) = text.iter().position(|byte| matches!(byte, b'\n' | b'\r')) {
            let (line, rest) = text.split_at(end);
            let is_return = rest.first() == Some(&b'\r');
            text = rest.get(1..).unwrap_or_default();
            self.extend(line, 1)?;
            // The second half of a line end.
            if !(line.is_empty() && !is_return && self.is_after_return) {
                self.end_line()?;
            }
            self.is_after_return = is_return;
        }
        self.is_after_return &= text.is_empty();
        self.extend(text, 0)
    }

    fn extend(&mut self, bytes: &[u8], end: usize) -> Result<(), DenylistTooLarge> {
        self.read = self.read.saturating_add(bytes.len() + end);
        if self.read > MAX_BYTES {
            return Err(DenylistTooLarge::Bytes);
        }
        if self.line.len() + bytes.len() > MAX_LINE {
            self.is_too_long = true;
        } else if !self.is_too_long {
            self.line.extend_from_slice(bytes);
        }
        Ok(())
    }

    fn end_line(&mut self) -> Result<(), DenylistTooLarge> {
        self.list.lines += 1;
        let mut line = std::mem::take(&mut self.line);
        let text = match std::str::from_utf8(&line) {
            _ if std::mem::take(&mut self.is_too_long) => Err(InvalidLine::TooLong),
            Ok(text) => Ok(text),
            Err(_) => Err(InvalidLine::NotUtf8),
        };
        match text {
            Ok(text) => self.take(text)?,
            Err(problem) => drop(self.list.damage(&String::from_utf8_lossy(&line), problem)),
        }
        line.clear();
        self.line = line;
        Ok(())
    }

    fn take(&mut self, text: &str) -> Result<(), DenylistTooLarge> {
        let is_above = self.names_nothing();
        match line::parse(text, self.columns.as_ref(), is_above, self.keeps_hosts) {
            Ok(Line::Nothing) => {}
            Ok(Line::Remark) => self.list.remarks += 1,
            Ok(Line::Mark) => self.end_header(),
            Ok(Line::Columns(columns)) => self.begin_table(columns),
            Ok(Line::Items(items)) => {
                for item in items {
                    match (item, &mut self.urls) {
                        (Item::DenyUrl(url, reason), Some(urls)) if urls.len() < MAX_BLOCKS => {
                            urls.push(ListedUrl { line: self.list.lines, url, reason });
                        }
                        (Item::DenyUrl(..), Some(_)) => return Err(DenylistTooLarge::Ids),
                        (Item::Allow(id), Some(urls)) if !urls.is_empty() => {
                            self.allowed_at.insert(id.clone(), self.list.lines);
                            self.list.say(Item::Allow(id), text)?;
                        }
                        (item, _) => self.list.say(item, text)?,
                    }
                }
            }
            Err(problem) => {
                let damaged = self.list.damage(text, problem);
                if line::names_another_version(text) && self.header == Header::Possible {
                    let problem = InvalidLine::Version;
                    self.header = Header::Strange(DamagedLine { problem, ..damaged });
                }
            }
        }
        Ok(())
    }

    /// What stands above is a title, unless somebody meant to name something there.
    fn begin_table(&mut self, columns: ColumnLayout) {
        let names_nothing = |line: &DamagedLine| RemovalTarget::within(&line.text).next().is_none();
        if self.names_nothing() && self.list.damaged_lines.iter().all(names_nothing) {
            self.list.begin_anew([]);
            // Columns without rows are what a failed export leaves.
            self.list.remarks = 0;
        }
        self.columns = Some(columns).filter(ColumnLayout::is_table);
    }

    /// Nothing above it is of the list, unless it names something: that is not thrown away.
    fn end_header(&mut self) {
        let is_header = self.names_nothing() && self.read <= MAX_HEADER;
        match std::mem::replace(&mut self.header, Header::Over) {
            Header::Possible if is_header => self.list.begin_anew([]),
            Header::Strange(line) if is_header => self.list.begin_anew([line]),
            _ => drop(self.list.damage("---", InvalidLine::Mark)),
        }
        self.columns = self.columns.take().filter(|_| !is_header);
    }
}

impl Denylist {
    /// One line that names this and says that, as it is read.
    pub fn line(content: impl Into<RemovalTarget>, reason: &str) -> impl fmt::Display {
        let name = match content.into() {
            RemovalTarget::Walrus(id) => format!("/walrus/{id}"),
            RemovalTarget::Ipfs(cid) => format!("/ipfs/{cid}"),
        };
        fmt::from_fn(move |f| match reason.is_empty() {
            true => f.write_str(&name),
            false if columns::needs_quotes(reason) => {
                write!(f, "{name},{}", columns::quote_cell(reason))
            }
            false => write!(f, "{name} {reason}"),
        })
    }

    /// All that is to be withheld, and what is said of it.
    pub fn denied(&self) -> impl Iterator<Item = (RemovalTarget, &str)> {
        let blocks = self.blocks.iter().map(|(id, reason)| (RemovalTarget::Walrus(*id), &**reason));
        blocks.chain(
            self.cids.iter().map(|(cid, reason)| (RemovalTarget::Ipfs(cid.clone()), &**reason)),
        )
    }

    /// How much that is.
    pub fn denies(&self) -> usize {
        self.blocks.len() + self.cids.len()
    }

    fn say(&mut self, item: Item, text: &str) -> Result<(), DenylistTooLarge> {
        match item {
            Item::Deny(content, reason) => {
                match content {
                    RemovalTarget::Walrus(id) => self.blocks.insert(id, reason),
                    RemovalTarget::Ipfs(cid) => self.cids.insert(cid, reason),
                };
                if self.denies() > MAX_BLOCKS {
                    return Err(DenylistTooLarge::Ids);
                }
            }
            Item::Allow(content) => {
                self.allowed += 1;
                match content {
                    RemovalTarget::Walrus(id) => self.blocks.remove(&id),
                    RemovalTarget::Ipfs(cid) => self.cids.remove(&cid),
                };
            }
            Item::DenyUrl(..) => drop(self.damage(text, InvalidLine::VaultName)),
            Item::NotServed(kind) => self.not_served.add(kind),
        }
        Ok(())
    }

    fn damage(&mut self, text: &str, problem: InvalidLine) -> DamagedLine {
        let text = VaultUrl::redact(text.trim()).chars().take(MAX_SHOWN).collect();
        let line = DamagedLine { number: self.lines, text, problem };
        self.damaged += 1;
        if self.damaged_lines.len() < MAX_TOLD {
            self.damaged_lines.push(line.clone());
        }
        line
    }

    /// Whether nobody meant this to be a list: it is blank, or all that it names is damaged. One that has remarks
    /// alone is a list of nothing.
    pub fn is_none(&self) -> bool {
        self.names_nothing() && (self.damaged > 0 || self.remarks == 0)
    }

    fn names_nothing(&self) -> bool {
        self.denies() == 0 && self.allowed == 0 && self.not_served == NotServed::default()
    }

    fn begin_anew<const N: usize>(&mut self, damaged_lines: [DamagedLine; N]) {
        let lines = self.lines;
        let (damaged, damaged_lines) = (N as u64, damaged_lines.into());
        *self = Self { lines, remarks: lines, damaged, damaged_lines, ..Self::default() };
    }
}

impl NotServed {
    fn add(&mut self, kind: UnsupportedRef) {
        *match kind {
            UnsupportedRef::IpfsPath | UnsupportedRef::Cid(_) => &mut self.ipfs,
            UnsupportedRef::Ipns => &mut self.ipns,
            UnsupportedRef::Hashed => &mut self.hashed,
        } += 1;
    }

    /// Counts a URL if its path names content that no edge serves, and returns whether it does.
    pub fn add_url(&mut self, url: &VaultUrl) -> bool {
        let Ok(ContentRef::Unsupported(kind)) = content_ref::parse_ref(url.expose()) else {
            return false;
        };
        self.add(kind);
        true
    }

    /// All of them.
    pub fn count(&self) -> u64 {
        self.ipfs + self.ipns + self.hashed
    }
}
