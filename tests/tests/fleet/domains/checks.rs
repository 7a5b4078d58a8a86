//! DNS checks: GeoDNS, stale records, failed lookups, enabling ACME, and the DNS simulator.

use super::*;

const APEX: &str = "customer.test";

/// Starts one edge and the site "blog". The certificate authority is configured even if ACME is disabled.
async fn start_with_acme(dns: &NameServer, authority: &Authority, is_enabled: bool) -> Fleet {
    let (fleet, deployer) = sites::fleet(|topology| {
        topology.regions = 1;
        topology.control.sites.dns_servers = vec![dns.address()];
        let acme = &mut topology.control.sites.acme;
        (acme.agree_to_terms, acme.directory) = (is_enabled, authority.directory());
        (acme.ca_file, acme.retry) = (Some(authority.ca_file()), Span::secs(1));
    })
    .await;
    deployer.create_site("blog").await;
    authority.lead(APEX, edge_address(&fleet, 0));
    authority.allow(2);
    fleet
}

async fn verify_at_unknown_address(api: &Api, dns: &NameServer) {
    dns.name(APEX, &["127.0.0.2"]);
    dns.txt(&format!("_wcdn.{APEX}"), &[token(&api.add("blog", APEX).await)]);
    assert_eq!(api.check("blog", APEX).await["records"][1]["ok"], false);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_unknown_address_that_reaches_the_edges_gets_a_certificate() {
    let (dns, authority) = (NameServer::start().await, Authority::start().await);
    let fleet = start_with_acme(&dns, &authority, true).await;
    let api = Api::of(&fleet);
    verify_at_unknown_address(&api, &dns).await;
    assert_eq!(problem(&api.wait_for(APEX, "active").await), "");
    assert_eq!(api.check("blog", APEX).await["records"][1]["ok"], true);
    dns.name(APEX, &["127.0.0.3"]);
    assert_eq!(api.check("blog", APEX).await["state"], "active");
    dns.remove(APEX);
    assert_eq!(api.check("blog", APEX).await["state"], "failing");
}

#[tokio::test(flavor = "multi_thread")]
async fn verified_domains_are_ordered_when_acme_is_enabled() {
    let (dns, authority) = (NameServer::start().await, Authority::start().await);
    let mut fleet = start_with_acme(&dns, &authority, false).await;
    assert_eq!(Api::of(&fleet).verify(&dns, "blog", APEX).await["state"], "verified");
    fleet.stop_control_plane().await;
    fleet.cluster.reconfigure_control_plane(|it| it.sites.acme.agree_to_terms = true);
    fleet.start_control_plane().await;
    Api::of(&fleet).wait_for(APEX, "active").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn any_region_is_accepted_and_stale_records_are_reported_until_deleted() {
    let dns = NameServer::start().await;
    let (fleet, _, _certificate) = start(&dns, |topology| {
        topology.regions = 1;
        topology.edge.node.url = Some("http://eu.cdn.test".parse().unwrap());
    })
    .await;
    let api = Api::of(&fleet);
    dns.name("eu.cdn.test", &["127.0.0.2"]);
    api.verify(&dns, "blog", APEX).await;
    for stale in ["192.0.2.1", "2001:db8::1"] {
        dns.name(APEX, &["127.0.0.2", stale]);
        let domain = api.check("blog", APEX).await;
        assert!(domain["state"] == "failing" && problem(&domain).contains(stale), "{domain}");
    }
    dns.name(APEX, &["127.0.0.2"]);
    assert_eq!(api.check("blog", APEX).await["state"], "verified");
    assert_eq!(api.audit_count("domain.recover").await, 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_failed_lookup_changes_no_state() {
    let dns = NameServer::start().await;
    let (fleet, _, _certificate) = start(&dns, |topology| topology.regions = 1).await;
    let api = Api::of(&fleet);
    let before = api.verify(&dns, "blog", APEX).await;
    dns.fail(true);
    api.add("blog", "new.test").await;
    for (host, state, ok) in [(APEX, "verified", true), ("new.test", "pending", false)] {
        let domain = api.check("blog", host).await;
        assert!(domain["state"] == state && problem(&domain).contains("DNS lookup"), "{domain}");
        for record in domain["records"].as_array().unwrap() {
            assert!(record["ok"] == ok && record["lookupError"].is_string(), "{record}");
        }
    }
    dns.fail(false);
    assert_eq!(api.check("blog", APEX).await["records"], before["records"]);
    assert_eq!(api.audit_count("domain.fail").await, 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn simulated_records_verify_domains_and_survive_a_restart() {
    let data = tempfile::tempdir().unwrap();
    for is_first_run in [true, false] {
        let (fleet, deployer) = sites::fleet(|topology| {
            (topology.regions, topology.data) = (1, Some(data.path().to_owned()));
        })
        .await;
        let api = Api::of(&fleet);
        let put = async |path: &str, value: &str| {
            let url = format!("{}/{path}", fleet.cluster.dns().unwrap().url);
            fleet.client.request(Method::PUT, &url).body(value.to_owned()).send().await.status
        };
        if is_first_run {
            deployer.create_site("blog").await;
            assert_eq!([put("a.test/MX", "b").await, put("a.test/A", "::1").await], [400, 400]);
        }
        for (host, kind) in [(APEX, "ALIAS"), ("www.customer.test", "CNAME")] {
            if is_first_run {
                let claim = api.add("blog", host).await;
                assert_eq!(put(&format!("_wcdn.{host}/TXT"), token(&claim)).await, 204);
                assert_eq!(put(&format!("{host}/{kind}"), "blog.localhost").await, 204);
            }
            let domain = api.check("blog", host).await;
            let routing = &domain["records"][1];
            assert!(domain["state"] == "verified" && routing["ok"] == true, "{domain}");
            assert_eq!(routing["apex"] == true, host == APEX);
        }
        fleet.stop().await;
    }
}
