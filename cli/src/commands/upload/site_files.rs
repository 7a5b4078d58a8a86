//! Transfers the files of `wcdn deploy`.

use wcdn_proto::Span;

use super::{LocalFile, UploadResults, pool::UploadPool, source::UploadSettings};
use crate::{args::UploadArgs, client::Client, failure::Failure, progress::Progress};

/// Small files are limited by round trips, and share commits. Many large ones would time out on a slow link.
const DEFAULT_JOBS: u16 = 32;
const DEFAULT_LARGE_JOBS: u16 = 8;

/// Uploads files to an unencrypted vault, and returns the name and the failure of each rejected file.
///
/// # Errors
/// A failure that is not specific to one file.
pub(crate) async fn upload(
    client: &Client,
    vault: &str,
    files: &[LocalFile],
    jobs: Option<u16>,
    progress: &Progress,
) -> Result<Vec<(String, Failure)>, Failure> {
    let (jobs, large_jobs) = jobs.map_or((DEFAULT_JOBS, DEFAULT_LARGE_JOBS), |jobs| (jobs, jobs));
    let args = UploadArgs { vault: vault.to_owned(), jobs, ..default_args() };
    let total = (files.len(), files.iter().map(LocalFile::size).sum());
    let settings = UploadSettings { args: &args, keys: None, needs_tokens: false };
    let pool = UploadPool { settings, progress, total, large_jobs };
    let mut results = UploadResults::default();
    pool.upload_files(client, files, &mut results).await?;
    Ok(results.failed)
}

fn default_args() -> UploadArgs {
    UploadArgs {
        paths: Vec::new(),
        vault: String::new(),
        encrypt: false,
        prefix: String::new(),
        name: None,
        exclude: Vec::new(),
        delete: false,
        dry_run: false,
        max_cost: None,
        headers: Vec::new(),
        yes: false,
        strict: false,
        allow: Vec::new(),
        require_encryption: false,
        force: false,
        tags: Vec::new(),
        epochs: 0,
        jobs: 1,
        wait: false,
        timeout: Span::secs(0),
    }
}
