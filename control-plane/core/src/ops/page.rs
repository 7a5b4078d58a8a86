//! Pagination of lists. A page is limited in rows and in bytes.

use base64::{Engine as _, engine::general_purpose::URL_SAFE_NO_PAD};
use prost::Message;

use crate::refusal::Refusal;

/// Default and maximum number of entries per page.
const DEFAULT_PAGE_SIZE: u32 = 100;
const MAX_PAGE_SIZE: u32 = 1_000;

/// Maximum size of a page, as measured by [`estimate_response_size`]. It fits 1,000 ordinary files, and is half the default message limit of gRPC
/// clients. A page always has at least one row, however large.
pub(crate) const MAX_PAGE_BYTES: usize = 2 << 20;

/// Rows in the first query, when their size is not known yet, and the most in any later query.
const FIRST_BATCH_ROWS: u32 = 16;
const MAX_BATCH_ROWS: u32 = 100;

/// A page that is being filled.
///
/// Rows are loaded in batches that are sized by the largest row so far, so that a list of large rows loads little more than it
/// returns. Call [`Self::extend`] with the rows after [`Self::cursor`] until [`Self::next_batch_size`] returns `None`.
#[derive(Debug)]
pub(crate) struct PageBuilder<T> {
    items: Vec<T>,
    /// Sort key of the last item, or the decoded token while there is none.
    cursor: Vec<u8>,
    rows_left: u32,
    bytes_left: usize,
    largest: Option<usize>,
    state: PageState,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum PageState {
    Filling,
    /// A row did not fit, so another page follows.
    Full,
    /// The list has no more rows.
    Last,
}

impl<T: Message> PageBuilder<T> {
    /// Starts the page that a request asks for.
    pub(crate) fn new(size: u32, token: &str) -> Result<Self, Refusal> {
        Ok(Self {
            items: Vec::new(),
            cursor: URL_SAFE_NO_PAD.decode(token).map_err(|_| invalid_page_token_error())?,
            rows_left: if size == 0 { DEFAULT_PAGE_SIZE } else { size.min(MAX_PAGE_SIZE) },
            bytes_left: MAX_PAGE_BYTES,
            largest: None,
            state: PageState::Filling,
        })
    }

    /// Returns the sort key after which the next batch starts. It is empty at the start of the list.
    pub(crate) fn cursor(&self) -> &[u8] {
        &self.cursor
    }

    /// Returns the cursor of a list that is sorted by text.
    pub(crate) fn text_cursor(&self) -> Result<String, Refusal> {
        let text = String::from_utf8(self.cursor.clone()).ok();
        text.filter(|text| !text.contains('\0')).ok_or_else(invalid_page_token_error)
    }

    /// Returns how many rows to load next, or `None` once the page is complete. One extra row shows whether another page follows.
    pub(crate) fn next_batch_size(&self) -> Option<u32> {
        let rows =
            batch_rows_for_byte_target(self.bytes_left, self.largest).min(self.rows_left + 1);
        (self.state == PageState::Filling).then_some(rows)
    }

    /// Adds a batch of items, each with its sort key. A batch that is shorter than [`Self::next_batch_size`] ends the list.
    pub(crate) fn extend(&mut self, batch: impl ExactSizeIterator<Item = (Vec<u8>, T)>) {
        let is_last = self.next_batch_size().is_some_and(|rows| batch.len() < rows as usize);
        for (key, item) in batch {
            if !self.push(key, item) {
                return;
            }
        }
        if is_last {
            self.mark_as_last_page();
        }
    }

    /// Adds one item. Returns false if it does not fit, which completes the page.
    pub(crate) fn push(&mut self, key: Vec<u8>, item: T) -> bool {
        let size = estimate_response_size(&item);
        if self.rows_left == 0 || (size > self.bytes_left && !self.items.is_empty()) {
            self.state = PageState::Full;
            return false;
        }
        self.rows_left -= 1;
        self.bytes_left = self.bytes_left.saturating_sub(size);
        self.largest = self.largest.max(Some(size));
        self.cursor = key;
        self.items.push(item);
        true
    }

    /// Moves the cursor past a row that a filter excludes.
    pub(crate) fn skip(&mut self, key: Vec<u8>) {
        self.cursor = key;
    }

    /// Marks this page as the last one.
    pub(crate) fn mark_as_last_page(&mut self) {
        self.state = PageState::Last;
    }

    /// Returns the items and the token of the next page, which is empty on the last page.
    pub(crate) fn finish(self) -> (Vec<T>, String) {
        let next = if self.state == PageState::Last { &[][..] } else { &self.cursor };
        (self.items, URL_SAFE_NO_PAD.encode(next))
    }
}

/// Returns the error for a token that this list did not issue.
pub(crate) fn invalid_page_token_error() -> Refusal {
    Refusal::invalid("page_token", "is not a valid cursor for this list")
}

/// Returns how many rows to load in order to pass `bytes`, given the size of the largest row seen.
pub(crate) fn batch_rows_for_byte_target(bytes: usize, largest: Option<usize>) -> u32 {
    largest.map_or(FIRST_BATCH_ROWS, |largest| {
        u32::try_from(bytes / largest.max(1) + 1).unwrap_or(u32::MAX).min(MAX_BATCH_ROWS)
    })
}

/// Estimates the size of an item in a response: its protobuf encoding, plus the escapes that JSON needs for the same bytes.
pub(crate) fn estimate_response_size(item: &impl Message) -> usize {
    let escaped = |byte: u8| match byte {
        ..b' ' => r"\u0000".len(),
        b'"' | b'\\' => 2,
        _ => 1,
    };
    item.encode_to_vec().into_iter().map(escaped).sum()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// Reads one page of `rows`. Returns its items, its token and the number of rows that were loaded.
    fn read(rows: &[String], size: u32, token: &str) -> (Vec<String>, String, usize) {
        let (mut page, mut loaded) = (PageBuilder::new(size, token).unwrap(), 0);
        while let Some(count) = page.next_batch_size() {
            let start = page.cursor().try_into().map_or(0, |key| usize::from_be_bytes(key) + 1);
            let batch = rows.iter().enumerate().skip(start).take(count as usize);
            loaded += batch.len();
            page.extend(batch.map(|(n, row)| (n.to_be_bytes().to_vec(), row.clone())));
        }
        let (items, token) = page.finish();
        (items, token, loaded)
    }

    #[test]
    fn small_rows_fill_the_requested_page() {
        let rows = vec!["x".repeat(1_000); 2_000];
        let (items, token, loaded) = read(&rows, 1_000, "");
        assert_eq!((items.len(), loaded), (1_000, 1_001));
        let (items, token, _) = read(&rows, 1_000, &token);
        assert_eq!((items.len(), token.as_str()), (1_000, ""));
    }

    #[test]
    fn large_rows_end_the_page_early_and_few_more_are_loaded() {
        let (items, token, loaded) = read(&vec!["x".repeat(100_000); 50], 1_000, "");
        assert_eq!((items.len(), loaded), (20, 21));
        assert!(!token.is_empty());
    }

    #[test]
    fn json_escapes_count_towards_the_limit() {
        let (items, ..) = read(&vec!["\u{1}".repeat(100_000); 10], 1_000, "");
        assert_eq!(items.len(), 3);
    }

    #[test]
    fn a_row_above_the_limit_gets_its_own_page() {
        let rows = ["x".repeat(MAX_PAGE_BYTES + 1), "y".to_owned()];
        let (first, token, _) = read(&rows, 0, "");
        let (second, last_token, _) = read(&rows, 0, &token);
        assert_eq!((first.len(), second, last_token), (1, vec!["y".to_owned()], String::new()));
    }

    proptest! {
        #[test]
        fn pages_contain_every_row_once(count in 0..250_usize, size in 1..130_u32) {
            let rows: Vec<String> = (0..count).map(|n| n.to_string()).collect();
            let (mut all, mut token, _) = read(&rows, size, "");
            while !token.is_empty() {
                let (items, next, _) = read(&rows, size, &token);
                prop_assert!((1..=size as usize).contains(&items.len()));
                all.extend(items);
                token = next;
            }
            prop_assert_eq!(all, rows);
        }
    }
}
