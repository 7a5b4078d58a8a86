//! The limits on a site's files, routes, redirects and headers, and on the length of a path.

use wcdn_dev::standin::sites::{SiteDefinition, SiteFile};
use wcdn_proto::{Span, walrus_site::MAX_FILES};
use wcdn_site::walrus::{MAX_HEADER_BYTES, MAX_HEADERS, MAX_PATH_BYTES, MAX_RULES};
use wcdn_tests::{
    sites,
    walrus_sites::{self, host, refresh},
};

use super::{assert_error_page, assert_serves, object, one_page, wait_for_home_page};
use crate::cli::transfers::User;

#[tokio::test(flavor = "multi_thread")]
async fn an_oversized_site_is_rejected_or_stays_at_its_last_version() {
    // An oversized route causes the same error as too many files, and is much faster to read.
    Box::pin(assert_size_limit(9, |site| site.with_route("/big", "a".repeat(1 << 20)))).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn extended_a_site_with_too_many_files_is_rejected_or_stays_at_its_last_version() {
    Box::pin(assert_size_limit(MAX_FILES, |site| site)).await;
}

/// Publishes a site with `files` files, and then an update that has one more file and is changed by `enlarge`.
async fn assert_size_limit(files: usize, enlarge: fn(SiteDefinition) -> SiteDefinition) {
    let (fleet, chain) = walrus_sites::fleet(|topology| {
        topology.regions = 1;
        walrus_sites::disable_polling(topology);
        topology.control.limits.call_timeout = Span::secs(120);
    })
    .await;
    let (id, operator) = (object(1), fleet.operator());
    // All files share one blob and have no headers, which keeps the test fast.
    let file = |n| SiteFile { headers: Vec::new(), ..SiteFile::new(format!("/{n}"), "file") };
    let mut site = SiteDefinition::new("large").with_plain_blobs();
    site.files = (1..=files).map(file).collect();
    let version = chain.publish(id, &site).await.unwrap();
    assert_eq!(refresh(&operator, id).await.files as usize, files);
    let get = async |n| sites::get(&fleet, 0, &host(id), &format!("/{n}")).await;
    // These files are first and last in the manifest.
    for n in [1, files.min(9_999)] {
        assert_eq!(get(n).await.body, "file");
    }

    site.files.push(file(0));
    chain.publish(id, &enlarge(site)).await.unwrap();
    let output =
        User::of(&fleet).run(&format!("--call-timeout 2m walrus-sites refresh {id}")).await;
    let error = String::from_utf8(output.stderr).unwrap();
    assert!(!output.status.success() && error.contains(&format!("{MAX_FILES} files")), "{error}");
    let listed = walrus_sites::list(&operator).await.remove(0);
    assert_eq!((listed.version, listed.files as usize), (version, files));
    assert!(listed.problem.contains("files"), "{listed:?}");
    assert_eq!((get(0).await.status.as_u16(), get(1).await.status.as_u16()), (404, 200));

    // A new site gets an error page. An oversized route triggers it faster than the files would.
    let oversized = one_page("home").with_route("/*", "a".repeat(1 << 20));
    chain.publish(object(2), &oversized).await.unwrap();
    wait_for_home_page(&fleet, &host(object(2)), 404, "limit on the number of files").await;
}

#[tokio::test]
async fn rules_and_headers_beyond_the_limits_are_ignored() {
    let (fleet, chain) = walrus_sites::fleet(|it| it.regions = 1).await;
    let (id, host) = (object(1), host(object(1)));
    let mut many = SiteFile::new("/many.txt", "many");
    many.headers = (0..=MAX_HEADERS).map(|n| (format!("x-owner-{n}"), "1".to_owned())).collect();
    let long =
        SiteFile::new("/long.txt", "long").with_header("x-owner", "a".repeat(MAX_HEADER_BYTES));
    let site = (0..=MAX_RULES).fold(one_page("home").with_file(many).with_file(long), |site, n| {
        site.with_route(format!("/r{n}"), "/index.html").with_redirect(format!("/d{n}"), "/", 302)
    });
    chain.publish(id, &site).await.unwrap();
    assert_eq!(refresh(&fleet.operator(), id).await.ignored_entries, 2);

    let path_of_length = |length: usize| format!("/{}", "a".repeat(length - 1));
    for (path, status) in [
        (format!("/r{}", MAX_RULES - 1), 200),
        (format!("/r{MAX_RULES}"), 404),
        (format!("/d{}", MAX_RULES - 1), 302),
        (format!("/d{MAX_RULES}"), 404),
        (path_of_length(MAX_PATH_BYTES), 404),
    ] {
        assert_eq!(sites::get(&fleet, 0, &host, &path).await.status, status, "{path}");
    }
    assert_error_page(&fleet, &host, &path_of_length(MAX_PATH_BYTES + 1), 400, "path").await;

    for (name, expected) in [("many", MAX_HEADERS), ("long", 0)] {
        let reply = assert_serves(&fleet, &host, &format!("/{name}.txt"), name).await;
        let sent = reply.headers.keys().filter(|name| name.as_str().starts_with("x-owner"));
        assert_eq!(sent.count(), expected, "{name}");
    }
}
