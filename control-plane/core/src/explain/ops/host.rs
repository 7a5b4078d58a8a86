//! Hosts that serve no site that the caller can access.

use wcdn_proto::site::subdomain_of;
use wcdn_store::domains::model::Domain;

use super::{
    Explainer, MAX_CANDIDATES, near_miss,
    report::Report,
    shell::{last_argument, quote},
};
use crate::{purge::ops::urls::address, refusal::Refusal};

impl Explainer<'_> {
    pub(super) async fn explain_unknown_host(&self, report: &mut Report) -> Result<(), Refusal> {
        let host = address::host(&report.url).to_owned();
        match subdomain_of(&host, &self.hosts.list.sites_domain) {
            Some(labels) => self.explain_unknown_site(report, labels).await,
            None => self.explain_unknown_domain(report, &host).await,
        }
    }

    pub(super) async fn find_unverified_domain(
        &self,
        host: &str,
    ) -> Result<Option<Domain>, Refusal> {
        let store = self.store;
        let next = store.in_time(store.list_domains(&self.scope, None, (host, ""), 1)).await?.pop();
        Ok(next.filter(|claim| claim.host == host && !claim.is_verified))
    }

    async fn explain_unknown_site(&self, report: &mut Report, labels: &str) -> Result<(), Refusal> {
        let text = format!("This API key can access no site with the host name {labels:?}.");
        report.cause("SITE_NOT_FOUND", text);
        let label = labels.rsplit('.').next().unwrap_or(labels);
        let name = label.split_once("--").map_or(label, |(_, name)| name);
        let deploy_prefix = label.strip_suffix(name).unwrap_or_default();
        let read = self.store.in_time(self.store.list_sites(&self.scope, "", "", MAX_CANDIDATES));
        let sites = self.store.in_turn(self.caller.owner_key(), read).await?;
        for site in near_miss::closest(name, sites, |site| site.name.as_str()) {
            let host = format!("{deploy_prefix}{}.{}", site.name, self.hosts.list.sites_domain);
            let url = report.with_host(&host);
            report.suggest_url(near_miss::describe(name, &site.name), url);
        }
        report.suggest_command("List the sites", "wcdn sites list");
        Ok(())
    }

    async fn explain_unknown_domain(&self, report: &mut Report, host: &str) -> Result<(), Refusal> {
        let store = self.store;
        if let Some(claim) = self.find_unverified_domain(host).await? {
            explain_unverified(report, &claim);
            return Ok(());
        }
        let text = format!("This API key can access no site or vault with the domain {host}.");
        report.cause("DOMAIN_NOT_FOUND", text);
        let read = store.in_time(store.list_domains(&self.scope, None, ("", ""), MAX_CANDIDATES));
        let mut domains = store.in_turn(self.caller.owner_key(), read).await?;
        domains.retain(|domain| domain.is_verified);
        for domain in near_miss::closest(without_www(host), domains, |it| without_www(&it.host)) {
            let url = report.with_host(&domain.host);
            report.suggest_url(near_miss::describe(host, &domain.host), url);
        }
        let command = format!("wcdn domains create --site SITE {}", last_argument(host));
        report.suggest_command(
            "Add the domain to one of your sites, SITE, or to a vault with --vault",
            command,
        );
        Ok(())
    }
}

fn without_www(host: &str) -> &str {
    host.strip_prefix("www.").unwrap_or(host)
}

fn explain_unverified(report: &mut Report, claim: &Domain) {
    report.response.site.clone_from(&claim.site);
    report.response.vault.clone_from(&claim.vault_name);
    report.cause("DOMAIN_UNVERIFIED", "The domain was added, but is not verified.");
    let problem = &claim.status.ownership.problem;
    if !problem.is_empty() {
        report.note(format!("Last DNS check: {problem}"));
    }
    let option = match claim.serves_vault() {
        true => format!("--vault={}", quote(&claim.vault_name)),
        // A Walrus Site has its object ID in both fields.
        false if claim.site == claim.vault => format!("--walrus-site {}", claim.site),
        false => format!("--site {}", claim.site),
    };
    let arguments = format!("{} {option}", quote(&claim.host));
    report.suggest_command(
        format!(
            "Create the DNS records that `wcdn domains show {arguments}` lists, then check them"
        ),
        format!("wcdn domains check {arguments}"),
    );
}
