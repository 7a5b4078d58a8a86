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
mod names;
mod reader;
#[cfg(test)]
mod tests;

use std::{collections::BTreeMap, fmt};

use wcdn_ipfs::Cid;

use self::line::Item;
pub use self::{line::InvalidLine, reader::DenylistReader};
use crate::{
    ContentId, MAX_BLOCKS, RemovalTarget, VaultUrl,
    content_ref::{self, ContentRef, UnsupportedRef},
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
