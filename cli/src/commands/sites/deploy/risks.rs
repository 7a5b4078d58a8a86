//! Collects the risks of a deploy, and decides whether it may proceed.

use tonic::Code;
use wcdn_proto::pb::admin::v1::{
    CreateDeployResponse, ListDeployFilesRequest, ListDeployFilesResponse, Site,
};

use super::{DEPLOY_LABEL, PreparedDeploy, dropped, site_name};
use crate::{
    args::sites::SiteRisk,
    client::{Admin, Client},
    commands::{
        confirm::can_prompt,
        upload::{
            estimate,
            review::{Review, Risk, RiskKind},
        },
    },
    config::project::Project,
    failure::{Failure, SiteError},
};

/// Requests that find out which sensitive files the site already has. More files are looked up in groups.
const MAX_CONTENT_LOOKUPS: usize = 20;

impl PreparedDeploy {
    /// Collects the risks without changing anything. `site` is `None` if the deploy would create it.
    pub(super) async fn review(
        &self,
        client: &mut Client,
        site: Option<&Site>,
    ) -> Result<Review, Failure> {
        let mut review = self.manifest.risks.clone();
        review.extend(self.context.risk.clone());
        let Some(site) = site else {
            review.extend(self.manifest.sensitive.values().cloned());
            review.extend(self.new_site_risk(client).await?);
            return Ok(review);
        };
        review.extend(self.new_sensitive_files(client, site).await?);
        let live = fetch_live_rules(client, site).await?;
        let files = &self.manifest.files;
        let rules = &self.manifest.rules;
        if let Some(path) =
            dropped::password_path(&live.headers, &rules.headers.content, files.keys())
        {
            let problem = format!(
                "a Basic-Auth rule protects {path} in the live deploy, but this deploy has none for that path; \
                 restore the rule"
            );
            review.extend(self.site_risk(SiteRisk::DroppedPasswords, &problem));
        }
        let has_file = |name: &str| files.contains_key(name);
        if let Some(pattern) = dropped::fallback_pattern(&live.redirects, &rules.parse(), has_file)
        {
            let problem = format!(
                "this deploy drops the live single-page fallback, so routes in {pattern} will return 404; \
                 add --spa or restore the rule"
            );
            review.extend(self.site_risk(SiteRisk::DroppedFallback, &problem));
        }
        Ok(review)
    }

    /// Reviews the risks that only the unpublished deploy reveals, before any upload. A preview key cannot read the live
    /// rules, and stored content is uploaded again if its extension differs.
    pub(super) fn review_created(
        &self,
        review: &mut Review,
        site: &Site,
        created: &CreateDeployResponse,
    ) -> Result<(), Failure> {
        let sensitive =
            created.missing.iter().filter_map(|file| self.manifest.sensitive.get(&file.path));
        let mut risks: Vec<Risk> =
            sensitive.filter(|risk| !review.contains(risk)).cloned().collect();
        if created.drops_passwords && !review.has(RiskKind::DroppedPasswords) {
            let problem =
                "the live deploy has Basic-Auth rules, but this deploy has none; restore them";
            risks.extend(self.site_risk(SiteRisk::DroppedPasswords, problem));
        }
        review.extend(risks.clone());
        let mut late = Review::default();
        late.extend(risks);
        late.print();
        self.decide(&late, Some(site))
    }

    /// Fails unless the flags, or the user's answer, let the deploy proceed. A dry run asks nothing.
    pub(super) fn decide(&self, review: &Review, site: Option<&Site>) -> Result<(), Failure> {
        let args = &self.args;
        let is_encrypted = self.manifest.rules.has_passwords()
            || site.is_some_and(|site| site.server_side_encryption);
        if args.require_encryption && !is_encrypted {
            return Err(SiteError::NotEncrypted {
                site: args.site.clone(),
                exists: site.is_some(),
            }
            .into());
        }
        let stops_scripts = review.has(RiskKind::PrivateFile)
            || (review.has(RiskKind::SensitiveFile) && !args.dry_run);
        if stops_scripts && !args.yes && !can_prompt() {
            let error = match &self.manifest.lost_login {
                Some(path) => SiteError::LostLogin { path: path.clone() },
                None => SiteError::Sensitive,
            };
            return Err(error.into());
        }
        if args.strict {
            review.check_strict(args.yes)?;
        }
        if args.yes || args.dry_run {
            return Ok(());
        }
        review.ask(is_encrypted, "cancelled; nothing was deployed")
    }

    async fn new_site_risk(&self, client: &mut Client) -> Result<Option<Risk>, Failure> {
        let name = self.args.site.as_str();
        let saved = self.context.project.as_ref().and_then(Project::site_name);
        let hint = match saved.filter(|saved| *saved != name) {
            Some(saved) => Some(format!("wcdn.toml names the site {saved}")),
            None => site_name::find_similar(client, name)
                .await?
                .map(|similar| format!("its name is close to the existing site {similar}")),
        };
        let risk = hint.as_ref().and_then(|hint| {
            self.site_risk(SiteRisk::NewSite, &format!("{name} would be a new site, but {hint}"))
        });
        // A real run without a risk gets the control plane's error next.
        if (risk.is_some() || self.args.dry_run)
            && site_name::can_create(client).await == Some(false)
        {
            let hint = hint.as_deref().unwrap_or("check the name with `wcdn sites list`");
            let message = format!(
                "the deploy will fail, because this API key cannot create the site {name}; {hint}"
            );
            return Ok(Some(Risk { kind: RiskKind::NewSite, subject: name.to_owned(), message }));
        }
        Ok(risk)
    }

    /// Returns the sensitive files whose content the site lacks. The user accepted the others in an earlier deploy.
    async fn new_sensitive_files(
        &self,
        client: &mut Client,
        site: &Site,
    ) -> Result<Vec<Risk>, Failure> {
        let sensitive: Vec<(&String, &Risk)> = self.manifest.sensitive.iter().collect();
        let mut risks = Vec::new();
        for group in sensitive.chunks(sensitive.len().div_ceil(MAX_CONTENT_LOOKUPS).max(1)) {
            let files = self.planned_files(site, group.iter().map(|(name, _)| *name));
            match estimate::request(client, &site.vault_id, 0, &files).await {
                Ok(cost) if cost.files > 0 => {
                    risks.extend(group.iter().map(|(_, risk)| Risk::clone(risk)))
                }
                Err(failure) if failure.may_heal() => return Err(failure),
                // An older control plane has no estimates. `review_created` then finds the new files.
                _ => {}
            }
        }
        Ok(risks)
    }

    /// Returns a risk of the whole site, unless `--accept` names it.
    fn site_risk(&self, risk: SiteRisk, problem: &str) -> Option<Risk> {
        let (kind, name) = match risk {
            SiteRisk::NewSite => (RiskKind::NewSite, "new-site"),
            SiteRisk::DroppedPasswords => (RiskKind::DroppedPasswords, "dropped-passwords"),
            SiteRisk::DroppedFallback => (RiskKind::DroppedFallback, "dropped-fallback"),
        };
        let message = format!("{problem}; if the change is intended, add --accept {name}");
        (!self.args.accept.contains(&risk)).then(|| Risk {
            kind,
            subject: self.args.site.clone(),
            message,
        })
    }
}

/// Returns the rule files of the live deploy. They are empty if there is none, or if the caller cannot read them.
async fn fetch_live_rules(
    client: &mut Client,
    site: &Site,
) -> Result<ListDeployFilesResponse, Failure> {
    if site.live_deploy.is_empty() {
        return Ok(ListDeployFilesResponse::default());
    }
    let request = ListDeployFilesRequest {
        site: site.name.clone(),
        deploy: site.live_deploy.clone(),
        page_size: 1,
        page_token: String::new(),
    };
    let rpc = async |admin: &mut Admin, request| admin.sites.list_deploy_files(request).await;
    match client.call(DEPLOY_LABEL, request, rpc).await {
        Err(Failure::Refused { status, .. })
            if matches!(status.code(), Code::PermissionDenied | Code::Unimplemented) =>
        {
            Ok(ListDeployFilesResponse::default())
        }
        response => response,
    }
}
