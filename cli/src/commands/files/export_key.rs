//! `wcdn files export-key`.

use std::io;

use serde::Serialize;
use wcdn_json::file_keys::FileKey;
use wcdn_proto::{
    ContentId,
    pb::admin::v1::{ExportFileKeyRequest, Version},
};

use super::{fetch_versions, print::has_complete_part_list, validity::Validity};
use crate::{
    client::{Admin, Client},
    failure::Failure,
    outcome::CommandOutcome,
    output::{Output, print_warning},
    text::plain,
};

#[derive(Serialize)]
struct ExportedKey<'a> {
    #[serde(flatten)]
    key: &'a FileKey,
    #[serde(flatten)]
    validity: &'a Validity,
}

/// Prints a version's key as an age identity file.
pub(super) async fn run(
    client: &mut Client,
    output: &Output,
    file: String,
    version: Option<u32>,
) -> Result<CommandOutcome, Failure> {
    let request = ExportFileKeyRequest { file: file.clone(), version: version.unwrap_or(0) };
    let rpc = async |admin: &mut Admin, request| admin.files.export_file_key(request).await;
    let key = FileKey::from(client.call("the file's key", request, rpc).await?);
    // The key is useful without the paths and the date, so a failed lookup does not fail the export.
    let versions = fetch_versions(client, &file).await;
    let found = versions.map(|all| all.into_iter().find(|it| it.number == key.version));
    let validity = match &found {
        Ok(Some(version)) => Validity::new(version.end_epoch, std::slice::from_ref(version)),
        Ok(None) | Err(_) => Validity::default(),
    };
    if output.is_json() {
        output.document(&ExportedKey { key: &key, validity: &validity })?;
        return Ok(CommandOutcome::Done);
    }
    output.remark(&format!("# file: {file}, version {}", key.version))?;
    if let Some(id) = &key.content {
        output.remark(&format!("# blob ID: {id}"))?;
        let is_patch = matches!(id.parse::<ContentId>(), Ok(ContentId::Patch(_)));
        let route = if is_patch { "by-quilt-patch-id/" } else { "" };
        output.remark(&format!("# aggregator path: /v1/blobs/{route}{id}"))?;
    } else {
        match found {
            Ok(Some(version)) => print_part_paths(output, &version)?,
            Ok(None) => output.remark("# no aggregator path: the version was deleted")?,
            Err(failure) => print_warning(&format!("no aggregator path: {}", failure.line())),
        }
    }
    output.remark(&format!("# {validity}, when this copy on Walrus expires"))?;
    output.remark("# a renewal can change the path; export the key again after each one")?;
    output.line(&plain(&key.identity))?;
    Ok(CommandOutcome::Done)
}

/// Prints the aggregator path of each part, once the list of parts is complete.
fn print_part_paths(output: &Output, version: &Version) -> io::Result<()> {
    if !has_complete_part_list(version) || version.parts.is_empty() {
        return output.remark("# no aggregator path: the version is not on Walrus yet");
    }
    output.remark("# the version is split; join its parts in this order, then decrypt")?;
    for part in &version.parts {
        output.remark(&format!("# aggregator path: /v1/blobs/{}", part.blob_id))?;
    }
    Ok(())
}
