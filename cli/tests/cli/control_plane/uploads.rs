//! Files as they come to the control plane of tests.

use std::{collections::HashMap, future::pending};

use tonic::{Code, Response, Status, Streaming};
use tonic_types::{ErrorDetails, StatusExt as _};
use wcdn_proto::pb::admin::v1::{
    File, GetUploadResponse, UploadFileRequest, UploadHead, Version, VersionState,
    WatchFileResponse, upload_file_request::Part,
};

use super::{Service, Streamed, files::file};

impl Service {
    /// Takes a file in. What came under a token stays when it breaks off.
    pub(super) async fn receive(
        &self,
        mut messages: Streaming<UploadFileRequest>,
    ) -> Result<File, Status> {
        let first = messages.message().await?.and_then(|message| message.part);
        let Some(Part::Head(head)) = first else {
            return Err(refused(Code::InvalidArgument, "INVALID_REQUEST"));
        };
        let place = place(&head);
        if head.name.ends_with(".exe") {
            return Err(refused(Code::FailedPrecondition, "MEDIA_TYPE_REFUSED"));
        }
        {
            let mut state = self.state();
            let shelf = &mut state.shelf;
            shelf.heads.push(head.clone());
            let there = shelf.bytes.entry(place.clone()).or_default();
            if head.token.is_empty() {
                there.clear();
            }
            if there.len() as u64 != head.offset {
                return Err(refused(Code::Aborted, "UPLOAD_OFFSET"));
            }
        }
        while let Some(message) = messages.message().await? {
            let Some(Part::Bytes(bytes)) = message.part else {
                return Err(refused(Code::InvalidArgument, "INVALID_REQUEST"));
            };
            let (breaks, stalls) = self.keep(&place, &bytes);
            if breaks && stalls {
                pending::<()>().await;
            }
            if breaks {
                return Err(Status::unavailable("stopping"));
            }
        }
        if self.state().shelf.holds_uploads {
            pending::<()>().await;
        }
        Ok(self.store(&head))
    }

    /// Keeps what came; whether the upload breaks off here, and whether it only stands still.
    fn keep(&self, place: &str, bytes: &[u8]) -> (bool, bool) {
        let mut state = self.state();
        let shelf = &mut state.shelf;
        let there = shelf.bytes.entry(place.to_owned()).or_default();
        there.extend_from_slice(bytes);
        let breaks = shelf.breaks_at.take_if(|at| *at <= there.len()).is_some();
        (breaks, shelf.stalls)
    }

    /// Makes it a file, or the next version of one.
    fn store(&self, head: &UploadHead) -> File {
        let mut state = self.state();
        let shelf = &mut state.shelf;
        let size = shelf.bytes.get(&place(head)).map_or(0, |bytes| bytes.len() as u64);
        let number = u8::try_from(shelf.files.len() + 1).expect("tests upload few files");
        let is_it = |file: &&mut File| (&file.vault, &file.name) == (&head.vault, &head.name);
        let stored = match shelf.files.iter_mut().find(is_it) {
            Some(known) => {
                known.versions += 1;
                let current = known.current.take().unwrap_or_default();
                known.current = Some(Version { number: known.versions, size, ..current });
                known.clone()
            }
            None => {
                let new = file(number, &head.vault, &head.name, size);
                let new = File { tags: head.tags.clone(), ..new };
                shelf.files.push(new.clone());
                new
            }
        };
        shelf.done.insert(head.token.clone(), stored.id.clone());
        stored
    }

    /// How far an upload is.
    pub(super) fn standing(&self, token: &str) -> Result<GetUploadResponse, Status> {
        let state = self.state();
        let shelf = &state.shelf;
        let unknown = || refused(Code::NotFound, "UPLOAD_UNKNOWN");
        let received = shelf.bytes.get(token).ok_or_else(unknown)?.len() as u64;
        let became = shelf.done.get(token);
        let file = shelf.files.iter().find(|file| became == Some(&file.id)).cloned();
        Ok(GetUploadResponse { received, file })
    }

    /// A file on its way, and what becomes of it.
    pub(super) fn followed(
        &self,
        id: &str,
    ) -> Result<Response<Streamed<WatchFileResponse>>, Status> {
        let (file, fate) = {
            let state = self.state();
            let shelf = &state.shelf;
            let file = shelf.files.iter().find(|file| file.id == id).cloned();
            (file.ok_or_else(|| Status::not_found("there is no such file"))?, shelf.fate)
        };
        let becomes = |state| Ok(WatchFileResponse { file: Some(in_state(&file, state)) });
        let told = [VersionState::Storing, fate].map(becomes);
        Ok(self.ending(tokio_stream::iter(told)))
    }
}

/// Returns a file as it is in another state.
pub(super) fn in_state(file: &File, state: VersionState) -> File {
    let (served, problem) = match state {
        VersionState::Certified => (vec!["eu".to_owned()], ""),
        VersionState::Failed => (Vec::new(), "the wallet is empty"),
        _ => (Vec::new(), ""),
    };
    let current = file.current.clone().unwrap_or_default();
    let current = Version { state: state.into(), served, problem: problem.to_owned(), ..current };
    File { current: Some(current), ..file.clone() }
}

/// Under which name bytes are kept.
fn place(head: &UploadHead) -> String {
    if head.token.is_empty() { head.name.clone() } else { head.token.clone() }
}

pub(super) fn refused(code: Code, reason: &str) -> Status {
    let details = ErrorDetails::with_error_info(reason, "wcdn", HashMap::new());
    Status::with_error_details(code, reason, details)
}
