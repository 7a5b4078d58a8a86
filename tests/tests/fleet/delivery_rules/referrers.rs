//! Hotlink protection on named, signed and site URLs.

use http::Method;
use serde_json::json;
use wcdn_tests::{sites, uploader::Uploader};

use crate::{
    names::{changed, filled, signed_urls::link},
    serving::compression::get,
    uploads,
};

const FORUM: (&str, &str) = ("referer", "https://forum.test/topic");

#[tokio::test]
async fn only_listed_hosts_can_embed_a_vaults_files() {
    let (fleet, owner) = uploads::fleet(|it| it.regions = 1).await;
    owner.has_vault(json!({"name": "art", "allowedReferrers": ["*.Bücher.test"]})).await;
    let files = filled(&fleet, &owner, "art", &[("a.txt", "picture")]).await;
    let blob_id = files[0]["blobId"].as_str().unwrap();
    let named = fleet.edge(0, "/cdn/n/art/a.txt");
    let signed = fleet.edge(0, &link(&owner, json!({"vault": "art", "path": "a.txt"})).await);

    for url in [&named, &signed] {
        let allowed: [&[(&str, &str)]; 5] = [
            &[],
            &[("referer", "https://www.xn--bcher-kva.test/")],
            &[("referer", named.as_str())],
            &[FORUM, ("sec-fetch-dest", "document")],
            &[FORUM, ("accept", "text/html,*/*")],
        ];
        for headers in allowed {
            let reply = get(&fleet.client, url, headers).await;
            assert_eq!(reply.body, "picture", "{headers:?}");
            assert!(reply.header("cache-control").starts_with("private"), "{reply:?}");
            assert!(!format!("{:?}", reply.headers).contains(blob_id), "{reply:?}");
        }
        let denied: [&[(&str, &str)]; 3] = [
            &[FORUM],
            &[FORUM, ("if-none-match", "*")],
            &[FORUM, ("sec-fetch-dest", "iframe"), ("accept", "text/html")],
        ];
        for headers in denied {
            let reply = get(&fleet.client, url, headers).await;
            assert_eq!(reply.code(), "ACCESS_DENIED", "{headers:?}");
        }
    }

    let cleared = json!({"allowedReferrers": null});
    changed(&fleet, &owner, (Method::PATCH, "/vaults/art"), &cleared).await;
    let reply = get(&fleet.client, &named, &[FORUM]).await;
    assert_eq!(reply.body, "picture");
    assert!(reply.header("cache-control").starts_with("public"), "{reply:?}");
}

#[tokio::test]
async fn a_site_and_its_deploys_allow_their_own_hosts() {
    let (fleet, deployer) = sites::fleet(|it| it.regions = 1).await;
    let owner = Uploader::of(&fleet);
    let vault = format!("/vaults/{}", deployer.create_site("blog").await.vault_id);
    let files = [
        ("index.html", "home"),
        ("app.js", "script"),
        ("_redirects", "/old.js /app.js 301\n"),
        ("_headers", "/app.js\n  Cache-Control: public, max-age=900, s-maxage=60\n"),
    ];
    let deploy_host = format!("{}--blog.localhost", deployer.deploy("blog", &files).await.id);
    let hosts = ["blog.localhost", deploy_host.as_str()];

    // The longer list does not fit in an event, so edges request the route.
    for count in [1, 50] {
        let list: Vec<String> = (0..count).map(|n| format!("partner-{n}.example")).collect();
        changed(&fleet, &owner, (Method::PATCH, &vault), &json!({"allowedReferrers": list})).await;
        for host in hosts {
            let embed = async |path: &str, page: &str| {
                let referrer = format!("http://{page}/");
                sites::request(&fleet, 0, host, path).header("referer", &referrer).send().await
            };
            for page in [hosts[0], hosts[1], list.last().unwrap().as_str()] {
                let reply = embed("/app.js", page).await;
                assert_eq!(reply.body, "script", "{host} from {page}");
                assert_eq!(reply.header("cache-control"), "private, max-age=900");
            }
            for path in ["/app.js", "/old.js"] {
                assert_eq!(embed(path, "shop.localhost").await.status, 403, "{host}{path}");
            }
        }
    }
}
