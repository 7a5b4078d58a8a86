//! An upload that comes in parts: it goes on where it broke off, at any control plane.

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

/// An upload that is to begin.
#[derive(Debug)]
pub(crate) struct NewUpload {
    /// Nobody else's.
    pub(crate) id: String,
    /// The id of the key that begins it.
    pub(crate) key: String,
    pub(crate) head: admin::UploadHead,
    /// The same as a header had it.
    pub(crate) metadata: String,
    pub(crate) length: Option<u64>,
    /// [`Kind::Whole`] or [`Kind::Part`].
    pub(crate) kind: Kind,
    /// As [`Head::max_file`].
    pub(crate) max_file: u64,
}

/// What a request brings of an upload.
#[derive(Default)]
pub(crate) struct Part {
    /// Where it begins.
    pub(crate) at: u64,
    /// Of the whole, if that was not known before.
    pub(crate) length: Option<u64>,
    /// Whether the whole ends with it.
    pub(crate) is_last: bool,
    /// What its bytes must be: else none of them is kept.
    pub(crate) checksum: Option<Checksum>,
}

/// The right to write to an upload. It is given back by [`Writing::leave`], else after some seconds.
#[derive(Debug)]
pub(crate) struct Writing {
    intake: Intake,
    upload: Upload,
    turn: Turn,
    seat: Seat,
    ahead: Ahead,
    /// As [`Head::max_file`].
    max_file: u64,
}

/// Between two notes of how far an upload is, and that somebody writes to it: often enough for its turn.
const RENEW: Duration = Duration::from_secs(2);

/// How long space is kept free for the rest of an upload that nobody goes on with: longer than a client is away whose
/// line broke.
const EXPECTED_MS: u64 = 10 * 60 * 1_000;

impl Intake {
    /// Begins an upload; none if there is one of its id.
    ///
    /// # Errors
    /// If it is too large, or others need the space.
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

    /// Takes the turn to write to an upload. It goes on behind what was acknowledged, or before, if some of that is gone.
    ///
    /// # Errors
    /// [`Refusal::UploadBusy`], if somebody else writes to it, and is there.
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

    /// An upload that this key began.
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

    /// Notes an upload that was made of others, and has become a file.
    pub(crate) async fn note_joined(&self, upload: Upload) -> Result<Upload, Refusal> {
        let upload = Upload { expires_at_ms: self.expiry(), ..upload };
        self.0.store.in_time(self.0.store.add_upload(&upload, None)).await?;
        Ok(upload)
    }

    /// Forgets an upload, with all that came of it. What it became stays.
    ///
    /// # Errors
    /// [`Refusal::UploadBusy`], if it is becoming a file.
    pub(crate) async fn forget(&self, id: &str) -> Result<(), Refusal> {
        // Whoever writes to it has nothing to write to.
        let _seat = self.0.writers.follow(id).await.ok_or(Refusal::UploadBusy)?;
        self.erase(id, None).await
    }

    /// The same, unless somebody else than `by` writes to it.
    async fn erase(&self, id: &str, by: Option<&Turn>) -> Result<(), Refusal> {
        if let Some(name) = self.0.store.in_time(self.0.store.remove_upload(id, by)).await? {
            self.remove(&name).await;
        }
        Ok(())
    }

    /// Bytes of an upload from `at` on; none at its end.
    pub(crate) async fn bytes_of(&self, upload: &Upload, at: u64) -> Result<Bytes, Refusal> {
        match at < upload.received {
            true => Ok(self.0.spool.read(&upload.spool, at, 1 << 20).await?),
            false => Ok(Bytes::new()),
        }
    }

    /// Until when an upload that is written to now can go on: Unix time in milliseconds.
    fn expiry(&self) -> u64 {
        let after = self.0.config.expire_after.duration().as_millis();
        now_ms().saturating_add(u64::try_from(after).unwrap_or(u64::MAX))
    }
}

impl Writing {
    /// How it stands.
    pub(crate) fn upload(&self) -> &Upload {
        &self.upload
    }

    /// Whether all of it is there.
    pub(crate) fn is_whole(&self) -> bool {
        self.upload.length == Some(self.upload.received)
    }

    /// Takes a part in. As much as came is kept, though it breaks off, unless it has a checksum; it is noted when the
    /// turn ends.
    ///
    /// # Errors
    /// Why it is not taken, or not all of it.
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
                // Bytes that may yet be refused are not noted.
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
                // It may have seen them.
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

    /// Makes it a file, once all of it is there. What cannot be one is forgotten; where the same may succeed later it
    /// stays.
    ///
    /// # Errors
    /// Why it is none.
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

    /// Lets others write to it, and says how it stands.
    pub(crate) async fn leave(mut self) -> Result<Upload, Refusal> {
        self.note(false).await?;
        // Whoever comes next waits for the seat, and so finds it.
        if let Some(following) = self.ahead.take() {
            self.intake.0.paused.keep(&self.upload.spool, following, self.upload.received);
        }
        Ok(self.upload)
    }

    /// Has the identity go on with the bytes that are there. Parts have none: the whole that is made of them has.
    fn tell_ahead(&mut self, there: u64) {
        let Upload { kind, spool, length, .. } = &self.upload;
        if *kind == Kind::Whole {
            let largest = self.intake.largest(self.max_file);
            self.ahead.tell(&self.intake, spool, Arrived { there, length: *length, largest });
        }
    }

    /// Waits for something, and keeps others away meanwhile. It goes on while the turn is renewed: both may need the one
    /// connection that writes.
    async fn hold<T>(&self, work: impl Future<Output = T>) -> T {
        let mut work = pin!(work);
        loop {
            tokio::select! {
                done = work.as_mut() => return done,
                () = self.renew() => {}
            }
        }
    }

    /// Has the turn for longer, in a moment.
    async fn renew(&self) {
        sleep(RENEW).await;
        let store = &self.intake.0.store;
        let upload = Upload { expires_at_ms: self.intake.expiry(), ..self.upload.clone() };
        // Whoever has taken over comes to the same end.
        drop(store.in_time(store.note_upload(&self.turn, &upload, true)).await);
    }

    /// Learns how long the whole is, if that is said now.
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

    /// Whether it may have so many bytes.
    fn has_place(&self, length: u64) -> Result<(), Refusal> {
        self.intake.is_small(self.max_file, length)?;
        match self.upload.length {
            Some(most) if length > most => {
                Err(other_length(format!("is {most}, but more bytes than that were sent")))
            }
            _ => Ok(()),
        }
    }

    /// Notes how it stands; whether this one `goes_on` writing.
    async fn note(&mut self, goes_on: bool) -> Result<(), Refusal> {
        let store = &self.intake.0.store;
        self.upload.expires_at_ms = self.intake.expiry();
        let noting = store.note_upload(&self.turn, &self.upload, goes_on);
        if store.in_time(noting).await? { Ok(()) } else { Err(Refusal::UploadBusy) }
    }
}

/// The length of the whole is another one than was said. What came of it before is kept.
fn other_length(problem: String) -> Refusal {
    Refusal::invalid("Upload-Length", problem)
}

#[cfg(test)]
mod tests;
