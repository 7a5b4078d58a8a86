//! The deploy that a site's host serves, or why it serves none.

use url::Url;
use wcdn_store::sites::model::{Deploy, Site};

use super::{Explainer, image, near_miss, page::suggest_switch, report::Report};
use crate::{purge::ops::urls::hosts::HostKind, refusal::Refusal};

/// Number of a site's newest deploys that are searched for a replacement.
const MAX_DEPLOYS: u32 = 100;

impl Explainer<'_> {
    /// Returns the site of a URL's host if the caller can access it, with the deploy ID if the host has one.
    pub(super) async fn find_site(
        &self,
        url: &Url,
    ) -> Result<Option<(Site, Option<String>)>, Refusal> {
        let store = self.store;
        let Some(HostKind::Site(mut label)) = self.hosts.classify(url) else { return Ok(None) };
        if label.contains('.') {
            let name = store.in_time(store.site_of_host(&label)).await?;
            label = name.unwrap_or_default();
        }
        let (deploy, name) = label.split_once("--").unzip();
        let site = store.in_time(store.site(name.unwrap_or(&label))).await?;
        let site = site.filter(|site| self.scope.includes(&site.vault));
        Ok(site.map(|site| (site, deploy.map(str::to_owned))))
    }

    pub(super) async fn explain_site(
        &self,
        report: &mut Report,
        site: &Site,
        deploy_in_host: Option<String>,
    ) -> Result<(), Refusal> {
        report.response.site.clone_from(&site.name);
        self.route_by_host(report).await;
        image::explain(report, &site.vault);
        self.explain_limits(report, &site.vault).await?;
        self.explain_content_policy(report).await;
        report.note_referrers(&site.vault.settings.delivery.allowed_referrers);
        let store = self.store;
        let id = deploy_in_host.as_deref().unwrap_or(&site.live);
        let Some(deploy) = store.in_time(store.deploy_at_label(site, id)).await? else {
            let mut others = store.in_time(store.list_deploys(site, u64::MAX, MAX_DEPLOYS)).await?;
            others.retain(|deploy| deploy.is_published);
            match &deploy_in_host {
                Some(id) => self.explain_unknown_deploy(report, site, id, others),
                None => explain_no_live_deploy(report, others.first()),
            }
            return Ok(());
        };
        report.response.deploy.clone_from(&deploy.id);
        if !deploy.is_published {
            report.cause("DEPLOY_UNFINISHED", "The deploy was started, but never published.");
            let options = if deploy.is_preview { " --preview" } else { "" };
            report.suggest_deploy("To get a working URL,", options);
        } else if deploy_in_host.is_some() && !site.serves_deploy_host(&deploy) {
            let text = "The deploy was protected by a password, so edges serve it only while the site has one.";
            report.cause("DEPLOY_PROTECTED", text);
            let command = format!("wcdn sites protect {} --previews-only --wait", site.name);
            report.suggest_command(
                "Set a password for previews; the live site stays public",
                command,
            );
        } else {
            Box::pin(self.explain_page(report, site, &deploy, deploy_in_host.is_some())).await?;
        }
        Ok(())
    }

    fn explain_unknown_deploy(
        &self,
        report: &mut Report,
        site: &Site,
        id: &str,
        others: Vec<Deploy>,
    ) {
        let text = format!(
            "The site has no deploy {id:?}, and no preview of such a branch. \
             It was deleted, or the URL is mistyped."
        );
        report.cause("DEPLOY_NOT_FOUND", text);
        let host = format!("{}.{}", site.name, self.hosts.list.sites_domain);
        for deploy in near_miss::closest(id, others, |deploy| deploy.id.as_str()) {
            let url = report.with_host(&format!("{}--{host}", deploy.id));
            report.suggest_url("Use the deploy with a similar ID", url);
        }
        if !site.live.is_empty() {
            let url = report.with_host(&host);
            report.suggest_url("Use the live site", url);
        }
        report.suggest_deploy("To get a new preview URL,", " --preview");
    }
}

fn explain_no_live_deploy(report: &mut Report, newest: Option<&Deploy>) {
    report.cause("NO_LIVE_DEPLOY", "The site has no live deploy.");
    if let Some(deploy) = newest {
        suggest_switch(report, deploy);
    }
    report.suggest_deploy("To publish new content,", "");
}
