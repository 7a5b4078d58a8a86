//! Builds the Merkle trees of a batch of rows or columns, and their subtrees in the trees of the crossing lines.

use super::{
    CODE,
    cells::Cells,
    trees::{Node, Trees},
};
use crate::{lanes::Lanes, merkle::Digest};

/// Number of rows or columns per step. A power of two, so that each step forms complete subtrees.
pub(super) const SLIVERS_PER_PART: usize = 64;

/// Height of the subtree that covers one part.
pub(super) const PART_TREE_HEIGHT: usize = SLIVERS_PER_PART.ilog2() as usize;

/// Number of symbol tiles hashed between pauses: about 50 microseconds for short symbols.
pub(super) const SYMBOL_TILES_PER_YIELD: usize = 8;

/// The hashes computed for the rows or columns of one step.
#[derive(Debug)]
pub(super) struct SliverBatchHashes<L: Lanes> {
    /// Merkle roots of the step's own lines.
    pub(super) roots: Vec<Digest>,
    /// Roots of the subtrees that cover this step in the crossing lines, packed in SIMD lanes.
    pub(super) across: Vec<Node<L>>,
}

/// An incremental builder for the trees of the lines that cross a part. Each push adds one leaf per SIMD lane.
///
/// It works like a binary counter: each level holds at most one finished subtree, and two merge into the next level.
pub(super) struct CrossTreeBuilder<'a, L: Lanes> {
    trees: &'a Trees<L>,
    /// The first line that is hashed here; a multiple of [`SLIVERS_PER_PART`].
    from: usize,
    levels: Vec<Vec<Node<L>>>,
    /// Number of pushes so far.
    count: usize,
    roots: Vec<Digest>,
}

impl<'a, L: Lanes> CrossTreeBuilder<'a, L> {
    /// Number of tree levels within a tile.
    const LEVELS_PER_TILE: usize = L::N.ilog2() as usize;

    /// Creates a builder for the lines starting at `from`. Earlier lines are hashed elsewhere.
    pub(super) fn new(trees: &'a Trees<L>, from: usize) -> Self {
        let level = vec![trees.zero(0); (CODE - from) / L::N];
        let levels = vec![level; PART_TREE_HEIGHT - Self::LEVELS_PER_TILE + 1];
        Self { trees, from, levels, count: 0, roots: Vec::with_capacity(SLIVERS_PER_PART) }
    }

    /// Adds the rows or columns in the cells, starting at a lane, or zeros if `symbols` is `None`. `before` holds their
    /// subtree roots for the lines that are hashed elsewhere, one per part.
    pub(super) fn push(
        &mut self,
        symbols: Option<(&Cells, usize)>,
        mut before: Vec<Node<L>>,
        pause: &mut dyn FnMut(),
    ) {
        let Self { trees, levels, from, .. } = self;
        let finished = self.count.trailing_ones() as usize;
        let mut nodes = vec![trees.zero(Self::LEVELS_PER_TILE); (CODE - *from) / L::N];
        for (at, own) in nodes.iter_mut().enumerate() {
            if at % SYMBOL_TILES_PER_YIELD == 0 {
                pause();
            }
            let mut across = *own;
            if let Some((cells, lane)) = symbols {
                let tile = trees.tile(cells, *from + at * L::N, lane);
                (*own, across) = (tile.columns, tile.rows);
            }
            for (level, left) in levels.iter().enumerate().take(finished) {
                across = trees.over(Self::LEVELS_PER_TILE + level, &left[at], &across);
            }
            levels[finished][at] = across;
        }
        self.count += 1;
        before.extend_from_slice(trees.climb(Self::LEVELS_PER_TILE..PART_TREE_HEIGHT, &mut nodes));
        self.roots.extend(trees.digests(trees.root(PART_TREE_HEIGHT, &mut before)));
    }

    /// Completes the subtrees up to the height of a whole part.
    pub(super) fn complete_subtrees(mut self) -> SliverBatchHashes<L> {
        let top = PART_TREE_HEIGHT - Self::LEVELS_PER_TILE;
        if self.count >> top == 1 {
            let across = self.levels.swap_remove(top);
            return SliverBatchHashes { across, roots: self.roots };
        }
        let across = (0..(CODE - self.from) / L::N).map(|at| {
            let mut parent: Option<Node<L>> = None;
            for (level, nodes) in self.levels.iter().enumerate().take(top) {
                let (has_subtree, height) =
                    (self.count >> level & 1 == 1, Self::LEVELS_PER_TILE + level);
                parent = match (has_subtree, parent) {
                    (true, Some(right)) => Some(self.trees.over(height, &nodes[at], &right)),
                    (true, None) => Some(self.trees.over_one(height, &nodes[at])),
                    (false, Some(child)) => Some(self.trees.over_one(height, &child)),
                    (false, None) => None,
                };
            }
            parent.expect("a part has rows or columns")
        });
        SliverBatchHashes { across: across.collect(), roots: self.roots }
    }
}
