//! Tests of claims to host names.

use futures_util::future::join_all;
use wcdn_proto::ObjectId;

use super::{
    HEALTHY_STATUS,
    change::{DomainRefused, Updater},
    model::{Domain, DomainSite, DomainStatus, RecordCheck, parse_walrus_site_id},
};
use crate::{
    Store,
    audit::author::Author,
    testing::{Backend, add_vault, on_both},
    vaults::model::{Vault, VaultId, VaultScope},
};

const HOST: &str = "www.example.com";
const ID: ObjectId = ObjectId::from_bytes([0xa1; 32]);
const WALRUS_SITE: DomainSite = DomainSite::Walrus(ID);

on_both!(
    a_host_moves_between_both_kinds_of_site,
    a_former_tenant_cannot_add_a_domain,
    only_verified_domains_with_a_problem_are_failing,
    tenants_do_not_see_the_domains_of_walrus_sites,
    concurrent_claims_of_a_walrus_site_respect_the_limit,
);

/// Creates the site "blog", whose owner is "media".
async fn add_site(store: &Store) -> DomainSite {
    let template = add_vault(store, "media").await;
    let template = store.vault(template.as_str()).await.unwrap().unwrap();
    let vault = Vault { id: VaultId::new(1), name: "site-blog".to_owned(), ..template };
    store.add_site("blog", &vault, &Author::internal("test")).await.unwrap().unwrap();
    DomainSite::Deployed(vault.id)
}

async fn claim(store: &Store, site: &DomainSite, host: &str) -> Result<Domain, DomainRefused> {
    store
        .add_domain(&VaultScope::All, site, host, (1, 2), 2, &Author::internal("test"))
        .await
        .unwrap()
}

async fn verify(store: &Store, site: &DomainSite) {
    let (vault, author) = (site.to_string(), Author::internal("test"));
    let change = Box::new(|domain: &mut Domain| domain.is_verified = true);
    store.update_domain(&vault, HOST, Updater::Caller(&author), change).await.unwrap().unwrap();
}

/// Returns the deployed site and the Walrus Site that serve [`HOST`], and checks that the lists agree.
async fn serving(store: &Store) -> (Option<String>, Option<ObjectId>) {
    let name = store.site_of_host(HOST).await.unwrap();
    let id = store.walrus_site_of_host(HOST).await.unwrap();
    assert_eq!(store.walrus_sites_with_domains().await.unwrap(), Vec::from_iter(id));
    let hosts = store.verified_hosts().await.unwrap();
    let listed: Vec<_> = hosts.iter().map(|it| (it.host.as_str(), it.walrus_site)).collect();
    let expected = (name.is_some() || id.is_some()).then_some((HOST, id.is_some()));
    assert_eq!(listed, Vec::from_iter(expected));
    (name, id)
}

async fn a_host_moves_between_both_kinds_of_site(on: Backend) {
    let (_fresh, store) = on.store().await;
    let blog = add_site(&store).await;
    let pending = claim(&store, &WALRUS_SITE, HOST).await.unwrap();
    assert_eq!((&pending.site, pending.owner.as_str()), (&ID.to_string(), ""));
    assert_eq!(store.due_domains(2, 10).await.unwrap(), std::slice::from_ref(&pending));
    assert_eq!(serving(&store).await, (None, None));

    verify(&store, &WALRUS_SITE).await;
    assert_eq!(serving(&store).await, (None, Some(ID)));
    assert_eq!(store.verified_domains(&[HOST.to_owned()]).await.unwrap()[0].site, pending.site);

    claim(&store, &blog, HOST).await.unwrap();
    verify(&store, &blog).await;
    assert_eq!(serving(&store).await, (Some("blog".to_owned()), None));
    let revoked = store.domain(&pending.vault, HOST).await.unwrap().unwrap();
    assert!(!revoked.is_verified);
    assert_ne!(revoked.token, pending.token);

    verify(&store, &WALRUS_SITE).await;
    assert_eq!(serving(&store).await, (None, Some(ID)));
    store.remove_domain(&pending.vault, HOST, &Author::internal("test")).await.unwrap().unwrap();
    assert_eq!(serving(&store).await, (None, None));
}

async fn a_former_tenant_cannot_add_a_domain(on: Backend) {
    let (_fresh, store) = on.store().await;
    let vault = DomainSite::Vault(add_vault(&store, "media").await);
    for (owner, expected) in [("former", Err(DomainRefused::NoSite)), ("media", Ok(()))] {
        let scope = VaultScope::Only { owners: [owner.to_owned()].into(), vaults: [].into() };
        let author = Author::internal("test");
        let added = store.add_domain(&scope, &vault, HOST, (1, 2), 2, &author).await.unwrap();
        assert_eq!(added.map(drop), expected);
    }
}

#[test]
fn the_pattern_for_healthy_domains_matches_the_stored_form() {
    let stored = serde_json::to_string(&DomainStatus::default()).unwrap();
    assert!(stored.contains(HEALTHY_STATUS.trim_matches('%')), "{stored}");
}

async fn only_verified_domains_with_a_problem_are_failing(on: Backend) {
    let (_fresh, store) = on.store().await;
    let blog = add_site(&store).await;
    claim(&store, &blog, HOST).await.unwrap();
    for (is_verified, dns, certificate, is_failing) in [
        (false, "no record", "", false),
        (true, "", "", false),
        (true, "no record", "", true),
        (true, "", "expired", true),
        (true, "", "", false),
    ] {
        let change = Box::new(|domain: &mut Domain| {
            domain.is_verified = is_verified;
            domain.status.checked_at_ms = 1;
            domain.status.ownership.problem = dns.to_owned();
            domain.status.certificate_problem = certificate.to_owned();
            domain.status.summarize_dns();
        });
        let author = Author::internal("test");
        let updater = Updater::Caller(&author);
        store.update_domain(&blog.to_string(), HOST, updater, change).await.unwrap().unwrap();
        let failing = store.failing_domains().await.unwrap();
        assert_eq!(failing.len(), usize::from(is_failing), "{dns:?}, {certificate:?}");
    }
}

async fn tenants_do_not_see_the_domains_of_walrus_sites(on: Backend) {
    let (_fresh, store) = on.store().await;
    let blog = add_site(&store).await;
    claim(&store, &blog, "a.example.com").await.unwrap();
    claim(&store, &WALRUS_SITE, "b.example.com").await.unwrap();
    let sites = async |scope: &VaultScope, site: Option<&DomainSite>| -> Vec<String> {
        let domains = store.list_domains(scope, site, ("", ""), 10).await.unwrap();
        domains.into_iter().map(|domain| domain.site).collect()
    };
    let id = ID.to_string();
    assert_eq!(sites(&VaultScope::All, None).await, ["blog", &id]);
    assert_eq!(sites(&VaultScope::All, Some(&blog)).await, ["blog"]);
    assert_eq!(sites(&VaultScope::All, Some(&WALRUS_SITE)).await, [id.as_str()]);
    let tenant = VaultScope::Only { owners: vec!["media".into(), String::new()], vaults: vec![] };
    assert_eq!(sites(&tenant, None).await, ["blog"]);
    assert_eq!(sites(&tenant, Some(&WALRUS_SITE)).await, [""; 0]);
}

async fn concurrent_claims_of_a_walrus_site_respect_the_limit(on: Backend) {
    let (_fresh, store) = on.store().await;
    let site = WALRUS_SITE;
    let repeated = join_all([HOST; 3].map(|host| claim(&store, &site, host))).await;
    assert!(repeated.iter().all(|domain| domain.is_ok() && *domain == repeated[0]));
    let hosts = ["a.example.com", "b.example.com", "c.example.com"];
    let claims = join_all(hosts.map(|host| claim(&store, &site, host))).await;
    let errors: Vec<_> = claims.into_iter().filter_map(Result::err).collect();
    assert_eq!(errors, [DomainRefused::LimitReached; 2]);
}

#[test]
fn only_a_full_object_id_identifies_a_walrus_site() {
    assert_eq!(parse_walrus_site_id(&format!("0x{}", "A1".repeat(32))), Some(ID));
    for site in ["blog", "0x2a", &format!("0x{}", "a".repeat(63)), &"a".repeat(66)] {
        assert_eq!(parse_walrus_site_id(site), None, "{site}");
    }
}

#[test]
fn failed_lookups_replace_the_previous_result_only_after_five_minutes() {
    let mut check = RecordCheck::default();
    for (now_ms, problem) in [(1, ""), (300_000, ""), (300_001, "timed out")] {
        check.update(Err("timed out".to_owned()), false, now_ms);
        assert_eq!((check.problem.as_str(), check.is_confirmed()), (problem, false));
    }
}
