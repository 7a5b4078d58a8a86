//! Parallel uploads of a set of files, with a progress line.

use std::{
    cell::{Cell, RefCell},
    time::Duration,
};

use futures_util::future::join_all;
use tokio::time::{MissedTickBehavior, interval};
use wcdn_proto::pb::admin::v1::VersionState;

use super::{
    UploadResults,
    scan::LocalFile,
    sending::{AcceptedUpload, Job},
    source::EncryptionKeys,
};
use crate::{
    args::UploadArgs,
    client::Client,
    failure::Failure,
    progress::Progress,
    text::{bytes, count},
};

/// Interval between updates of the progress line on a terminal.
const PROGRESS_INTERVAL: Duration = Duration::from_millis(200);

/// The settings that all uploads of a command share.
#[derive(Debug, Clone, Copy)]
pub(super) struct Pool<'a> {
    pub(super) args: &'a UploadArgs,
    /// The keys to encrypt for, if the vault is encrypted.
    pub(super) target: Option<&'a EncryptionKeys>,
    /// Whether small files get an upload token too.
    pub(super) needs_tokens: bool,
    pub(super) progress: &'a Progress,
    /// Number and size of all files of the command.
    pub(super) total: (usize, u64),
}

/// The state that the jobs share.
struct Shared<'a> {
    left: RefCell<std::slice::Iter<'a, LocalFile>>,
    done: RefCell<&'a mut UploadResults>,
    /// A failure that every other file would get too.
    fatal: RefCell<Option<Failure>>,
    /// Bytes that each job has sent of its current file.
    at: Vec<Cell<u64>>,
}

impl Pool<'_> {
    /// Uploads files, and records each result in `done`.
    ///
    /// # Errors
    /// A failure that is not specific to one file.
    ///
    /// # Cancel safety
    /// `done` has the files that were finished.
    pub(super) async fn send(
        &self,
        client: &Client,
        files: &[LocalFile],
        done: &mut UploadResults,
    ) -> Result<(), Failure> {
        let shared = Shared {
            left: RefCell::new(files.iter()),
            done: RefCell::new(done),
            fatal: RefCell::default(),
            at: vec![Cell::new(0); files.len().min(self.args.jobs.into())],
        };
        tokio::select! {
            _all = join_all(shared.at.iter().map(|at| self.work(client, &shared, at))) => {}
            () = self.watch(&shared) => {}
        }
        self.progress.clear();
        shared.fatal.into_inner().map_or(Ok(()), Err)
    }

    /// Runs one job, which takes the next file until none is left.
    async fn work(&self, client: &Client, shared: &Shared<'_>, at: &Cell<u64>) {
        let mut job = match client.another().await {
            Ok(client) => Job { client, pool: *self, at },
            Err(failure) => return shared.abort(failure),
        };
        while let Some(found) = shared.next() {
            let sent = job.send(found).await;
            at.set(0);
            shared.record_result(found, sent);
        }
    }

    /// Reports progress until it is cancelled.
    async fn watch(&self, shared: &Shared<'_>) {
        let mut looks = interval(PROGRESS_INTERVAL);
        looks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        for look in 0_u64.. {
            looks.tick().await;
            match look % 5 {
                0 if look > 0 => self.progress.elapsed(&self.progress_line(shared)),
                _ => self.progress.changed(&self.progress_line(shared)),
            }
        }
    }

    fn progress_line(&self, shared: &Shared<'_>) -> String {
        let (done, (files, size)) = (shared.done.borrow(), self.total);
        let sent = shared.at.iter().fold(done.passed, |sum, at| sum + at.get());
        let failed = match done.failed.len() {
            0 => String::new(),
            failed => format!(", {failed} failed"),
        };
        // The size of standard input is unknown, and encryption adds a little.
        let amount = match (sent, size) {
            (0, 0) => String::new(),
            _ if sent <= size => format!(": {} of {}", bytes(sent), bytes(size)),
            _ => format!(": {}", bytes(sent)),
        };
        format!("uploaded {} of {}{failed}{amount}", done.files.len(), count(files as u64, "file"))
    }
}

impl<'a> Shared<'a> {
    fn next(&self) -> Option<&'a LocalFile> {
        if self.fatal.borrow().is_some() { None } else { self.left.borrow_mut().next() }
    }

    fn record_result(&self, found: &LocalFile, sent: Result<AcceptedUpload, Failure>) {
        let mut done = self.done.borrow_mut();
        done.passed += found.size();
        match sent {
            Ok(AcceptedUpload { file, terms, token }) => {
                if file.current.as_ref().is_some_and(|it| it.state() == VersionState::Certified) {
                    done.stored_before.insert(file.id.clone());
                }
                done.tokens.insert(file.id.clone(), token);
                done.terms = terms.or(done.terms);
                done.files.push(file);
            }
            Err(failure) if is_file_specific(&failure) => {
                done.failed.push((found.name.clone(), failure))
            }
            Err(failure) => self.abort(failure),
        }
    }

    /// Records a fatal failure, after which no new file is started.
    fn abort(&self, failure: Failure) {
        self.fatal.borrow_mut().get_or_insert(failure);
    }
}

/// Returns whether a failure affects only one file, so that the other uploads can continue.
fn is_file_specific(failure: &Failure) -> bool {
    const REASONS: [&str; 4] =
        ["FILE_TOO_LARGE", "MEDIA_TYPE_REFUSED", "FILE_INFECTED", "FILE_UNSCANNABLE"];
    matches!(failure, Failure::Upload(_))
        || failure.is_about("name")
        || REASONS.iter().any(|reason| failure.is_refused_for(reason))
}
