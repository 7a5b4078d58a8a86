//! The review of a folder upload. `ReviewUpload` reports it, and a multipart form enforces it for each file.

use std::pin::pin;

use bytes::BytesMut;
use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use wcdn_proto::pb::admin::v1 as admin;
use wcdn_site::{
    HEADERS, REDIRECTS,
    review::{
        Acceptance, Review,
        upload::{Destination, UploadedFile},
    },
};
use wcdn_store::files::model::File;

use super::{audit_refusal, ingest};
use crate::{
    auth::Caller,
    ops::{
        parse,
        review::{check_accepted, parse_acceptance, to_wire, with_time_limit},
    },
    records::Records,
    refusal::Refusal,
    sites::SiteHosting,
    uploads::{UploadPipeline, UploadSpec, UploadStream, review_destination},
    vaults,
};

/// Maximum number of files in one request.
const MAX_FILES: usize = 50_000;

pub async fn review(
    records: &Records,
    sites: &SiteHosting,
    intake: &UploadPipeline,
    caller: &Caller,
    request: admin::ReviewUploadRequest,
) -> Result<admin::ReviewUploadResponse, Refusal> {
    intake.check_enabled()?;
    let count = request.files.len();
    if count > MAX_FILES {
        let problem = format!("has {count} entries; the maximum is {MAX_FILES}, so split the list");
        return Err(Refusal::invalid("files", problem));
    }
    let acceptance = parse_acceptance(&request.allow, &request.accept)?;
    let vault = vaults::ops::find(records, caller, &request.vault).await?;
    let destination = review_destination(&vault);
    let work = move || review_files(destination, &request, &acceptance);
    let (review, warnings) = to_wire(sites.run_blocking(vault.owner_key(), work).await?);
    let is_exposed = destination.is_exposed();
    Ok(admin::ReviewUploadResponse { review: Some(review), warnings, is_exposed })
}

/// Like [`ingest`], for one file of a folder. A file with a risk is rejected before any of it is stored.
#[wcdn_boxed::boxed]
pub async fn ingest_reviewed(
    records: &Records,
    intake: &UploadPipeline,
    spec: &UploadSpec,
    acceptance: &Acceptance,
    bytes: UploadStream<'_>,
) -> Result<File, Refusal> {
    let store = &records.store;
    let name = spec.name.as_str();
    let destination = review_destination(&spec.vault);
    let Some(needed) = destination.bytes_to_review(name) else {
        return ingest(records, intake, spec, bytes).await;
    };
    // The files of a deploy were reviewed with its manifest.
    if store.in_time(store.is_deploy_file(&spec.vault, name)).await? {
        return ingest(records, intake, spec, bytes).await;
    }
    let mut rest = bytes.fuse();
    let mut head = BytesMut::new();
    while head.len() < needed
        && let Some(chunk) = rest.try_next().await?
    {
        head.extend_from_slice(&chunk);
    }
    let mut review = Review::default();
    let file = UploadedFile { name, size: Some(head.len() as u64), content: &head };
    let reviewed = destination.review_file(&file, acceptance, &mut review).map_err(Refusal::from);
    audit_refusal(records, spec, reviewed.and_then(|()| check_accepted(&review)))?;
    let bytes = pin!(stream::iter([Ok(head.freeze())]).chain(rest));
    ingest(records, intake, spec, bytes).await
}

fn review_files(
    destination: Destination,
    request: &admin::ReviewUploadRequest,
    acceptance: &Acceptance,
) -> Result<Review, Refusal> {
    let mut names = Vec::with_capacity(request.files.len());
    for (index, file) in request.files.iter().enumerate() {
        let invalid = |problem| Refusal::invalid(format!("files[{index}].name"), problem);
        names.push(parse::portable_path(&file.name).map_err(invalid)?);
    }
    let mut files: Vec<_> = (names.iter().zip(&request.files))
        .map(|(name, file)| UploadedFile { name: name.as_str(), size: file.size, content: &[] })
        .collect();
    let rule_files =
        [("redirects", REDIRECTS, &request.redirects), ("headers", HEADERS, &request.headers)];
    for (field, name, content) in rule_files {
        let Some(file) = files.iter_mut().find(|file| file.name == name) else { continue };
        if destination.is_website && content.is_empty() && file.size != Some(0) {
            let problem = format!("is missing; send the content of {name} to have it reviewed");
            return Err(Refusal::invalid(field, problem));
        }
        file.content = content;
    }
    Ok(with_time_limit(|has_time| destination.review(&files, acceptance, has_time))??)
}
