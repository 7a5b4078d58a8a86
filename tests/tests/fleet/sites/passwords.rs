//! Site passwords and `Basic-Auth` rules, from the CLI to the edges.

use std::fs;

use base64::{Engine as _, engine::general_purpose::STANDARD};
use http::Method;
use wcdn_tests::{Fleet, sites, uploader::Uploader};

use super::{FIRST, HOST, SECOND, assert_serves, assert_status};
use crate::cli::transfers::User;

/// Asserts that every edge serves `content` only with this `USER:PASSWORD`.
async fn assert_requires(fleet: &Fleet, host: &str, path: &str, login: &str, content: &str) {
    assert_status(fleet, host, path, 401).await;
    let header = format!("Basic {}", STANDARD.encode(login));
    for edge in 0..fleet.cluster.edges().len() {
        let reply =
            sites::request(fleet, edge, host, path).header("authorization", &header).send().await;
        assert_eq!(
            (reply.status.as_u16(), &reply.body[..]),
            (200, content.as_bytes()),
            "{host}{path}"
        );
        assert!(!reply.headers.contains_key("basic-auth"));
        assert!(!reply.headers.contains_key("cross-origin-resource-policy"));
    }
}

/// Asserts that a switch fails for `reason`, and then repeats it with `--make-public`.
async fn assert_needs_flag(user: &User, command: &str, reason: &str) {
    let rejected = user.run(command).await;
    let error = String::from_utf8_lossy(&rejected.stderr);
    assert_eq!(rejected.status.code(), Some(1), "{error}");
    assert!(error.contains(reason) && error.contains("--make-public"), "{error}");
    user.succeed(&format!("{command} --make-public")).await;
}

#[tokio::test]
async fn a_password_covers_previews_or_every_host_and_old_assets_stay_private() {
    let (fleet, deployer) = sites::fleet(|it| it.regions = 1).await;
    let (user, api) = (User::of(&fleet), Uploader::of(&fleet));
    deployer.create_site("blog").await;
    let first = format!("{}--{HOST}", deployer.deploy("blog", FIRST).await.id);
    for body in [
        r#"{"protection": "all"}"#,
        r#"{"password": "a"}"#,
        r#"{"protection": "all", "password": ""}"#,
        r#"{"protection": "all", "password": "open sesame "}"#,
        r#"{"protection": "all", "password": "\u00a0open sesame"}"#,
    ] {
        assert_eq!(
            api.ask(Method::PATCH, "/sites/blog", "application/json", body).await.status,
            400,
            "{body}"
        );
    }

    user.write("password", "open sesame\r\n");
    let (_, warnings) =
        user.succeed("sites protect blog --previews-only --password-file password --wait").await;
    assert!(warnings.contains("3 files in plain text"), "{warnings}");
    assert!(warnings.contains("stored encrypted"), "{warnings}");
    assert_serves(&fleet, HOST, "/", "first page").await;
    assert_requires(&fleet, &first, "/", "anyone:open sesame", "first page").await;

    let (_, warnings) = user.succeed("sites protect blog --password-file password --wait").await;
    assert!(
        warnings.contains("need the password too") && !warnings.contains("stored encrypted"),
        "{warnings}"
    );
    assert!(user.succeed("sites").await.0.contains("PROTECTION"));
    let second = format!("{}--{HOST}", deployer.deploy("blog", SECOND).await.id);
    deployer.deploy("blog", &[("index.html", "launch")]).await;
    assert_requires(&fleet, HOST, "/app-2.5f0e3a1b.js", ":open sesame", "second script").await;

    assert!(user.succeed("sites unprotect blog --wait").await.1.contains("return 404"));
    let deploys = api.ask(Method::GET, "/sites/blog/deploys", "text/plain", "").await.json();
    assert!(
        deploys["items"][0]["url"].is_string() && deploys["items"][1]["url"].is_null(),
        "{deploys}"
    );
    assert_serves(&fleet, HOST, "/", "launch").await;
    for host in [HOST, second.as_str()] {
        assert_status(&fleet, host, "/app-2.5f0e3a1b.js", 404).await;
    }
    assert_needs_flag(&user, "rollback --site blog", "was password-protected").await;
    assert_serves(&fleet, HOST, "/", "second page").await;
    deployer.deploy("blog", &[("index.html", "launch")]).await;
    for host in [HOST, second.as_str()] {
        assert_status(&fleet, host, "/app-2.5f0e3a1b.js", 404).await;
    }
    user.succeed("sites protect blog --password-file password --wait").await;
    assert_requires(&fleet, &second, "/", ":open sesame", "second page").await;

    let audit = api.ask(Method::GET, "/audit", "text/plain", "").await.json().to_string();
    assert!(audit.contains("makePublic"), "{audit}");
    assert!(
        audit.contains("passwordChanged") && !audit.contains("sesame") && !audit.contains("pbkdf2"),
        "{audit}"
    );
}

#[tokio::test]
async fn a_basic_auth_rule_protects_its_files_and_survives_a_download() {
    let (fleet, deployer) = sites::fleet(|it| it.regions = 1).await;
    let user = User::of(&fleet);
    deployer.create_site("blog").await;
    deployer.deploy("blog", &[("index.html", "home")]).await;
    user.write("dist/index.html", "home");
    user.write("dist/staff/app.5f0e3a1b.js", "private");
    user.write("dist/plan.html", "private");
    user.write("dist/_redirects", "/alias /staff/app.5f0e3a1b.js 200");
    user.write("dist/_headers", "/staff/*\r\n  Basic-Auth: bob:other ann:sesame\r\n");
    user.write(
        "dist/netlify.toml",
        "[[headers]]\nfor='/plan.html'\nvalues={Basic-Auth='ann:sesame'}",
    );
    let (summary, warnings) = user.succeed("deploy dist --site blog").await;
    assert!(
        summary.contains("3 uploaded") && warnings.contains("stored 1 of the site's files"),
        "{summary}{warnings}"
    );
    assert!(
        warnings.contains("stay public") && !warnings.contains("matches no file"),
        "{warnings}"
    );

    user.succeed("sites download blog").await;
    let headers = fs::read_to_string(user.home.path().join("blog/_headers")).unwrap();
    assert!(headers.contains("ann:$pbkdf2-sha256$") && !headers.contains("sesame"), "{headers}");
    assert!(user.succeed("deploy blog --site blog --strict").await.0.contains("0 uploaded"));
    assert_serves(&fleet, HOST, "/", "home").await;
    for path in ["/staff/app.5f0e3a1b.js", "/alias", "/plan", "/plan.html"] {
        assert_requires(&fleet, HOST, path, "ann:sesame", "private").await;
    }
    assert!(!user.run("vaults update site-blog --access public").await.status.success());

    for (headers, expected) in
        [("/Staff/*\nBasic-Auth: a:b", "matches no file"), ("/*\nBasic-Auth: a:b", "stay public")]
    {
        let request = sites::manifest("blog", &[("index.html", "home"), ("_headers", headers)]);
        let created = deployer.create_deploy(request).await;
        assert!(created.warnings.iter().any(|it| it.contains(expected)), "{created:?}");
    }
    let created = deployer.create_deploy(sites::manifest("blog", &[("index.html", "home")])).await;
    assert_eq!(created.review.unwrap().accepted[0].kind, "dropped-passwords");
    deployer.deploy("blog", SECOND).await;
    assert_status(&fleet, HOST, "/staff/app.5f0e3a1b.js", 404).await;

    deployer.roll_back("blog", "").await;
    let without_rules = [("index.html", "home"), ("plan.html", "private")];
    let mut request = sites::manifest("blog", &without_rules);
    request.preview = true;
    let preview = deployer.publish(&deployer.stage(request, &without_rules).await).await;
    assert_needs_flag(&user, &format!("promote {} --site blog", preview.id), "plan.html").await;
    assert_serves(&fleet, HOST, "/plan", "private").await;
}
