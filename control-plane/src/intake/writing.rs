//! Resumable uploads, which a client can continue from the last acknowledged offset on any control plane.

use std::{pin::pin, time::Duration};

use bytes::Bytes;
use tokio::time::{Instant, sleep};
use wcdn_proto::pb::admin::v1 as admin;

use super::{
    Bringing, Checksum, Head, Intake,
    ahead::Ahead,
    identity::Arrived,
    inlet::{Inlet, next},
    writers::Seat,
};
use crate::{
    model::file::File,
    refusal::Refusal,
    spool::Spool,
    store::{
        now_ms,
        uploads::{Became, Begun, Kind, Space, Turn, Upload},
    },
};

/// Parameters of a new resumable upload.
#[derive(Debug)]
pub(crate) struct NewUpload {
    /// A unique upload ID.
    pub(crate) id: String,
    /// ID of the API key that creates the upload.
    pub(crate) key: String,
    pub(crate) head: admin::UploadHead,
    /// The metadata as it appeared in the request header.
    pub(crate) metadata: String,
    pub(crate) length: Option<u64>,
    /// [`Kind::Whole`] or [`Kind::Part`].
    pub(crate) kind: Kind,
    /// See [`Head::max_file`].
    pub(crate) max_file: u64,
}

/// Parameters of one request that appends to an upload.
#[derive(Default)]
pub(crate) struct Part {
    /// Offset of the first byte.
    pub(crate) at: u64,
    /// Total length of the upload, if this request declares it.
    pub(crate) length: Option<u64>,
    /// Whether this part ends the upload.
    pub(crate) is_last: bool,
    /// Expected checksum. On a mismatch the whole part is discarded.
    pub(crate) checksum: Option<Checksum>,
}

/// Exclusive write access to an upload. Released by [`Writing::leave`], or expires after a few seconds.
#[derive(Debug)]
pub(crate) struct Writing {
    intake: Intake,
    upload: Upload,
    turn: Turn,
    seat: Seat,
    ahead: Ahead,
    /// See [`Head::max_file`].
    max_file: u64,
}

/// Interval between progress checkpoints. Each one also renews the write lease.
const RENEW: Duration = Duration::from_secs(2);

/// How long spool space stays reserved for an idle upload. Longer than a client needs to reconnect.
const EXPECTED_MS: u64 = 10 * 60 * 1_000;

impl Intake {
    /// Creates an upload. Returns `None` if the ID already exists.
    ///
    /// # Errors
    /// If the upload is too large, or the spool has no space for it.
    pub(crate) async fn begin(&self, new: NewUpload) -> Result<Option<Writing>, Refusal> {
        let NewUpload { id, key, head, metadata, length, kind, max_file } = new;
        self.is_small(max_file, length.unwrap_or(0))?;
        let upload = Upload {
            id,
            key,
            head,
            metadata,
            length,
            received: 0,
            kind,
            spool: Spool::name(),
            expires_at_ms: self.expiry(),
            became: None,
        };
        let space = Space {
            free: self.0.spool.free().await?,
            of_key: self.0.config.max_spool.bytes() / 2,
            largest: self.largest(max_file),
            silent_until_ms: upload.expires_at_ms.saturating_sub(EXPECTED_MS),
        };
        match self.0.store.in_time(self.0.store.add_upload(&upload, Some(space))).await? {
            Begun::Yes(turn) => self.write(turn, upload, max_file).await.map(Some),
            Begun::Known => Ok(None),
            Begun::NoSpace => Err(Refusal::SpoolFull),
        }
    }

    /// Acquires the write lease. The upload resumes at the acknowledged offset, or earlier if spooled bytes were lost.
    ///
    /// # Errors
    /// [`Refusal::UploadBusy`] if another live writer holds the lease.
    pub(crate) async fn resume(&self, id: &str, max_file: u64) -> Result<Writing, Refusal> {
        let taking = self.0.store.take_upload(id, self.expiry());
        let (turn, upload) = self.0.store.in_time(taking).await?.ok_or(Refusal::UploadBusy)?;
        let mut writing = self.write(turn, upload, max_file).await?;
        let Upload { spool, received, became, .. } = &writing.upload;
        if became.is_none() {
            let received = self.0.spool.cut(&writing.turn, spool, *received).await?;
            writing.ahead = self.0.paused.take(spool, received);
            writing.upload.received = received;
        }
        Ok(writing)
    }

    async fn write(&self, turn: Turn, upload: Upload, max_file: u64) -> Result<Writing, Refusal> {
        let seat = self.0.writers.follow(&upload.id).await.ok_or(Refusal::UploadBusy)?;
        Ok(Writing { intake: self.clone(), upload, turn, seat, ahead: Ahead::Possible, max_file })
    }

    /// Returns an upload that `key` created.
    ///
    /// # Errors
    /// [`Refusal::NoUpload`], [`Refusal::UploadExpired`].
    pub(crate) async fn upload(&self, id: &str, key: &str) -> Result<Upload, Refusal> {
        let found = self.0.store.in_time(self.0.store.upload(id, key)).await?;
        let upload = found.ok_or(Refusal::NoUpload)?;
        if upload.expires_at_ms > now_ms() {
            return Ok(upload);
        }
        self.forget(id).await?;
        Err(Refusal::UploadExpired)
    }

    /// Records an upload that was concatenated from partial uploads and is already a file.
    pub(crate) async fn note_joined(&self, upload: Upload) -> Result<Upload, Refusal> {
        let upload = Upload { expires_at_ms: self.expiry(), ..upload };
        self.0.store.in_time(self.0.store.add_upload(&upload, None)).await?;
        Ok(upload)
    }

    /// Deletes an upload and its spooled bytes. A file created from it is kept.
    ///
    /// # Errors
    /// [`Refusal::UploadBusy`] if the upload is being turned into a file.
    pub(crate) async fn forget(&self, id: &str) -> Result<(), Refusal> {
        // Preempt the current writer, whose upload is about to disappear.
        let _seat = self.0.writers.follow(id).await.ok_or(Refusal::UploadBusy)?;
        self.erase(id, None).await
    }

    /// Deletes an upload, unless a writer other than `by` holds its lease.
    async fn erase(&self, id: &str, by: Option<&Turn>) -> Result<(), Refusal> {
        if let Some(name) = self.0.store.in_time(self.0.store.remove_upload(id, by)).await? {
            self.remove(&name).await;
        }
        Ok(())
    }

    /// Reads a chunk of an upload at offset `at`. The result is empty at the end.
    pub(crate) async fn bytes_of(&self, upload: &Upload, at: u64) -> Result<Bytes, Refusal> {
        match at < upload.received {
            true => Ok(self.0.spool.read(&upload.spool, at, 1 << 20).await?),
            false => Ok(Bytes::new()),
        }
    }

    /// Returns the expiry time of an upload that is written to now, as Unix time in milliseconds.
    fn expiry(&self) -> u64 {
        let after = self.0.config.expire_after.duration().as_millis();
        now_ms().saturating_add(u64::try_from(after).unwrap_or(u64::MAX))
    }
}

impl Writing {
    /// Returns the upload's current state.
    pub(crate) fn upload(&self) -> &Upload {
        &self.upload
    }

    /// Whether all bytes have been received.
    pub(crate) fn is_whole(&self) -> bool {
        self.upload.length == Some(self.upload.received)
    }

    /// Appends a part. If the body is interrupted, the received bytes are kept unless the part has a checksum. The
    /// final offset is saved when the lease is released.
    ///
    /// # Errors
    /// If the part is rejected or incomplete.
    pub(crate) async fn receive(
        &mut self,
        part: Part,
        mut bytes: Bringing<'_>,
    ) -> Result<(), Refusal> {
        let _room = self.intake.room()?;
        let Part { at, length, is_last, mut checksum } = part;
        if at != self.upload.received {
            return Err(Refusal::UploadOffset { offset: self.upload.received });
        }
        self.settle_length(length)?;
        let (spool, name) = (self.intake.0.spool.clone(), self.upload.spool.clone());
        let (turn, patience) = (self.turn.clone(), self.intake.0.patience);
        let mut inlet = Inlet::new(&spool, &name, Some(&turn), at);
        let mut noted = Instant::now();
        let ended = loop {
            let next = tokio::select! {
                biased;
                () = self.seat.is_wanted() => Err(Refusal::UploadBusy),
                next = next(&mut bytes, patience) => next,
            };
            let some = match next {
                Ok(Some(some)) => some,
                Ok(None) => break Ok(()),
                Err(refusal) => break Err(refusal),
            };
            if let Some(checksum) = &mut checksum {
                checksum.update(&some);
            }
            if let Err(refusal) = self.has_place(inlet.length() + some.len() as u64) {
                break Err(refusal);
            }
            inlet.take(&some);
            if let Err(error) = inlet.write().await {
                break Err(error.into());
            }
            self.tell_ahead(inlet.written());
            if noted.elapsed() >= RENEW {
                // Do not checkpoint bytes that may still fail the checksum.
                if checksum.is_none() {
                    inlet.flush().await?;
                    spool.sync(&name).await?;
                    self.upload.received = inlet.written();
                }
                self.note(true).await?;
                noted = Instant::now();
            }
        };
        let written = inlet.flush().await.map_err(Refusal::from);
        let ended = ended.and(written);
        if let Some(checksum) = checksum {
            let fits = checksum.fits();
            if ended.is_err() || !fits {
                // The background hasher may have read the discarded bytes.
                self.ahead = Ahead::Impossible;
                spool.cut(&turn, &name, at).await?;
                return ended.and(Err(Refusal::ChecksumDiffers));
            }
        }
        self.tell_ahead(inlet.written());
        spool.sync(&name).await?;
        self.upload.received = inlet.written();
        if is_last && ended.is_ok() && self.upload.length.is_none() {
            self.upload.length = Some(self.upload.received);
        }
        ended
    }

    /// Turns the complete upload into a file. After a permanent failure the upload is deleted; after a retryable one it
    /// is kept.
    ///
    /// # Errors
    /// If the file cannot be created.
    pub(crate) async fn finish(mut self, head: &Head) -> Result<(Upload, File), Refusal> {
        let following = self.ahead.take();
        let Upload { spool, received, .. } = &self.upload;
        let admitting = self.intake.admit(head, spool, *received, following, Some(&self.turn));
        let admitted = self.hold(admitting).await;
        match admitted {
            Ok(file) => {
                let (spool, became) = (String::new(), Some(Became::of(&file)));
                Ok((Upload { spool, became, ..self.upload }, file))
            }
            Err(refusal)
                if refusal.retry_after().is_some() || matches!(refusal, Refusal::SpoolFull) =>
            {
                self.leave().await?;
                Err(refusal)
            }
            Err(refusal) => {
                self.intake.erase(&self.upload.id, Some(&self.turn)).await?;
                Err(refusal)
            }
        }
    }

    /// Releases the write lease and returns the upload's state.
    pub(crate) async fn leave(mut self) -> Result<Upload, Refusal> {
        self.note(false).await?;
        // The next writer waits for this one's slot, so it will find the paused hasher.
        if let Some(following) = self.ahead.take() {
            self.intake.0.paused.keep(&self.upload.spool, following, self.upload.received);
        }
        Ok(self.upload)
    }

    /// Notifies the background hasher of newly spooled bytes. Partial uploads are skipped: only their concatenation
    /// needs an ID.
    fn tell_ahead(&mut self, there: u64) {
        let Upload { kind, spool, length, .. } = &self.upload;
        if *kind == Kind::Whole {
            let largest = self.intake.largest(self.max_file);
            self.ahead.tell(&self.intake, spool, Arrived { there, length: *length, largest });
        }
    }

    /// Runs `work` while renewing the lease. `work` is polled during a renewal, because both may need the single write
    /// connection.
    async fn hold<T>(&self, work: impl Future<Output = T>) -> T {
        let mut work = pin!(work);
        loop {
            tokio::select! {
                done = work.as_mut() => return done,
                () = self.renew() => {}
            }
        }
    }

    /// Waits one interval, then renews the lease.
    async fn renew(&self) {
        sleep(RENEW).await;
        let store = &self.intake.0.store;
        let upload = Upload { expires_at_ms: self.intake.expiry(), ..self.upload.clone() };
        // Errors are ignored: a writer that has taken over reaches the same result.
        drop(store.in_time(store.note_upload(&self.turn, &upload, true)).await);
    }

    /// Validates and records the total length, if the request declares one.
    fn settle_length(&mut self, said: Option<u64>) -> Result<(), Refusal> {
        let Some(said) = said else { return Ok(()) };
        let received = self.upload.received;
        match self.upload.length {
            Some(known) if known == said => Ok(()),
            Some(known) => {
                Err(other_length(format!("is {said}, but an earlier request declared {known}")))
            }
            None if said >= received => {
                self.intake.is_small(self.max_file, said)?;
                self.upload.length = Some(said);
                Ok(())
            }
            None => {
                Err(other_length(format!("is {said}, but {received} bytes were already received")))
            }
        }
    }

    /// Checks that the upload may grow to `length` bytes.
    fn has_place(&self, length: u64) -> Result<(), Refusal> {
        self.intake.is_small(self.max_file, length)?;
        match self.upload.length {
            Some(most) if length > most => {
                Err(other_length(format!("is {most}, but more bytes than that were sent")))
            }
            _ => Ok(()),
        }
    }

    /// Saves the upload's progress. Keeps the lease if `goes_on`, and releases it otherwise.
    async fn note(&mut self, goes_on: bool) -> Result<(), Refusal> {
        let store = &self.intake.0.store;
        self.upload.expires_at_ms = self.intake.expiry();
        let noting = store.note_upload(&self.turn, &self.upload, goes_on);
        if store.in_time(noting).await? { Ok(()) } else { Err(Refusal::UploadBusy) }
    }
}

/// Builds the error for a conflict with the declared length. Bytes received earlier are kept.
fn other_length(problem: String) -> Refusal {
    Refusal::invalid("Upload-Length", problem)
}

#[cfg(test)]
mod tests;
