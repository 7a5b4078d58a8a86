//! The responses of the three example sites. They equal the reference portal's, except where a comment says otherwise.

use http::{Method, StatusCode};
use wcdn_tests::{Fleet, sites, walrus_sites};

use super::{
    APP_HOST, DOCS_HOST, assert_error_page, assert_serves, failing_with, full_node,
    get_from_each_edge, text, wait_for_home_page,
};

/// The hosts of the examples, by object ID.
const PAGES: &str = "410x4hnhyrka2lzgu008vis1hph96z0yk9xn2yy7ky2em7qco1.wal.localhost";
const APP: &str = "4gc73uh1axlr0fd1u9ecxyegenp44ku4o7elxx1tmhjfhmmvg2.wal.localhost";
const POINTER: &str = "4vnh37akn3n7y8qmuish0e0vblwz26nas4vksv5fo10gd1je83.wal.localhost";

/// A host, raw request targets, the status, and the body or a redirect's location.
const RESPONSES: &[(&str, &[&str], u16, &str)] = &[
    (PAGES, &["/", "/index.html?v=2"], 200, "A home\n"),
    // A file takes precedence over a redirect with the same path.
    (PAGES, &["/about.html"], 200, "A about\n"),
    (PAGES, &["/docs/index.html/", "/docs%2Findex.html"], 200, "A docs\n"),
    (PAGES, &["/a%20b/%C3%BC.txt"], 200, "A umlaut\n"),
    (PAGES, &["/old", "/old/", "/old?x=1"], 301, "/about.html"),
    (PAGES, &["/ext/a/b"], 302, "https://example.com/x"),
    (PAGES, &["/ext", "/404.html", "/nope", "//"], 404, "A lost\n"),
    // The edge's own routes do not exist on a site's host.
    (PAGES, &["/v1/blobs/x", "/status"], 404, "A lost\n"),
    (APP, &["/deep/link", "/APP.js", "/api", "/api/"], 200, "B app\n"),
    (APP, &["/api/v1"], 200, "let b=1\n"),
    (APP, &["/part.txt", "/x/1/2/y"], 200, "456789"),
    (POINTER, &["/"], 200, "A home\n"),
    (DOCS_HOST, &["/"], 200, "A home\n"),
    (APP_HOST, &["/"], 200, "B app\n"),
    // The portal returns the site's 404 page for the rest.
    (PAGES, &["/about"], 200, "A about\n"),
    (PAGES, &["/docs?q=1"], 308, "/docs/?q=1"),
    (PAGES, &["/docs/"], 200, "A docs\n"),
    (POINTER, &["/old"], 301, "/about.html"),
];

/// A host, a raw path, the status, and a part of the edge's error page.
const ERRORS: &[(&str, &str, u16, &str)] = &[
    (PAGES, "/loop", 508, "redirect loop"),
    // Neither the route's target nor /404.html exists.
    (APP, "/void/a", 404, "no file at this path"),
    // The route /* does not apply to an expired file.
    (APP, "/gone.txt", 404, "no longer available"),
    ("nobody.wal.localhost", "/", 404, "not registered"),
    // The portal returns 404, 422 and 200 for these.
    (PAGES, "/%ff", 400, "path"),
    (APP, "/bad.txt", 502, "SHA-256"),
    ("expired.wal.localhost", "/", 404, "expired"),
];

#[tokio::test]
async fn the_example_sites_respond_as_specified_when_cold_and_when_cached() {
    let (fleet, _) = walrus_sites::fleet(|it| it.regions = 1).await;
    for _ in 0..2 {
        for &(host, targets, status, expected) in RESPONSES {
            for target in targets {
                for reply in get_from_each_edge(&fleet, host, target).await {
                    let is_redirect = reply.status.is_redirection();
                    let actual = if is_redirect { reply.header("location") } else { text(&reply) };
                    assert_eq!(
                        (reply.status.as_u16(), actual),
                        (status, expected),
                        "{host}{target}"
                    );
                }
            }
        }
        for &(host, path, status, cause) in ERRORS {
            assert_error_page(&fleet, host, path, status, cause).await;
        }
    }
    assert_headers(&fleet).await;
    assert_methods_ranges_and_conditions(&fleet).await;
}

async fn assert_headers(fleet: &Fleet) {
    for (host, path, name, value) in [
        (PAGES, "/", "content-type", "text/html"),
        (PAGES, "/", "content-encoding", ""),
        (PAGES, "/", "cache-control", "max-age=60"),
        (PAGES, "/about.html", "cache-control", "public, max-age=0, must-revalidate"),
        (APP, "/api/v1", "content-type", "text/javascript"),
        (APP, "/bad.txt", "cache-control", "no-store"),
    ] {
        let reply = sites::get(fleet, 0, host, path).await;
        assert_eq!(reply.header(name), value, "{name} of {host}{path}");
    }
}

/// Checks the parts of a request that the portal ignores.
async fn assert_methods_ranges_and_conditions(fleet: &Fleet) {
    let part = sites::request(fleet, 0, APP, "/part.txt").header("range", "bytes=0-1").send().await;
    assert_eq!(
        (part.status.as_u16(), text(&part), part.header("content-range")),
        (206, "45", "bytes 0-1/6")
    );

    let home = |method| fleet.client.request(method, &fleet.edge(0, "/")).header("host", PAGES);
    let head = home(Method::HEAD).send().await;
    assert_eq!((head.status.as_u16(), head.header("content-length"), text(&head)), (200, "7", ""));
    let unchanged = home(Method::GET).header("if-none-match", head.header("etag")).send().await;
    assert_eq!((unchanged.status.as_u16(), text(&unchanged)), (304, ""));

    let post = home(Method::POST).send().await;
    assert_eq!((post.status.as_u16(), post.header("allow")), (405, "GET, HEAD"));
}

#[tokio::test]
async fn with_glob_routing_a_star_matches_one_segment() {
    let (fleet, _) = walrus_sites::fleet(|topology| {
        topology.regions = 1;
        topology.control.walrus_sites.glob_routing = true;
    })
    .await;
    assert_serves(&fleet, APP, "/x/1/2/y", "B app\n").await;
    assert_serves(&fleet, APP, "/x/1/y", "456789").await;
    assert_serves(&fleet, APP, "/api/v1/users", "let b=1\n").await;
}

#[tokio::test]
async fn without_a_full_node_known_sites_are_served_even_after_restarts() {
    let (mut fleet, _) = walrus_sites::fleet(|_| {}).await;
    // A first request would load the site too, but its event could invalidate the edges' routes during the outage.
    walrus_sites::refresh(&fleet.operator(), "docs.sui").await;
    // The other edges first see the site during the outage.
    for host in [PAGES, DOCS_HOST] {
        assert_eq!(sites::get(&fleet, 0, host, "/").await.body, "A home\n");
    }
    let assert_outage = async |fleet: &Fleet| {
        assert_serves(fleet, PAGES, "/", "A home\n").await;
        assert_serves(fleet, DOCS_HOST, "/about", "A about\n").await;
        assert_error_page(fleet, APP, "/", 503, "from Sui right now").await;
    };
    full_node(&fleet, 0).set_faults(failing_with(StatusCode::BAD_GATEWAY));
    assert_outage(&fleet).await;

    fleet.restart_edge(0, |_| {}).await;
    wait_for_home_page(&fleet, PAGES, 200, "A home").await;
    assert_outage(&fleet).await;

    fleet.cluster.stop_control_plane().await;
    assert_serves(&fleet, PAGES, "/", "A home\n").await;
    fleet.start_control_plane().await;
    // This edge can get the site only from the restarted control plane.
    fleet.restart_edge(1, |_| {}).await;
    wait_for_home_page(&fleet, PAGES, 200, "A home").await;
    assert_outage(&fleet).await;

    full_node(&fleet, 0).set_faults(Default::default());
    wait_for_home_page(&fleet, APP, 200, "B app").await;
}
