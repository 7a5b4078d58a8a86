//! Denylists exported from spreadsheets and databases: a header row, and cells separated by commas, semicolons, tabs or
//! `|`, quoted as in RFC 4180.

use super::line::{InvalidLine, Item, item};
use crate::written;

/// Supported cell separators.
pub(super) const SEPARATORS: [char; 4] = [',', ';', '\t', '|'];

/// Maximum number of cells in a line, as in Excel. Any further text counts as one more cell, which bounds memory.
const MAX_CELLS: usize = 16_384;

/// Header names of the ID column, most specific first, because a table may also have row numbers and URLs.
const ID_HEADERS: [&str; 15] = [
    "blobid",
    "quiltpatchid",
    "patchid",
    "contentid",
    "blob",
    "blobids",
    "blobs",
    "patch",
    "content",
    "id",
    "ids",
    "cid",
    "url",
    "urls",
    "link",
];

/// Header names of a first column that holds `VAULT/NAME`, in a table without an ID column.
const NAME_HEADERS: [&str; 4] = ["name", "file", "filename", "path"];

/// Header names of the reason column.
const REASON_HEADERS: [&str; 11] = [
    "reason",
    "reasons",
    "why",
    "note",
    "notes",
    "comment",
    "comments",
    "remark",
    "remarks",
    "description",
    "cause",
];

/// Column layout of a table.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct ColumnLayout {
    separator: char,
    count: usize,
    id: usize,
    /// The reason column. If there is none, all other columns are joined.
    reason: Option<usize>,
}

impl ColumnLayout {
    /// Parses a header row. Returns `None` if the line has no ID column name.
    pub(super) fn from_header(line: &str) -> Option<Self> {
        let separator = SEPARATORS.into_iter().find(|it| line.contains(*it)).unwrap_or(',');
        let names: Vec<String> =
            split_cells(line, separator).ok()?.iter().map(|cell| normalize_header(cell)).collect();
        let find = |candidates: &[&str]| {
            candidates.iter().find_map(|it| names.iter().position(|name| name == it))
        };
        let name = find(&NAME_HEADERS).filter(|at| *at == 0 && !line.starts_with('#'));
        Some(Self {
            separator,
            count: names.len(),
            id: find(&ID_HEADERS).or(name)?,
            reason: find(&REASON_HEADERS),
        })
    }

    /// Returns whether rows have several columns rather than only an ID.
    pub(super) fn is_table(&self) -> bool {
        self.count > 1
    }

    /// Whether the IDs are in the first column.
    pub(super) fn starts_with_id(&self) -> bool {
        self.id == 0
    }

    /// Parses a data row.
    pub(super) fn parse_row(&self, line: &str, keeps_hosts: bool) -> Result<Item, InvalidLine> {
        let (id, reason) = self.split_row(line)?;
        item(&id, &reason, keeps_hosts)
    }

    /// Returns whether an unquoted separator may have split the ID cell, because the row is wider than the header.
    pub(super) fn may_split_id(&self, line: &str) -> bool {
        let cells = split_cells(line, self.separator).unwrap_or_default();
        let is_quoted = cells.get(self.id).is_some_and(|id| line.contains(&quote_cell(id)));
        if is_quoted || self.separator == '\t' {
            return false;
        }
        let count = cells.len().saturating_sub(self.count);
        cells.iter().skip(self.id + 1).take(count).any(|cell| !cell.is_empty())
    }

    /// Returns the ID cell and the reason of a data row.
    pub(super) fn split_row(&self, line: &str) -> Result<(String, String), InvalidLine> {
        let cells = split_cells(line, self.separator)?;
        let cell = |at: usize| cells.get(at).map_or("", String::as_str);
        let others = || {
            let others =
                cells.iter().enumerate().filter(|(at, cell)| *at != self.id && !cell.is_empty());
            others.map(|(_, cell)| cell.as_str()).collect::<Vec<_>>().join(", ")
        };
        let reason = self.reason.map_or_else(others, |at| cell(at).to_owned());
        Ok((cell(self.id).to_owned(), reason))
    }
}

/// Normalizes a header name, so that `Blob_ID`, `blob id` and `BlobId` match.
fn normalize_header(name: &str) -> String {
    name.chars().filter(|c| c.is_alphanumeric()).flat_map(char::to_lowercase).collect()
}

/// Returns whether a line has only empty cells, or is a spreadsheet's `sep=` hint. Control characters count as blank,
/// because some programs end a file with one.
pub(super) fn is_blank(line: &str) -> bool {
    let hint = line.strip_prefix("sep=").is_some_and(|it| it.chars().count() <= 1);
    hint || line.chars().all(|c| SEPARATORS.contains(&c) || c.is_whitespace() || c.is_control())
}

/// Splits a line into its first cell or word, and the rest.
pub(super) fn split_first_cell(line: &str) -> Result<(String, &str), InvalidLine> {
    if line.starts_with('"') {
        return parse_quoted(line);
    }
    let end =
        line.find(|c: char| c.is_whitespace() || SEPARATORS.contains(&c)).unwrap_or(line.len());
    let (first, rest) = line.split_at(end);
    Ok((first.to_owned(), rest))
}

/// Splits a line into cells, removing surrounding whitespace and quotes.
pub(super) fn split_cells(line: &str, separator: char) -> Result<Vec<String>, InvalidLine> {
    let (mut cells, mut rest) = (Vec::new(), line);
    loop {
        let cell = rest.trim_start_matches(' ');
        let (quoted, after) =
            if cell.starts_with('"') { parse_quoted(cell)? } else { (String::new(), cell) };
        // Text after the closing quote belongs to the cell: `"a" b`.
        let (unquoted, next) = match after.split_once(separator) {
            Some((unquoted, next)) => (unquoted, Some(next)),
            None => (after, None),
        };
        cells.push(format!("{quoted}{unquoted}").trim().to_owned());
        match next {
            Some(next) if cells.len() == MAX_CELLS => {
                cells.push(next.trim_matches([separator, ' ']).to_owned());
                return Ok(cells);
            }
            Some(next) => rest = next,
            None => return Ok(cells),
        }
    }
}

/// Parses a quoted string, in which `""` is a literal quote, and returns it with the rest.
fn parse_quoted(text: &str) -> Result<(String, &str), InvalidLine> {
    let (mut value, mut rest) = (String::new(), text.strip_prefix('"').unwrap_or(text));
    loop {
        let (part, after) = rest.split_once('"').ok_or(InvalidLine::Quote)?;
        value.push_str(part);
        match after.strip_prefix('"') {
            Some(after) => {
                value.push('"');
                rest = after;
            }
            None => return Ok((value, after)),
        }
    }
}

/// Quotes `text` as a cell.
pub(super) fn quote_cell(text: &str) -> String {
    format!("\"{}\"", text.replace('"', "\"\""))
}

/// Returns whether a reason would be misparsed if written unquoted after an ID.
pub(super) fn needs_quotes(reason: &str) -> bool {
    reason.starts_with(|c: char| c == '#' || SEPARATORS.contains(&c))
        || written::trim_pasted_text(reason).is_empty()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_of_separators_is_not_split_without_limit() {
        let cells = split_cells(&format!("id{}last,,", ",".repeat(1 << 20)), ',').unwrap();
        assert_eq!(cells.len(), MAX_CELLS + 1);
        assert_eq!((cells[0].as_str(), cells[MAX_CELLS].as_str()), ("id", "last"));
    }
}
