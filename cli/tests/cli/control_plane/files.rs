//! Files that the control plane of tests has, and what becomes of them.

use std::collections::BTreeMap;

use tonic::{Code, Request, Response, Status, Streaming};
use wcdn_proto::pb::admin::v1::{
    DeleteFilesRequest, DeleteFilesResponse, DeleteVersionRequest, DeleteVersionResponse,
    EstimateCostRequest, EstimateCostResponse, ExportFileKeyRequest, ExportFileKeyResponse, File,
    FileResult, GetFileRequest, GetFileResponse, GetUploadRequest, GetUploadResponse,
    ListExposedFilesRequest, ListExposedFilesResponse, ListFilesRequest, ListFilesResponse,
    ListVersionsRequest, ListVersionsResponse, PurgeRequest, PurgeResponse, RestoreFilesRequest,
    RestoreFilesResponse, RetryUploadsRequest, RetryUploadsResponse, ReviewUploadRequest,
    ReviewUploadResponse, TrashFilesRequest, TrashFilesResponse, UpdateFileRequest,
    UpdateFileResponse, UploadFileRequest, UploadFileResponse, UploadHead, UseVersionRequest,
    UseVersionResponse, Version, VersionState, WatchFileRequest, WatchFileResponse,
    file_service_server::FileService,
};

use super::{
    COMMITTED_AT_MS, Service, Streamed,
    uploads::{in_state, refused},
};
use crate::cli::program::id;

/// Files, and how they came.
#[derive(Debug, Default)]
pub(crate) struct Shelf {
    pub(crate) files: Vec<File>,
    /// Heads of uploads, in the order in which they began.
    pub(crate) heads: Vec<UploadHead>,
    /// The client port of each upload.
    pub(crate) ports: Vec<u16>,
    /// What came under each token, and under each name without one.
    pub(crate) bytes: BTreeMap<String, Vec<u8>>,
    /// What uploads became, by their tokens.
    pub(super) done: BTreeMap<String, String>,
    /// After how many bytes the next upload breaks off.
    pub(crate) breaks_at: Option<usize>,
    /// Whether nothing more is taken then, instead.
    pub(crate) stalls: bool,
    /// Whether uploads never get a response.
    pub(crate) holds_uploads: bool,
    /// The id of a file that is deleted once it was listed.
    pub(crate) fleeting: String,
    /// What becomes of files that are watched.
    pub(crate) fate: VersionState,
    /// Whether it is too old to review uploads.
    pub(crate) lacks_review: bool,
}

/// A file of which this is the only version.
pub(crate) fn file(number: u8, vault: &str, name: &str, size: u64) -> File {
    let blob = id(number);
    let version = Version {
        number: 1,
        urls: [("eu".to_owned(), format!("https://eu.example/cdn/{blob}"))].into(),
        content_id: blob,
        size,
        media_type: "image/png".to_owned(),
        state: VersionState::Received.into(),
        created_at_ms: COMMITTED_AT_MS,
        created_by: "ci".to_owned(),
        ..Version::default()
    };
    File {
        id: format!("fil_{number}"),
        vault_id: "vlt_1".to_owned(),
        vault: vault.to_owned(),
        name: name.to_owned(),
        urls: [("eu".to_owned(), format!("https://eu.example/cdn/n/{vault}/{name}"))].into(),
        current: Some(version),
        versions: 1,
        created_at_ms: COMMITTED_AT_MS,
        changed_at_ms: COMMITTED_AT_MS,
        revision: 1,
        ..File::default()
    }
}

impl Service {
    fn has_encrypted_files(&self) -> bool {
        let is_encrypted = |file: &File| file.current.iter().any(|it| it.server_side_encryption);
        self.state().shelf.files.iter().any(is_encrypted)
    }

    /// Where a file is among all, by its id or as vault/name.
    fn file_at(&self, named: &str) -> Result<usize, Status> {
        let is_it =
            |file: &File| file.id == named || format!("{}/{}", file.vault, file.name) == named;
        let at = self.state().shelf.files.iter().position(is_it);
        at.ok_or_else(|| Status::not_found(format!("there is no file {named:?}")))
    }

    /// A file, after something was done to it.
    fn changed(&self, named: &str, change: impl FnOnce(&mut File)) -> Result<Option<File>, Status> {
        let at = self.file_at(named)?;
        let mut state = self.state();
        let file = &mut state.shelf.files[at];
        change(file);
        Ok(Some(file.clone()))
    }

    /// The same of many: of each what became of it.
    fn each(&self, files: &[String], change: impl Fn(&mut File)) -> Vec<FileResult> {
        let result = |named: &String| match self.changed(named, &change) {
            Ok(file) => {
                let id = file.map(|file| file.id).unwrap_or_default();
                FileResult { file: named.clone(), id, ..FileResult::default() }
            }
            Err(status) => FileResult {
                file: named.clone(),
                reason: "FILE_UNKNOWN".to_owned(),
                message: status.message().to_owned(),
                ..FileResult::default()
            },
        };
        files.iter().map(result).collect()
    }

    /// Of files it finds three blobs, whichever they are.
    pub(super) fn purged(
        &self,
        asked: &Request<PurgeRequest>,
    ) -> Result<Response<PurgeResponse>, Status> {
        let PurgeRequest { ids, files, dry_run, .. } = asked.get_ref();
        let (blobs, matched) = if files.is_some() { (3, 3) } else { (ids.len(), 0) };
        if *dry_run {
            self.note(asked)?;
            return Ok(Response::new(PurgeResponse { change: None, matched }));
        }
        let change = self.change(asked, "purge", blobs)?;
        Ok(Response::new(PurgeResponse { change: Some(change), matched }))
    }
}

#[tonic::async_trait]
impl FileService for Service {
    type WatchFileStream = Streamed<WatchFileResponse>;

    async fn upload_file(
        &self,
        asked: Request<Streaming<UploadFileRequest>>,
    ) -> Result<Response<UploadFileResponse>, Status> {
        self.admit(&asked)?;
        self.state().shelf.ports.extend(asked.remote_addr().map(|address| address.port()));
        let file = Some(self.receive(asked.into_inner()).await?);
        Ok(Response::new(UploadFileResponse { file, terms: None }))
    }

    async fn get_upload(
        &self,
        asked: Request<GetUploadRequest>,
    ) -> Result<Response<GetUploadResponse>, Status> {
        self.admit(&asked)?;
        self.standing(&asked.get_ref().token).map(Response::new)
    }

    async fn get_file(
        &self,
        asked: Request<GetFileRequest>,
    ) -> Result<Response<GetFileResponse>, Status> {
        self.admit(&asked)?;
        let file = self.changed(&asked.get_ref().file, |_| ())?;
        Ok(Response::new(GetFileResponse { file }))
    }

    async fn list_files(
        &self,
        asked: Request<ListFilesRequest>,
    ) -> Result<Response<ListFilesResponse>, Status> {
        self.note(&asked)?;
        // Pages of two, so that there are some.
        let asked = asked.get_ref();
        let from = asked.page_token.parse().unwrap_or(0);
        let all: Vec<File> = self.state().shelf.files.clone();
        if !asked.ids.is_empty() {
            let fate = self.state().shelf.fate;
            let files = all.iter().filter(|file| asked.ids.contains(&file.id));
            let files = files.map(|file| in_state(file, fate)).collect();
            return Ok(Response::new(ListFilesResponse { files, next_page_token: String::new() }));
        }
        let is_meant = |file: &&File| {
            (file.trashed_at_ms > 0) == asked.trashed && file.name.starts_with(&asked.prefix)
        };
        let meant: Vec<&File> = all.iter().filter(is_meant).collect();
        let next = if from + 2 < meant.len() { (from + 2).to_string() } else { String::new() };
        let files = meant.into_iter().skip(from).take(2).cloned().collect();
        Ok(Response::new(ListFilesResponse { files, next_page_token: next }))
    }

    async fn update_file(
        &self,
        asked: Request<UpdateFileRequest>,
    ) -> Result<Response<UpdateFileResponse>, Status> {
        let is_moved = asked.get_ref().name.is_some() || asked.get_ref().vault.is_some();
        let change = match is_moved {
            true => Some(self.change(&asked, "names", 0)?),
            false => self.note(&asked).map(|()| None)?,
        };
        let asked = asked.into_inner();
        let at = self.file_at(&asked.file)?;
        let mut state = self.state();
        let rivals = std::mem::take(&mut state.rivals);
        let file = &mut state.shelf.files[at];
        if rivals > 0 {
            file.revision += 1;
        }
        if ![0, file.revision].contains(&asked.revision) {
            return Err(Status::aborted(format!("the file is at revision {}", file.revision)));
        }
        file.name = asked.name.unwrap_or_else(|| file.name.clone());
        file.vault = asked.vault.unwrap_or_else(|| file.vault.clone());
        file.tags = asked.tags.map_or_else(|| file.tags.clone(), |tags| tags.tags);
        Ok(Response::new(UpdateFileResponse { file: Some(file.clone()), change }))
    }

    async fn list_exposed_files(
        &self,
        _: Request<ListExposedFilesRequest>,
    ) -> Result<Response<ListExposedFilesResponse>, Status> {
        Err(Status::unimplemented("the fleet tests cover this call"))
    }

    async fn list_versions(
        &self,
        asked: Request<ListVersionsRequest>,
    ) -> Result<Response<ListVersionsResponse>, Status> {
        self.admit(&asked)?;
        if self.state().shelf.fleeting == asked.get_ref().file {
            return Err(refused(Code::NotFound, "FILE_UNKNOWN"));
        }
        let file = self.changed(&asked.get_ref().file, |_| ())?.unwrap_or_default();
        let version = |number| Version { number, ..file.current.clone().unwrap_or_default() };
        let versions = (1..=file.versions).rev().map(version).collect();
        Ok(Response::new(ListVersionsResponse { versions, next_page_token: String::new() }))
    }

    async fn use_version(
        &self,
        asked: Request<UseVersionRequest>,
    ) -> Result<Response<UseVersionResponse>, Status> {
        let change = Some(self.change(&asked, "names", 0)?);
        let UseVersionRequest { file, number, .. } = asked.into_inner();
        let file = self.changed(&file, |file| {
            file.current = file.current.take().map(|current| Version { number, ..current });
        })?;
        Ok(Response::new(UseVersionResponse { file, change }))
    }

    async fn export_file_key(
        &self,
        request: Request<ExportFileKeyRequest>,
    ) -> Result<Response<ExportFileKeyResponse>, Status> {
        self.note(&request)?;
        let (identity, version) =
            ("AGE-SECRET-KEY-1X".to_owned(), request.get_ref().version.max(1));
        let file = self.changed(&request.get_ref().file, |_| ()).ok().flatten();
        let is_split = file.and_then(|file| file.current).is_some_and(|current| current.split);
        let content_id = if is_split { String::new() } else { id(1) };
        Ok(Response::new(ExportFileKeyResponse { identity, version, content_id }))
    }

    async fn trash_files(
        &self,
        asked: Request<TrashFilesRequest>,
    ) -> Result<Response<TrashFilesResponse>, Status> {
        self.note(&asked)?;
        let results =
            self.each(&asked.get_ref().files, |file| file.trashed_at_ms = COMMITTED_AT_MS);
        let keeps_keys = self.has_encrypted_files();
        Ok(Response::new(TrashFilesResponse { results, change: None, keeps_keys }))
    }

    async fn restore_files(
        &self,
        asked: Request<RestoreFilesRequest>,
    ) -> Result<Response<RestoreFilesResponse>, Status> {
        self.note(&asked)?;
        let results = self.each(&asked.get_ref().files, |file| file.trashed_at_ms = 0);
        Ok(Response::new(RestoreFilesResponse { results, change: None }))
    }

    async fn estimate_cost(
        &self,
        _: Request<EstimateCostRequest>,
    ) -> Result<Response<EstimateCostResponse>, Status> {
        Ok(Response::new(EstimateCostResponse::default()))
    }

    async fn review_upload(
        &self,
        request: Request<ReviewUploadRequest>,
    ) -> Result<Response<ReviewUploadResponse>, Status> {
        self.admit(&request)?;
        self.review(request.get_ref()).map(Response::new)
    }

    async fn retry_uploads(
        &self,
        _: Request<RetryUploadsRequest>,
    ) -> Result<Response<RetryUploadsResponse>, Status> {
        Err(Status::unimplemented("tested against the real control plane"))
    }

    async fn delete_version(
        &self,
        _: Request<DeleteVersionRequest>,
    ) -> Result<Response<DeleteVersionResponse>, Status> {
        Err(Status::unimplemented("tested against the real control plane"))
    }

    async fn delete_files(
        &self,
        asked: Request<DeleteFilesRequest>,
    ) -> Result<Response<DeleteFilesResponse>, Status> {
        self.admit(&asked)?;
        let results = self.each(&asked.get_ref().files, |_| ());
        let destroys_keys = self.has_encrypted_files();
        let is_gone = |file: &File| results.iter().any(|result| result.id == file.id);
        self.state().shelf.files.retain(|file| !is_gone(file));
        let done = results.iter().filter(|result| !result.id.is_empty()).count();
        let change = if done > 0 { Some(self.change(&asked, "file.delete", done)?) } else { None };
        Ok(Response::new(DeleteFilesResponse {
            results,
            change,
            destroys_keys,
            ..Default::default()
        }))
    }

    async fn watch_file(
        &self,
        asked: Request<WatchFileRequest>,
    ) -> Result<Response<Self::WatchFileStream>, Status> {
        self.admit(&asked)?;
        self.followed(&asked.get_ref().file)
    }
}
