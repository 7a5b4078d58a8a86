//! What was uploaded, and what was not.

use std::io;

use serde::Serialize;

use super::{Done, prune::Stale};
use crate::{
    commands::files::print::{FileDocument, blob, path, size, state, url, url_by_name},
    output::{Output, complain},
    table::Table,
};

#[derive(Debug, Serialize)]
struct Document<'a> {
    files: Vec<FileDocument>,
    failed: Vec<FailedDocument<'a>>,
    /// Present with `--delete`.
    #[serde(skip_serializing_if = "Option::is_none")]
    deleted: Option<&'a [Stale]>,
}

#[derive(Debug, Serialize)]
struct FailedDocument<'a> {
    name: &'a str,
    problem: String,
}

/// Prints each file, with one place where it is served from, and one where its name leads to it.
pub(super) fn done(output: &Output, done: &Done) -> io::Result<()> {
    let Done { files, failed, .. } = done;
    for (name, failure) in failed {
        complain(&format!("{name}: {}", failure.line()));
    }
    if output.is_json() {
        let files = files.iter().cloned().map(FileDocument::from).collect();
        let failed =
            failed.iter().map(|(name, failure)| FailedDocument { name, problem: failure.line() });
        let problem = || "not uploaded, because files that it may need are not live".to_owned();
        let withheld = done.withheld.iter().map(|name| FailedDocument { name, problem: problem() });
        let (failed, deleted) = (failed.chain(withheld).collect(), done.trashed.as_deref());
        return output.document(&Document { files, failed, deleted });
    }
    let mut table = Table::new(["FILE", "SIZE", "STATE", "BLOB", "URL", "BY NAME"]);
    for file in files {
        let version = file.current.clone().unwrap_or_default();
        table.row([
            path(file).into(),
            size(&version).into(),
            state(&version),
            blob(&version).into(),
            url(&version).into(),
            url_by_name(file).into(),
        ]);
    }
    output.table(&table)
}
