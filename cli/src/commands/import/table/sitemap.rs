//! Reads the table that `site-builder sitemap` prints, whose columns are aligned with spaces.

use wcdn_proto::WalrusRef;

use super::{FileRow, InvalidRow, ParsedFileList};

/// The first column's title, and the gap that follows it.
const HEADER: &str = "Resource path  ";

/// Number of log lines that may precede the table.
const MAX_LINES_ABOVE: usize = 1_000;

/// Returns `None` if the text is not a sitemap.
pub(super) fn parse(text: &str) -> Option<ParsedFileList> {
    let mut lines = text.lines().map(str::trim).zip(1_u64..);
    lines.by_ref().take(MAX_LINES_ABOVE).find(|(line, _)| line.starts_with(HEADER))?;
    let mut list = ParsedFileList::default();
    for (text, line) in lines.filter(|(line, _)| line.starts_with('/')) {
        match parse_row(text) {
            Some(row) => list.rows.push(row),
            None => {
                let problem = "the path is not followed by a blob or patch ID".to_owned();
                list.invalid_rows.push(InvalidRow { line, problem });
            }
        }
    }
    Some(list)
}

/// Splits a line at its last blob or patch ID, because a path can contain spaces.
fn parse_row(line: &str) -> Option<FileRow> {
    let (word, content) = line.rsplit("  ").find_map(|word| {
        let content = word.parse::<WalrusRef>().ok()?;
        content.blob().map(|_| (word, content))
    })?;
    let (name, rest) = line.rsplit_once(word)?;
    let name = name.trim().to_owned();
    let object = rest.split_whitespace().find_map(super::row_id::parse_object);
    let media_type = String::new();
    (!name.is_empty()).then_some(FileRow { name, content, media_type, size: None, object })
}
