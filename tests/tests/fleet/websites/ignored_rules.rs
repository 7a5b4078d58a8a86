//! A rule that a website vault cannot apply fails closed.

use http::Method;
use serde_json::json;

use crate::{
    names::{assert_leads, assert_refused, changed, filled, signed_urls::link},
    uploads,
};

#[tokio::test]
async fn password_rules_lock_their_paths_and_proxy_rules_skip_the_fallback() {
    let (fleet, owner) = uploads::fleet(|it| it.regions = 1).await;
    // A website vault refuses such a `_headers` file, so the vault becomes one afterwards.
    owner.has_vault(json!({"name": "www"})).await;
    let redirects = "/open /staff/list.html 200\n/api/* https://api.example/:splat 200\n\
                     /* /index.html 200";
    let files = [
        ("index.html", "home"),
        ("plan.html", "plan"),
        ("staff/list.html", "list"),
        ("_redirects", redirects),
        ("_headers", "/staff/*\n  Basic-Auth: ann:sesame\n/plan.html\n  Basic-Auth: ann:sesame"),
    ];
    filled(&fleet, &owner, "www", &files).await;
    changed(&fleet, &owner, (Method::PATCH, "/vaults/www"), &json!({"site": true})).await;

    assert_leads(&fleet, "/cdn/n/www/gallery", "home").await;
    assert_refused(&fleet, "/cdn/n/www/api/mint", "UNSUPPORTED_RULE").await;
    let signed = link(&owner, json!({"vault": "www", "covers": "vault"})).await;
    for (path, body) in
        [("staff/list.html", "list"), ("staff/missing", "home"), ("open", "list"), ("plan", "plan")]
    {
        let named = format!("/cdn/n/www/{path}");
        assert_refused(&fleet, &named, "ACCESS_DENIED").await;
        assert_leads(&fleet, &format!("{signed}{path}"), body).await;
        let request = fleet.client.request(Method::GET, &fleet.edge(0, &named));
        let reply = request.header("x-api-key", &owner.key).send().await;
        assert_eq!(reply.body, body, "{reply:?}");
        assert!(reply.header("cache-control").starts_with("private"), "{reply:?}");
    }
    let other_file = link(&owner, json!({"vault": "www", "path": "open"})).await;
    assert_refused(&fleet, &other_file, "NAME_NOT_FOUND").await;
}
