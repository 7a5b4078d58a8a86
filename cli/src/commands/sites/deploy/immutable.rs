//! The messages about a deploy's fingerprinted files.

use wcdn_proto::pb::admin::v1::{CreateDeployResponse, ImmutableFiles};
use wcdn_site::immutable;

use super::PreparedDeploy;
use crate::{
    output::{Output, complain},
    text::{count, plain},
};

/// Reused names that the warning lists.
const MAX_LISTED_NAMES: usize = 5;

impl PreparedDeploy {
    /// Prints the effect of `--immutable`, or offers the flag if it would have one.
    pub(super) fn report_fingerprints(&self, created: &CreateDeployResponse, output: &Output) {
        match &created.immutable {
            Some(files) => {
                warn_about_omitted(files);
                if !output.is_quiet() {
                    complain(&describe(files.files, created.is_protected));
                }
            }
            None if output.is_quiet() || created.is_protected => {}
            None if self.args.given_immutable.is_some() => {}
            None => self.offer_immutable(),
        }
    }

    fn offer_immutable(&self) {
        let files = self.manifest.files.iter().map(|(path, (file, _))| (&**path, file.size()));
        let found = immutable::candidates(&self.manifest.rules.merged, files);
        if let Some(example) = found.first() {
            complain(&format!(
                "found {}, such as {}; add --immutable to let browsers cache such files for a year",
                count(found.len() as u64, "fingerprinted file"),
                plain(example)
            ));
        }
    }
}

fn describe(files: u32, is_protected: bool) -> String {
    let exception = if is_protected { ", except where a password applies" } else { "" };
    format!("marked {} as immutable{exception}", count(files.into(), "fingerprinted file"))
}

fn warn_about_omitted(ImmutableFiles { reused, over_limit, .. }: &ImmutableFiles) {
    if !reused.is_empty() {
        let mut names: Vec<_> = reused.iter().take(MAX_LISTED_NAMES).map(|it| plain(it)).collect();
        if reused.len() > names.len() {
            names.push(format!("and {} more", reused.len() - names.len()));
        }
        complain(&format!(
            "warning: not immutable, because an earlier deploy used the same name for different \
             content: {}; browsers may still have that content, so give changed files new names",
            names.join(", ")
        ));
    }
    if *over_limit > 0 {
        complain(&format!(
            "warning: not immutable, because _headers has reached its limit: {}; if a folder has \
             only fingerprinted files, add one Cache-Control rule for it to _headers",
            count((*over_limit).into(), "file")
        ));
    }
}
