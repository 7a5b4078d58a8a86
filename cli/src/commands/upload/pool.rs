//! Parallel uploads of a set of files, with a progress line.

use std::{
    cell::{Cell, RefCell},
    mem,
    time::Duration,
};

use futures_util::future::join_all;
use tokio::{
    sync::{Semaphore, watch},
    time::{MissedTickBehavior, interval},
};
use wcdn_proto::pb::admin::v1::VersionState;

use super::{
    UploadResults,
    local_file::LocalFile,
    sending::{AcceptedUpload, UploadWorker},
    source::UploadSettings,
};
use crate::{
    client::Client,
    failure::Failure,
    progress::Progress,
    text::{bytes, count},
};

/// Interval between updates of the progress line on a terminal.
const PROGRESS_INTERVAL: Duration = Duration::from_millis(200);

const SMALL_FILE_BYTES: u64 = 64 << 10;

/// Default number of parallel uploads. Small files are limited by round trips, and share commits.
const DEFAULT_JOBS: u16 = 32;

/// Default number of connections, and of parallel uploads above [`SMALL_FILE_BYTES`]. More of
/// those would time out on a slow link.
const DEFAULT_LARGE_JOBS: u16 = 8;

/// The settings and the progress line that all uploads of a command share.
#[derive(Debug, Clone, Copy)]
pub(super) struct UploadPool<'a> {
    pub(super) settings: UploadSettings<'a>,
    pub(super) progress: &'a Progress,
    /// Number and size of all files of the command.
    pub(super) total: (usize, u64),
}

/// The state that the jobs share.
struct UploadQueue<'a> {
    remaining: RefCell<std::slice::Iter<'a, LocalFile>>,
    results: RefCell<&'a mut UploadResults>,
    /// A failure that every other file would get too.
    fatal: RefCell<Option<Failure>>,
    /// Bytes that each job has sent of its current file.
    sent_bytes: Vec<Cell<u64>>,
    /// The number of files that have no result yet.
    unfinished: watch::Sender<usize>,
    /// The connections without a large upload. Packet loss limits the rate of each one, so large
    /// uploads do not share them.
    free_connections: RefCell<Vec<Client>>,
    /// One permit for each of `free_connections`.
    large_slots: Semaphore,
}

impl UploadPool<'_> {
    /// Uploads files, and records each result in `results`.
    ///
    /// # Errors
    /// A failure that is not specific to one file.
    ///
    /// # Cancel safety
    /// `results` has the files that were finished.
    pub(super) async fn upload_files(
        &self,
        client: &Client,
        files: &[LocalFile],
        results: &mut UploadResults,
    ) -> Result<(), Failure> {
        let jobs = self.settings.args.jobs.unwrap_or(DEFAULT_JOBS);
        let large_jobs = self.settings.args.jobs.unwrap_or(DEFAULT_LARGE_JOBS);
        let shared = UploadQueue {
            remaining: RefCell::new(files.iter()),
            results: RefCell::new(results),
            fatal: RefCell::default(),
            free_connections: RefCell::default(),
            large_slots: Semaphore::new(0),
            unfinished: watch::Sender::new(files.len()),
            sent_bytes: vec![Cell::new(0); files.len().min(jobs.into())],
        };
        let connection_count = files.len().min(large_jobs.into());
        let connections = (0..connection_count).map(|n| {
            let jobs = shared.sent_bytes.iter().skip(n).step_by(connection_count).collect();
            self.run_connection(client, &shared, jobs, n == 0)
        });
        tokio::select! {
            _all = join_all(connections) => {}
            () = self.report_progress(&shared) => {}
        }
        self.progress.clear();
        shared.fatal.into_inner().map_or(Ok(()), Err)
    }

    /// Runs the jobs that share one connection. The first reuses that of `client`, to save a handshake.
    async fn run_connection(
        &self,
        client: &Client,
        shared: &UploadQueue<'_>,
        jobs: Vec<&Cell<u64>>,
        is_first: bool,
    ) {
        let connected =
            if is_first { Ok(client.clone()) } else { Box::pin(client.another()).await };
        match connected {
            Ok(client) => {
                shared.free_connections.borrow_mut().push(client.clone());
                shared.large_slots.add_permits(1);
                let run =
                    |(n, sent_bytes)| self.run_worker(client.clone(), shared, sent_bytes, n > 0);
                join_all(jobs.into_iter().enumerate().map(run)).await;
            }
            Err(failure) => shared.abort(failure),
        }
    }

    /// Runs one job, which takes the next file until none is left. An extra job stops at the rate limit, where it would starve others.
    async fn run_worker(
        &self,
        client: Client,
        shared: &UploadQueue<'_>,
        sent_bytes: &Cell<u64>,
        is_extra: bool,
    ) {
        let mut job = UploadWorker {
            client,
            settings: self.settings,
            sent_bytes,
            remaining_files: None,
            was_throttled: false,
        };
        while !(is_extra && job.was_throttled)
            && let Some(local_file) = shared.next()
        {
            job.remaining_files = self.count_remaining(shared, local_file).await;
            let is_large = local_file.size() > SMALL_FILE_BYTES;
            let _slot = shared.large_slots.acquire_many(is_large.into()).await;
            let own = if is_large { shared.lend_connection(&mut job.client) } else { None };
            let result = job.upload_with_retries(local_file).await;
            if let Some(own) = own {
                shared.free_connections.borrow_mut().push(mem::replace(&mut job.client, *own));
            }
            sent_bytes.set(0);
            shared.record_result(local_file, result);
            shared.unfinished.send_modify(|count| *count -= 1);
        }
    }

    /// Counts the files that may arrive after this one. A small last file waits for the others, so that it can close their batch.
    async fn count_remaining(&self, shared: &UploadQueue<'_>, file: &LocalFile) -> Option<u32> {
        if self.total.0 == 1 || shared.results.borrow().terms.is_some_and(|terms| !terms.batch) {
            return None;
        }
        if shared.remaining.borrow().len() == 0 && file.should_skip_resume() {
            drop(shared.unfinished.subscribe().wait_for(|count| *count == 1).await);
        }
        let results = shared.results.borrow();
        // If edges do not serve pending files, the pages wait until these files are stored.
        let is_split =
            results.terms.is_some_and(|terms| terms.batch_bytes > 0 && !terms.serves_pending);
        let unfinished = if is_split {
            *shared.unfinished.borrow()
        } else {
            self.total.0 - results.files.len() - results.failed.len()
        };
        u32::try_from(unfinished - 1).ok()
    }

    /// Reports progress until it is cancelled.
    async fn report_progress(&self, shared: &UploadQueue<'_>) {
        let mut ticks = interval(PROGRESS_INTERVAL);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        for tick in 0..=u64::MAX {
            ticks.tick().await;
            match tick % 5 {
                0 if tick > 0 => self.progress.elapsed(&self.progress_line(shared)),
                _ => self.progress.changed(&self.progress_line(shared)),
            }
        }
    }

    fn progress_line(&self, shared: &UploadQueue<'_>) -> String {
        let results = shared.results.borrow();
        let sent = shared
            .sent_bytes
            .iter()
            .fold(results.processed_bytes, |sum, sent_bytes| sum + sent_bytes.get());
        describe_progress(self.total, sent, results.files.len(), results.failed.len())
    }
}

/// Describes an upload in progress. A file is done when the control plane confirms it, some time after its bytes are sent.
fn describe_progress((files, size): (usize, u64), sent: u64, done: usize, failed: usize) -> String {
    // The size of standard input is unknown, and encryption adds a little.
    let amount = match sent.saturating_mul(100).checked_div(size) {
        None if sent == 0 => String::new(),
        None => format!(": {} sent", bytes(sent)),
        Some(percent @ 0..100) => format!(" ({}): {percent} % sent", bytes(size)),
        Some(_) => format!(" ({}): finishing", bytes(size)),
    };
    let mut line = format!("uploading {}{amount}", count(files as u64, "file"));
    for (number, label) in [(done, "done"), (failed, "failed")] {
        if number > 0 {
            line = format!("{line}, {number} {label}");
        }
    }
    line
}

impl<'a> UploadQueue<'a> {
    fn next(&self) -> Option<&'a LocalFile> {
        if self.fatal.borrow().is_some() { None } else { self.remaining.borrow_mut().next() }
    }

    /// Replaces `client` with a free connection, and returns the original.
    fn lend_connection(&self, client: &mut Client) -> Option<Box<Client>> {
        let free = self.free_connections.borrow_mut().pop()?;
        Some(Box::new(mem::replace(client, free)))
    }

    fn record_result(&self, local_file: &LocalFile, result: Result<AcceptedUpload, Failure>) {
        let mut results = self.results.borrow_mut();
        results.processed_bytes += local_file.size();
        match result {
            Ok(AcceptedUpload { file, terms, token }) => {
                if file.current.as_ref().is_some_and(|it| it.state() == VersionState::Certified) {
                    results.already_stored.insert(file.id.clone());
                }
                results.tokens.insert(file.id.clone(), token);
                results.terms = terms.or(results.terms);
                results.files.push(file);
            }
            Err(failure) if affects_only_one_file(&failure) => {
                results.failed.push((local_file.name.clone(), failure))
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
fn affects_only_one_file(failure: &Failure) -> bool {
    const REASONS: [&str; 4] =
        ["FILE_TOO_LARGE", "MEDIA_TYPE_REFUSED", "FILE_INFECTED", "FILE_UNSCANNABLE"];
    matches!(failure, Failure::Upload(_))
        || failure.is_about("name")
        || REASONS.iter().any(|reason| failure.is_refused_for(reason))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn progress_does_not_look_complete_before_files_are_confirmed() {
        let line = |sent, done, failed| describe_progress((8, 1_000), sent, done, failed);
        assert_eq!(line(999, 2, 1), "uploading 8 files (1000 B): 99 % sent, 2 done, 1 failed");
        assert_eq!(line(1_000, 0, 0), "uploading 8 files (1000 B): finishing");
        assert_eq!(line(1_200, 7, 0), "uploading 8 files (1000 B): finishing, 7 done");
        assert_eq!(describe_progress((1, 0), 5, 0, 0), "uploading 1 file: 5 B sent");
    }
}
