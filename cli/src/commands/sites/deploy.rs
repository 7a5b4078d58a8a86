//! `wcdn deploy`: sends the manifest, uploads the missing content, waits until it is stored, and publishes it.

mod advice;
mod create;
mod dry_run;
mod immutable;
mod manifest;
mod middleware;
mod rule_file;
mod rules;
mod settings;
mod unapplied;

use std::{
    collections::{HashMap, HashSet},
    ffi::OsStr,
    time::Duration,
};

use blake3::Hash;
use tokio::time::{Instant, sleep, timeout};
use wcdn_proto::pb::admin::v1::{
    Deploy, DeployState, GetDeployRequest, MissingFile, PublishDeployRequest,
    PublishDeployResponse, Site,
};

use self::{manifest::Manifest, settings::ProjectContext};
use super::published::{Published, UploadSummary};
use crate::{
    args::sites::DeployArgs,
    client::{Admin, Client},
    commands::upload::{
        LocalFile,
        review::{Review, ReviewFlags},
        site_files,
    },
    config::project::{self, Project},
    failure::{Failure, SiteError, UploadError},
    outcome::CommandOutcome,
    output::{Output, complain},
    progress::Progress,
    text::count,
};

pub(super) const DEPLOY_LABEL: &str = "the deploy";

/// Minimum call timeout. A manifest can have several megabytes, and publishing waits up to 10 s for the edges.
pub(super) const MIN_CALL_TIMEOUT: Duration = Duration::from_secs(60);

/// Time to keep retrying the publish call after a dropped connection. Long enough for a control plane restart.
const PUBLISH_RETRY_TIME: Duration = Duration::from_secs(60);

/// First and longest interval between two polls of the deploy.
const POLL_INTERVALS: [Duration; 2] = [Duration::from_millis(50), Duration::from_secs(1)];

/// A deploy whose folder was validated and hashed.
#[derive(Debug)]
struct PreparedDeploy {
    args: DeployArgs,
    context: ProjectContext,
    manifest: Manifest,
    progress: Progress,
}

/// Deploys the folder and site that the arguments or `wcdn.toml` name.
pub(super) async fn run(
    connect: impl AsyncFnOnce() -> Result<Client, Failure>,
    output: &Output,
    mut args: DeployArgs,
) -> Result<CommandOutcome, Failure> {
    args.preview |= args.branch.is_some();
    let context = ProjectContext::apply(&mut args, output)?;
    let edit = || Project::edited(&args.site, &args.folder, context.options_to_save(&args));
    let edited = args.save.then(edit).transpose()?;
    let DeployArgs { dry_run, strict, yes, .. } = args;
    let mut review = Review::new(ReviewFlags { dry_run, strict, yes });
    let manifest = match Manifest::read(&mut args, &context, &mut review) {
        Err(Failure::Upload(UploadError::Changed { path })) => {
            return Err(SiteError::Changed { path }.into());
        }
        manifest => manifest?,
    };
    if !output.is_quiet() {
        manifest.print_notices();
    }
    let progress = Progress::new(output.is_quiet());
    let deploy = PreparedDeploy { args, context, manifest, progress };
    let outcome = Box::pin(deploy.execute(&mut connect().await?, output, review)).await?;
    if outcome != CommandOutcome::Done {
        return Ok(outcome);
    }
    if let Some(project) = edited {
        project.save()?;
        if !output.is_quiet() {
            complain("saved the site, folder and options in wcdn.toml for `wcdn deploy`");
        }
    } else if output.is_interactive() && !deploy.args.dry_run && project::locate().is_none() {
        complain("add --save to remember the site, folder and options in wcdn.toml");
    }
    Ok(outcome)
}

impl PreparedDeploy {
    /// Uploads and publishes the deploy, and prints the result.
    async fn execute(
        &self,
        client: &mut Client,
        output: &Output,
        mut risks: Review,
    ) -> Result<CommandOutcome, Failure> {
        let Some((site, created)) = Box::pin(self.create(client, output, &mut risks)).await? else {
            return Ok(CommandOutcome::Done);
        };
        self.report_fingerprints(&created, output);
        let mut deploy = client.present(DEPLOY_LABEL, created.deploy, "no deploy")?;
        let find = |missing: &MissingFile| self.manifest.files.get(&missing.path);
        let missing: Option<Vec<_>> = created.missing.iter().map(find).collect();
        let missing =
            client.present(DEPLOY_LABEL, missing, "a file that is not in the manifest")?;
        let uploads = missing
            .iter()
            .zip(created.missing)
            .map(|((file, _), missing)| LocalFile { name: missing.upload_name, ..file.clone() });
        let uploads: Vec<LocalFile> = uploads.collect();

        let mut instant = None;
        // The handler is installed only now, so that Ctrl-C still ends the confirmation prompt.
        let store = Box::pin(async {
            self.upload(client, &site, &uploads).await?;
            if self.args.instant {
                match publish(client, &deploy, true).await {
                    Err(failure) if failure.is_refused_for("DEPLOY_NOT_READY") => complain(
                        "edges cannot serve these files before they are stored, so --instant waits for Walrus",
                    ),
                    result => {
                        instant = Some(result?);
                        return Ok(CommandOutcome::Done);
                    }
                }
            }
            let limit = self.args.wait.timeout.duration();
            match timeout(limit, self.wait_until_ready(client, &mut deploy)).await {
                Ok(ready) => ready.map(|()| CommandOutcome::Done),
                Err(_elapsed) => Ok(CommandOutcome::Incomplete),
            }
        });
        let stored = tokio::select! {
            // An interrupted publish call reports its own outcome.
            biased;
            stored = store => stored,
            _signal = tokio::signal::ctrl_c() => Ok(CommandOutcome::Interrupted),
        };
        self.progress.clear();
        let outcome = stored?;
        if outcome != CommandOutcome::Done {
            let cause = match outcome {
                CommandOutcome::Interrupted => "interrupted".to_owned(),
                _ => format!(
                    "timed out after {} {}",
                    self.args.wait.timeout,
                    storing_status(&deploy)
                ),
            };
            complain(&format!(
                "{cause}; nothing was published; run the same command again to resume"
            ));
            return Ok(outcome);
        }

        let response = match instant {
            Some(response) => response,
            None => publish(client, &deploy, false).await?,
        };
        let Some(response) = response else {
            return Ok(CommandOutcome::Interrupted);
        };
        let deploy = client.present(DEPLOY_LABEL, response.deploy, "no deploy")?;
        // One upload supplies every file with the same content and extension.
        let key = |(file, hash): &(LocalFile, Hash)| {
            (*hash, file.path.extension().map(OsStr::to_ascii_lowercase))
        };
        let new_content: HashSet<_> = missing.into_iter().map(key).collect();
        let files = &self.manifest.files;
        let uploaded = files.values().filter(|entry| new_content.contains(&key(entry))).count();
        let upload = Some(UploadSummary {
            uploaded,
            unchanged: files.len() - uploaded,
            uploaded_bytes: uploads.iter().map(LocalFile::size).sum(),
            skipped: self.manifest.skipped.clone(),
            risks,
            immutable: created.immutable.map(Into::into),
        });
        let published = Published { site, deploy, change: response.change, upload };
        published.report(client, output, &self.args.wait).await
    }

    /// Uploads the missing content, and checks that the folder has not changed meanwhile.
    async fn upload(
        &self,
        client: &Client,
        site: &Site,
        files: &[LocalFile],
    ) -> Result<(), Failure> {
        let failed =
            site_files::upload(client, &site.vault_id, files, self.args.jobs, &self.progress)
                .await?;
        self.manifest.check_unchanged()?;
        if failed.is_empty() {
            return Ok(());
        }
        let paths: HashMap<_, _> = files.iter().map(|file| (&file.name, &file.path)).collect();
        for (name, failure) in &failed {
            complain(&format!("{}: {}", paths[name].display(), failure.line()));
        }
        let what = "files were not uploaded, so nothing was published";
        Err(Failure::NotAll { failed: failed.len(), of: files.len(), what })
    }

    /// Polls the deploy until every file is stored. Retries after a dropped connection; the caller sets the deadline.
    ///
    /// # Cancel safety
    /// `deploy` has its latest known state.
    async fn wait_until_ready(
        &self,
        client: &mut Client,
        deploy: &mut Deploy,
    ) -> Result<(), Failure> {
        let (mut interval, mut reported_at) = (POLL_INTERVALS[0], Instant::now());
        let request = GetDeployRequest { site: deploy.site.clone(), deploy: deploy.id.clone() };
        let rpc = async |admin: &mut Admin, request| admin.sites.get_deploy(request).await;
        while deploy.state() != DeployState::Ready {
            *deploy = match client.call(DEPLOY_LABEL, request.clone(), rpc).await {
                Err(failure) if failure.may_heal() => {
                    deploy.problem = failure.line();
                    client.turn().await;
                    continue;
                }
                response => client.present(DEPLOY_LABEL, response?.deploy, "no deploy")?,
            };
            let failed = |problem| SiteError::NotStored { deploy: deploy.id.clone(), problem };
            match deploy.state() {
                DeployState::Failed => return Err(failed(deploy.problem.clone()).into()),
                // Every upload has finished, so waiting would not help.
                DeployState::Uploading if deploy.missing_files > 0 => {
                    let files = count(deploy.missing_files.into(), "file");
                    return Err(failed(format!("the site's vault no longer has {files}")).into());
                }
                DeployState::Uploading => {}
                // Publishing an overtaken deploy fails with the reason.
                _ => break,
            }
            if reported_at.elapsed() >= POLL_INTERVALS[1] {
                reported_at = Instant::now();
                self.progress.elapsed(&storing_status(deploy));
            } else {
                self.progress.changed(&storing_status(deploy));
            }
            sleep(interval).await;
            interval = POLL_INTERVALS[1].min(interval * 3 / 2);
        }
        Ok(())
    }
}

/// Publishes a ready deploy, and retries after a dropped connection. Returns `None` if the user pressed Ctrl-C.
async fn publish(
    client: &mut Client,
    deploy: &Deploy,
    instant: bool,
) -> Result<Option<PublishDeployResponse>, Failure> {
    let request =
        PublishDeployRequest { site: deploy.site.clone(), deploy: deploy.id.clone(), instant };
    let rpc = async |admin: &mut Admin, request| admin.sites.publish_deploy(request).await;
    let started = Instant::now();
    let call = async {
        loop {
            match client.call(DEPLOY_LABEL, request.clone(), rpc).await {
                Err(failure) if failure.may_heal() && started.elapsed() < PUBLISH_RETRY_TIME => {
                    client.turn().await;
                }
                result => return result.map(Some),
            }
        }
    };
    let result = tokio::select! {
        result = call => result,
        _signal = tokio::signal::ctrl_c() => Ok(None),
    };
    if result.as_ref().map_or_else(Failure::may_heal, Option::is_none) {
        complain(&format!(
            "deploy {} may have been published; to check, run: wcdn deploys list --site {}",
            deploy.id, deploy.site
        ));
    }
    result
}

fn storing_status(deploy: &Deploy) -> String {
    let files = count(u64::from(deploy.storing_files) + u64::from(deploy.missing_files), "file");
    let separator = if deploy.problem.is_empty() { "" } else { ": " };
    format!("waiting for {files} to be stored{separator}{}", deploy.problem)
}
