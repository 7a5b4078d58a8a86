//! Detection of the columns that hold a list's IDs, names and content types.

use std::{cmp::Reverse, collections::HashSet};

use csv::StringRecord;
use wcdn_proto::{BlobId, InvalidWalrusRef, WalrusRef, written::unescape_spreadsheet_formulas};

use super::{
    FileRow, InvalidRow, ParsedFileList, line_number,
    row_id::{self, InvalidRowId},
};

/// Titles of ID columns. They only separate a file's IDs from others in its row, such as a thumbnail's.
const ID_COLUMN_HEADERS: [&str; 12] = [
    "quiltpatchid",
    "patchid",
    "contentid",
    "blobid",
    "blob",
    "quiltid",
    "objectid",
    "blobobjectid",
    "id",
    "cid",
    "url",
    "link",
];
/// The ID titles that can also stand for something else, such as a row number, an NFT or a web page.
const GENERIC_ID_COLUMN_HEADERS: [&str; 5] = ["objectid", "id", "cid", "url", "link"];
/// Titles that outrank the others. Next to them, Tusky lists a blob ID that is unrelated to the quilt and is not stored.
const PATCH_COLUMN_HEADERS: [&str; 2] = ["quiltpatchid", "patchid"];
/// Titles of name columns, in order of precedence.
const NAME_COLUMN_HEADERS: [&str; 11] = [
    "path",
    "name",
    "filename",
    "file",
    "filepath",
    "relativepath",
    "fullpath",
    "pathname",
    "objectkey",
    "identifier",
    "title",
];
const MEDIA_TYPE_COLUMN_HEADERS: [&str; 4] = ["contenttype", "mimetype", "mediatype", "type"];

/// Title of a column that `wcdn vaults export` writes.
const VERSION_COLUMN_HEADER: &str = "version";

/// The roles of a list's columns. Without a header, cells are recognized by their content.
#[derive(Debug, Default)]
pub(super) struct ColumnLayout {
    ids: Vec<usize>,
    /// The ID columns that outrank the others.
    patch_ids: Vec<usize>,
    /// Whether a title such as `blobId` shows where the content is, even if its cells are empty or damaged.
    has_walrus_title: bool,
    name: Option<usize>,
    media_type: Option<usize>,
    /// Set only for an export. Earlier releases wrote no `encryption` column.
    size: Option<usize>,
    encryption: Option<usize>,
    parts: Option<usize>,
    /// Number of cells in the header, if there is one.
    header_width: Option<usize>,
    /// Whether spaces around a name belong to it, as they do in an export.
    keeps_whitespace: bool,
}

impl ColumnLayout {
    /// Finds the header among the first records. Returns the columns and the header's index, and adds any doubts to `list`.
    pub(super) fn detect(
        sample: &[StringRecord],
        list: &mut ParsedFileList,
    ) -> (Self, Option<usize>) {
        let first_row = sample.iter().position(has_content_id_cell).unwrap_or(sample.len());
        let (above, rows) = sample.split_at(first_row);
        let candidates = above.iter().enumerate().filter_map(|(index, record)| {
            let columns = Self::from_header(record);
            let fits = rows.first().is_some_and(|row| columns.parse_row(row).is_ok());
            let known_columns = columns.ids.len() + usize::from(columns.name.is_some());
            // A single word or a comment can look like a header by accident.
            let is_certain = !columns.ids.is_empty() && !record.as_slice().starts_with('#');
            let is_likely = fits && record.len() > 1 && rows[0].len() <= record.len();
            (known_columns > 0 && (is_certain || is_likely)).then_some((
                index,
                columns,
                (fits, known_columns),
            ))
        });
        let best = candidates.max_by_key(|(index, _, score)| (*score, Reverse(*index)));
        let Some((index, mut columns, _)) = best else { return (Self::default(), None) };
        if columns.name.is_none() {
            columns.name = columns.infer_name_column(&sample[index], rows, list);
        }
        let names: Vec<&str> = sample[index]
            .iter()
            .filter(|it| NAME_COLUMN_HEADERS.contains(&normalize_column_header(it).as_str()))
            .collect();
        if let Some(name) = columns.name.filter(|_| names.len() > 1) {
            list.warnings.push(format!(
                "line {}: several columns could hold file names ({names:?}); using {:?}; to use another \
                 column, remove the others",
                line_number(&sample[index]),
                &sample[index][name]
            ));
        }
        columns.drop_titles_without_ids(rows);
        (columns, Some(index))
    }

    /// Ignores generic ID titles if the rows have their content elsewhere, such as when `id` is a row number or an NFT.
    pub(super) fn drop_titles_without_ids(&mut self, rows: &[StringRecord]) {
        // `None` without IDs, `Some(false)` with only Sui objects, and otherwise `Some(true)`.
        let best_id = |is_titled: bool| {
            let cells = rows.iter().flat_map(|row| row.iter().enumerate());
            let cells = cells.filter(|(index, _)| {
                self.ids.contains(index) == is_titled && self.name != Some(*index)
            });
            let ids = cells.filter_map(|(_, cell)| cell.parse::<WalrusRef>().ok());
            ids.map(|id| id.blob().is_some()).max()
        };
        if !self.has_walrus_title && best_id(true) < best_id(false) {
            self.ids.clear();
        }
    }

    pub(super) fn has_id_titles(&self) -> bool {
        !self.ids.is_empty()
    }

    pub(super) fn from_header(header: &StringRecord) -> Self {
        let titles: Vec<String> = header.iter().map(normalize_column_header).collect();
        let find_columns = |candidates: &[&str]| -> Vec<usize> {
            candidates.iter().filter_map(|it| titles.iter().position(|title| title == it)).collect()
        };
        let [name, media_type] = [&NAME_COLUMN_HEADERS[..], &MEDIA_TYPE_COLUMN_HEADERS[..]]
            .map(|candidates| find_columns(candidates).first().copied());
        let is_export = titles.iter().any(|title| title == VERSION_COLUMN_HEADER);
        let export_column = |name: &str| titles.iter().position(|title| is_export && title == name);
        Self {
            ids: find_columns(&ID_COLUMN_HEADERS),
            patch_ids: find_columns(&PATCH_COLUMN_HEADERS),
            has_walrus_title: header.iter().any(is_walrus_title),
            name,
            media_type,
            size: export_column("size"),
            encryption: export_column("encryption"),
            parts: export_column("parts"),
            header_width: Some(header.len()),
            keeps_whitespace: is_export,
        }
    }

    /// Chooses the name column by its values, for a header without a known title for it.
    fn infer_name_column(
        &self,
        header: &StringRecord,
        rows: &[StringRecord],
        list: &mut ParsedFileList,
    ) -> Option<usize> {
        let values = |index: usize| -> Vec<&str> {
            let cells = rows.iter().filter_map(|row| row.get(index)).map(str::trim);
            cells.filter(|cell| !cell.is_empty()).collect()
        };
        let unknown = (0..header.len())
            .filter(|index| !self.ids.contains(index) && self.media_type != Some(*index));
        let unknown: Vec<usize> = unknown.filter(|index| !values(*index).is_empty()).collect();
        let is_text = |index: &usize| {
            let mut cells = values(*index).into_iter();
            cells.any(|it| is_object_id(it) || !(is_numeric(it) || is_content_id(it)))
        };
        let texts: Vec<usize> = unknown.iter().copied().filter(is_text).collect();
        let are_file_names = |index: &usize| {
            let values = values(*index);
            2 * values.iter().filter(|it| has_extension(it)).count() > values.len()
        };
        let are_distinct = |index: usize| {
            let values = values(index);
            values.iter().collect::<HashSet<_>>().len() == values.len()
        };
        let file_names: Vec<usize> = texts.iter().copied().filter(are_file_names).collect();
        let titles = |columns: &[usize]| {
            let titles = columns.iter().map(|index| format!("{:?}", header[*index].trim()));
            titles.collect::<Vec<_>>().join(", ")
        };
        let chosen = match (file_names.as_slice(), texts.as_slice()) {
            ([index], _) => Some(*index),
            ([], [index]) if are_distinct(*index) => Some(*index),
            _ => None,
        };
        let line = line_number(header);
        match chosen {
            Some(index) => {
                list.warnings.push(format!(
                    "line {line}: file names are read from column {}",
                    titles(&[index])
                ));
            }
            None if !texts.is_empty() => {
                let problem = format!(
                    "cannot determine which column has the file names (candidates: {}); title that column \
                     \"name\", or remove the other columns to name files by ID",
                    titles(&texts)
                );
                list.invalid_rows.push(InvalidRow { line, problem });
            }
            None if !unknown.is_empty() => {
                list.warnings.push(format!(
                    "line {line}: no column is titled \"name\", so files are named by ID"
                ));
            }
            None => {}
        }
        chosen
    }

    pub(super) fn parse_row(&self, record: &StringRecord) -> Result<FileRow, InvalidRowId> {
        let cell = |index: &usize| record.get(*index).unwrap_or_default().trim();
        let content = self.choose_id(record)?;
        let name = match &self.name {
            Some(index) if self.keeps_whitespace => {
                unescape_spreadsheet_formulas(record.get(*index).unwrap_or_default())
            }
            Some(index) => cell(index).to_owned(),
            None if self.header_width.is_some() => String::new(),
            None => guess_file_name_cell(record, &content).to_owned(),
        };
        let media_type = self.media_type.as_ref().map(cell).unwrap_or_default().to_owned();
        let size = self.size.as_ref().and_then(|index| cell(index).parse().ok());
        let others = record.iter().enumerate().filter(|(index, _)| self.name != Some(*index));
        let object = others.map(|(_, cell)| cell).find_map(row_id::parse_object);
        Ok(FileRow { name, content, media_type, size, object })
    }

    /// Returns the content of a row. Titles say which columns to read, but never what kind of ID they hold.
    fn choose_id(&self, record: &StringRecord) -> Result<WalrusRef, InvalidRowId> {
        let cells: Vec<Result<WalrusRef, InvalidWalrusRef>> =
            record.iter().map(str::parse).collect();
        let ids_in = |columns: &[usize]| -> Vec<WalrusRef> {
            columns.iter().filter_map(|index| cells.get(*index)?.clone().ok()).collect()
        };
        let unnamed = Vec::from_iter((0..cells.len()).filter(|index| self.name != Some(*index)));
        let all = ids_in(&unnamed);
        let by_precedence = match self.ids.is_empty() {
            true => [all.clone(), ids_in(self.name.as_slice())],
            false => [ids_in(&self.patch_ids), ids_in(&self.ids)],
        };
        for listed in by_precedence {
            if let Some(content) = row_id::choose(&listed, &all)? {
                return Ok(content);
            }
        }
        // The cell that should have an ID explains the error. A row can also have an ID as its name and only cell.
        let first = match self.ids.is_empty() {
            true => record.iter().min_by_key(|cell| cell.len().abs_diff(BlobId::TEXT_LEN)),
            false => record.get(0).filter(|_| self.name == Some(0)),
        };
        let mut titled = self.ids.iter().filter_map(|index| record.get(*index));
        let cell = titled.find(|cell| !cell.trim().is_empty()).or(first);
        Ok(cell.unwrap_or_default().parse::<WalrusRef>()?)
    }

    /// Whether an unquoted separator seems to have cut `name` short, as in `ID,press, photo.txt`.
    pub(super) fn is_name_truncated(&self, record: &StringRecord, name: &str) -> bool {
        if name.is_empty() || has_extension(name) || is_content_id(name) {
            return false;
        }
        let surplus = record.len().saturating_sub(self.header_width.unwrap_or(0));
        let is_last_column = self.name.is_some_and(|index| Some(index + 1) == self.header_width);
        let after_name = record.iter().map(str::trim).skip_while(|cell| *cell != name).skip(1);
        let mut rest = after_name.take(surplus).take_while(|cell| !is_content_id(cell));
        rest.any(|cell| match is_last_column {
            true => !cell.is_empty(),
            false => has_extension(cell) && !cell.contains("://"),
        })
    }

    /// Whether an export lists parts for the row.
    pub(super) fn is_split(&self, record: &StringRecord) -> bool {
        let cell = self.parts.and_then(|index| record.get(index));
        cell.is_some_and(|parts| !parts.is_empty())
    }

    /// Whether an export marks the row's content as ciphertext.
    pub(super) fn is_encrypted(&self, record: &StringRecord) -> bool {
        let cell = self.encryption.and_then(|index| record.get(index));
        matches!(cell, Some("server-side" | "end-to-end"))
    }
}

/// Whether a cell of the record is an ID, or a URL with one.
pub(super) fn has_content_id_cell(record: &StringRecord) -> bool {
    record.iter().any(is_content_id)
}

/// Whether a cell of the record is a known title of an ID or name column.
pub(super) fn is_header(record: &StringRecord) -> bool {
    record.iter().map(normalize_column_header).any(|it| {
        ID_COLUMN_HEADERS.contains(&it.as_str()) || NAME_COLUMN_HEADERS.contains(&it.as_str())
    })
}

/// Whether a title can only stand for content on Walrus.
pub(super) fn is_walrus_title(title: &str) -> bool {
    let title = normalize_column_header(title);
    ID_COLUMN_HEADERS.contains(&title.as_str())
        && !GENERIC_ID_COLUMN_HEADERS.contains(&title.as_str())
}

/// Returns the first cell that is neither empty nor an ID, unless it is a row number in front of a file name.
///
/// Without such a cell, a Sui object names the content, such as the NFT that shows it.
fn guess_file_name_cell<'a>(record: &'a StringRecord, content: &WalrusRef) -> &'a str {
    let cells = || record.iter().map(str::trim).filter(|cell| !cell.is_empty());
    let mut texts = cells().filter(|cell| !is_content_id(cell));
    let Some(first) = texts.next() else {
        let object = cells().find(|cell| is_object_id(cell) && content.blob().is_some());
        return object.unwrap_or_default();
    };
    texts.find(|cell| is_numeric(first) && has_extension(cell)).unwrap_or(first)
}

fn is_content_id(cell: &str) -> bool {
    cell.parse::<WalrusRef>().is_ok()
}

/// Whether a cell is a Sui object ID, and not a URL with one.
fn is_object_id(cell: &str) -> bool {
    !cell.contains('/') && matches!(cell.parse::<WalrusRef>(), Ok(WalrusRef::Object(_)))
}

/// Whether a cell is a number, a size or a date.
fn is_numeric(cell: &str) -> bool {
    const UNITS: [&str; 9] = ["", "b", "kb", "mb", "gb", "kib", "mib", "gib", "tz"];
    let letters: String = cell.chars().filter(|c| c.is_alphabetic()).collect();
    cell.contains(|c: char| c.is_ascii_digit()) && UNITS.contains(&letters.to_lowercase().as_str())
}

fn has_extension(cell: &str) -> bool {
    let extension = cell.rsplit_once('.').map_or("", |(_, extension)| extension);
    (1..=5).contains(&extension.len())
        && extension.chars().all(|c| c.is_ascii_alphanumeric())
        && !is_numeric(cell)
        && !cell.contains('@')
}

/// Normalizes a title: `Blob_ID`, `blob id` and `BlobId` are the same.
fn normalize_column_header(cell: &str) -> String {
    cell.chars().filter(|c| c.is_alphanumeric()).flat_map(char::to_lowercase).collect()
}
