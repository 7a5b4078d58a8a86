//! Block graph traversal: resolves a path, then descends depth-first.
//!
//! Blocks are looked up as they are sent, because a few blocks can describe a file that is larger than memory.

use std::{collections::HashMap, ops::Range, sync::Arc};

use bytes::Bytes;
use wcdn_ipfs::Cid;

use super::{
    blocks::BlockStore,
    node::{Link, Node, NodeKind},
    request::DagScope,
};

/// One gateway's view of the block store.
#[derive(Debug, Clone)]
pub(super) struct GatewayBlockStoreView {
    pub(super) blocks: Arc<BlockStore>,
    /// A block to treat as missing.
    pub(super) missing: Option<Cid>,
}

/// A resolved path.
#[derive(Debug)]
pub(super) struct ResolvedPath {
    /// The root, then the target of each path segment. The last one is `target`.
    pub(super) roots: Vec<Cid>,
    /// All blocks traversed before `target`.
    traversed: Vec<Cid>,
    pub(super) target: Cid,
}

/// An iterator over the blocks of an archive.
#[derive(Debug)]
pub(super) struct DagWalk {
    view: GatewayBlockStoreView,
    /// Stack of blocks still to visit.
    stack: Vec<PendingBlock>,
    /// Blocks already sent, and whether their descendants were included. `None` if duplicates are sent.
    sent: Option<HashMap<Cid, bool>>,
}

#[derive(Debug)]
struct PendingBlock {
    cid: Cid,
    descendants: DescendantSelection,
}

/// Which descendants of a block to send.
#[derive(Debug, Clone, PartialEq, Eq)]
enum DescendantSelection {
    Nothing,
    /// The blocks of the same file or folder.
    Entity,
    /// The blocks that hold this byte range of the file.
    Bytes(Range<u64>),
    All,
}

impl GatewayBlockStoreView {
    pub(super) fn get(&self, cid: &Cid) -> Option<Bytes> {
        if self.missing.as_ref() == Some(cid) { None } else { self.blocks.get(cid) }
    }

    fn node(&self, cid: &Cid) -> Option<Node> {
        Some(Node::from_block(cid, &self.get(cid)?))
    }

    /// Returns the size of a file in bytes.
    pub(super) fn file_size(&self, cid: &Cid) -> Option<u64> {
        Some(self.node(cid)?.size())
    }

    /// Resolves a path from `root`. Returns `None` if a name or a block is missing.
    pub(super) fn resolve_path(&self, root: Cid, path: &[&str]) -> Option<ResolvedPath> {
        self.get(&root)?;
        let mut resolved =
            ResolvedPath { roots: vec![root.clone()], traversed: Vec::new(), target: root };
        for name in path {
            let mut chain = self.path_to_entry(&resolved.target, name)?;
            resolved.target = chain.pop()?;
            resolved.traversed.extend(chain);
            resolved.roots.push(resolved.target.clone());
        }
        self.get(&resolved.target)?;
        Some(resolved)
    }

    /// Returns the blocks from a folder to its entry `name`, inclusive. Searches a sharded folder instead of hashing
    /// the name.
    fn path_to_entry(&self, folder: &Cid, name: &str) -> Option<Vec<Cid>> {
        let node = self.node(folder)?;
        let digits = match node.kind {
            NodeKind::Folder => 0,
            NodeKind::Shard { digits } => digits,
            NodeKind::File | NodeKind::Other => return None,
        };
        for Link { name: link, cid, .. } in node.links {
            match link.split_at_checked(digits) {
                Some((_, entry)) if entry == name => return Some(vec![folder.clone(), cid]),
                Some((_, "")) if digits > 0 => {
                    if let Some(mut chain) = self.path_to_entry(&cid, name) {
                        chain.insert(0, folder.clone());
                        return Some(chain);
                    }
                }
                _ => {}
            }
        }
        None
    }
}

impl DagWalk {
    /// Creates a traversal of the path's blocks, followed by the requested scope at its end.
    pub(super) fn new(
        view: GatewayBlockStoreView,
        resolved: ResolvedPath,
        scope: DagScope,
        bytes: Option<Range<u64>>,
        has_duplicates: bool,
    ) -> Self {
        let descendants = match (scope, bytes) {
            (DagScope::Block, _) => DescendantSelection::Nothing,
            (_, Some(bytes)) => DescendantSelection::Bytes(bytes),
            (DagScope::Entity, None) => DescendantSelection::Entity,
            (DagScope::All, None) => DescendantSelection::All,
        };
        let traversed = resolved
            .traversed
            .into_iter()
            .map(|cid| PendingBlock { cid, descendants: DescendantSelection::Nothing });
        let mut stack: Vec<_> =
            traversed.chain([PendingBlock { cid: resolved.target, descendants }]).collect();
        stack.reverse();
        Self { view, stack, sent: (!has_duplicates).then(HashMap::new) }
    }

    /// Marks a block as sent. Returns whether it had been sent before, and whether its descendants had.
    fn mark_sent(&mut self, PendingBlock { cid, descendants }: &PendingBlock) -> (bool, bool) {
        let Some(sent) = &mut self.sent else { return (false, false) };
        let is_all = matches!(descendants, DescendantSelection::Entity | DescendantSelection::All);
        let before = sent.get(cid).copied();
        sent.insert(cid.clone(), is_all || before == Some(true));
        (before.is_some(), before == Some(true))
    }
}

impl Iterator for DagWalk {
    type Item = (Cid, Bytes);

    /// Returns the next block. A missing block ends the archive without an error.
    fn next(&mut self) -> Option<Self::Item> {
        loop {
            let step = self.stack.pop()?;
            let (was_sent, was_all) = self.mark_sent(&step);
            if was_all {
                continue;
            }
            let Some(block) = self.view.get(&step.cid) else {
                self.stack.clear();
                return None;
            };
            let PendingBlock { cid, descendants } = step;
            let steps = select_children(Node::from_block(&cid, &block), &descendants);
            self.stack.extend(steps.into_iter().rev());
            // Blocks inlined in their CID are omitted from archives.
            if !was_sent && cid.inline().is_none() {
                return Some((cid, block));
            }
        }
    }
}

/// Selects the children of a node to send.
fn select_children(node: Node, descendants: &DescendantSelection) -> Vec<PendingBlock> {
    let (kind, mut offset) = (node.kind, node.inline_len);
    let step = |link: Link| {
        let begin = offset;
        offset = offset.saturating_add(link.bytes);
        let descendants = match (descendants, kind) {
            (DescendantSelection::Nothing, _) => return None,
            (DescendantSelection::All, _) => DescendantSelection::All,
            (
                DescendantSelection::Entity | DescendantSelection::Bytes(_),
                NodeKind::Folder | NodeKind::Other,
            ) => {
                return None;
            }
            (
                DescendantSelection::Entity | DescendantSelection::Bytes(_),
                NodeKind::Shard { digits },
            ) => {
                // Longer names belong to entries rather than child shards.
                return (link.name.len() == digits).then_some(PendingBlock {
                    cid: link.cid,
                    descendants: DescendantSelection::Entity,
                });
            }
            (DescendantSelection::Entity, NodeKind::File) => DescendantSelection::Entity,
            (DescendantSelection::Bytes(range), NodeKind::File) => {
                let part = range.start.max(begin)..range.end.min(offset);
                if part.is_empty() {
                    return None;
                }
                match part == (begin..offset) {
                    true => DescendantSelection::Entity,
                    false => DescendantSelection::Bytes(part.start - begin..part.end - begin),
                }
            }
        };
        Some(PendingBlock { cid: link.cid, descendants })
    };
    node.links.into_iter().filter_map(step).collect()
}
