//! `wcdn deploy --dry-run` and `--max-cost`.

use serde_json::json;
use wcdn_json::estimates::CostEstimate;
use wcdn_proto::pb::admin::v1::{PlannedFile, Site};

use super::PreparedDeploy;
use crate::{
    client::Client,
    commands::upload::{estimate, review::Review, samples::SampleSource},
    failure::Failure,
    output::Output,
    text::count,
};

impl PreparedDeploy {
    /// Estimates the cost without creating anything, prints it in a dry run, and compares it with `--max-cost`.
    pub(super) async fn check_cost(
        &self,
        client: &mut Client,
        output: &Output,
        site: &Site,
        risks: &Review,
    ) -> Result<(), Failure> {
        let files = self.planned_files(site);
        let mut cost = estimate::request(client, &site.vault_id, 0, &files).await?;
        if self.args.dry_run {
            if output.is_json() {
                output.document(&json!({
                    "dryRun": true,
                    "files": files.len(),
                    "estimate": CostEstimate::from(cost.clone()),
                    "risks": risks,
                }))?;
            } else {
                output.remark(&format!(
                    "dry run, nothing was changed: {} to deploy",
                    count(files.len() as u64, "file")
                ))?;
                output.line(&estimate::describe(&cost))?;
            }
        }
        estimate::check(&cost, self.args.max_cost)?;
        if self.args.dry_run {
            if cost.restricts_types {
                let local = self.manifest.files.values();
                let sources: Vec<_> = local
                    .map(|(file, _)| SampleSource::Plain { file, declared_type: "" })
                    .collect();
                cost.rejected_types =
                    Box::pin(estimate::rejected_types(client, &site.vault_id, &files, &sources))
                        .await?;
            }
            let paths: Vec<&str> = self.manifest.files.keys().map(String::as_str).collect();
            estimate::check_limits(&cost, &paths)?;
        }
        Ok(())
    }

    /// Describes the files of the manifest for an estimate.
    fn planned_files(&self, site: &Site) -> Vec<PlannedFile> {
        // The first encrypted deploy reuses no file, and a file without a digest counts as new.
        let reuses_files = site.server_side_encryption || !self.manifest.rules.has_passwords;
        let files = self.manifest.files.values().map(|(file, hash)| PlannedFile {
            name: String::new(),
            size: file.size(),
            digest: if reuses_files { hash.as_bytes().to_vec().into() } else { Default::default() },
            sample: None,
        });
        files.collect()
    }
}
