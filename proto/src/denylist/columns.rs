//! Lists as spreadsheets and databases save them: cells between commas, semicolons, tabs or `|`, in quotes where they
//! need some (RFC 4180), and names of columns above them.

use super::line::{InvalidLine, Item, item};
use crate::written;

/// What may stand between cells.
pub(super) const SEPARATORS: [char; 4] = [',', ';', '\t', '|'];

/// Maximum number of cells in a line, as in Excel. Any further text counts as one more cell, which bounds memory.
const MAX_CELLS: usize = 16_384;

/// Names of a column with ids, the surest first: a table may number its rows, and have URLs as well.
const IDS: [&str; 15] = [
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

/// Names of a column with reasons.
const REASONS: [&str; 11] = [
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

/// Which column of a table is which.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Columns {
    separator: char,
    count: usize,
    id: usize,
    /// All others together if there is none.
    reason: Option<usize>,
}

impl Columns {
    /// What a line names, if it names columns.
    pub(super) fn of(line: &str) -> Option<Self> {
        let separator = SEPARATORS.into_iter().find(|it| line.contains(*it)).unwrap_or(',');
        let names: Vec<String> =
            cells(line, separator).ok()?.iter().map(|cell| plain(cell)).collect();
        let find =
            |known: &[&str]| known.iter().find_map(|it| names.iter().position(|name| name == it));
        Some(Self { separator, count: names.len(), id: find(&IDS)?, reason: find(&REASONS) })
    }

    /// Whether the lines below are rows, and not just ids.
    pub(super) fn is_table(&self) -> bool {
        self.count > 1
    }

    /// Whether the IDs are in the first column.
    pub(super) fn starts_with_id(&self) -> bool {
        self.id == 0
    }

    /// What a line below them says.
    pub(super) fn read(&self, line: &str) -> Result<Item, InvalidLine> {
        let cells = cells(line, self.separator)?;
        let cell = |at: usize| cells.get(at).map_or("", String::as_str);
        let others = || {
            let others =
                cells.iter().enumerate().filter(|(at, cell)| *at != self.id && !cell.is_empty());
            others.map(|(_, cell)| cell.as_str()).collect::<Vec<_>>().join(", ")
        };
        item(cell(self.id), &self.reason.map_or_else(others, |at| cell(at).to_owned()))
    }
}

/// `Blob_ID`, `blob id` and `BlobId` are one name.
fn plain(name: &str) -> String {
    name.chars().filter(|c| c.is_alphanumeric()).flat_map(char::to_lowercase).collect()
}

/// Whether a line has cells, and nothing in them; or says to spreadsheets what is between them. Some programs end a text
/// with a control character.
pub(super) fn is_blank(line: &str) -> bool {
    let hint = line.strip_prefix("sep=").is_some_and(|it| it.chars().count() <= 1);
    hint || line.chars().all(|c| SEPARATORS.contains(&c) || c.is_whitespace() || c.is_control())
}

/// The first cell of a line, or its first word; and what follows.
pub(super) fn first(line: &str) -> Result<(String, &str), InvalidLine> {
    if line.starts_with('"') {
        return quoted(line);
    }
    let end =
        line.find(|c: char| c.is_whitespace() || SEPARATORS.contains(&c)).unwrap_or(line.len());
    let (first, rest) = line.split_at(end);
    Ok((first.to_owned(), rest))
}

/// The cells of a line, without blanks and quotes around them.
pub(super) fn cells(line: &str, separator: char) -> Result<Vec<String>, InvalidLine> {
    let (mut cells, mut rest) = (Vec::new(), line);
    loop {
        let cell = rest.trim_start_matches(' ');
        let (said, after) =
            if cell.starts_with('"') { quoted(cell)? } else { (String::new(), cell) };
        // What follows a quote belongs to the cell: `"a" b`.
        let (more, next) = match after.split_once(separator) {
            Some((more, next)) => (more, Some(next)),
            None => (after, None),
        };
        cells.push(format!("{said}{more}").trim().to_owned());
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

/// A text in quotes, in which two of them stand for one; and what follows.
fn quoted(text: &str) -> Result<(String, &str), InvalidLine> {
    let (mut said, mut rest) = (String::new(), text.strip_prefix('"').unwrap_or(text));
    loop {
        let (part, after) = rest.split_once('"').ok_or(InvalidLine::Quote)?;
        said.push_str(part);
        match after.strip_prefix('"') {
            Some(after) => {
                said.push('"');
                rest = after;
            }
            None => return Ok((said, after)),
        }
    }
}

/// A cell that reads as this text.
pub(super) fn cell(text: &str) -> String {
    format!("\"{}\"", text.replace('"', "\"\""))
}

/// Whether words behind an id would be read as something else.
pub(super) fn needs_quotes(reason: &str) -> bool {
    reason.starts_with(|c: char| c == '#' || SEPARATORS.contains(&c))
        || written::bare(reason).is_empty()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_of_separators_is_not_split_without_limit() {
        let cells = cells(&format!("id{}last,,", ",".repeat(1 << 20)), ',').unwrap();
        assert_eq!(cells.len(), MAX_CELLS + 1);
        assert_eq!((cells[0].as_str(), cells[MAX_CELLS].as_str()), ("id", "last"));
    }
}
