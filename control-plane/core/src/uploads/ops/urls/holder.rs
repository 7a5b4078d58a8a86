//! The operations available to the holder of an upload URL.
//!
//! Every attempt, even a plain `PUT`, is a resumable upload with the ID of the URL, and replaces the previous attempt. The
//! token in its head identifies the attempt, so that the client of a replaced attempt cannot append to the new one.

use std::{net::IpAddr, sync::Arc};

use wcdn_proto::pb::admin::v1::{self as admin, VaultAccess};
use wcdn_store::{
    base32,
    uploads::{
        Upload, UploadConcatRole,
        urls::{CompletedUpload, UploadUrl},
    },
};

use super::types::check_type;
use crate::{
    auth::{AccessControl, Caller, upload_url::ACCESS_ENDED},
    files::ops::FileView,
    records::Records,
    refusal::Refusal,
    uploads::{
        NewUpload, PartParams, UploadPipeline, UploadSpec, UploadStream, UploadWriter,
        media::SNIFF_LEN,
        ops::{audit_refusal, head::parse_upload_spec},
    },
};

/// A request that has presented a valid upload URL.
pub struct UrlHolder {
    records: Records,
    access: Arc<AccessControl>,
    intake: UploadPipeline,
    url: UploadUrl,
    caller: Caller,
    spec: UploadSpec,
}

#[wcdn_boxed::boxed]
impl UrlHolder {
    /// Authenticates a request by the token in its URL.
    ///
    /// # Errors
    /// [`Refusal::UploadUrlInvalid`], [`Refusal::RateLimited`].
    pub async fn admit(
        records: &Records,
        access: &Arc<AccessControl>,
        intake: &UploadPipeline,
        token: &str,
        address: Option<IpAddr>,
        request_id: &str,
    ) -> Result<Box<Self>, Refusal> {
        let (url, caller) = access.admit_upload_url(records, token, address, request_id).await?;
        let spec = load_spec(records, intake, &url, &caller).await?;
        Ok(Box::new(Self {
            records: records.clone(),
            access: Arc::clone(access),
            intake: intake.clone(),
            url,
            caller,
            spec,
        }))
    }

    /// Returns the URL's settings and result.
    pub fn url(&self) -> &UploadUrl {
        &self.url
    }

    /// Returns the named URL of the uploaded file, if the vault is public and the file still has its name.
    pub async fn public_file_url(&self, view: &FileView) -> Result<Option<String>, Refusal> {
        let Some(completed) = &self.url.completed else { return Ok(None) };
        if self.spec.vault.to_wire().access() != VaultAccess::Public {
            return Ok(None);
        }
        let store = &self.records.store;
        let file = store.in_time(store.file(&completed.file)).await?;
        let file = file.filter(|it| it.vault == self.spec.vault.id && it.name == self.spec.name);
        Ok(file.map(|file| view.file(&file).url).filter(|url| !url.is_empty()))
    }

    /// Uploads the whole file. Nothing is kept after a failure.
    pub async fn put(&mut self, length: u64, bytes: UploadStream<'_>) -> Result<(), Refusal> {
        let writer = Box::pin(self.start(length)).await?;
        let attempt = writer.upload_state().head.token.clone();
        let refusal = match Box::pin(self.append(writer, PartParams::default(), bytes)).await {
            Ok(upload) if upload.version.is_some() => return Ok(()),
            Ok(_) => Refusal::UploadBroken,
            Err(refusal) => refusal,
        };
        // If this fails, the next attempt or the sweep deletes the upload.
        drop(self.terminate(&attempt).await);
        Err(refusal)
    }

    /// Starts an attempt, and discards the previous one.
    ///
    /// # Errors
    /// [`Refusal::UploadUrlUsed`], [`Refusal::UploadBusy`] while another attempt is receiving data, or a size limit.
    pub async fn start(&self, length: u64) -> Result<UploadWriter, Refusal> {
        if self.url.completed.is_some() {
            return Err(Refusal::UploadUrlUsed);
        }
        let UploadSpec { vault, max_file, .. } = &self.spec;
        self.intake.check_size_limits(vault, *max_file, length)?;
        match self.intake.find_upload(&self.url.id, &self.url.key).await {
            Ok(previous) => self.discard(&previous.head.token).await?,
            Err(Refusal::NoUpload | Refusal::UploadExpired) => {}
            Err(refusal) => return Err(refusal),
        }
        let attempt = base32::encode(&rand::random::<[u8; 10]>());
        let new_upload = NewUpload {
            id: self.url.id.clone(),
            key: self.url.key.clone(),
            owner: vault.settings.owner.clone(),
            head: admin::UploadHead { token: attempt, ..head_of(&self.url) },
            metadata: String::new(),
            length: Some(length),
            kind: UploadConcatRole::Whole,
            max_file: *max_file,
            is_sealed: vault.settings.server_side_encryption,
        };
        self.intake.create_resumable(new_upload).await?.ok_or(Refusal::UploadBusy)
    }

    /// Acquires the write lease of an attempt.
    ///
    /// # Errors
    /// [`Refusal::NoUpload`] if the attempt was replaced, and [`Refusal::UploadBusy`].
    pub async fn resume(&self, attempt: &str) -> Result<UploadWriter, Refusal> {
        self.find(attempt).await?;
        let writer = self.intake.resume_upload(&self.url.id, self.spec.max_file).await?;
        if writer.upload_state().head.token != attempt {
            writer.release().await?;
            return Err(Refusal::NoUpload);
        }
        Ok(writer)
    }

    /// Appends bytes, and creates the file after the last one.
    pub async fn append(
        &mut self,
        writer: UploadWriter,
        part: PartParams,
        bytes: UploadStream<'_>,
    ) -> Result<Upload, Refusal> {
        let appended = Box::pin(self.receive(writer, part, bytes)).await;
        // A revocation takes the upload from its writer, whose client must not be told to retry.
        if matches!(appended, Err(Refusal::UploadBusy)) {
            let Caller { address, request_id, .. } = &self.caller;
            self.access.load_upload_url(&self.records, &self.url.id, *address, request_id).await?;
        }
        appended
    }

    async fn receive(
        &mut self,
        mut writer: UploadWriter,
        part: PartParams,
        bytes: UploadStream<'_>,
    ) -> Result<Upload, Refusal> {
        if writer.upload_state().version.is_none()
            && let Err(refusal) = Box::pin(writer.receive_part(part, bytes)).await
        {
            writer.release().await?;
            return Err(refusal);
        }
        Box::pin(self.finish_if_complete(writer)).await
    }

    /// Returns the state of an attempt. One that has all of its bytes but no file, as after a crash, is finished now.
    pub async fn progress(&mut self, attempt: &str) -> Result<Upload, Refusal> {
        let upload = self.find(attempt).await?;
        if upload.version.is_some() || upload.length != Some(upload.received) {
            return Ok(upload);
        }
        let writer = Box::pin(self.resume(attempt)).await?;
        Box::pin(self.finish_if_complete(writer)).await
    }

    /// Deletes an unfinished attempt. The URL stays valid.
    pub async fn terminate(&self, attempt: &str) -> Result<(), Refusal> {
        self.find(attempt).await?;
        self.discard(attempt).await
    }

    async fn find(&self, attempt: &str) -> Result<Upload, Refusal> {
        let upload = self.intake.find_upload(&self.url.id, &self.url.key).await?;
        if upload.head.token == attempt { Ok(upload) } else { Err(Refusal::NoUpload) }
    }

    /// Deletes an attempt under its lease, so that one that is receiving data or becoming a file is left alone.
    async fn discard(&self, attempt: &str) -> Result<(), Refusal> {
        let store = &self.records.store;
        let leased = store.acquire_upload_lease(&self.url.id, self.intake.next_expiry_ms()).await?;
        let (lease, upload) = leased.ok_or(Refusal::UploadBusy)?;
        if upload.version.is_none() && upload.head.token == attempt {
            return self.intake.delete_upload(&upload.id).await;
        }
        store.save_upload_progress(&lease, &upload, false).await?;
        Err(if upload.version.is_some() { Refusal::UploadUrlUsed } else { Refusal::UploadBusy })
    }

    async fn finish_if_complete(&mut self, writer: UploadWriter) -> Result<Upload, Refusal> {
        let upload = writer.upload_state();
        let has_prefix = writer.is_complete() || upload.received >= SNIFF_LEN as u64;
        if upload.version.is_some() || !has_prefix {
            return writer.release().await;
        }
        // An unfinished upload is checked too, so that a rejected file need not be sent in full.
        let checked = Box::pin(self.check(upload)).await;
        match audit_refusal(&self.records, &self.spec, checked) {
            Ok(spec) if writer.is_complete() => {
                let finished = Box::pin(writer.finish(&spec)).await;
                let (upload, file) = audit_refusal(&self.records, &spec, finished)?;
                self.url.completed = Some(CompletedUpload::from_file(&file));
                Ok(upload)
            }
            Ok(_) => writer.release().await,
            Err(refusal) => {
                let upload = writer.release().await?;
                if matches!(
                    refusal,
                    Refusal::UploadUrlType { .. }
                        | Refusal::MediaRefused { .. }
                        | Refusal::UploadUrlForm
                        | Refusal::UploadUrlInvalid { .. }
                        | Refusal::UploadUrlUsed
                ) {
                    // If this fails, the sweep deletes the upload.
                    drop(self.discard(&upload.head.token).await);
                }
                Err(refusal)
            }
        }
    }

    /// Checks the media type, and that the URL has stayed valid while the bytes arrived. Returns the file's description.
    async fn check(&self, upload: &Upload) -> Result<UploadSpec, Refusal> {
        let Caller { address, request_id, .. } = &self.caller;
        let (url, caller) =
            self.access.load_upload_url(&self.records, &self.url.id, *address, request_id).await?;
        if url.completed.is_some() {
            return Err(Refusal::UploadUrlUsed);
        }
        let spec = load_spec(&self.records, &self.intake, &url, &caller).await?;
        let media_type = check_type(&self.intake, &url, upload).await?;
        Ok(UploadSpec { media_type, is_type_final: true, ..spec })
    }
}

fn head_of(url: &UploadUrl) -> admin::UploadHead {
    admin::UploadHead {
        vault: url.vault.clone(),
        name: url.name.clone(),
        metadata: url.metadata.clone().into_iter().collect(),
        ..Default::default()
    }
}

/// Describes the URL's file, if its key still has access to the vault.
async fn load_spec(
    records: &Records,
    intake: &UploadPipeline,
    url: &UploadUrl,
    caller: &Caller,
) -> Result<UploadSpec, Refusal> {
    let spec = match Box::pin(parse_upload_spec(records, caller, head_of(url))).await {
        Err(Refusal::NoVault { .. } | Refusal::RoleMissing { .. }) => return Err(ACCESS_ENDED),
        spec => spec?,
    };
    Ok(UploadSpec { max_file: url.max_bytes.min(intake.size_limit(spec.max_file)), ..spec })
}
