//! Block graph traversal: resolves a path, then descends depth-first.
//!
//! Blocks are looked up as they are sent, because a few blocks can describe a file that is larger than memory.

use std::{collections::HashMap, ops::Range, sync::Arc};

use bytes::Bytes;
use wcdn_ipfs::Cid;

use super::{
    blocks::Blocks,
    node::{Kind, Link, Node},
    request::Scope,
};

/// One gateway's view of the block store.
#[derive(Debug, Clone)]
pub(super) struct BlockView {
    pub(super) blocks: Arc<Blocks>,
    /// A block to treat as missing.
    pub(super) lacks: Option<Cid>,
}

/// A resolved path.
#[derive(Debug)]
pub(super) struct ResolvedPath {
    /// The root, then the target of each path segment. The last one is `end`.
    pub(super) roots: Vec<Cid>,
    /// All blocks traversed before `end`.
    passed: Vec<Cid>,
    pub(super) end: Cid,
}

/// An iterator over the blocks of an archive.
#[derive(Debug)]
pub(super) struct Walk {
    known: BlockView,
    /// Stack of blocks still to visit.
    left: Vec<Step>,
    /// Blocks already sent, and whether their descendants were included. `None` if duplicates are sent.
    sent: Option<HashMap<Cid, bool>>,
}

#[derive(Debug)]
struct Step {
    cid: Cid,
    below: Descendants,
}

/// Which descendants of a block to send.
#[derive(Debug, Clone, PartialEq, Eq)]
enum Descendants {
    Nothing,
    /// The blocks of the same file or folder.
    Entity,
    /// The blocks that hold this byte range of the file.
    Bytes(Range<u64>),
    All,
}

impl BlockView {
    pub(super) fn get(&self, cid: &Cid) -> Option<Bytes> {
        if self.lacks.as_ref() == Some(cid) { None } else { self.blocks.get(cid) }
    }

    fn node(&self, cid: &Cid) -> Option<Node> {
        Some(Node::read(cid, &self.get(cid)?))
    }

    /// Returns the size of a file in bytes.
    pub(super) fn size(&self, cid: &Cid) -> Option<u64> {
        Some(self.node(cid)?.size())
    }

    /// Resolves a path from `root`. Returns `None` if a name or a block is missing.
    pub(super) fn find(&self, root: Cid, path: &[&str]) -> Option<ResolvedPath> {
        self.get(&root)?;
        let mut found = ResolvedPath { roots: vec![root.clone()], passed: Vec::new(), end: root };
        for name in path {
            let mut way = self.path_to_entry(&found.end, name)?;
            found.end = way.pop()?;
            found.passed.extend(way);
            found.roots.push(found.end.clone());
        }
        self.get(&found.end)?;
        Some(found)
    }

    /// Returns the blocks from a folder to its entry `name`, inclusive. Searches a sharded folder instead of hashing
    /// the name.
    fn path_to_entry(&self, folder: &Cid, name: &str) -> Option<Vec<Cid>> {
        let node = self.node(folder)?;
        let digits = match node.kind {
            Kind::Folder => 0,
            Kind::Shard { digits } => digits,
            Kind::File | Kind::Other => return None,
        };
        for Link { name: link, cid, .. } in node.links {
            match link.split_at_checked(digits) {
                Some((_, entry)) if entry == name => return Some(vec![folder.clone(), cid]),
                Some((_, "")) if digits > 0 => {
                    if let Some(mut way) = self.path_to_entry(&cid, name) {
                        way.insert(0, folder.clone());
                        return Some(way);
                    }
                }
                _ => {}
            }
        }
        None
    }
}

impl Walk {
    /// Creates a traversal of the path's blocks, followed by the requested scope at its end.
    pub(super) fn new(
        known: BlockView,
        found: ResolvedPath,
        scope: Scope,
        bytes: Option<Range<u64>>,
        sends_again: bool,
    ) -> Self {
        let below = match (scope, bytes) {
            (Scope::Block, _) => Descendants::Nothing,
            (_, Some(bytes)) => Descendants::Bytes(bytes),
            (Scope::Entity, None) => Descendants::Entity,
            (Scope::All, None) => Descendants::All,
        };
        let passed = found.passed.into_iter().map(|cid| Step { cid, below: Descendants::Nothing });
        let mut left: Vec<_> = passed.chain([Step { cid: found.end, below }]).collect();
        left.reverse();
        Self { known, left, sent: (!sends_again).then(HashMap::new) }
    }

    /// Marks a block as sent. Returns whether it had been sent before, and whether its descendants had.
    fn mark_sent(&mut self, Step { cid, below }: &Step) -> (bool, bool) {
        let Some(sent) = &mut self.sent else { return (false, false) };
        let is_all = matches!(below, Descendants::Entity | Descendants::All);
        let before = sent.get(cid).copied();
        sent.insert(cid.clone(), is_all || before == Some(true));
        (before.is_some(), before == Some(true))
    }
}

impl Iterator for Walk {
    type Item = (Cid, Bytes);

    /// Returns the next block. A missing block ends the archive without an error.
    fn next(&mut self) -> Option<Self::Item> {
        loop {
            let step = self.left.pop()?;
            let (was_sent, was_all) = self.mark_sent(&step);
            if was_all {
                continue;
            }
            let Some(block) = self.known.get(&step.cid) else {
                self.left.clear();
                return None;
            };
            let Step { cid, below } = step;
            let steps = steps(Node::read(&cid, &block), &below);
            self.left.extend(steps.into_iter().rev());
            // Blocks inlined in their CID are omitted from archives.
            if !was_sent && cid.inline().is_none() {
                return Some((cid, block));
            }
        }
    }
}

/// Selects the children of a node to send.
fn steps(node: Node, below: &Descendants) -> Vec<Step> {
    let (kind, mut at) = (node.kind, node.own);
    let step = |link: Link| {
        let begin = at;
        at = at.saturating_add(link.bytes);
        let below = match (below, kind) {
            (Descendants::Nothing, _) => return None,
            (Descendants::All, _) => Descendants::All,
            (Descendants::Entity | Descendants::Bytes(_), Kind::Folder | Kind::Other) => {
                return None;
            }
            (Descendants::Entity | Descendants::Bytes(_), Kind::Shard { digits }) => {
                // Longer names belong to entries rather than child shards.
                return (link.name.len() == digits)
                    .then_some(Step { cid: link.cid, below: Descendants::Entity });
            }
            (Descendants::Entity, Kind::File) => Descendants::Entity,
            (Descendants::Bytes(wanted), Kind::File) => {
                let part = wanted.start.max(begin)..wanted.end.min(at);
                if part.is_empty() {
                    return None;
                }
                match part == (begin..at) {
                    true => Descendants::Entity,
                    false => Descendants::Bytes(part.start - begin..part.end - begin),
                }
            }
        };
        Some(Step { cid: link.cid, below })
    };
    node.links.into_iter().filter_map(step).collect()
}
