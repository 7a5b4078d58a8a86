//! Bounds the time and memory of one conversion. A short entry can expand to hundreds of long rules.

/// The limit, in bytes of text and tokens of patterns. A file whose rules fit `_redirects` and `_headers` needs far less.
const MAX_COST: usize = 8 << 20;

#[derive(Debug, Default)]
pub(super) struct Budget {
    spent: usize,
}

impl Budget {
    /// Records a cost. Returns false if the conversion must stop.
    pub(super) fn spend(&mut self, cost: usize) -> bool {
        self.spent = self.spent.saturating_add(cost);
        !self.is_exhausted()
    }

    pub(super) fn is_exhausted(&self) -> bool {
        self.spent > MAX_COST
    }
}
