//! Transfers the files of `wcdn deploy`.

use wcdn_proto::Span;

use super::{LocalFile, UploadResults, pool::UploadPool, source::UploadSettings};
use crate::{args::UploadArgs, client::Client, failure::Failure, progress::Progress};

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
    let args = UploadArgs { vault: vault.to_owned(), jobs, ..default_args() };
    let total = (files.len(), files.iter().map(LocalFile::size).sum());
    let settings = UploadSettings { args: &args, keys: None, needs_tokens: false };
    let pool = UploadPool { settings, progress, total };
    let mut results = UploadResults::default();
    pool.upload_files(client, files, &mut results).await?;
    Ok(results.failed)
}

fn default_args() -> UploadArgs {
    UploadArgs {
        paths: Vec::new(),
        vault: String::new(),
        encrypt: false,
        prefix: None,
        name: None,
        exclude: Vec::new(),
        delete: false,
        dry_run: false,
        max_cost: None,
        headers: Vec::new(),
        yes: false,
        strict: false,
        allow: Vec::new(),
        accept: Vec::new(),
        require_encryption: false,
        force: false,
        tags: Vec::new(),
        epochs: 0,
        jobs: None,
        wait: false,
        timeout: Span::secs(0),
    }
}
