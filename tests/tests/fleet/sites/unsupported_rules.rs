//! A rule means what it meant on the previous host, or its paths return an error.

use http::Method;
use serde_json::json;
use wcdn_proto::pb::admin::v1::RuleFile;
use wcdn_tests::sites::{self, manifest};

use super::HOST;

#[tokio::test]
async fn a_proxy_rule_returns_501_and_a_route_has_the_headers_of_its_file() {
    let (fleet, deployer) = sites::fleet(|it| it.regions = 1).await;
    let files = [
        ("index.html", "home"),
        ("404.html", "missing"),
        ("app/help.html", "help"),
        ("_redirects", "/api/* https://api.example/:splat 200"),
    ];
    let config = json!({
        "headers": {"/index.html": {"Cache-Control": "no-store"}},
        "routes": {"/*": "/index.html", "/old/*": "/404.html"},
    });
    let mut request = manifest("blog", &files);
    let content = config.to_string().into();
    request.configs.push(RuleFile { name: "ws-resources.json".to_owned(), content });
    deployer.create_site("blog").await;
    deployer.publish(&deployer.stage(request, &files).await).await;

    for (method, path, status, code) in [
        (Method::GET, "/api/mint", 501, "UNSUPPORTED_RULE"),
        (Method::POST, "/api/mint", 501, "UNSUPPORTED_RULE"),
        (Method::DELETE, "/api/mint", 501, "UNSUPPORTED_RULE"),
        (Method::POST, "/", 405, "METHOD_NOT_ALLOWED"),
        (Method::POST, "/app/wallet", 405, "METHOD_NOT_ALLOWED"),
    ] {
        let request = fleet.client.request(method, &fleet.edge(0, path));
        let reply = request.header("host", HOST).send().await;
        assert_eq!(reply.status, status, "{path}: {reply:?}");
        assert_eq!(reply.code(), code, "{path}");
    }
    for (path, status, body) in [
        ("/", 200, "home"),
        ("/app/wallet", 200, "home"),
        ("/app/help.html", 200, "help"),
        ("/old/page", 404, "missing"),
    ] {
        let reply = sites::get(&fleet, 0, HOST, path).await;
        assert_eq!((reply.status.as_u16(), &reply.body[..]), (status, body.as_bytes()), "{path}");
        assert_eq!(reply.header("cache-control") == "no-store", body == "home", "{path}");
    }
}
