//! The trees of some rows or columns, and what they add to the trees of those that cross them.

use super::{
    CODE,
    cells::Cells,
    trees::{Node, Trees},
};
use crate::{lanes::Lanes, merkle::Digest};

/// Rows or columns of a step: a power of two, so that the nodes over them are whole subtrees.
pub(super) const PART: usize = 64;

/// Levels of a tree up to the nodes over a part.
pub(super) const PART_LEVEL: usize = PART.ilog2() as usize;

/// Squares of symbols that are hashed without a pause: some 50 microseconds, where symbols are short.
pub(super) const SQUARES: usize = 8;

/// What became of the rows or columns of a step.
#[derive(Debug)]
pub(super) struct Part<L: Lanes> {
    /// Their own.
    pub(super) roots: Vec<Digest>,
    /// The nodes over them in those that cross them, which stand in lanes.
    pub(super) across: Vec<Node<L>>,
}

/// Trees of those that cross a part, which get as many leaves at a time as there are lanes.
///
/// Like a binary counter: a level holds one finished subtree or none, and two of them make one of the
/// next level.
pub(super) struct Growing<'a, L: Lanes> {
    trees: &'a Trees<L>,
    /// The first line that is hashed here; a multiple of [`PART`].
    from: usize,
    levels: Vec<Vec<Node<L>>>,
    /// How often leaves came.
    count: usize,
    roots: Vec<Digest>,
}

impl<'a, L: Lanes> Growing<'a, L> {
    /// Levels within a square.
    const BASE: usize = L::N.ilog2() as usize;

    /// For the lines from `from` on: those before are hashed by somebody else.
    pub(super) fn new(trees: &'a Trees<L>, from: usize) -> Self {
        let level = vec![trees.zero(0); (CODE - from) / L::N];
        let levels = vec![level; PART_LEVEL - Self::BASE + 1];
        Self { trees, from, levels, count: 0, roots: Vec::with_capacity(PART) }
    }

    /// Adds the rows or columns that are in the cells from a lane on; zeros, if there are none. `before` are their nodes
    /// over the lines that are not hashed here, one for each part.
    pub(super) fn push(
        &mut self,
        symbols: Option<(&Cells, usize)>,
        mut before: Vec<Node<L>>,
        pause: &mut dyn FnMut(),
    ) {
        let Self { trees, levels, from, .. } = self;
        let finished = self.count.trailing_ones() as usize;
        let mut nodes = vec![trees.zero(Self::BASE); (CODE - *from) / L::N];
        for (at, own) in nodes.iter_mut().enumerate() {
            if at % SQUARES == 0 {
                pause();
            }
            let mut across = *own;
            if let Some((cells, lane)) = symbols {
                let tile = trees.tile(cells, *from + at * L::N, lane);
                (*own, across) = (tile.columns, tile.rows);
            }
            for (level, left) in levels.iter().enumerate().take(finished) {
                across = trees.over(Self::BASE + level, &left[at], &across);
            }
            levels[finished][at] = across;
        }
        self.count += 1;
        before.extend_from_slice(trees.climb(Self::BASE..PART_LEVEL, &mut nodes));
        self.roots.extend(trees.digests(trees.root(PART_LEVEL, &mut before)));
    }

    /// With the nodes over all that came, as far up as over a whole part.
    pub(super) fn end(mut self) -> Part<L> {
        let top = PART_LEVEL - Self::BASE;
        if self.count >> top == 1 {
            let across = self.levels.swap_remove(top);
            return Part { across, roots: self.roots };
        }
        let across = (0..(CODE - self.from) / L::N).map(|at| {
            let mut above: Option<Node<L>> = None;
            for (level, nodes) in self.levels.iter().enumerate().take(top) {
                let (is_there, up) = (self.count >> level & 1 == 1, Self::BASE + level);
                above = match (is_there, above) {
                    (true, Some(right)) => Some(self.trees.over(up, &nodes[at], &right)),
                    (true, None) => Some(self.trees.over_one(up, &nodes[at])),
                    (false, Some(alone)) => Some(self.trees.over_one(up, &alone)),
                    (false, None) => None,
                };
            }
            above.expect("a part has rows or columns")
        });
        Part { across: across.collect(), roots: self.roots }
    }
}
