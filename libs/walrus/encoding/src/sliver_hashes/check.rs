//! Rows of a blob against their hashes, or columns: one kind alone is a tenth of the work of an id.

use std::ops::Range;

use super::{Engine, SliverHashes, is_zero, portable::Coder};
#[cfg(target_arch = "x86_64")]
use super::{
    cells::{Cells, SHORT},
    code::Code,
    trees::Trees,
    wide::fill,
};
#[cfg(target_arch = "x86_64")]
use crate::lanes::{Lanes, avx2::Avx2, avx512::Avx512, blake2b::SLACK};
use crate::merkle::{self, Digest};

/// Lines from which on lanes are worth while, though some of them are empty.
#[cfg(target_arch = "x86_64")]
const FEW: usize = 3;

/// Symbols that are longer go line by line: several lines at once take ten thousand times as much memory.
#[cfg(target_arch = "x86_64")]
const LONG: usize = 2 << 10;

/// Which lines of the source matrix.
#[derive(Debug, Clone, Copy)]
pub(super) enum Side {
    Rows,
    Columns,
}

/// A row or column that is not the blob's.
#[derive(Debug)]
pub(super) struct Differs(pub(super) u16);

impl Side {
    /// Symbols of a line before it is extended.
    fn symbols(self, hashes: &SliverHashes) -> u16 {
        match self {
            Self::Rows => hashes.encoding.columns(),
            Self::Columns => hashes.encoding.rows(),
        }
    }

    fn root(self, hashes: &SliverHashes, line: u16) -> Digest {
        let line = usize::from(line);
        match self {
            Self::Rows => hashes.primary[line],
            Self::Columns => hashes.secondary[hashes.secondary.len() - 1 - line],
        }
    }
}

/// Checks rows or columns, of which `read` gives the bytes; calls `pause` now and then.
///
/// # Errors
/// The first that differs.
pub(super) fn lines(
    (engine, side): (Engine, Side),
    hashes: &SliverHashes,
    lines: Range<u16>,
    read: impl Fn(u16, &mut [u8]),
    pause: &mut dyn FnMut(),
) -> Result<(), Differs> {
    #[cfg(target_arch = "x86_64")]
    if (lines.len() > FEW || lines.len() > 1 && hashes.symbol_len() == SHORT)
        && hashes.encoding == crate::Encoding::PUBLIC
        && hashes.symbol_len() <= LONG
    {
        match (engine, Avx512::detect(), Avx2::detect()) {
            (Engine::Avx512, Some(lanes), _) => {
                return lines_by(lanes, side, hashes, lines, read, pause);
            }
            (Engine::Avx2, _, Some(lanes)) => {
                return lines_by(lanes, side, hashes, lines, read, pause);
            }
            _ => {}
        }
    }
    let _portable = engine;
    let (symbols, size) = (side.symbols(hashes), hashes.symbol_len());
    let mut coder = Coder::new(symbols, hashes.encoding.n_shards(), size);
    let mut bytes = vec![0; usize::from(symbols) * size];
    let mut zero_root = None;
    for line in lines {
        pause();
        read(line, &mut bytes);
        let mut root = || merkle::root(&merkle::leaves(&coder.extended(&bytes), size));
        let found = if is_zero(&bytes) { *zero_root.get_or_insert_with(root) } else { root() };
        if found != side.root(hashes, line) {
            return Err(Differs(line));
        }
    }
    Ok(())
}

/// Some lines at once, a tree in each lane.
#[cfg(target_arch = "x86_64")]
fn lines_by<L: Lanes>(
    lanes: L,
    side: Side,
    hashes: &SliverHashes,
    lines: Range<u16>,
    read: impl Fn(u16, &mut [u8]),
    pause: &mut dyn FnMut(),
) -> Result<(), Differs> {
    let (symbols, size) = (usize::from(side.symbols(hashes)), hashes.symbol_len());
    let (mut cells, mut code) = (Cells::new(size), Code::new(symbols, size));
    let trees = Trees::new(lanes, size);
    let (mut bytes, mut zero) = (vec![0; cells.width() * symbols * size + SLACK], None);
    for first in lines.clone().step_by(cells.width()) {
        let group = first..lines.end.min(first + u16::try_from(cells.width()).expect("a few"));
        let (here, rest) = bytes.split_at_mut(group.len() * symbols * size);
        for (line, to) in group.clone().zip(here.chunks_exact_mut(symbols * size)) {
            read(line, to);
        }
        rest.fill(0);
        let found = if is_zero(here) {
            zero.get_or_insert_with(|| roots(&trees, &Cells::new(size), L::N, pause))
        } else {
            fill(&mut cells, &bytes, symbols);
            code.extend(&mut cells, pause);
            &roots(&trees, &cells, group.len(), pause)
        };
        // Of zeros, all lanes have the same.
        for (line, found) in group.zip(found.iter().cycle()) {
            if *found != side.root(hashes, line) {
                return Err(Differs(line));
            }
        }
    }
    Ok(())
}

/// The roots over the first lanes of the cells: over `count`, and as many more as are computed with them.
#[cfg(target_arch = "x86_64")]
fn roots<L: Lanes>(
    trees: &Trees<L>,
    cells: &Cells,
    count: usize,
    pause: &mut dyn FnMut(),
) -> Vec<Digest> {
    let roots = (0..count).step_by(L::N).flat_map(|lane| {
        pause();
        let root = trees.root(0, &mut trees.leaves(cells, lane));
        trees.digests(root)
    });
    roots.collect()
}
