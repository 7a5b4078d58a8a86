//! One file on its way: piece by piece, and on from where it broke off.

use std::{cell::Cell, future::pending, io::Read, pin::pin, time::Duration};

use futures_util::stream;
use tokio::{
    sync::mpsc,
    task::spawn_blocking,
    time::{Instant, sleep, timeout},
};
use wcdn_proto::pb::admin::v1::{
    File, GetUploadRequest, UploadFileRequest, UploadHead, UploadTerms, upload_file_request::Part,
};

use super::{found::Found, pool::Pool, source::Source};
use crate::{
    client::{Admin, Client, Throttle},
    failure::{Failure, UploadError},
};

const WHAT: &str = "the upload";

/// Bytes of one message.
const PIECE: u64 = 1 << 20;

/// Pieces that are read ahead.
const AHEAD: usize = 2;

/// How long a piece may wait to be taken: a line that is slower than 17 kB/s is taken for a broken one.
const STALL: Duration = Duration::from_secs(60);

/// How long the answer may take once all is sent: the control plane hashes the file then, and may have it scanned.
const ANSWER: Duration = Duration::from_secs(600);

/// How long a file is tried again without any more of it getting through: a restart, even a slow one.
const PATIENCE: Duration = Duration::from_secs(60);

/// Sends one file after the other, over a connection of its own.
#[derive(Debug)]
pub(super) struct Job<'a> {
    pub(super) client: Client,
    pub(super) pool: Pool<'a>,
    /// How much of the present file is sent, for whoever watches.
    pub(super) at: &'a Cell<u64>,
}

/// An upload that the control plane has acknowledged.
#[derive(Debug)]
pub(super) struct Sent {
    pub(super) file: File,
    /// Absent if an earlier command uploaded the file, or if the control plane is older.
    pub(super) terms: Option<UploadTerms>,
    /// Empty if the upload had none.
    pub(super) token: String,
}

/// How far a file is that was begun before.
pub(super) enum Standing {
    At(u64),
    Done(Box<File>),
}

impl Job<'_> {
    /// Sends a file, and goes on with it after it broke off.
    pub(super) async fn send(&mut self, found: &Found) -> Result<Sent, Failure> {
        let (mut source, mut furthest, mut trouble) = (None, 0, None);
        let mut throttle = Throttle::default();
        loop {
            let sent = self.once(found, &mut source, &mut furthest, &mut trouble).await;
            let failure = match sent {
                Ok(file) => return Ok(file),
                Err(failure) => failure,
            };
            if let Some(delay) = throttle.delay(&failure) {
                sleep(delay).await;
                continue;
            }
            let since = *trouble.get_or_insert_with(Instant::now);
            // What came through a pipe is gone.
            let is_over = found.stamp.is_none() || since.elapsed() > PATIENCE;
            // More or less of it is there than was thought.
            let goes_on =
                ["UPLOAD_OFFSET", "UPLOAD_BROKEN"].iter().any(|it| failure.is_refused_for(it));
            match failure.retry_after() {
                _ if is_over => return Err(failure),
                _ if failure.may_heal() || goes_on => self.client.turn().await,
                Some(wait) => sleep(wait.min(PATIENCE)).await,
                None => return Err(failure),
            }
        }
    }

    /// One try; the first that gets so far says how the file is sent. There is no more trouble where more is there than ever before.
    async fn once<'f>(
        &mut self,
        found: &'f Found,
        source: &mut Option<Source<'f>>,
        furthest: &mut u64,
        trouble: &mut Option<Instant>,
    ) -> Result<Sent, Failure> {
        let is_first = source.is_none();
        let known = match source.take() {
            Some(known) => known,
            None => Source::new(&mut self.client, found, &self.pool).await?,
        };
        let source = &*source.insert(known);
        let token = if is_first && found.is_small() { "" } else { &source.token };
        let offset = match standing(&mut self.client, token).await? {
            Standing::Done(file) => {
                return Ok(Sent { file: *file, terms: None, token: source.token.clone() });
            }
            Standing::At(offset) => offset,
        };
        if offset > *furthest {
            (*furthest, *trouble) = (offset, None);
        }
        let head = UploadHead {
            vault: self.pool.args.vault.clone(),
            name: source.found.name.clone(),
            size: source.size(),
            tags: self.pool.args.tags.clone(),
            epochs: self.pool.args.epochs,
            token: source.token.clone(),
            offset,
            ..UploadHead::default()
        };
        self.stream(source, head).await
    }

    /// Sends a file from an offset on.
    async fn stream(&mut self, source: &Source<'_>, head: UploadHead) -> Result<Sent, Failure> {
        // Before the control plane waits for it.
        let bytes = source.open(head.offset).await?;
        let (parts, taken) = mpsc::channel::<UploadFileRequest>(AHEAD);
        let taken = stream::unfold(taken, |mut taken| async move {
            taken.recv().await.map(|part| (part, taken))
        });
        let rpc = async |admin: &mut Admin, request| admin.files.upload_file(request).await;
        let address = self.client.address().to_owned();
        let overdue = |waited| Failure::Overdue { what: WHAT, address: address.clone(), waited };
        let mut sent = pin!(self.client.send(WHAT, taken, rpc));
        let answer = tokio::select! {
            // It may be refused before all of it is sent.
            answer = &mut sent => answer?,
            given = give(source, bytes, head, &parts, self.at) => {
                if !given? {
                    return Err(overdue(STALL));
                }
                // The end of the file.
                drop(parts);
                timeout(ANSWER, sent).await.map_err(|_elapsed| overdue(ANSWER))??
            }
        };
        let file =
            answer.file.ok_or(Failure::Nonsense { what: WHAT, address, wrong: "no file" })?;
        Ok(Sent { file, terms: answer.terms, token: source.token.clone() })
    }
}

/// How much the control plane has of what is sent under this token.
pub(super) async fn standing(client: &mut Client, token: &str) -> Result<Standing, Failure> {
    if token.is_empty() {
        return Ok(Standing::At(0));
    }
    let rpc = async |admin: &mut Admin, request| admin.files.get_upload(request).await;
    let question = GetUploadRequest { token: token.to_owned() };
    match client.call(WHAT, question, rpc).await {
        Ok(told) => Ok(match told.file {
            Some(file) => Standing::Done(file.into()),
            None => Standing::At(told.received),
        }),
        Err(failure) if failure.is_refused_for("UPLOAD_UNKNOWN") => Ok(Standing::At(0)),
        Err(failure) => Err(failure),
    }
}

/// Gives the head and what follows its offset; false if it is not taken in time.
async fn give(
    source: &Source<'_>,
    mut bytes: Box<dyn Read + Send>,
    head: UploadHead,
    parts: &mpsc::Sender<UploadFileRequest>,
    progress: &Cell<u64>,
) -> Result<bool, Failure> {
    let send = async |part| {
        let sent = parts.send(UploadFileRequest { part: Some(part) });
        match timeout(STALL, sent).await {
            Ok(Ok(())) => true,
            // There is an answer already, which tells why.
            Ok(Err(_closed)) => pending().await,
            Err(_elapsed) => false,
        }
    };
    let (size, mut at) = (head.size, head.offset);
    if !send(Part::Head(head)).await {
        return Ok(false);
    }
    loop {
        progress.set(at);
        let left = size.map_or(PIECE, |size| size.saturating_sub(at)).min(PIECE);
        if left == 0 {
            return Ok(true);
        }
        let (rest, piece) = next(bytes, left, source.found).await?;
        bytes = rest;
        at += piece.len() as u64;
        let is_short = (piece.len() as u64) < left;
        if is_short && size.is_some() {
            return Err(UploadError::Changed { path: source.found.path.clone() }.into());
        }
        // The last piece is not given of a file that is another one by now.
        source.may_send(size == Some(at))?;
        if !piece.is_empty() && !send(Part::Bytes(piece.into())).await {
            return Ok(false);
        }
        if is_short {
            return Ok(true);
        }
    }
}

/// The next bytes of a file, fewer only at its end. Disks and pipes may take their time.
async fn next(
    mut source: Box<dyn Read + Send>,
    most: u64,
    found: &Found,
) -> Result<(Box<dyn Read + Send>, Vec<u8>), UploadError> {
    let read = spawn_blocking(move || {
        let mut piece = Vec::new();
        source.by_ref().take(most).read_to_end(&mut piece).map(|_length| (source, piece))
    });
    let read = read.await.expect("reading a file does not panic, and is not aborted");
    read.map_err(|cause| found.unreadable(cause))
}
