//! Files that are sent: by a form at once, or by [`tus`] in parts.

mod metadata;
mod response;
pub(super) mod tus;

use std::{pin::pin, sync::Arc};

use axum::{Json, body::Body, response::Response};
use http::{Method, request::Parts};
use serde::{Deserialize, Serialize};
use tokio::time::timeout;
use utoipa::{IntoParams, ToSchema};
use wcdn_proto::{Scope, Span, pb::admin::v1 as admin};

use self::response::UploadedFiles;
use super::{
    HOME,
    cache::patience,
    error::Problem,
    id::Id,
    model::{file::File, time},
    multipart::{Form, FormPart},
    request::ApiCall,
    tusky,
};
use crate::{
    auth::{Caller, Operation},
    calls::{
        files, parse,
        uploads::{self, Accepted},
    },
    refusal::Refusal,
    services::Services,
};

/// Files to store. Their fields come first: what a file is to be must be known before its bytes.
#[derive(ToSchema)]
#[expect(dead_code, reason = "it is read as it comes; this describes it")]
struct FileForm {
    /// The id or the name of the vault.
    #[schema(example = "photos")]
    vault: String,
    /// Up to 50, one in each field.
    #[schema(required = false, example = "summer")]
    tag: String,
    /// For how many epochs Walrus keeps them, if it is not what the vault has.
    #[schema(required = false, example = 5)]
    epochs: u32,
    /// One or more, each with its name; "/" stands between folders.
    #[schema(format = Binary, example = "cat.jpg")]
    file: String,
}

/// How long to wait for the URLs of uploaded files.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
struct UploadWait {
    /// Wait up to this long after the last byte, until the URLs of all files work on every edge or a file fails. Longer durations
    /// are reduced to 25 s, and to one second less than `limits.call_timeout`. The response is 201 in every case.
    #[param(value_type = Option<String>, example = "25s")]
    wait: Option<Span>,
}

/// An upload that comes in parts, and what it became.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub(super) struct Upload {
    id: String,
    /// Bytes that are there for good.
    received: u64,
    /// Null while it is not known.
    length: Option<u64>,
    /// Until when it can go on.
    #[schema(format = DateTime)]
    expires_at: Option<String>,
    /// Null until all of it is there.
    file: Option<File>,
}

/// Whether a request brings files: that takes as long as it takes, and they are held in no memory.
pub(super) fn are_brought_by(head: &Parts) -> bool {
    let path = head.uri.path();
    let under = path.strip_prefix(HOME).unwrap_or_default();
    let is_of_tus = under == "/uploads" || under.starts_with("/uploads/");
    is_of_tus
        || path.starts_with(tusky::HOME)
        || head.method == Method::POST && (under == "/files" || path == "/upload/file")
}

/// Store files
///
/// A name that is there already gets a new version. Each file is on the disk of the control plane when this is
/// answered, and has the id that it will have on Walrus for ever. If one of several is refused, those before it are
/// stored all the same.
#[utoipa::path(post, path = "/files", tag = "files", operation_id = "uploadFiles", params(UploadWait),
    request_body(content = FileForm, content_type = "multipart/form-data"),
    responses((status = 201, body = UploadedFiles)))]
pub(super) async fn create(call: ApiCall, body: Body) -> Result<Response, Problem> {
    let (caller, UploadWait { wait }) = call.admit_asking(Operation::UploadFile).await?;
    let form = Form::new(&call.head.headers, body, call.services.intake.patience())?;
    let (services, by) = (Arc::clone(&call.services), caller.clone());
    let work = async move { received(&services, &by, form).await };
    let files = call.services.intake.to_its_end(work).await?;
    let Services { records, nodes, view, limits, lifecycle, .. } = &*call.services;
    let wait = patience(wait, limits.call_timeout);
    if !wait.is_zero() {
        let served = Box::pin(uploads::until_served(records, nodes, view, &caller, &files));
        // The files are stored, so a timeout, a shutdown or a store error only ends the wait.
        drop(lifecycle.ending.run_until_cancelled(timeout(wait, served)).await);
    }
    let files = files.into_stream(records.clone(), Arc::clone(view), caller, !wait.is_zero());
    response::created(files).await
}

async fn received(
    services: &Services,
    caller: &Caller,
    mut form: Form,
) -> Result<Accepted, Refusal> {
    let Services { records, intake, view, .. } = services;
    let (mut said, mut files) = (admin::UploadHead::default(), Accepted::default());
    while let Some(FormPart { name, file_name, media_type }) = form.part().await? {
        if name == "file" {
            if said.vault.is_empty() {
                return Err(Refusal::invalid("vault", "is missing; name it before the first file"));
            }
            let name = file_name.ok_or_else(|| Refusal::invalid("file", "has no file name"))?;
            let said = admin::UploadHead { name, media_type, ..said.clone() };
            let head = uploads::read_head(records, caller, said).await?;
            let bytes = pin!(form.bytes());
            let file = uploads::take(records, intake, &head, bytes).await?;
            files.push(view, caller, &file);
            continue;
        }
        if !files.is_empty() {
            return Err(Refusal::invalid(name, "comes after a file; send all fields before files"));
        }
        let text = form.text(&name).await?;
        match name.as_str() {
            "vault" if !said.vault.is_empty() => {
                return Err(Refusal::invalid("vault", "comes twice; all files go to one vault"));
            }
            "vault" => said.vault = text,
            "tag" => {
                said.tags.push(text);
                parse::tag_count(said.tags.len(), 0)?;
            }
            "epochs" => {
                let wrong = |_| Refusal::invalid("epochs", "is no number of epochs");
                said.epochs = text.trim().parse().map_err(wrong)?;
            }
            _ => {
                let problem = "is unknown; there are vault, tag, epochs and file";
                return Err(Refusal::invalid(name, problem));
            }
        }
    }
    match files.is_empty() {
        true => Err(Refusal::invalid("file", "is missing: send at least one")),
        false => Ok(files),
    }
}

/// How far an upload is that comes in parts
#[utoipa::path(get, path = "/uploads/{id}", tag = "files", operation_id = "getUpload",
    params(("id" = String, Path, description = "the last part of its URL")),
    responses((status = 200, body = Upload)))]
pub(super) async fn get(call: ApiCall, upload: Id) -> Result<Json<Upload>, Problem> {
    let caller = call.admit(Operation::GetUpload).await?;
    let Services { records, intake, view, .. } = &*call.services;
    let upload = uploads::find(records, intake, &caller, &upload.read()?).await?;
    let file = match &upload.became {
        None => None,
        Some(became) => match files::find(records, &caller, became.file.as_str()).await {
            // Somebody else's version by now, who may be another visitor of the same page.
            Ok(file)
                if file.current.number != became.version
                    && caller.needs(Scope::FilesRead).is_err() =>
            {
                None
            }
            Ok(file) => Some(File::from(uploads::shown(view, &caller, &file))),
            // It was deleted since.
            Err(Refusal::NoFile { .. }) => None,
            Err(refusal) => return Err(refusal.into()),
        },
    };
    Ok(Json(Upload {
        id: upload.id,
        received: upload.received,
        length: upload.length,
        expires_at: time(upload.expires_at_ms),
        file,
    }))
}
