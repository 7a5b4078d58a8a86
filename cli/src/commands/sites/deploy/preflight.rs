//! The checks and confirmations that precede the upload.

use std::io::{self, IsTerminal as _};

use http::Uri;
use wcdn_proto::{normalize_nfc, pb::admin::v1::Site, site::is_asset_path};
use wcdn_site::checks;

use super::{
    PreparedDeploy,
    manifest::{Manifest, find_build_folder},
};
use crate::{
    args::sites::DeployArgs,
    client::Client,
    commands::{
        confirm::confirm,
        sites::download::fetch_manifest,
        upload::{LocalFile, print_sensitive_files, site_files, site_scan},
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
    pub(crate) fn prepare(mut args: DeployArgs, output: &Output) -> Result<Self, Failure> {
        for path in &mut args.allow {
            // Tab completion includes the folder's own path.
            let given = path.trim_start_matches("./");
            let [folder, file] = [&*args.folder, given.as_ref()]
                .map(|it| std::path::absolute(it).unwrap_or_default());
            let completed = site_scan::relative(&folder, &file).filter(|_| file.exists());
            *path = completed
                .unwrap_or_else(|| normalize_nfc(given.trim_start_matches('/')).into_owned());
        }
        let manifest = Manifest::read(&args).map_err(reword_changed_file)?;
        if let Some(marker) = manifest.source_code_marker(&args.allow).filter(|_| !args.yes) {
            let (path, suggestion) = (args.folder.clone(), find_build_folder(&args.folder));
            let error = SiteError::SourceCode { path, marker, suggestion };
            if !can_prompt() {
                return Err(error.into());
            }
            complain(&format!("warning: {error}"));
            confirm_publication()?;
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
        print_sensitive_files(&manifest.private);
        confirm_sensitive(manifest.private.is_empty() || args.yes)?;
        Ok(Self { args, manifest, progress: Progress::new(output.is_quiet()) })
    }

    /// Checks the rules against the site's host names. A new site has none yet.
    pub(super) fn check_rule_targets(&self, site: &Site) -> Result<(), SiteError> {
        let mut hosts = site.domains.clone();
        hosts.extend(site.url.parse::<Uri>().ok().and_then(|url| url.host().map(str::to_owned)));
        self.manifest
            .rules
            .check_targets(&hosts, |name| self.manifest.files.contains_key(name))
            .print(self.args.strict)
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
            && let Some(file) = live
                .files
                .iter()
                .find(|it| is_asset_path(&it.path) && checks::is_allowed(&it.path, &skipped))
        {
            complain(&format!(
                "excluded assets such as {} are served for up to seven more days; to stop that, delete the earlier \
                 deploys, starting with: wcdn deploys delete --site {} {}",
                file.path, site.name, site.live_deploy
            ));
        }
    }

    /// Prints the files that look sensitive and are not allowed, and returns whether there are any.
    pub(super) fn print_sensitive_files<'a>(
        &self,
        files: impl Iterator<Item = &'a LocalFile>,
    ) -> bool {
        site_files::print_warnings(
            files.filter(|file| !checks::is_allowed(&normalize_nfc(&file.name), &self.args.allow)),
        )
    }

    /// Succeeds if no file looks sensitive, or if the user agrees to publish those that do.
    pub(super) fn confirm_sensitive_files<'a>(
        &self,
        files: impl Iterator<Item = &'a LocalFile>,
    ) -> Result<(), Failure> {
        confirm_sensitive(!self.print_sensitive_files(files) || self.args.yes)
    }
}

fn confirm_sensitive(is_confirmed: bool) -> Result<(), Failure> {
    match is_confirmed {
        true => Ok(()),
        false if can_prompt() => confirm_publication(),
        false => Err(SiteError::Sensitive.into()),
    }
}

fn can_prompt() -> bool {
    io::stdin().is_terminal() && io::stderr().is_terminal()
}

fn confirm_publication() -> Result<(), Failure> {
    confirm(
        "These files will be public, and cannot be removed from Walrus.",
        "cancelled; nothing was deployed",
    )
}

/// Replaces the upload command's error for a changed file with the one for a deploy.
fn reword_changed_file(failure: Failure) -> Failure {
    match failure {
        Failure::Upload(UploadError::Changed { path }) => SiteError::Changed { path }.into(),
        failure => failure,
    }
}
