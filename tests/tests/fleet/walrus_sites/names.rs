//! Which host names serve a site: the configuration, SuiNS names that change, and objects that are not sites.

use wcdn_dev::standin::{
    full_node::Method,
    sites::examples::{APP, PAGES, POINTER},
};
use wcdn_tests::{
    sites,
    walrus_sites::{self, host},
};

use super::{
    APP_HOST, DOCS_HOST, assert_error_page, assert_serves, full_node, get_from_each_edge, object,
    one_page, text, wait_for_home_page,
};
use crate::cli::transfers::User;

const NOT_ALLOWED: &str = "does not allow";

#[tokio::test]
async fn walrus_sites_are_off_by_default() {
    let (fleet, _) = sites::fleet(|it| it.regions = 1).await;
    fleet.cluster.standin().unwrap().sites.publish_examples().await.unwrap();
    for host in [DOCS_HOST, &host(PAGES)] {
        for reply in get_from_each_edge(&fleet, host, "/about.html").await {
            assert!(reply.status == 404 && !text(&reply).contains("A "), "{host}: {reply:?}");
        }
    }
    let output = User::of(&fleet).run("walrus-sites refresh docs.sui").await;
    let error = String::from_utf8(output.stderr).unwrap();
    assert!(!output.status.success() && error.contains("walrus_sites.domain"), "{error}");
    let node = full_node(&fleet, 0);
    assert_eq!((node.calls(Method::LookupName), node.calls(Method::ListDynamicFields)), (0, 0));
}

#[tokio::test]
async fn an_allow_list_serves_only_its_entries_and_the_block_list_overrides_it() {
    let (listed, blocked) = (object(1), object(2));
    let (fleet, chain) = walrus_sites::fleet(|topology| {
        topology.regions = 1;
        let config = &mut topology.control.walrus_sites;
        let allowed = ["docs.sui", "alias.sui", &listed.to_string(), &blocked.to_string()];
        config.allow = allowed.map(|name| name.parse().unwrap()).into();
        config.block = vec![blocked.to_string().parse().unwrap()];
    })
    .await;
    chain.publish(listed, &one_page("listed")).await.unwrap();
    chain.publish(blocked, &one_page("blocked")).await.unwrap();
    chain.register_name("alias.sui", Some(blocked));
    // The control plane may have looked up the allow list before these sites were published.
    wait_for_home_page(&fleet, DOCS_HOST, 200, "A home").await;
    wait_for_home_page(&fleet, &host(listed), 200, "listed").await;
    wait_for_home_page(&fleet, "alias.wal.localhost", 404, NOT_ALLOWED).await;
    for host in [APP_HOST, &host(APP), &host(blocked)] {
        assert_error_page(&fleet, host, "/", 404, NOT_ALLOWED).await;
    }
}

#[tokio::test]
async fn blocking_a_cached_site_takes_it_down_on_every_host_name() {
    let (mut fleet, chain) = walrus_sites::fleet(|_| {}).await;
    chain.register_name("spam.sui", Some(APP));
    let hosts = [DOCS_HOST.to_owned(), host(PAGES), host(POINTER)];
    for host in &hosts {
        assert_serves(&fleet, host, "/", "A home\n").await;
    }
    assert_serves(&fleet, "spam.wal.localhost", "/", "B app\n").await;

    fleet.cluster.stop_control_plane().await;
    fleet.cluster.reconfigure_control_plane(|config| {
        let blocked = [&PAGES.to_string(), "spam.sui"];
        config.walrus_sites.block = blocked.map(|name| name.parse().unwrap()).into();
    });
    fleet.start_control_plane().await;
    for host in hosts.iter().map(String::as_str).chain(["spam.wal.localhost"]) {
        wait_for_home_page(&fleet, host, 404, NOT_ALLOWED).await;
    }
    // A blocked name does not block the site that it points to.
    assert_serves(&fleet, &host(APP), "/", "B app\n").await;
}

#[tokio::test]
async fn edges_follow_names_and_objects_that_change_on_the_chain() {
    const HOST: &str = "late.wal.localhost";
    let (fleet, chain) = walrus_sites::fleet(|_| {}).await;
    assert_error_page(&fleet, HOST, "/", 404, "not registered").await;
    chain.register_name("late.sui", Some(PAGES));

    let [not_a_site, missing, cycle] = [1, 2, 3].map(object);
    chain.create_object(not_a_site);
    chain.create_pointer(cycle, cycle);
    chain.register_name("wallet.sui", None);
    chain.register_name("coin.sui", Some(not_a_site));
    for (host, cause) in [
        (&*host(not_a_site), "not a Walrus Site"),
        ("coin.wal.localhost", "not a Walrus Site"),
        (&host(cycle), "not a Walrus Site"),
        (&host(missing), "does not exist"),
        ("wallet.wal.localhost", "does not point to"),
    ] {
        assert_error_page(&fleet, host, "/", 404, cause).await;
    }

    // Registering a site's base36 ID as a name does not take over its host.
    chain.register_name(&host(PAGES).replace(".wal.localhost", ".sui"), Some(APP));
    assert_serves(&fleet, &host(PAGES), "/", "A home\n").await;

    // Without a refresh, the control plane remembers an unknown name for 30 seconds.
    walrus_sites::refresh(&fleet.operator(), "late.sui").await;
    wait_for_home_page(&fleet, HOST, 200, "A home").await;
    chain.register_name("late.sui", Some(APP));
    wait_for_home_page(&fleet, HOST, 200, "B app").await;
    chain.expire_name("late.sui");
    wait_for_home_page(&fleet, HOST, 404, "expired").await;

    assert_serves(&fleet, &host(POINTER), "/", "A home\n").await;
    chain.create_pointer(POINTER, APP);
    wait_for_home_page(&fleet, &host(POINTER), 200, "B app").await;

    // The site's files remain on the chain and in the caches.
    assert_serves(&fleet, DOCS_HOST, "/", "A home\n").await;
    chain.delete(PAGES);
    for host in [DOCS_HOST, &host(PAGES)] {
        wait_for_home_page(&fleet, host, 404, "does not exist").await;
    }
    let listed = walrus_sites::list(&fleet.operator()).await;
    assert_eq!(Vec::from_iter(listed.into_iter().map(|site| site.object_id)), [APP.to_string()]);
}
