//! Merkle trees side by side, one in each lane, and what zeros give in them.

use std::{ops::Range, sync::OnceLock};

use super::{CODE, cells::Cells};
use crate::{
    lanes::{
        Kernel, Lanes, MOST,
        blake2b::{Digests, Inner, Inputs, SLACK},
    },
    merkle::Digest,
};

/// A node of the tree in each lane.
#[derive(Debug, Clone, Copy)]
pub(super) struct Node<L: Lanes> {
    digests: Digests<L>,
    /// Whether zeros are all that is below: then what it is, is known.
    is_zero: bool,
}

/// Levels of a tree over the symbols of a row or column.
const HEIGHT: usize = CODE.next_power_of_two().ilog2() as usize;

/// Makes nodes, for symbols of one size.
#[derive(Debug, Clone)]
pub(super) struct Trees<L: Lanes> {
    lanes: L,
    /// What zeros give, level by level.
    zeros: [Node<L>; HEIGHT + 1],
    /// Stands where a level has one node too few: the literal value, no hash of anything.
    empty: Node<L>,
    /// The hashes of all symbols of two bytes: there are few enough.
    table: Option<&'static Table>,
}

impl<L: Lanes> Trees<L> {
    pub(super) fn new(lanes: L, size: usize) -> Self {
        let nothing = [lanes.splat(0); 4];
        let zero = vec![0; (1 + size).next_multiple_of(8) + SLACK];
        let leaf = Inputs { bytes: &zero, stride: 0, length: 1 + size }.hash(lanes);
        let mut zeros = [Node { digests: leaf, is_zero: true }; HEIGHT + 1];
        for level in 1..=HEIGHT {
            let below = &zeros[level - 1].digests;
            zeros[level].digests = lanes.call(Inner { left: below, right: below });
        }
        let table = (size == 2).then(|| table(lanes));
        Self { lanes, zeros, empty: Node { digests: nothing, is_zero: false }, table }
    }

    /// The node over symbols that are all zero.
    pub(super) fn zero(&self, level: usize) -> Node<L> {
        self.zeros[level]
    }

    /// The digests in each lane.
    pub(super) fn digests(&self, node: Node<L>) -> impl Iterator<Item = Digest> + use<L> {
        let words = node.digests.map(|word| self.lanes.store(word));
        (0..L::N).map(move |lane| {
            let mut digest = [0; 32];
            let (to, _) = digest.as_chunks_mut::<8>();
            for (to, words) in to.iter_mut().zip(&words) {
                *to = words[lane].to_le_bytes();
            }
            digest
        })
    }

    /// The leaves in the cells of a line, from `lane` on.
    #[inline(always)]
    pub(super) fn leaf(&self, cells: &Cells, line: usize, lane: usize) -> Node<L> {
        if cells.are_zero(line, lane, L::N) {
            return self.zeros[0];
        }
        let inputs = cells.inputs(line, lane);
        let digests = match self.table {
            None => inputs.hash(self.lanes),
            Some(table) => self.looked_up(table, inputs.bytes),
        };
        Node { digests, is_zero: false }
    }

    /// Returns the leaves of all lines, from `lane` on.
    pub(super) fn leaves(&self, cells: &Cells, lane: usize) -> Vec<Node<L>> {
        self.lanes.call(Leaves { trees: self, cells, lane })
    }

    /// The hashes of symbols of two bytes.
    #[inline(always)]
    fn looked_up(&self, table: &Table, cells: &[u8]) -> Digests<L> {
        let mut words = [[0; MOST]; 4];
        let (cells, _) = cells.as_chunks::<8>();
        for (lane, &[_, low, high, ..]) in cells.iter().enumerate().take(L::N) {
            let digest = &table[usize::from(u16::from_le_bytes([low, high]))];
            for (to, word) in words.iter_mut().zip(digest) {
                to[lane] = *word;
            }
        }
        let mut digests = self.empty.digests;
        for (to, words) in digests.iter_mut().zip(&words) {
            *to = self.lanes.load(words);
        }
        digests
    }

    /// The node above two of `level`.
    pub(super) fn over(&self, level: usize, left: &Node<L>, right: &Node<L>) -> Node<L> {
        if left.is_zero && right.is_zero {
            return self.zeros[level + 1];
        }
        let (left, right) = (&left.digests, &right.digests);
        Node { digests: self.lanes.call(Inner { left, right }), is_zero: false }
    }

    /// The node above one of `level` that has no neighbour.
    pub(super) fn over_one(&self, level: usize, left: &Node<L>) -> Node<L> {
        self.over(level, left, &self.empty)
    }

    /// The roots above nodes of `level`, which are overwritten.
    pub(super) fn root(&self, level: usize, nodes: &mut [Node<L>]) -> Node<L> {
        let height = nodes.len().next_power_of_two().ilog2() as usize;
        self.climb(level..level + height, nodes)[0]
    }

    /// The nodes at the end of some levels, above those at their start, which are overwritten.
    pub(super) fn climb<'a>(
        &self,
        levels: Range<usize>,
        nodes: &'a mut [Node<L>],
    ) -> &'a [Node<L>] {
        let mut count = nodes.len();
        for level in levels {
            for n in 0..count / 2 {
                nodes[n] = self.over(level, &nodes[2 * n], &nodes[2 * n + 1]);
            }
            if count % 2 == 1 {
                nodes[count / 2] = self.over_one(level, &nodes[count - 1]);
            }
            count = count.div_ceil(2);
        }
        &nodes[..count]
    }

    /// The symbols at which as many rows and columns cross as there are lanes: the nodes over them by
    /// column and by row, log₂ `N` levels up.
    pub(super) fn tile(&self, cells: &Cells, line: usize, lane: usize) -> Tile<L> {
        let mut lines = line..line + L::N;
        if lines.all(|line| cells.are_zero(line, lane, L::N)) {
            let zero = self.zeros[L::N.ilog2() as usize];
            return Tile { columns: zero, rows: zero };
        }
        self.lanes.call(Crossing { trees: self, cells, line, lane })
    }
}

/// The kernel of [`Trees::leaves`]. Outside a kernel, each vector instruction would be a function call.
struct Leaves<'a, L: Lanes> {
    trees: &'a Trees<L>,
    cells: &'a Cells,
    lane: usize,
}

impl<L: Lanes> Kernel<L> for Leaves<'_, L> {
    type Output = Vec<Node<L>>;

    #[inline(always)]
    fn run(self, _: L) -> Self::Output {
        let mut leaves = Vec::with_capacity(CODE);
        for line in 0..CODE {
            leaves.push(self.trees.leaf(self.cells, line, self.lane));
        }
        leaves
    }
}

/// The nodes of a square of symbols.
#[derive(Debug)]
pub(super) struct Tile<L: Lanes> {
    /// A column in each lane.
    pub(super) columns: Node<L>,
    /// A row in each lane.
    pub(super) rows: Node<L>,
}

/// Both trees over a square of leaves, of which columns stand in lanes.
struct Crossing<'a, L: Lanes> {
    trees: &'a Trees<L>,
    cells: &'a Cells,
    line: usize,
    lane: usize,
}

impl<L: Lanes> Kernel<L> for Crossing<'_, L> {
    type Output = Tile<L>;

    #[inline(always)]
    fn run(self, lanes: L) -> Tile<L> {
        let mut columns = [self.trees.empty.digests; MOST];
        for (n, leaf) in columns.iter_mut().enumerate().take(L::N) {
            *leaf = self.trees.leaf(self.cells, self.line + n, self.lane).digests;
        }
        let mut rows = columns;
        for level in 0..L::N.ilog2() {
            for n in 0..L::N >> (level + 1) {
                let (left, right) = (&columns[2 * n], &columns[2 * n + 1]);
                columns[n] = lanes.call(Inner { left, right });
                let (mut left, mut right) = (rows[2 * n], rows[2 * n + 1]);
                for (left, right) in left.iter_mut().zip(&mut right) {
                    (*left, *right) = lanes.split(level, *left, *right);
                }
                rows[n] = lanes.call(Inner { left: &left, right: &right });
            }
        }
        let [columns, rows] = [columns[0], rows[0]];
        Tile {
            columns: Node { digests: columns, is_zero: false },
            rows: Node { digests: rows, is_zero: false },
        }
    }
}

/// The hash of each leaf of two bytes.
type Table = [[u64; 4]; 1 << 16];

/// Computed once: 2 MiB, which save a third of what the id of a small blob takes.
fn table<L: Lanes>(lanes: L) -> &'static Table {
    static TABLE: OnceLock<Box<Table>> = OnceLock::new();
    TABLE.get_or_init(|| {
        let mut cells = Cells::new(2);
        let mut table = Vec::with_capacity(1 << 16);
        while table.len() < 1 << 16 {
            for lane in 0..L::N {
                let symbol = u16::try_from(table.len() + lane).expect("below 2¹⁶");
                cells.set_whole(0, lane, &symbol.to_le_bytes());
            }
            let words = cells.inputs(0, 0).hash(lanes).map(|word| lanes.store(word));
            table.extend((0..L::N).map(|lane| words.map(|words| words[lane])));
        }
        table.into_boxed_slice().try_into().expect("as many as there are symbols")
    })
}
