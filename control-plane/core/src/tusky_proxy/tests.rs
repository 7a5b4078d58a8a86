//! Nothing passes but what is meant to.

use proptest::prelude::*;
use wcdn_tusky::Key;

use super::*;

fn endpoint(dialect: Dialect) -> Endpoint {
    let api = match dialect {
        Dialect::V1 => "https://api.example",
        Dialect::V2 => "https://api.example/v2",
    };
    Endpoint {
        api: api.parse().unwrap(),
        cdn: "https://cdn.example".parse().unwrap(),
        dialect,
        key: Key::new("the operator's key").unwrap(),
    }
}

fn led(dialect: Dialect, path: &str, query: Option<&str>) -> Option<String> {
    upstream_uri(&endpoint(dialect), path, query).map(|uri| uri.to_string())
}

#[test]
fn paths_map_to_the_api_or_cdn_and_key_endpoints_are_rejected() {
    use Dialect::{V1, V2};
    let is = |led: Option<String>, to: &str| assert_eq!(led.as_deref(), Some(to));
    is(led(V1, "vaults", Some("limit=9")), "https://api.example/vaults?limit=9");
    is(led(V2, "files/f1/download", None), "https://api.example/v2/files/f1/download");
    is(led(V1, "cdn/f1", None), "https://cdn.example/f1");
    is(led(V2, "cdn/f1", None), "https://api.example/v2/files/f1/download");
    for path in [
        "api-keys",
        "API-KEYS",
        "auth/token",
        "",
        "files//x",
        "files/../api-keys",
        "files/%2e%2e/api-keys",
        "files/..%2fapi-keys",
        "cdn/../api-keys",
        "cdn/api-keys",
    ] {
        assert_eq!(led(V1, path, None), None, "{path}");
        assert_eq!(led(V2, path, None), None, "{path}");
    }
    assert_eq!(led(V2, "secrets/tusky", None), None);
}

#[test]
fn the_endpoint_gets_its_own_key_and_nothing_of_ours() {
    let mut headers = HeaderMap::new();
    for (name, value) in [
        ("api-key", "wcdn_ours"),
        ("x-api-key", "wcdn_ours"),
        ("authorization", "Bearer wcdn_ours"),
        ("cookie", "session=ours; tusky.upload.session.id=7"),
        ("upload-offset", "5"),
        ("x-forwarded-for", "192.0.2.1"),
    ] {
        headers.insert(name, value.parse().unwrap());
    }
    let passed = upstream_request_headers(&endpoint(Dialect::V1), &headers);
    assert_eq!(passed["api-key"], "the operator's key");
    assert_eq!(passed["cookie"], "tusky.upload.session.id=7");
    assert_eq!((passed["upload-offset"].clone(), passed.len()), ("5".parse().unwrap(), 3));
}

#[test]
fn upload_started_through_the_proxy_continues_through_it() {
    let location = |dialect, status, location: &str| {
        let headers = HeaderMap::from_iter([(LOCATION, location.parse().unwrap())]);
        let status = StatusCode::from_u16(status).unwrap();
        let passed = client_response_headers(&endpoint(dialect), "/tusky/main", status, &headers);
        passed[LOCATION].to_str().unwrap().to_owned()
    };
    for at in ["https://api.example/uploads/7", "http://10.0.0.1:3/uploads/7", "/uploads/7"] {
        assert_eq!(location(Dialect::V1, 201, at), "/tusky/main/uploads/7");
    }
    for at in ["https://api.example/v2/uploads/7", "/v2/uploads/7"] {
        assert_eq!(location(Dialect::V2, 201, at), "/tusky/main/uploads/7");
    }
    let elsewhere = "https://bucket.example/7?signature=x";
    assert_eq!(location(Dialect::V1, 302, elsewhere), elsewhere);
}

proptest! {
    #[test]
    fn no_path_reaches_the_api_key_endpoints(
        path in "(files|cdn|me|\\.\\.|%2e|api-keys|/|\\\\|;){1,6}",
    ) {
        for dialect in [Dialect::V1, Dialect::V2] {
            if let Some(uri) = upstream_uri(&endpoint(dialect), &path, None) {
                let mut parts = uri.path().split('/');
                prop_assert!(!parts.any(|part| ["api-keys", ".."].contains(&part)), "{}", uri);
                prop_assert!(!uri.path().contains(['%', '\\', ';']), "{}", uri);
            }
        }
    }
}
