//! Parses a user's file list: a table of names and IDs with columns in any order, JSON, or a sitemap. Does no I/O.

mod columns;
mod json;
mod row_id;
mod sitemap;
#[cfg(test)]
mod tests;

use std::collections::HashSet;

use csv::{ReaderBuilder, StringRecord};
use wcdn_proto::{ObjectId, WalrusRef};

use self::columns::{ColumnLayout, has_content_id_cell, is_header};

/// The contents of a list.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct ParsedFileList {
    pub(super) rows: Vec<FileRow>,
    pub(super) invalid_rows: Vec<InvalidRow>,
    /// Notes on lines that could also have been read in another way.
    pub(super) warnings: Vec<String>,
    /// Whether invalid rows are numbered by JSON entry instead of by line.
    pub(super) is_json: bool,
}

/// A file parsed from one line.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct FileRow {
    /// Empty if the control plane chooses the name.
    pub(super) name: String,
    pub(super) content: WalrusRef,
    /// Empty if the list does not specify one.
    pub(super) media_type: String,
    /// The size in an exported list, by which the control plane recognizes ciphertext.
    pub(super) size: Option<u64>,
    /// A Sui object that the row lists. The control plane ignores it unless it has the row's blob.
    pub(super) object: Option<ObjectId>,
}

/// A line that could not be parsed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct InvalidRow {
    /// 1-based number of the line or the JSON entry.
    pub(super) line: u64,
    pub(super) problem: String,
}

/// Possible cell separators. File names may contain `|`, so it comes last.
const SEPARATORS: [u8; 4] = *b",;\t|";

/// Number of lines from which the separator and the columns are detected.
const FORMAT_DETECTION_LINES: usize = 1_000;

/// Prefix that keeps the CSV reader from dropping a line that starts with `#`.
const COMMENT_ESCAPE_MARKER: char = '\0';

const TRUNCATED_NAME: &str = "the file name may continue in the next cell; put the whole name in double quotes, \
                              or give every column a title in a header row";

const ENCRYPTED: &str = "the file is encrypted; use `wcdn vaults export` with --catalog or --to";

/// Reads a list. Of rows with the same name and ID the last one is kept, because a file's last version becomes its current one.
pub(super) fn parse_file_list(text: &str) -> ParsedFileList {
    let mut list = match json::is_json(text) {
        true => json::parse(text),
        false => sitemap::parse(text).unwrap_or_else(|| parse_table(text)),
    };
    let mut seen = HashSet::new();
    list.rows.reverse();
    list.rows.retain(|row| seen.insert((row.name.clone(), row.content.clone())));
    list.rows.reverse();
    list
}

fn parse_table(text: &str) -> ParsedFileList {
    let (mut list, separator) = (ParsedFileList::default(), detect_separator(text));
    let text = escape_comment_like_data_lines(text, separator, &mut list.warnings);
    let mut reader = csv_reader_builder(separator).comment(Some(b'#')).from_reader(text.as_bytes());
    // The text is UTF-8 and rows may have any length, so reading cannot fail.
    let records = reader.records().map_while(Result::ok);
    let mut records = records.map(|it| strip_data_marker(it, &text)).filter(|it| !is_blank(it));
    let sample: Vec<StringRecord> = records.by_ref().take(FORMAT_DETECTION_LINES).collect();
    let (columns, header) = ColumnLayout::detect(&sample, &mut list);
    for (index, record) in sample.into_iter().chain(records).enumerate() {
        let is_title =
            header.is_some_and(|header| index < header) && !contains_id_like_text(&record);
        let is_comment = record.as_slice().starts_with('#') && !has_content_id_cell(&record);
        if is_title || header == Some(index) || is_comment && is_header(&record) {
            continue;
        }
        match columns.parse_row(&record) {
            Ok(_) if columns.is_encrypted(&record) => {
                let problem = ENCRYPTED.to_owned();
                list.invalid_rows.push(InvalidRow { line: line_number(&record), problem });
            }
            Ok(row) if separator != b'\t' && columns.is_name_truncated(&record, &row.name) => {
                let problem = TRUNCATED_NAME.to_owned();
                list.invalid_rows.push(InvalidRow { line: line_number(&record), problem });
            }
            // A table of patch IDs can span many quilts, whose files often have the same names.
            Ok(row) if row.name.is_empty() && matches!(row.content, WalrusRef::Patch(_)) => {
                list.rows.push(FileRow { name: row.content.to_string(), ..row });
            }
            Ok(row) => list.rows.push(row),
            Err(_) if columns.is_split(&record) => {
                let problem =
                    "the file is split; use `wcdn vaults export` with --catalog or --to".to_owned();
                list.invalid_rows.push(InvalidRow { line: line_number(&record), problem });
            }
            Err(problem) => {
                let problem = match index == 0 && !contains_id_like_text(&record) {
                    true => "no blob ID found; if this line is a header or a title, \
                             add the header row name,id"
                        .to_owned(),
                    false => problem.to_string(),
                };
                list.invalid_rows.push(InvalidRow { line: line_number(&record), problem });
            }
        }
    }
    list
}

fn csv_reader_builder(separator: u8) -> ReaderBuilder {
    let mut builder = ReaderBuilder::new();
    builder.delimiter(separator).has_headers(false).flexible(true);
    builder
}

/// Splits one line into cells.
fn split_cells(line: &str, separator: u8) -> StringRecord {
    let first = csv_reader_builder(separator).from_reader(line.as_bytes()).into_records().next();
    first.and_then(Result::ok).unwrap_or_default()
}

/// Detects the separator from the first line that it splits into a header or a row. Lines that start with `#` are tried last.
fn detect_separator(text: &str) -> u8 {
    let lines = text.lines().filter(|line| !line.trim().is_empty()).take(FORMAT_DETECTION_LINES);
    let (comments, others): (Vec<_>, Vec<_>) = lines.partition(|line| line.starts_with('#'));
    let detect_in_line = |line: &str| {
        let present = SEPARATORS.into_iter().filter(|it| line.as_bytes().contains(it));
        let split = present.map(|it| (it, split_cells(line, it)));
        let candidates =
            split.filter(|(_, row)| row.len() > 1 && (has_content_id_cell(row) || is_header(row)));
        candidates.max_by_key(|(it, row)| (*it != b'|', row.len(), *it == b',')).map(|(it, _)| it)
    };
    others.into_iter().chain(comments).find_map(detect_in_line).unwrap_or(b',')
}

/// Marks the lines that start with `#` and are data: those with a valid ID in a cell, or with column titles.
fn escape_comment_like_data_lines(text: &str, separator: u8, warnings: &mut Vec<String>) -> String {
    let (mut guarded, mut width) = (String::with_capacity(text.len()), None);
    for (line, number) in text.split_inclusive('\n').zip(1_u64..) {
        if line.starts_with('#') {
            let row = split_cells(line, separator);
            let is_row = has_content_id_cell(&row);
            if is_row || row.len() > 1 && is_header(&row) && !contains_id_like_text(&row) {
                guarded.push(COMMENT_ESCAPE_MARKER);
                if is_row && line.starts_with("# ") {
                    warnings.push(format!(
                        "line {number} starts with # but has an ID, so it is imported"
                    ));
                }
            } else if contains_id_like_text(&row) || row.len() > 1 && width == Some(row.len()) {
                warnings.push(format!("line {number} is skipped as a comment: it starts with #"));
            }
        } else if width.is_none() && line.as_bytes().contains(&separator) {
            width = Some(split_cells(line, separator).len());
        }
        guarded.push_str(line);
    }
    guarded
}

/// Removes [`COMMENT_ESCAPE_MARKER`], and corrects the line number, which the CSV reader takes before it skips comments and blank lines.
fn strip_data_marker(record: StringRecord, text: &str) -> StringRecord {
    let mut position = record.position().cloned().unwrap_or_else(csv::Position::new);
    let rest = usize::try_from(position.byte()).ok().and_then(|at| text.get(at..));
    let lines = rest.unwrap_or_default().lines();
    let skipped = lines.take_while(|line| line.is_empty() || line.starts_with('#')).count();
    position.set_line(position.line() + skipped as u64);
    let mut record = match record.as_slice().contains(COMMENT_ESCAPE_MARKER) {
        true => record.iter().map(|cell| cell.replace(COMMENT_ESCAPE_MARKER, "")).collect(),
        false => record,
    };
    record.set_position(Some(position));
    record
}

/// Whether a line is empty, or is a spreadsheet's `sep=` hint.
fn is_blank(record: &StringRecord) -> bool {
    let mut cells = record.iter().map(str::trim).filter(|cell| !cell.is_empty());
    cells.next().is_none_or(|cell| cell.starts_with("sep=") && cells.next().is_none())
}

/// Whether a line contains a blob or patch ID anywhere, even a damaged one. A title can mention a Sui address.
fn contains_id_like_text(record: &StringRecord) -> bool {
    let is_id_char = |c: char| c.is_ascii_alphanumeric() || matches!(c, '-' | '_');
    let has_mixed_case = |word: &str| {
        let mut pairs = word.as_bytes().windows(2);
        pairs.any(|pair| pair[0].is_ascii_lowercase() && pair[1].is_ascii_uppercase())
    };
    let mut words = record.iter().flat_map(|cell| cell.split(move |c: char| !is_id_char(c)));
    words.any(|word| {
        word.parse::<WalrusRef>().is_ok_and(|id| id.blob().is_some())
            || (30..=60).contains(&word.len()) && has_mixed_case(word)
    })
}

fn line_number(record: &StringRecord) -> u64 {
    record.position().map_or(0, csv::Position::line)
}
