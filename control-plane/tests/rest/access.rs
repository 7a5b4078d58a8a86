//! Who may ask, and what is told to those who may not.

use serde_json::{Value, json};
use tokio::{
    io::AsyncWriteExt as _,
    net::TcpStream,
    time::{Instant, timeout},
};

use crate::stage::{PATIENCE, Stage, blob};

/// Every call that the description has: method, path, whether it needs a key.
async fn calls(stage: &Stage) -> Vec<(String, String, Value)> {
    let described = stage.bare("GET", "/api/v1/openapi.json").send().await.json();
    let mut calls = Vec::new();
    for (path, methods) in described["paths"].as_object().unwrap() {
        for (method, call) in methods.as_object().unwrap() {
            let path = path.replace("{id}", &blob(1)).replace(['{', '}'], "");
            calls.push((method.to_ascii_uppercase(), path, call.clone()));
        }
    }
    calls
}

#[tokio::test]
async fn every_call_needs_a_key_and_the_scope_that_it_is_described_with() {
    let stage = Stage::with(|config| config.limits.anonymous_per_minute = 1_000).await;
    let none = stage.make("none", &["analytics:read"]).await;
    let other = stage.make("other", &["audit:read"]).await;
    for (method, path, call) in calls(&stage).await {
        let name = format!("{method} {path}");
        let nobody = stage.ask(&method, &path).without("x-api-key").send().await;
        if path == "/health" {
            assert_eq!(nobody.status, 200, "{name}");
            continue;
        }
        let is_public = path.starts_with("/sign-in/");
        assert_eq!(call["security"] == json!([{}]), is_public, "{name}");
        if is_public {
            assert_ne!(nobody.status, 401, "{name}");
            continue;
        }
        assert_eq!(
            (nobody.status.as_u16(), nobody.code()),
            (401, "API_KEY_MISSING".into()),
            "{name}"
        );
        assert!(nobody.header("www-authenticate").starts_with("Bearer"), "{name}");
        let scopes: Vec<&str> =
            call["x-scopes"].as_array().into_iter().flatten().filter_map(Value::as_str).collect();
        let key = if scopes.contains(&"analytics:read") { &other } else { &none };
        let answer = stage.ask(&method, &path).header("x-api-key", key).send().await;
        if path == "/me" || path == "/sign-in" {
            assert_eq!(answer.status, 200, "{name}");
            continue;
        }
        // Everybody may manage their own sessions and logins.
        if path.starts_with("/sessions") || path.starts_with("/logins/") {
            assert!(scopes.is_empty() && answer.code() != "SCOPE_MISSING", "{name}");
            continue;
        }
        // It needs no scope, and this control plane has no S3 listener.
        if path.ends_with("/s3-credentials") {
            assert_eq!((scopes.len(), answer.code()), (0, "S3_DISABLED".into()), "{name}");
            continue;
        }
        assert_eq!(
            (answer.status.as_u16(), answer.code()),
            (403, "SCOPE_MISSING".into()),
            "{name}"
        );
        let told = answer.json()["detail"].as_str().unwrap().to_owned();
        let first = scopes[0];
        assert!(told.contains(first), "{name}: {told} does not name {first}");
    }
}

#[tokio::test]
async fn an_error_is_a_problem_with_the_name_of_the_request() {
    let stage = Stage::begin().await;
    let asked = json!({"ids": [blob(1), "nope"]});
    let asking = stage.ask("POST", "/invalidate").json(&asked).header("x-request-id", "mine-1");
    let answer = asking.send().await;
    assert_eq!(answer.status, 400);
    assert_eq!(answer.header("content-type"), "application/problem+json");
    assert_eq!(answer.header("x-request-id"), "mine-1");
    assert_eq!(answer.header("cache-control"), "no-store");
    assert_eq!(answer.header("x-content-type-options"), "nosniff");
    let problem = answer.json();
    assert_eq!(problem["type"], "/docs/errors#INVALID_REQUEST");
    assert_eq!((&problem["title"], &problem["status"]), (&json!("Bad Request"), &json!(400)));
    assert_eq!(problem["instance"], "/api/v1/invalidate");
    assert_eq!(problem["error"]["requestId"], "mine-1");
    assert_eq!(problem["error"]["fields"][0]["field"], "ids[1]");
    let evil = stage.ask("GET", "/nodes").header("x-request-id", "a\"b<script>").send().await;
    assert_eq!(evil.header("x-request-id").len(), 24, "it is none of ours");
}

#[tokio::test]
async fn what_is_not_there_and_what_is_not_asked_for_so_is_told() {
    let stage = Stage::begin().await;
    let nowhere = stage.ask("GET", "/nowhere").send().await;
    assert_eq!((nowhere.status.as_u16(), nowhere.code()), (404, "PATH_UNKNOWN".into()));
    let wrong = stage.ask("PATCH", "/nodes").send().await;
    assert_eq!((wrong.status.as_u16(), wrong.code()), (405, "METHOD_NOT_ALLOWED".into()));
    assert_eq!(wrong.header("allow"), "GET,HEAD");
    let head = stage.ask("HEAD", "/nodes").send().await;
    assert_eq!((head.status.as_u16(), head.body.len()), (200, 0));
    let head = stage.ask("HEAD", "/nodes").without("x-api-key").send().await;
    assert_eq!((head.status.as_u16(), head.body.len()), (401, 0));
    for (short, home) in
        [("/preload", "/api/v1/preload"), ("/cache/abc?force=true", "/api/v1/cache/abc?force=true")]
    {
        let moved = stage.bare("POST", short).send().await;
        assert_eq!((moved.status.as_u16(), moved.header("location")), (308, home), "{short}");
    }
    assert_eq!(stage.bare("POST", "/upload/file").send().await.status, 401);
}

#[tokio::test]
async fn what_is_not_known_is_refused_with_its_name() {
    let stage = Stage::begin().await;
    let field = |answer: crate::stage::Answer| {
        assert_eq!(answer.status, 400, "{answer:?}");
        answer.json()["error"]["fields"][0]["field"].as_str().unwrap().to_owned()
    };
    let asked = json!({"ids": [blob(1)], "forced": true});
    assert_eq!(field(stage.ask("POST", "/invalidate").json(&asked).send().await), "forced");
    let asked = json!({"suffix": "a/"});
    assert_eq!(field(stage.ask("POST", "/invalidate").json(&asked).send().await), "suffix");
    assert_eq!(field(stage.ask("GET", "/pins?sort=up").send().await), "sort");
    assert_eq!(field(stage.ask("GET", "/pins?state=eaten").send().await), "state");
    assert_eq!(field(stage.ask("GET", "/audit?from=yesterday").send().await), "from");
    assert_eq!(field(stage.ask("GET", "/events?after=12").send().await), "after");
    assert_eq!(
        field(stage.ask("POST", "/keys").json(&json!({"name": "a"})).send().await),
        "scopes"
    );
    let asked = json!({"name": "a", "scopes": ["cache:read"], "expiresAt": "soon"});
    assert_eq!(field(stage.ask("POST", "/keys").json(&asked).send().await), "expiresAt");
}

#[tokio::test]
async fn bodies_have_a_kind_and_a_bound() {
    let stage = Stage::begin().await;
    let text = stage.ask("POST", "/invalidate").body("{}", "text/plain").send().await;
    assert_eq!((text.status.as_u16(), text.code()), (415, "MEDIA_TYPE_UNSUPPORTED".into()));
    let large = " ".repeat((1 << 20) + 1);
    let large = stage.ask("POST", "/keys").body(large, "application/json").send().await;
    assert_eq!((large.status.as_u16(), large.code()), (413, "BODY_TOO_LARGE".into()));
    let asking = stage.ask("POST", "/invalidate").body("{}", "application/json");
    let packed = asking.header("content-encoding", "gzip").send().await;
    assert_eq!((packed.status.as_u16(), packed.code()), (415, "MEDIA_TYPE_UNSUPPORTED".into()));
    assert_eq!(packed.header("accept-encoding"), "identity");
    let patch = stage.ask("POST", "/keys").body("{}", "application/merge-patch+json").send().await;
    assert_eq!(patch.status, 415, "a patch is for PATCH");
    // Strangers cost no body that is read.
    let large = " ".repeat(9 << 20);
    let asking = stage.bare("POST", "/api/v1/invalidate").body(large, "application/json");
    assert_eq!(asking.send().await.status, 401);
}

#[tokio::test]
async fn what_is_left_of_the_budget_is_told() {
    let stage = Stage::with(|config| config.limits.key_per_minute = 3).await;
    let started = Instant::now();
    for left in ["2", "1", "0"] {
        let answer = stage.ask("GET", "/me").send().await;
        assert_eq!(answer.header("ratelimit-policy"), "\"key\";q=3;w=60");
        assert!(
            answer.header("ratelimit").starts_with(&format!("\"key\";r={left};t=")),
            "{answer:?}"
        );
    }
    let refused = stage.ask("GET", "/me").send().await;
    assert_eq!((refused.status.as_u16(), refused.code()), (429, "RATE_LIMITED".into()));
    // The budget regains one request 20 seconds after the first request.
    let expected = 20_u64.saturating_sub(started.elapsed().as_secs())..=20;
    let retry_after: u64 = refused.header("retry-after").parse().unwrap();
    assert!(expected.contains(&retry_after), "{retry_after} is not in {expected:?}");
    assert!(refused.header("ratelimit").starts_with("\"key\";r=0;t="), "{refused:?}");
    let described = stage.bare("GET", "/api/v1/openapi.json").send().await;
    assert_eq!(described.header("ratelimit-policy"), "\"anonymous\";q=100;w=60");
    let health = stage.bare("GET", "/health").send().await;
    assert_eq!((health.status.as_u16(), health.header("ratelimit")), (200, ""), "it costs nothing");
}

/// The field that a refusal names first.
fn field(answer: &crate::stage::Answer) -> String {
    assert_eq!(answer.status, 400, "{answer:?}");
    assert_eq!(answer.header("content-type"), "application/problem+json");
    answer.json()["error"]["fields"][0]["field"].as_str().unwrap_or_default().to_owned()
}

#[tokio::test]
async fn a_parameter_that_a_call_does_not_have_is_refused_by_name() {
    let stage = Stage::begin().await;
    for (method, path, _) in calls(&stage).await {
        let answer = stage.ask(&method, &format!("{path}?forced=true")).send().await;
        assert_eq!(field(&answer), "forced", "{method} {path}");
    }
    let nobody = stage.bare("POST", "/api/v1/invalidate?forced=true").send().await;
    assert_eq!(nobody.status, 401, "strangers are not told what there is");
}

#[tokio::test]
async fn every_answer_has_a_status_that_the_description_has() {
    let stage = Stage::begin().await;
    let ends = |path: &String| path != "/live" && path != "/analytics/live";
    for (method, path, call) in calls(&stage).await.into_iter().filter(|(_, it, _)| ends(it)) {
        let asking = || stage.ask(&method, &path);
        for answer in [
            asking().header("if-match", "\"r0\"").body("x", "text/plain").send().await,
            asking().header("if-match", "other").body("{\"a\":1}", "application/json").send().await,
            asking().header("if-none-match", "*").body("[]", "application/json").send().await,
            asking().without("x-api-key").send().await,
        ] {
            let status = answer.status.as_str();
            assert!(call["responses"][status].is_object(), "{method} {path} answered {status}");
        }
    }
}

#[tokio::test]
async fn a_name_that_is_no_text_is_refused_as_others_are_and_not_to_strangers() {
    let stage = Stage::begin().await;
    let nobody = stage.bare("GET", "/api/v1/pins/%FF").send().await;
    assert_eq!((nobody.status.as_u16(), nobody.code()), (401, "API_KEY_MISSING".into()));
    for path in ["/pins/%FF", "/keys/%FF", "/purges/%FF", "/preload/%FF", "/blobs/%FF/explain"] {
        assert_eq!(field(&stage.ask("GET", path).send().await), "id", "{path}");
    }
    assert_eq!(stage.bare("GET", "/docs/%FF").send().await.status, 404);
}

#[tokio::test]
async fn what_is_wrong_is_named_as_it_was_sent() {
    let stage = Stage::begin().await;
    assert_eq!(field(&stage.ask("PUT", "/pins/nope").send().await), "id");
    assert_eq!(field(&stage.ask("DELETE", "/blocks/nope").send().await), "id");
    assert_eq!(field(&stage.ask("GET", "/pins?cursor=!").send().await), "cursor");
    let long = "a".repeat(600);
    assert_eq!(
        field(&stage.ask("GET", &format!("/audit?requestId={long}")).send().await),
        "requestId"
    );
    let token = stage.ask("POST", "/invalidate").json(&json!({"ids": [blob(1)]}));
    let token = token.header("idempotency-key", &long).send().await;
    assert_eq!(field(&token), "Idempotency-Key");
    assert!(!token.json()["detail"].as_str().unwrap().contains("idempotency_token"), "{token:?}");
    let key = json!({"name": "a", "scopes": ["cache:read"], "perMinute": 4_000_000_000_u32});
    assert_eq!(field(&stage.ask("POST", "/keys").json(&key).send().await), "perMinute");
    let key = json!({"name": "a", "scopes": ["cache:read"], "expiresAt": "2001-01-01T00:00:00Z"});
    assert_eq!(field(&stage.ask("POST", "/keys").json(&key).send().await), "expiresAt");
    let grace = stage.ask("POST", "/keys/first/rotate").json(&json!({"grace": "9000h"}));
    assert_eq!(field(&grace.send().await), "grace");
    let pool = json!({"origins": [{"name": "a", "url": "nowhere"}]});
    let pool = stage.ask("PUT", "/origins").json(&pool).header("if-match", "*").send().await;
    assert_eq!(field(&pool), "origins[0].url");
}

#[tokio::test]
async fn all_bodies_together_have_a_bound() {
    let stage = Stage::with(|config| {
        config.limits.max_bodies = "8 MiB".parse().unwrap();
        config.limits.key_per_minute = 0;
    })
    .await;
    let mut slow = TcpStream::connect(stage.plane.http_addr()).await.unwrap();
    let head = format!(
        "POST /api/v1/invalidate HTTP/1.1\r\nhost: a\r\nx-api-key: {}\r\ncontent-type: application/json\r\n\
         content-length: {}\r\n\r\n{{",
        stage.key,
        8 << 20
    );
    slow.write_all(head.as_bytes()).await.unwrap();
    let until = async |code: &str| {
        loop {
            let answer = stage.ask("POST", "/keys").json(&json!({"name": "a"})).send().await;
            if answer.code() == code {
                return answer;
            }
        }
    };
    let full = timeout(PATIENCE, until("OVERLOADED")).await.expect("the slow one has all the room");
    assert_eq!((full.status.as_u16(), full.header("retry-after")), (503, "1"));
    drop(slow);
    timeout(PATIENCE, until("INVALID_REQUEST")).await.expect("the room is given back");
}
