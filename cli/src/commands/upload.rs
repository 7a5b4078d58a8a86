//! `wcdn upload`: sends the assets, then the pages once the assets are served, and last moves stale files to the trash.

mod allowed;
mod cost;
mod dry_run;
pub(super) mod estimate;
mod exclude;
mod inspect;
pub(super) mod links;
mod local_file;
mod pool;
mod preflight;
mod print;
mod prune;
pub(super) mod review;
pub(super) mod samples;
mod scan;
mod sending;
pub(super) mod sensitive;
pub(super) mod site_files;
pub(crate) mod site_scan;
mod source;
mod stdin;
mod summary;
mod waiting;

use std::{
    collections::{HashMap, HashSet},
    time::Duration,
};

use tokio::{task::spawn_blocking, time::Instant};
use wcdn_proto::pb::admin::v1::{File, UploadTerms, Vault, VersionState};

pub(super) use self::{exclude::completed_pattern, local_file::LocalFile};
use self::{
    inspect::Inspection,
    pool::UploadPool,
    prune::RemoteOnlyFile,
    review::Review,
    scan::FileSelection,
    source::{EncryptionKeys, UploadSettings},
    waiting::UploadWaiter,
};
use super::files::{print::path, signed};
use crate::{
    args::UploadArgs,
    client::Client,
    failure::{Failure, UploadError},
    outcome::CommandOutcome,
    output::{Output, complain},
    progress::Progress,
    text::{count, quoted},
};

/// Time after which pages stop waiting for assets that report a problem, unless the user asked to wait.
const SITE_ASSET_STALL_TIMEOUT: Duration = Duration::from_secs(20);

/// A prepared upload: the selected and inspected files.
pub(super) struct PreparedUpload {
    args: UploadArgs,
    selection: FileSelection,
    inspection: Inspection,
}

/// The results so far.
#[derive(Debug, Default)]
struct UploadResults {
    files: Vec<File>,
    /// Failed uploads, each with its file name.
    failed: Vec<(String, Failure)>,
    /// Names of the pages that were not sent because their assets are not live.
    held_pages: Vec<String>,
    /// Present with `--delete`.
    trashed: Option<Vec<RemoteOnlyFile>>,
    /// IDs of the files that Walrus had before this command.
    already_stored: HashSet<String>,
    /// Upload tokens by file ID.
    tokens: HashMap<String, String>,
    terms: Option<UploadTerms>,
    /// The signed URL to offer, if the vault is not public.
    signed_url: Option<String>,
    /// Bytes of the files that were sent or rejected.
    processed_bytes: u64,
    /// Whether every upload was attempted.
    all_attempted: bool,
    risks: Review,
}

impl PreparedUpload {
    /// Finds and inspects the files.
    pub(super) async fn prepare(
        mut args: UploadArgs,
        output: &Output,
    ) -> Result<Self, UploadError> {
        // The old pages need the old files until the new pages are live.
        args.wait |= args.delete;
        let scan = Box::pin(spawn_blocking(move || {
            let selection = scan::collect_files(&args)?;
            let inspection = inspect::inspect_files(&selection.files, &args);
            Ok(Self { args, selection, inspection })
        }));
        let prepared = Progress::new(output.is_quiet()).during("scanning files", scan).await;
        prepared.expect("scanning does not panic, and is not aborted")
    }

    /// Uploads all files and prints the result for each.
    pub(super) async fn execute(
        self,
        client: &mut Client,
        output: &Output,
    ) -> Result<CommandOutcome, Failure> {
        if self.args.dry_run {
            return self.preview(client, output).await;
        }
        let mut vault_client = Box::new(client.clone());
        let (keys, vault) = tokio::join!(
            Box::pin(EncryptionKeys::load(client, &self.args)),
            Box::pin(signed::vault(&mut vault_client, &self.args.vault)),
        );
        let keys = keys?;
        let can_read = !vault.as_ref().is_err_and(Failure::is_forbidden);
        // Only `--delete` requires the vault. Otherwise the upload itself reports the error.
        let vault = if self.args.delete { Some(vault?) } else { vault.ok() };
        if self.args.max_cost.is_some() {
            estimate::check(
                &self.estimate(client, output, keys.is_some()).await?,
                self.args.max_cost,
            )?;
        }
        self.check_encryption(client, keys.is_some(), vault.as_ref()).await?;
        let (risks, is_encrypted) =
            Box::pin(self.review(client, keys.is_some(), vault.as_ref())).await?;
        risks.decide(self.selection.files.values(), is_encrypted)?;
        let (progress, files) = (Progress::new(output.is_quiet()), &self.selection.files);
        let pool = UploadPool {
            settings: UploadSettings {
                args: &self.args,
                keys: keys.as_ref(),
                needs_tokens: !can_read && !self.inspection.pages.is_empty(),
            },
            progress: &progress,
            total: (files.len(), files.values().map(LocalFile::size).sum()),
        };
        let (terms, trashed) =
            (vault.as_ref().map(upload_terms_from_vault), self.args.delete.then(Vec::new));
        let mut results = UploadResults { terms, trashed, risks, ..UploadResults::default() };
        let work = Box::pin(async {
            let outcome = self.run(client, pool, &mut results).await;
            if !output.is_quiet() && results.terms.is_some_and(|it| signed::is_needed(it.access()))
            {
                results.files.sort_by(|one, other| one.name.cmp(&other.name));
                results.signed_url = Some(signed::url_or_hint(client, &results.files).await);
            }
            outcome
        });
        let outcome = tokio::select! {
            // After Ctrl-C, the upload must not take the end of a pipe for the end of the file.
            biased;
            _signal = tokio::signal::ctrl_c() => Ok(CommandOutcome::Interrupted),
            outcome = work => outcome,
        };
        progress.clear();
        self.report_results(output, results, outcome)
    }

    async fn preview(
        &self,
        client: &mut Client,
        output: &Output,
    ) -> Result<CommandOutcome, Failure> {
        let is_encrypted = EncryptionKeys::load_recipients(client, &self.args).await?.is_some();
        let vault = signed::vault(client, &self.args.vault).await.ok();
        self.check_encryption(client, is_encrypted, vault.as_ref()).await?;
        let (risks, _) = Box::pin(self.review(client, is_encrypted, vault.as_ref())).await?;
        let stale = match self.args.delete {
            true => prune::find_stale_files(client, &self.args.vault, &self.selection).await?,
            false => Vec::new(),
        };
        let estimate = self.estimate(client, output, is_encrypted).await?;
        dry_run::print(output, self, &stale, &risks, &estimate)?;
        estimate::check(&estimate, self.args.max_cost)?;
        let files = self.inspection.assets.iter().chain(&self.inspection.pages);
        let names: Vec<&str> = files.map(|file| file.name.as_str()).collect();
        estimate::check_limits(&estimate, &names)?;
        self.check_quota(is_encrypted, vault.as_ref())?;
        risks.decide(self.selection.files.values(), is_encrypted)?;
        Ok(CommandOutcome::Done)
    }

    async fn run(
        &self,
        client: &mut Client,
        pool: UploadPool<'_>,
        results: &mut UploadResults,
    ) -> Result<CommandOutcome, Failure> {
        let Inspection { assets, pages, .. } = &self.inspection;
        let (progress, mut timeout) = (pool.progress, self.args.timeout.duration());
        pool.upload_files(client, assets, results).await?;
        // No browser loads the files of an encrypted vault.
        if !pages.is_empty() && !assets.is_empty() && pool.settings.keys.is_none() {
            let started = Instant::now();
            let may_send = self.wait_until_site_assets_served(client, pool, results).await?;
            timeout = timeout.saturating_sub(started.elapsed());
            if !may_send {
                results.held_pages = pages.iter().map(|page| page.name.clone()).collect();
            }
        }
        if results.held_pages.is_empty() {
            let settings = UploadSettings { needs_tokens: false, ..pool.settings };
            UploadPool { settings, ..pool }.upload_files(client, pages, results).await?;
        }
        results.all_attempted = true;
        if !self.args.wait {
            return Ok(if results.held_pages.is_empty() {
                CommandOutcome::Done
            } else {
                CommandOutcome::Incomplete
            });
        }
        let wait = UploadWaiter { tokens: None, progress, timeout, stall_timeout: Duration::MAX };
        let finished_in_time = wait.run(client, &mut results.files).await?;
        if !finished_in_time
            || !results.files.iter().all(is_stored)
            || !results.held_pages.is_empty()
        {
            return Ok(CommandOutcome::Incomplete);
        }
        if let Some(trashed) = results.trashed.as_mut().filter(|_| results.failed.is_empty()) {
            let search = prune::find_stale_files(client, &self.args.vault, &self.selection);
            let stale = progress.during("finding files to delete", Box::pin(search)).await?;
            let removal = prune::move_to_trash(client, &stale, self.args.force, trashed);
            progress.during("moving files to the trash", Box::pin(removal)).await?;
        }
        Ok(CommandOutcome::Done)
    }

    /// Waits until the assets are served, and returns whether the pages may be sent.
    ///
    /// A website keeps its old pages only if the command fails anyway.
    async fn wait_until_site_assets_served(
        &self,
        client: &mut Client,
        pool: UploadPool<'_>,
        results: &mut UploadResults,
    ) -> Result<bool, Failure> {
        let is_site = results.terms.is_some_and(|terms| terms.site);
        if is_site && !results.failed.is_empty() {
            return Ok(false);
        }
        if results.terms.is_some_and(|terms| terms.serves_pending) {
            return Ok(true);
        }
        let wait = UploadWaiter {
            tokens: pool.settings.needs_tokens.then_some(&results.tokens),
            progress: pool.progress,
            timeout: self.args.timeout.duration(),
            stall_timeout: if self.args.wait { Duration::MAX } else { SITE_ASSET_STALL_TIMEOUT },
        };
        let is_settled = match wait.run(client, &mut results.files).await {
            Err(failure) if self.args.wait => return Err(failure),
            Err(failure) => {
                complain(&format!("warning: {}", failure.line()));
                false
            }
            Ok(finished_in_time) => finished_in_time,
        };
        // An upload token does not report a failed state: the file only leaves the wait without being stored.
        let has_failed =
            results.files.iter().any(is_failed) || is_settled && pool.settings.needs_tokens;
        match results.files.iter().filter(|file| !is_stored(file)).count() {
            0 => {}
            _ if is_site && (self.args.wait || has_failed) => return Ok(false),
            missing => complain(&format!(
                "warning: uploading HTML and rule files with {} not yet stored, so a page may go live before \
                 a file that it needs{}",
                count(missing as u64, "other file"),
                if is_site { "; use --wait to prevent this" } else { "" }
            )),
        }
        Ok(true)
    }

    /// Prints the results so far, even after a failure, and returns the command's result.
    fn report_results(
        &self,
        output: &Output,
        mut results: UploadResults,
        outcome: Result<CommandOutcome, Failure>,
    ) -> Result<CommandOutcome, Failure> {
        results.files.sort_by(|one, other| one.name.cmp(&other.name));
        results.failed.sort_by(|one, other| one.0.cmp(&other.0));
        let is_interrupted = matches!(outcome, Ok(CommandOutcome::Interrupted));
        summary::print_signed_url(output, &results);
        print::print_upload_results(output, &results)?;
        if is_interrupted && !results.all_attempted {
            complain("interrupted; run the same command again to resume");
        } else if outcome.is_ok() && (self.args.wait || results.files.iter().any(is_failed)) {
            report_failed_and_pending_files(&results.files);
        }
        if !results.held_pages.is_empty() {
            complain(&format!(
                "{} not uploaded, because other files of the website are not live yet; run the same command \
                 again to retry",
                count(results.held_pages.len() as u64, "HTML or rule file")
            ));
        }
        let is_complete = matches!(outcome, Ok(CommandOutcome::Done)) && results.failed.is_empty();
        if !is_complete && results.trashed.as_ref().is_some_and(Vec::is_empty) {
            complain("--delete moved nothing to the trash, because the command did not complete");
        }
        if !output.is_quiet() {
            for file in results.trashed.iter().flatten() {
                complain(&format!("moved to the trash: {}", file.name));
            }
            summary::print(output, &results, self.selection.excluded.len());
        }
        let (failed, total) =
            (results.failed.len() + results.held_pages.len(), self.selection.files.len());
        match outcome {
            Ok(_) if !results.failed.is_empty() && (results.all_attempted || !is_interrupted) => {
                Err(Failure::NotAll { failed, of: total, what: "files were not uploaded" })
            }
            outcome => outcome,
        }
    }
}

/// Names the files that failed, and counts those that are still in progress.
fn report_failed_and_pending_files(files: &[File]) {
    for file in files.iter().filter(|file| !is_stored(file) && !waiting::is_in_progress(file)) {
        let problem = file.current.as_ref().map_or("", |current| &current.problem);
        let retry = match waiting::version_state(file) {
            VersionState::Failed => {
                format!("; to try again, run: wcdn files retry {}", quoted(&path(file)))
            }
            _ => String::new(),
        };
        complain(&format!("{} was not stored on Walrus: {problem}{retry}", path(file)));
    }
    let settled = files.iter().filter(|file| waiting::is_settled(file)).count();
    if settled < files.len() {
        let total = count(files.len() as u64, "file");
        complain(&format!(
            "{settled} of {total} finished; the rest continue in the background; to check them, run: wcdn files list"
        ));
    }
}

fn is_stored(file: &File) -> bool {
    waiting::version_state(file) == VersionState::Certified
}

fn is_failed(file: &File) -> bool {
    matches!(waiting::version_state(file), VersionState::Failed | VersionState::Expired)
}

/// Returns the terms that follow from the vault alone. The response to an upload replaces them.
fn upload_terms_from_vault(vault: &Vault) -> UploadTerms {
    let Vault { access, site, batch, renew, .. } = *vault;
    UploadTerms { access, site, batch, renew, ..UploadTerms::default() }
}
