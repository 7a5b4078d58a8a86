//! `--dry-run`: lists what an upload would do.

use std::{borrow::Cow, io};

use serde::Serialize;
use wcdn_json::estimates::CostEstimate;
use wcdn_proto::{normalize_nfc, pb::admin::v1::EstimateCostResponse};

use super::{PreparedUpload, estimate, prune::RemoteOnlyFile, review::Review};
use crate::{
    output::{Output, complain},
    table::Table,
    text::{NOTHING, bytes, count},
};

#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
struct DryRunJson<'a> {
    dry_run: bool,
    files: Vec<PlannedFileJson<'a>>,
    excluded: Vec<Cow<'a, str>>,
    deleted: &'a [RemoteOnlyFile],
    risks: &'a Review,
    #[serde(skip_serializing_if = "Option::is_none")]
    estimate: Option<CostEstimate>,
}

#[derive(Debug, Serialize)]
struct PlannedFileJson<'a> {
    name: Cow<'a, str>,
    path: Cow<'a, str>,
    /// Unknown for standard input.
    size: Option<u64>,
}

pub(super) fn print(
    output: &Output,
    upload: &PreparedUpload,
    deleted: &[RemoteOnlyFile],
    risks: &Review,
    cost: &EstimateCostResponse,
) -> io::Result<()> {
    let files = upload.inspection.assets.iter().chain(&upload.inspection.pages);
    let files = files.map(|local_file| PlannedFileJson {
        name: normalize_nfc(&local_file.name),
        path: local_file.path.to_string_lossy(),
        size: local_file.stamp.map(|stamp| stamp.size),
    });
    let excluded = upload.selection.excluded.iter().map(|path| path.to_string_lossy()).collect();
    let document = DryRunJson {
        dry_run: true,
        files: files.collect(),
        excluded,
        deleted,
        risks,
        estimate: cost.cost_frost.map(|_| cost.clone().into()),
    };
    if output.is_json() {
        output.document(&document)?;
    } else {
        let mut table = Table::new(["ACTION", "SIZE", "FILE"]);
        for file in &document.files {
            let size = file.size.map_or(NOTHING.to_owned(), |size| output.size(size));
            table.row(["upload".into(), size.into(), (&file.name).into()]);
        }
        for path in &document.excluded {
            table.row(["exclude".into(), NOTHING.into(), path.into()]);
        }
        for file in deleted {
            table.row(["delete".into(), NOTHING.into(), (&file.name).into()]);
        }
        output.uncut_table(&table)?;
    }
    if !output.is_quiet() {
        complain(&format!(
            "dry run, nothing was changed: {} ({}) selected, {} excluded, {} to move to the trash",
            count(document.files.len() as u64, "file"),
            bytes(document.files.iter().filter_map(|file| file.size).sum()),
            document.excluded.len(),
            deleted.len()
        ));
        complain(&estimate::describe(cost));
    }
    Ok(())
}
