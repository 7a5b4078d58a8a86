//! Waiting until Walrus has the uploaded files and every region has fetched them.

use std::{cell::RefCell, collections::HashMap, time::Duration};

use tokio::time::{Instant, MissedTickBehavior, interval, sleep};
use wcdn_proto::pb::admin::v1::{File, ListFilesRequest, VersionState, WatchFileRequest};

use super::sending::{UploadProgress, query_progress};
use crate::{
    client::{Admin, Client},
    commands::files::print::path,
    failure::Failure,
    progress::Progress,
    text::{bytes, count},
};

const CALL_LABEL: &str = "the file";

/// Files whose state one request returns.
const POLL_BATCH_SIZE: usize = 500;

/// First and longest interval between two polls of the same files.
const POLL_INTERVALS: [Duration; 2] = [Duration::from_millis(100), Duration::from_secs(1)];

/// Interval between checks of the deadlines; progress is reported at every fifth.
const DEADLINE_CHECK_INTERVAL: Duration = Duration::from_millis(200);

/// A wait for a set of files.
#[derive(Debug)]
pub(super) struct UploadWaiter<'a> {
    /// The upload tokens by file ID, for a key that cannot read files.
    pub(super) tokens: Option<&'a HashMap<String, String>>,
    pub(super) progress: &'a Progress,
    pub(super) timeout: Duration,
    /// The wait ends early after this time without progress, counted only while a pending file reports a problem.
    pub(super) stall_timeout: Duration,
}

/// The files with their latest known state.
struct TrackedFiles<'a> {
    files: &'a mut [File],
    /// Indexes of the files that may still change.
    pending: Vec<usize>,
    progressed_at: Instant,
}

impl UploadWaiter<'_> {
    /// Updates `files` until each is served everywhere or has failed, and returns whether that happened in time.
    ///
    /// # Cancel safety
    /// `files` have their latest known state.
    pub(super) async fn run(
        &self,
        client: &mut Client,
        files: &mut [File],
    ) -> Result<bool, Failure> {
        let pending = (0..files.len()).filter(|index| !is_settled(&files[*index])).collect();
        let tracked = RefCell::new(TrackedFiles { files, pending, progressed_at: Instant::now() });
        let result = tokio::select! {
            biased;
            polled = self.follow_until_settled(client, &tracked) => polled.map(|()| true),
            () = self.wait_for_deadline(&tracked) => Ok(false),
        };
        self.progress.clear();
        result
    }

    /// Reports progress, and returns when the time is up.
    async fn wait_for_deadline(&self, tracked: &RefCell<TrackedFiles<'_>>) {
        let (started, mut ticks) = (Instant::now(), interval(DEADLINE_CHECK_INTERVAL));
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let mut healthy_at = started;
        for tick in 0_u64.. {
            ticks.tick().await;
            let tracked = tracked.borrow();
            if !tracked.has_problem() {
                healthy_at = Instant::now();
            }
            let is_stalled = healthy_at.max(tracked.progressed_at).elapsed() >= self.stall_timeout;
            if is_stalled || started.elapsed() >= self.timeout {
                return;
            }
            match tick % 5 {
                0 if tick > 0 => self.progress.elapsed(&tracked.progress_line()),
                _ => self.progress.changed(&tracked.progress_line()),
            }
        }
    }

    /// Follows the files to their end. After a dropped connection it retries; the caller's deadline bounds that.
    async fn follow_until_settled(
        &self,
        client: &mut Client,
        tracked: &RefCell<TrackedFiles<'_>>,
    ) -> Result<(), Failure> {
        let mut poll_interval = POLL_INTERVALS[0];
        loop {
            let batch = tracked.borrow().pending_batch();
            let Some((index, id)) = batch.first() else { return Ok(()) };
            let step = match self.tokens {
                Some(tokens) => poll_by_upload_token(client, tracked, *index, tokens.get(id)).await,
                None if batch.len() > 1 => poll_batch(client, tracked, &batch).await,
                None => follow_file_stream(client, tracked, *index, id).await,
            };
            match step {
                Err(failure) if failure.may_heal() => client.turn().await,
                Err(failure) => return Err(failure),
                Ok(()) if tracked.borrow().pending.first() == Some(index) => {
                    sleep(poll_interval).await;
                    poll_interval = POLL_INTERVALS[1].min(poll_interval * 3 / 2);
                }
                Ok(()) => {}
            }
        }
    }
}

/// Refreshes many files with one request.
async fn poll_batch(
    client: &mut Client,
    tracked: &RefCell<TrackedFiles<'_>>,
    batch: &[(usize, String)],
) -> Result<(), Failure> {
    let mut index_by_id: HashMap<&String, usize> =
        batch.iter().map(|(index, id)| (id, *index)).collect();
    let request = ListFilesRequest {
        page_size: 1_000,
        vault: tracked.borrow().files[0].vault_id.clone(),
        ids: batch.iter().map(|(_, id)| id.clone()).collect(),
        ..ListFilesRequest::default()
    };
    let rpc = async |admin: &mut Admin, request| admin.files.list_files(request).await;
    let page = client.call(CALL_LABEL, request, rpc).await?;
    for file in page.files {
        if let Some(index) = index_by_id.remove(&file.id) {
            tracked.borrow_mut().update(index, file);
        }
    }
    // A file that was moved, trashed or deleted meanwhile is not listed.
    if let Some((id, index)) =
        index_by_id.into_iter().next().filter(|_| page.next_page_token.is_empty())
    {
        follow_file_stream(client, tracked, index, id).await?;
    }
    Ok(())
}

/// Follows one file until its stream ends.
async fn follow_file_stream(
    client: &mut Client,
    tracked: &RefCell<TrackedFiles<'_>>,
    index: usize,
    id: &str,
) -> Result<(), Failure> {
    let rpc = async |admin: &mut Admin, request| admin.files.watch_file(request).await;
    let mut stream = client.open(CALL_LABEL, WatchFileRequest { file: id.to_owned() }, rpc).await?;
    while let Some(message) = client.next(CALL_LABEL, &mut stream).await? {
        tracked.borrow_mut().update(index, client.present(CALL_LABEL, message.file, "no file")?);
    }
    let mut tracked = tracked.borrow_mut();
    if !is_in_progress(&tracked.files[index]) {
        tracked.mark_settled(index);
    }
    Ok(())
}

/// Refreshes one file through its upload, which the key that uploaded it may read.
async fn poll_by_upload_token(
    client: &mut Client,
    tracked: &RefCell<TrackedFiles<'_>>,
    index: usize,
    token: Option<&String>,
) -> Result<(), Failure> {
    match query_progress(client, token.map_or("", String::as_str)).await? {
        UploadProgress::Done(file) => tracked.borrow_mut().update(index, *file),
        // It has failed or was replaced.
        UploadProgress::Partial(_) => tracked.borrow_mut().mark_settled(index),
    }
    Ok(())
}

impl TrackedFiles<'_> {
    /// Returns the indexes and IDs of the oldest pending files.
    fn pending_batch(&self) -> Vec<(usize, String)> {
        self.pending
            .iter()
            .take(POLL_BATCH_SIZE)
            .map(|index| (*index, self.files[*index].id.clone()))
            .collect()
    }

    fn has_problem(&self) -> bool {
        let mut versions =
            self.pending.iter().filter_map(|index| self.files[*index].current.as_ref());
        versions.any(|version| !version.problem.is_empty())
    }

    fn update(&mut self, index: usize, file: File) {
        if is_settled(&file) {
            self.mark_settled(index);
        } else if is_in_progress(&self.files[index]) && !is_in_progress(&file) {
            self.progressed_at = Instant::now();
        }
        self.files[index] = file;
    }

    fn mark_settled(&mut self, index: usize) {
        if let Ok(position) = self.pending.binary_search(&index) {
            self.pending.remove(position);
            self.progressed_at = Instant::now();
        }
    }

    fn progress_line(&self) -> String {
        let (settled, total) = (self.files.len() - self.pending.len(), self.files.len() as u64);
        let line = format!("{settled} of {} finished", count(total, "file"));
        let Some(file) = self.pending.first().map(|index| &self.files[*index]) else { return line };
        let current = file.current.clone().unwrap_or_default();
        let stored_parts = current.parts.iter().filter(|it| it.state() == VersionState::Certified);
        let stored_bytes: u64 = stored_parts.map(|part| part.size).sum();
        let status = match current.state() {
            VersionState::Certified => {
                let regions = count(regional_urls(file).len() as u64, "region");
                format!("stored on Walrus, and available in {} of {regions}", current.served.len())
            }
            _ if stored_bytes > 0 => {
                let stored = format!("{} of {} stored", bytes(stored_bytes), bytes(current.size));
                match current.problem.as_str() {
                    "" => stored,
                    problem => format!("{stored}; {problem}"),
                }
            }
            _ if current.problem.is_empty() => "waiting to be stored on Walrus".to_owned(),
            _ => current.problem,
        };
        format!("{line}; {}: {status}", path(file))
    }
}

pub(super) fn version_state(file: &File) -> VersionState {
    file.current.as_ref().map_or(VersionState::Unspecified, |current| current.state())
}

pub(super) fn is_in_progress(file: &File) -> bool {
    matches!(version_state(file), VersionState::Received | VersionState::Storing)
}

/// Returns a URL for each region that should serve the file. A split file has only named URLs.
fn regional_urls(file: &File) -> &HashMap<String, String> {
    file.current.as_ref().filter(|it| !it.split).map_or(&file.urls, |current| &current.urls)
}

/// Whether a file is served in every region, or never will be.
pub(super) fn is_settled(file: &File) -> bool {
    match file.current.as_ref().filter(|it| it.state() == VersionState::Certified) {
        Some(current) => regional_urls(file).keys().all(|region| current.served.contains(region)),
        None => !is_in_progress(file),
    }
}

#[cfg(test)]
mod tests {
    use wcdn_proto::pb::admin::v1::Version;

    use super::*;

    #[tokio::test]
    async fn only_a_file_with_a_problem_ends_the_wait_early() {
        let (progress, stall) = (Progress::new(true), DEADLINE_CHECK_INTERVAL);
        for (problem, limit) in
            [("", 4 * DEADLINE_CHECK_INTERVAL), ("the wallet is empty", Duration::from_secs(60))]
        {
            let state = VersionState::Storing.into();
            let current = Version { state, problem: problem.to_owned(), ..Version::default() };
            let files = &mut [File { current: Some(current), ..File::default() }];
            let began = Instant::now();
            let tracked =
                RefCell::new(TrackedFiles { files, pending: vec![0], progressed_at: began });
            UploadWaiter {
                tokens: None,
                progress: &progress,
                timeout: limit,
                stall_timeout: stall,
            }
            .wait_for_deadline(&tracked)
            .await;
            assert_eq!(began.elapsed() >= limit, problem.is_empty(), "{problem}");
        }
    }
}
