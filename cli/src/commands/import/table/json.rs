//! Reads the JSON of publishers, the `walrus` CLI, Mysten's SDK and `/v1/quilts/ID/patches`.
//!
//! Each entry becomes a table row whose column titles are its keys, so that both formats follow the same rules.

use std::{collections::HashMap, slice};

use csv::StringRecord;
use serde_json::{Deserializer, Value, value::RawValue};

use super::{
    FileRow, InvalidRow, ParsedFileList,
    columns::{ColumnLayout, has_content_id_cell, is_walrus_title},
    row_id::parse_object,
};

const NO_ID: &str = "no blob, patch or object ID found; give the entry an \"id\"";

/// Collects the rows of a list, one entry at a time, so that a long list is never in memory as a tree.
#[derive(Default)]
struct JsonReader {
    list: ParsedFileList,
    entries: u64,
    /// The local path from which each name was derived.
    paths: HashMap<String, String>,
}

/// Returns whether a text starts like JSON. A table can also start with a bracket, as in `[draft] a.png,ID`.
pub(super) fn is_json(text: &str) -> bool {
    let mut start = text.chars().filter(|c| !c.is_whitespace());
    matches!(
        (start.next(), start.next()),
        (Some('{'), Some('"' | '}')) | (Some('['), Some('{' | '"' | '[' | ']'))
    )
}

/// Reads any number of entries, or arrays of entries, such as the responses that a script has appended to one file.
pub(super) fn parse(text: &str) -> ParsedFileList {
    let mut reader = JsonReader::default();
    if let Err(error) = reader.read(text) {
        let problem = format!("invalid JSON: {error}");
        reader.list.invalid_rows.push(InvalidRow { line: reader.entries + 1, problem });
    }
    ParsedFileList { is_json: true, ..reader.list }
}

impl JsonReader {
    fn read(&mut self, text: &str) -> serde_json::Result<()> {
        for document in Deserializer::from_str(text).into_iter::<&RawValue>() {
            let document = document?;
            let entries: Vec<&RawValue> = match document.get().starts_with('[') {
                true => serde_json::from_str(document.get())?,
                false => vec![document],
            };
            for entry in entries {
                let entry: Value = serde_json::from_str(entry.get())?;
                self.add(&entry);
            }
        }
        Ok(())
    }

    /// Adds an entry, or each file that it lists. The JSON parser limits the depth.
    fn add(&mut self, entry: &Value) {
        let first = self.list.rows.len();
        self.add_rows(entry);
        let objects = [&store_result(entry)["newlyCreated"]["blobObject"], &entry["blobObject"]];
        if let Some(object) = objects.into_iter().find_map(|it| parse_object(it["id"].as_str()?)) {
            for row in &mut self.list.rows[first..] {
                row.object = Some(object);
            }
        }
    }

    fn add_rows(&mut self, entry: &Value) {
        let files = entry.as_array().or_else(|| {
            let files = entry["storedQuiltBlobs"].as_array();
            files.filter(|files| !files.is_empty() && !has_failed(entry))
        });
        if let Some(files) = files {
            files.iter().for_each(|file| self.add(file));
            return;
        }
        self.entries += 1;
        match self.parse_entry(entry) {
            Ok(row) => self.list.rows.push(row),
            Err(problem) => self.list.invalid_rows.push(InvalidRow { line: self.entries, problem }),
        }
    }

    fn parse_entry(&mut self, entry: &Value) -> Result<FileRow, String> {
        if has_failed(entry) {
            return Err("the entry reports an error instead of a stored blob".to_owned());
        }
        let (titles, cells) = flatten(entry);
        let mut columns = ColumnLayout::from_header(&titles);
        columns.drop_titles_without_ids(slice::from_ref(&cells));
        if !columns.has_id_titles() && !has_content_id_cell(&cells) {
            return Err(NO_ID.to_owned());
        }
        let mut row = columns.parse_row(&cells).map_err(|problem| problem.to_string())?;
        if columns.is_encrypted(&cells) {
            return Err(super::ENCRYPTED.to_owned());
        }
        if entry.get("blobStoreResult").is_some() && entry["path"].is_string() {
            row.name = self.name_from_local_path(&row.name)?;
        }
        Ok(row)
    }

    /// Names a file that `walrus store` has read. The folders of a path outside the working directory are private, and are omitted.
    fn name_from_local_path(&mut self, path: &str) -> Result<String, String> {
        let is_outside = path.starts_with('/') || path.split('/').any(|part| part == "..");
        let name = match is_outside {
            true => path.rsplit('/').next().unwrap_or_default(),
            false => path.trim_start_matches("./"),
        };
        let first = self.paths.entry(name.to_owned()).or_insert_with(|| path.to_owned());
        if first.as_str() != path {
            return Err(format!("{first:?} and {path:?} would have the same name; edit \"path\""));
        }
        Ok(name.to_owned())
    }
}

/// Returns the part of an entry that has a publisher's result, such as `newlyCreated`.
fn store_result(entry: &Value) -> &Value {
    entry.get("blobStoreResult").unwrap_or(entry)
}

fn has_failed(entry: &Value) -> bool {
    let result = store_result(entry);
    result["error"].is_object() || result["markedInvalid"].is_object()
}

/// Returns an entry's keys and values as a header and a row, including those of its stored blob and its type tag.
fn flatten(entry: &Value) -> (StringRecord, StringRecord) {
    let mut titles = StringRecord::new();
    let mut cells = StringRecord::new();
    let mut add = |title: &str, value: &Value| {
        let cell = match value {
            Value::String(text) => text.clone(),
            Value::Number(number) => number.to_string(),
            // An entry without its ID must not fall back to another one, such as its thumbnail's.
            Value::Null if is_walrus_title(title) => String::new(),
            _ => return,
        };
        titles.push_field(title);
        cells.push_field(&cell);
    };
    add("id", entry);
    let result = store_result(entry);
    for object in [entry, &result["newlyCreated"]["blobObject"], &result["alreadyCertified"]] {
        for (key, value) in object.as_object().into_iter().flatten() {
            add(key, value);
        }
    }
    for (key, value) in entry["tags"].as_object().into_iter().flatten() {
        if key.eq_ignore_ascii_case("content-type") {
            add(key, value);
        }
    }
    (titles, cells)
}
