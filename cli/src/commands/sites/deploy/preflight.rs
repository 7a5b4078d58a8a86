//! The checks and notices about the folder and its rules.

use http::Uri;
use wcdn_proto::pb::admin::v1::Site;
use wcdn_site::{Reason, checks, fingerprint::HashedNames};

use super::{
    PreparedDeploy,
    manifest::{Manifest, find_build_folder},
    settings::ProjectContext,
};
use crate::{
    args::sites::DeployArgs,
    client::Client,
    commands::{
        confirm::can_prompt,
        sites::download::fetch_manifest,
        upload::{
            review::{Risk, RiskKind},
            site_scan,
        },
    },
    failure::{Failure, SiteError, UploadError},
    output::{Output, complain},
    progress::Progress,
    text::count,
};

/// Skipped paths that the notice lists.
const MAX_LISTED_SKIPPED_PATHS: usize = 10;

impl PreparedDeploy {
    /// Reads the folder, and prints the paths that were skipped.
    pub(super) fn prepare(
        mut args: DeployArgs,
        context: ProjectContext,
        output: &Output,
    ) -> Result<Self, Failure> {
        let mut manifest = Manifest::read(&mut args, &context).map_err(reword_changed_file)?;
        if let Some(marker) = manifest.source_code_marker(&args.allow).filter(|_| !args.yes) {
            let (path, suggestion) = (args.folder.clone(), find_build_folder(&args.folder));
            let error = SiteError::SourceCode { path, marker, suggestion };
            // The other risks of a wrong folder would only bury this error.
            if !can_prompt() {
                return Err(error.into());
            }
            let subject = args.folder.display().to_string();
            manifest.risks.add(Risk {
                kind: RiskKind::SourceCode,
                subject,
                message: error.to_string(),
            });
        }
        let skipped = &manifest.skipped;
        if !skipped.is_empty() && !output.is_quiet() {
            let listed = skipped.iter().take(MAX_LISTED_SKIPPED_PATHS);
            let mut names: Vec<String> = listed.map(|path| path.display().to_string()).collect();
            if skipped.len() > names.len() {
                names.push(format!("and {} more", skipped.len() - names.len()));
            }
            let paths = count(skipped.len() as u64, "hidden or excluded path");
            complain(&format!("skipped {paths}: {}", names.join(", ")));
        }
        manifest
            .rules
            .notices
            .iter()
            .filter(|_| !output.is_quiet())
            .for_each(|notice| complain(notice));
        Ok(Self { args, context, manifest, progress: Progress::new(output.is_quiet()) })
    }

    /// Checks the rules against the site's files and host names. Returns the number of warnings.
    pub(super) fn check_rule_targets(
        &self,
        site: &Site,
        is_reported: fn(&Reason) -> bool,
    ) -> Result<usize, SiteError> {
        let mut hosts = site.domains.clone();
        hosts.extend(site.url.parse::<Uri>().ok().and_then(|url| url.host().map(str::to_owned)));
        self.manifest
            .rules
            .check_targets(&hosts, |name| self.manifest.files.contains_key(name), is_reported)
            .print()
    }

    /// Applies `--strict` to the warnings that were printed.
    pub(super) fn check_warnings(&self, warnings: usize) -> Result<(), SiteError> {
        if self.args.strict && warnings > 0 {
            return Err(SiteError::Strict { warnings });
        }
        Ok(())
    }

    /// Points out an excluded asset that the live deploy has, because the site keeps serving it.
    pub(super) async fn note_excluded_live_assets(&self, client: &mut Client, site: &Site) {
        let skipped = self
            .manifest
            .skipped
            .iter()
            .filter_map(|path| site_scan::relative(&self.args.folder, path));
        let skipped: Vec<_> = skipped.filter(|name| !name.starts_with('.')).collect();
        if !skipped.is_empty()
            && !site.live_deploy.is_empty()
            && !self.args.preview
            && let Ok(live) = fetch_manifest(client, &site.name, &site.live_deploy).await
            && let Some(file) = live.files.iter().find(|it| {
                HashedNames::default().contains(&it.path) && checks::is_allowed(&it.path, &skipped)
            })
        {
            complain(&format!(
                "excluded assets such as {} are served for up to seven more days; to stop that, delete the earlier \
                 deploys, starting with: wcdn deploys delete --site {} {}",
                file.path, site.name, site.live_deploy
            ));
        }
    }
}

/// Replaces the upload command's error for a changed file with the one for a deploy.
fn reword_changed_file(failure: Failure) -> Failure {
    match failure {
        Failure::Upload(UploadError::Changed { path }) => SiteError::Changed { path }.into(),
        failure => failure,
    }
}
