//! Sites that were built for another host.

use std::{os::unix::fs::symlink, process::Command};

use http::Method;
use serde_json::{Value, json};
use wcdn_tests::{client::Reply, eventually, sites};

use crate::support::{
    account::text,
    network::{Database, Network},
};

on_both_databases!(
    a_build_is_served_whole_and_downloads_unchanged,
    other_hosts_redirect_to_the_primary_domain
);

async fn get(network: &Network, path: &str, headers: &[(&str, &str)]) -> Reply {
    let request = sites::request(&network.fleet, 0, "blog.localhost", path);
    headers.iter().fold(request, |request, (name, value)| request.header(name, value)).send().await
}

async fn a_build_is_served_whole_and_downloads_unchanged(database: Database) {
    let network = Network::start(database, |_| ()).await;
    let (ann, gzip) = (network.tenant("ann").await, &b"\x1f\x8b compressed"[..]);
    let home = ann.cli.home.path();
    for name in ["1.0/index.html", "tags/.net/index.html", "caf\u{e9} 100%.txt"] {
        ann.cli.write(&format!("dist/{name}"), name);
    }
    for name in ["logo.svgz", "Build/a.wasm.gz", "a.pck.gz", "data.json.gz"] {
        ann.cli.write(&format!("dist/{name}"), gzip);
    }
    ann.cli.write("dist/a.pck", vec![0; 1 << 20]);
    ann.cli.write("dist/empty", "");
    ann.cli.write("dist/_redirects", "\u{feff}/ /latest/ 302\r\n/old/* /new/:splat\r\n");
    ann.cli.write("dist/_headers", "/1.0/*\n Access-Control-Allow-Origin: https://a.test\n/empty\n ! Access-Control-Allow-Origin");
    symlink("1.0", home.join("dist/latest")).unwrap();
    ann.assert_fails("deploy dist --site blog --strict -q", "add the line !.net to .wcdnignore")
        .await;
    ann.cli.write(".wcdnignore", "!.net");
    ann.run("deploy dist --site blog --strict").await;

    for path in ["/latest/", "//1.0//index.html", "/tags/.net/"] {
        assert_eq!(get(&network, path, &[]).await.status, 200, "{path}");
    }
    let (cors, accept) =
        ("access-control-allow-origin", [("accept-encoding", "br, gzip"), ("accept", "text/html")]);
    for (path, name, expected) in [
        ("/old/c++%2F", "location", "/new/c++%2F"),
        ("/1.0/", cors, "https://a.test"),
        ("/empty", cors, "absent"),
        ("/1.0/", "cross-origin-resource-policy", "absent"),
        ("/empty", "cross-origin-resource-policy", "absent"),
        ("/tags/.net/", "cross-origin-resource-policy", "cross-origin"),
        ("/logo.svgz", "content-encoding", "gzip"),
        ("/Build/a.wasm.gz", "content-type", "application/wasm"),
        ("/data.json.gz", "content-encoding", "absent"),
        ("/a.pck", "content-encoding", "gzip"),
        ("/a.pck", "vary", "accept-encoding"),
        ("/missing", "content-type", "text/html; charset=utf-8"),
    ] {
        let reply = get(&network, path, &accept).await;
        assert_eq!(
            reply.headers.get(name).map_or("absent", |it| it.to_str().unwrap()),
            expected,
            "{path}"
        );
    }
    assert_eq!(get(&network, "/missing", &[]).await.code(), "NAME_NOT_FOUND");
    assert_eq!(
        get(&network, "/a.pck", &[accept[0], ("range", "bytes=0-1")]).await.body,
        [0, 0][..]
    );
    let page = get(&network, "/1.0/", &[]).await;
    let cached = get(&network, "/1.0/", &[("if-none-match", page.header("etag"))]).await;
    assert_eq!((cached.status.as_u16(), cached.header(cors)), (304, "https://a.test"));
    let preflight = network
        .fleet
        .client
        .request(Method::OPTIONS, &network.fleet.edge(0, "/1.0/"))
        .header("host", "blog.localhost");
    let preflight = preflight
        .header("origin", "https://a.test")
        .header("access-control-request-method", "GET")
        .send()
        .await;
    assert_eq!((preflight.status.as_u16(), preflight.header(cors)), (204, "https://a.test"));

    ann.run("sites download blog").await;
    assert!(
        Command::new("diff")
            .args(["-r", "dist", "blog"])
            .current_dir(home)
            .status()
            .unwrap()
            .success()
    );
    ann.assert_fails("sites download blog", "blog is not empty").await;
    network.operator.run("block http://blog.localhost//a.pck --reason test --wait").await;
    assert_eq!(get(&network, "/a.pck", &accept).await.status, 451);
}

async fn other_hosts_redirect_to_the_primary_domain(database: Database) {
    let network = Network::start(database, |_| ()).await;
    let ann = network.tenant("ann").await;
    // The site has no files.
    let id = ann
        .host(
            "blog",
            &[(
                "_redirects",
                "/back http://www.example.com/back\nhttp://www.example.com/* \
                 https://a.test/:splat 302\n/* https://b.test/ 302",
            )],
        )
        .await;
    let location = async |url: &str| network.visit(url).await.header("location").to_owned();
    ann.assert_fails("sites update blog --primary-domain example.com", "not a verified domain")
        .await;
    for host in ["example.com", "www.example.com"] {
        network.add_domain("blog", host).await;
    }
    eventually("the domain is served", || async {
        network.visit("http://www.example.com/").await.status == 302
    })
    .await;
    assert_eq!(location("http://www.example.com/a").await, "https://a.test/a");

    ann.run("sites update blog --primary-domain Example.com. --wait").await;
    assert_eq!(location("http://www.example.com//a%2F?b").await, "http://example.com//a%2F?b");
    assert_eq!(location(&format!("http://{id}--blog.localhost/")).await, "https://b.test/");
    assert_eq!(location("http://www.example.com/back").await, "https://a.test/back", "no loop");
    ann.run("sites update blog --force-https --wait").await;
    assert_eq!(
        location("http://example.com/").await,
        "https://b.test/",
        "the domain has no certificate yet"
    );
    let proxied = [("x-forwarded-proto", "https")];
    assert_eq!(get(&network, "/a", &proxied).await.header("location"), "https://example.com/a");

    ann.run("domains delete example.com --site blog --wait").await;
    assert_eq!(location("http://blog.localhost/a").await, "https://blog.localhost/a");
    assert_eq!(get(&network, "/a", &proxied).await.status, 302);
    assert_eq!(ann.get("/sites/blog").await["primaryDomain"], Value::Null);
}

#[tokio::test]
async fn private_files_and_access_rules_stop_a_deploy_before_any_upload() {
    let network = Network::start(Database::Sqlite, |_| ()).await;
    let ann = network.tenant("ann").await;
    let password = "[[headers]]\nfor='/*'\nvalues={Basic-Auth='a:b'}";
    let proxy = "[[redirects]]\nfrom='/api/*'\nto='https://a.test/:splat'\nstatus=200";
    ann.cli.write("dist/index.html", "<div id='root'></div><script></script>");
    for (name, content, flags, message) in [
        (
            "dist/_headers",
            "/*\n Basic-Auth: a:b",
            "--yes --exclude _headers",
            "_headers: Basic-Auth restricts",
        ),
        ("dist/_redirects.txt", "/* 200! Role=a", "--yes", "Role condition restricts"),
        ("dist/netlify.toml", password, "--exclude netlify.toml", "Basic-Auth restricts"),
        (
            "dist/_headers",
            "/*\n Basic-Auth: a",
            "--yes",
            "line 2: the Basic-Auth rule is malformed",
        ),
        ("netlify.toml", password, "--yes", "Basic-Auth restricts"),
        ("netlify.toml", proxy, "--spa", "netlify.toml has an unsupported rule"),
        ("netlify.toml", proxy, "", "published; correct the rules"),
        ("dist/_worker.js/index.js", "", "", "published; to skip a file"),
        ("_redirects", "/api/* https://a.test/:splat 200", "--spa", "move them to _redirects"),
        ("_redirects", "/*.html /no 404!", "", "index.html (hidden by a rule"),
        ("middleware.ts", "status: 401", "", "middleware.ts (may protect"),
        ("dist/_headers.bak", "/*\n Basic-Auth: a:b", "--yes", "Basic-Auth restricts"),
        ("dist/functions/a.js", "export function onRequest() {}", "", "a.js (server code)"),
        ("dist/_redirects", "/* /no 403!", "", "index.html (a rule hides it"),
        ("dist/_worker.js/index.js", "", "--allow other", "_worker.js (server code)"),
        ("dist/_redirects", "/a https://a.test 200", "--yes", "line 1: proxying"),
    ] {
        ann.cli.write(name, content);
        ann.assert_fails(&format!("deploy dist --site blog {flags}"), message).await;
        std::fs::remove_file(ann.cli.home.path().join(name)).unwrap();
    }
    assert_eq!(network.purchases().await.0, 0);
    assert!(ann.run("deploy dist --site blog --dry-run").await.contains("add --spa"));

    for name in ["_worker.js/index.js", "drafts/a", "notes/a/b.md", ".git/config", "demo.key"] {
        ann.cli.write(&format!("dist/{name}"), "private");
    }
    symlink("drafts", ann.cli.home.path().join("dist/link")).unwrap();
    ann.cli.write("dist/.assetsignore", "_worker.js\n_redirects");
    ann.cli.write("dist/.wcdnignore", "!*\n  drafts/\u{a0}\t");
    ann.cli.write("dist/_redirects", "/a /first");
    ann.cli.write("dist/ws-resources.json", r#"{"ignore": ["/*.md"]}"#);
    ann.cli
        .write("netlify.toml", "[[redirects]]\nfrom='/:x'\nto='/second'\n[[redirects]]\nfrom='/b'");
    let output =
        ann.run("deploy dist --site blog --allow dist/demo.key --rules netlify.toml --spa").await;
    assert!(output.contains("warning: netlify.toml: redirects[1] (/b): not converted"), "{output}");
    ann.run("sites download blog").await;
    let folder = ann.cli.home.path().join("blog");
    assert_eq!(folder.read_dir().unwrap().count(), 3);
    assert_eq!(
        std::fs::read_to_string(folder.join("_redirects")).unwrap(),
        "/a /first\n/:x /second 301\n/* /index.html 200\n"
    );

    let files = ["index.html", "_worker.js"]
        .map(|path| json!({"path": path, "digest": "0".repeat(64), "size": 1}));
    let allowing = |headers| json!({"files": files, "allow": ["_worker.js"], "headers": headers});
    for (body, status) in [(json!({"files": files}), 409), (allowing("/*\nBasic-Auth: a"), 400)] {
        assert_eq!(ann.send(Method::POST, "/sites/blog/deploys", body).await.status, status);
    }
    let reviewed = ann.post("/sites/blog/review", allowing("/*\nETag: 1")).await.to_string();
    assert!(reviewed.contains("_headers line 2: a site cannot set the header etag"), "{reviewed}");
}

#[tokio::test]
async fn keys_can_be_limited_to_deploys_or_previews() {
    let network = Network::start(Database::Sqlite, |_| ()).await;
    let ann = network.tenant("ann").await;
    let first = ann.host("blog", &[("index.html", "first")]).await;
    let unpublished =
        ann.post("/sites/blog/deploys", json!({"files": [], "redirects": "/ /a"})).await;
    for (name, may_go_live) in [("preview", false), ("deploy", true)] {
        let ci = network
            .key(json!({"name": name, "scopes": [format!("sites:{name}")], "owners": ["ann"]}))
            .await;
        ci.cli.write("dist/index.html", name);
        ci.run("deploy dist --site blog --preview --max-cost 5").await;
        if !may_go_live {
            let body = json!({"files": [], "redirects": "/ /a", "headers": "/*\nBasic-Auth: a:b", "preview": true});
            assert_eq!(ci.send(Method::POST, "/sites/blog/deploys", body).await.status, 403);
        }
        let publish = format!("/sites/blog/deploys/{}/publish", text(&unpublished["id"]));
        assert_eq!(
            ci.send(Method::POST, &publish, Value::Null).await.status,
            if may_go_live { 200 } else { 403 }
        );
        for line in ["deploy dist --site blog", &format!("rollback blog {first}")] {
            assert_eq!(ci.cli.run(line).await.status.success(), may_go_live, "{line}");
        }
        ci.assert_fails("deploy dist --site other", "does not exist").await;
        for line in ["sites delete blog", "sites unprotect blog", "sites update blog --force-https"]
        {
            ci.assert_fails(line, "files:write").await;
        }
        for vault in ["ann", "site-blog"] {
            let form = format!(
                "--b\r\nContent-Disposition: form-data; name=vault\r\n\r\n{vault}\r\n\
                 --b\r\nContent-Disposition: form-data; name=file; filename=a\r\n\r\na\r\n--b--\r\n"
            );
            let reply =
                ci.rest.ask(Method::POST, "/files", "multipart/form-data; boundary=b", form).await;
            assert_eq!(reply.status, if vault == "ann" { 404 } else { 403 }, "{reply:?}");
            assert!(ci.s3(Method::PUT, &format!("/{vault}/a"), "a").await.status.is_client_error());
        }
    }
}
