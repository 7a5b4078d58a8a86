//! Creates a deploy, and its site if necessary, once the review lets it proceed.

use std::collections::HashMap;

use tonic::Code;
use wcdn_proto::pb::admin::v1::{
    self as admin, CreateDeployRequest, CreateDeployResponse, DeployFile, ListDeployFilesResponse,
    ReviewDeployRequest, Site,
};
use wcdn_site::{
    Rules,
    review::{RiskKind, is_revealed},
};

use super::{DEPLOY_LABEL, MIN_CALL_TIMEOUT, PreparedDeploy, manifest::find_build_folder};
use crate::{
    args::sites::SiteRisk,
    client::{Admin, Client},
    commands::{
        sites::{create_site, download::fetch_manifest, fetch_site},
        upload::review::{Review, Risk},
    },
    config::project::Project,
    failure::{Failure, SiteError, UploadError},
    output::{Output, complain},
    text::quoted,
};

impl PreparedDeploy {
    /// Completes the review, and creates the deploy. Returns `None` after a dry run.
    pub(super) async fn create(
        &self,
        client: &mut Client,
        output: &Output,
        review: &mut Review,
    ) -> Result<Option<(Site, CreateDeployResponse)>, Failure> {
        let args = &self.args;
        let existing = match fetch_site(client, &args.site).await {
            Err(failure) if failure.is_refused_for("SITE_UNKNOWN") => None,
            site => Some(site?),
        };
        let site = existing.clone().unwrap_or_default();
        client.raise_call_timeout(MIN_CALL_TIMEOUT);
        if existing.is_some() {
            review.extend(self.new_sensitive_files(client, &site).await?);
        } else {
            review.extend(self.manifest.sensitive.values().cloned());
            review.extend(self.other_site_risk());
        }
        if !args.dry_run && args.max_cost.is_some() {
            Box::pin(self.check_cost(client, output, &site, review)).await?;
        }
        // CreateDeploy runs the same review, so the usual deploy sends its manifest only once.
        if existing.is_some() && !args.dry_run && !self.may_stop(&site, review) {
            match self.create_deploy(client, output, review, &[]).await {
                // The error has only the first risks, and no warnings.
                Err(failure) if failure.is_refused_for("RISKS_NOT_ACCEPTED") => {}
                created => return Ok(Some((site, created?))),
            }
        }
        let admin::Review { risks, is_encrypted, .. } =
            self.review_deploy(client, output, review).await?;
        review.print_risks();
        if args.dry_run {
            Box::pin(self.check_cost(client, output, &site, review)).await?;
        }
        if args.require_encryption && !is_encrypted {
            let site = args.site.clone();
            return Err(SiteError::NotEncrypted { site, exists: existing.is_some() }.into());
        }
        review.decide(self.manifest.files.values().map(|(file, _)| file), is_encrypted)?;
        if args.dry_run {
            return Ok(None);
        }
        let site = match existing {
            Some(site) => site,
            None => self.create_site(client, output).await?,
        };
        Ok(Some((site, self.create_deploy(client, output, review, &risks).await?)))
    }

    /// Returns whether the CLI may stop a deploy that the control plane would create.
    fn may_stop(&self, site: &Site, review: &Review) -> bool {
        !review.is_empty()
            || review.check_strict().is_err()
            || (self.args.strict && self.manifest.rules.may_warn)
            || (self.args.require_encryption && !site.server_side_encryption)
    }

    /// Adds the control plane's findings to `review`, and returns them.
    async fn review_deploy(
        &self,
        client: &mut Client,
        output: &Output,
        review: &mut Review,
    ) -> Result<admin::Review, Failure> {
        let request = ReviewDeployRequest { deploy: Some(self.request()) };
        let rpc = async |admin: &mut Admin, request| admin.sites.review_deploy(request).await;
        let response =
            client.call(DEPLOY_LABEL, request, rpc).await.map_err(|it| self.reword_failure(it))?;
        let findings = client.present(DEPLOY_LABEL, response.review, "no review")?;
        self.print_findings(&findings, &response.warnings, output, review);
        let risks = findings.risks.iter().cloned();
        review.add_reported(risks.map(|risk| self.reword_risk(risk.into())));
        Ok(findings)
    }

    /// Creates the deploy. `accepted` are the control plane's risks that the user has confirmed.
    async fn create_deploy(
        &self,
        client: &mut Client,
        output: &Output,
        review: &mut Review,
        accepted: &[admin::Risk],
    ) -> Result<CreateDeployResponse, Failure> {
        let mut request = self.request();
        for risk in accepted {
            let values =
                if risk.field == "accept" { &mut request.accept } else { &mut request.allow };
            if !values.contains(&risk.value) {
                values.push(risk.value.clone());
            }
        }
        let rpc = async |admin: &mut Admin, request| admin.sites.create_deploy(request).await;
        let created =
            client.call(DEPLOY_LABEL, request, rpc).await.map_err(|it| self.reword_failure(it))?;
        let findings = created.review.as_ref().ok_or(UploadError::NotReviewed)?;
        self.print_findings(findings, &created.warnings, output, review);
        review.check_strict()?;
        Ok(created)
    }

    /// Creates the site, or returns it if a concurrent deploy has just created it.
    async fn create_site(&self, client: &mut Client, output: &Output) -> Result<Site, Failure> {
        match create_site(client, self.args.site.clone(), String::new()).await {
            Err(taken) if taken.is_refused_for("SITE_NAME_TAKEN") => {
                fetch_site(client, &self.args.site).await.map_err(|_other_tenant| taken)
            }
            Ok(site) if !output.is_quiet() => {
                complain(&format!("created site {}", site.name));
                Ok(site)
            }
            created => created,
        }
    }

    fn request(&self) -> CreateDeployRequest {
        let args = &self.args;
        let files = self.manifest.files.iter().map(|(path, (file, hash))| DeployFile {
            path: path.clone(),
            digest: hash.as_bytes().to_vec().into(),
            size: file.size(),
        });
        CreateDeployRequest {
            site: args.site.clone(),
            files: files.collect(),
            allow: args.allow.clone(),
            accept: args.accept.iter().map(|risk| risk.name()).collect(),
            spa: args.spa,
            message: args.message.clone(),
            preview: args.preview,
            branch: args.branch.clone().unwrap_or_default(),
            immutable: args.immutable,
            ..self.manifest.rules.to_request()
        }
    }

    /// Prints everything but the risks that remain.
    fn print_findings(
        &self,
        findings: &admin::Review,
        warnings: &[String],
        output: &Output,
        review: &mut Review,
    ) {
        let rules = &self.manifest.rules;
        for warning in warnings {
            // No change to the folder ends a warning about earlier deploys, and a password may protect routes without files.
            if warning.starts_with("earlier deploys") || warning.starts_with("the Basic-Auth rule")
            {
                review.note(&format!("warning: {warning}"));
            } else {
                review.warn(&rules.name_local_file(warning));
            }
        }
        if output.is_quiet() {
            return;
        }
        for hint in &findings.hints {
            review.note(hint);
        }
        // `--accept` also covers the risks of its kind that the user has not seen yet.
        let is_named = |kind: &str| self.args.accept.iter().any(|it| it.name() == kind);
        for risk in findings.accepted.iter().filter(|risk| is_named(&risk.kind)) {
            review.note(&format!("accepted: {}", rules.name_local_file(&risk.message)));
        }
    }

    /// Restates a risk of the control plane with local paths and flags.
    fn reword_risk(&self, mut risk: Risk) -> Risk {
        if risk.kind == RiskKind::DroppedFallback.as_str() {
            risk.message.push_str("; add --spa or restore the rule");
        } else if risk.kind == RiskKind::SourceCode.as_str()
            && let Some(build) = find_build_folder(&self.args.folder)
        {
            let build = quoted(&build.to_string_lossy());
            risk.message = format!("{}; did you mean {build}?", risk.message);
        } else if risk.kind != RiskKind::NewSite.as_str() {
            risk.message = self.manifest.rules.name_local_file(&risk.message);
        }
        risk
    }

    fn reword_failure(&self, failure: Failure) -> Failure {
        match failure {
            // The gRPC server rejects an oversized message with this code and no details.
            Failure::Refused { status, .. }
                if status.code() == Code::OutOfRange && status.details().is_empty() =>
            {
                let detail = status.message().to_owned();
                SiteError::ManifestTooLarge { files: self.manifest.files.len(), detail }.into()
            }
            failure if failure.is_unimplemented() => UploadError::NotReviewed.into(),
            failure => failure,
        }
    }

    /// Returns the risk of creating another site than the one in `wcdn.toml`.
    fn other_site_risk(&self) -> Option<Risk> {
        let name = &self.args.site;
        let saved = self.context.project.as_ref().and_then(Project::site_name)?;
        let is_accepted = saved == name || self.args.accept.contains(&SiteRisk::NewSite);
        let message = format!("{name} would be a new site, but wcdn.toml names the site {saved}");
        let risk =
            wcdn_site::review::Risk { kind: RiskKind::NewSite, subject: name.clone(), message };
        (!is_accepted).then(|| risk.into())
    }

    /// Returns the risks of the sensitive files, except those that the live deploy has with the same path and content.
    /// A file that only the live deploy hides is still a risk.
    async fn new_sensitive_files(
        &self,
        client: &mut Client,
        site: &Site,
    ) -> Result<Vec<Risk>, Failure> {
        let sensitive = &self.manifest.sensitive;
        if sensitive.is_empty() || site.live_deploy.is_empty() {
            return Ok(sensitive.values().cloned().collect());
        }
        let live = match Box::pin(fetch_manifest(client, &site.name, &site.live_deploy)).await {
            // The key may be limited to previews, or the deploy was replaced and deleted meanwhile.
            Err(failure) if failure.is_forbidden() || failure.is_unknown() => {
                ListDeployFilesResponse::default()
            }
            manifest => manifest?,
        };
        let live_rules = Rules::parse_for_site(&live.redirects, b"");
        let digests: HashMap<&str, &[u8]> =
            live.files.iter().map(|file| (file.path.as_str(), &file.digest[..])).collect();
        let is_live = |path: &str| {
            let (_, hash) = &self.manifest.files[path];
            digests.get(path).copied() == Some(hash.as_bytes().as_slice())
                && !is_revealed(&live_rules, &self.manifest.rules.merged, path)
        };
        let added = sensitive.iter().filter(|(path, _)| !is_live(path));
        Ok(added.map(|(_, risk)| risk.clone()).collect())
    }
}
