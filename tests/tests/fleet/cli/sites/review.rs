//! The review that precedes a deploy, and the options that `wcdn.toml` saves.

use std::{fs, os::unix::fs::symlink};

use serde_json::{Value, json};
use tokio::process::Command;
use wcdn_tests::{Fleet, program::program, sites};

use super::{fail, run_json};
use crate::cli::transfers::User;

async fn user_with_key(fleet: &Fleet, arguments: &str) -> User {
    let (key, _) = User::of(fleet).succeed(&format!("keys create {arguments} -q")).await;
    User::at(fleet.cluster.control_plane().unwrap().grpc, key.trim())
}

async fn assert_stops(user: &User, line: &str, message: &str) {
    let error = fail(user, line, 2).await;
    assert!(error.contains(message), "{line}: {error}");
}

/// Runs a command on a pseudo-terminal, and types `answers`. Returns its exit status and its output.
async fn run_on_terminal(
    fleet: &Fleet,
    user: &User,
    line: &str,
    answers: &str,
) -> (Option<i32>, String) {
    const SPAWN: &str =
        "import os, pty, sys; sys.exit(os.waitstatus_to_exitcode(pty.spawn(sys.argv[1:])))";
    let home = user.home.path();
    let endpoint = format!("http://{}", fleet.cluster.control_plane().unwrap().grpc);
    user.write("answers", answers);
    let mut command = Command::new("python3");
    command.args(["-c", SPAWN]).arg(program("wcdn")).args(line.split_whitespace());
    command.current_dir(home).env_clear().env("PATH", std::env::var_os("PATH").unwrap());
    command.env("HOME", home).env("WCDN_ENDPOINT", endpoint).env("WCDN_API_KEY", &user.key);
    command.stdin(fs::File::open(home.join("answers")).unwrap());
    let output = command.output().await.unwrap();
    (output.status.code(), String::from_utf8(output.stdout).unwrap())
}

#[tokio::test]
async fn a_terminal_lists_every_risk_and_asks_once() {
    let (fleet, _) = sites::fleet(|it| it.regions = 1).await;
    let user = User::of(&fleet);
    user.succeed("sites create wiki").await;
    for name in ["dist/index.html", "dist/slides.key", "dist/_worker.js", "notes.txt"] {
        user.write(name, name);
    }
    symlink("../notes.txt", user.home.path().join("dist/link")).unwrap();
    // The spare answers make an unexpected question fail the test instead of blocking it.
    for (flag, answers, status, questions, site_count) in [
        ("--dry-run", "n\n", 2, 0, 1),
        ("--yes", "n\n", 2, 0, 1),
        ("--strict", "n\n", 2, 0, 1),
        ("", "\nn\n", 1, 1, 1),
        ("", "y\nn\n", 0, 1, 2),
    ] {
        let line = format!("deploy dist --site wikki {flag}");
        let (code, text) = run_on_terminal(&fleet, &user, &line, answers).await;
        assert_eq!((code, text.matches("[y/N]").count()), (Some(status), questions), "{text}");
        let before_question = text.split("[y/N]").next().unwrap();
        for risk in ["slides.key", "_worker.js", "dist/link", "new site"] {
            assert!(before_question.contains(risk), "{risk}: {text}");
        }
        assert_eq!(run_json(&user, "sites").await["sites"].as_array().unwrap().len(), site_count);
    }

    // Only the CLI finds a secret in a `.txt` file. The control plane reports at most 1,000 `.key` files.
    let key = format!("AGE-SECRET-KEY-1{}", "Q".repeat(58));
    user.write("many/index.html", "home");
    for (extension, files, status, questions, listed) in
        [("txt", 1_001, 0, 1, 1_001), ("key", 1_000, 2, 0, 50)]
    {
        for number in 0..files {
            user.write(&format!("many/{number}.{extension}"), key.as_str());
        }
        let (code, text) =
            run_on_terminal(&fleet, &user, "deploy many --site wiki", "y\nn\n").await;
        assert_eq!((code, text.matches("[y/N]").count()), (Some(status), questions), "{text}");
        assert_eq!(text.matches("sensitive:").count(), listed, "{text}");
        assert_eq!(text.contains("--allow 0.key"), questions == 0, "{text}");
        assert!(!text.contains("lists all"), "{text}");
    }
}

#[tokio::test]
async fn links_are_judged_by_their_final_target_before_the_site_is_created() {
    let (fleet, _) = sites::fleet(|it| it.regions = 1).await;
    let user = User::of(&fleet);
    let home = user.home.path();
    for name in ["dist/index.html", "dist/drafts/a", "notes.txt", ".aws/config", "_worker.js"] {
        user.write(name, name);
    }
    user.write("dist/.wcdnignore", "drafts/");
    symlink(".aws/config", home.join("chain")).unwrap();
    symlink(".aws", home.join("folder")).unwrap();
    symlink("index.html", home.join("dist/inside.html")).unwrap();
    let link = home.join("dist/link");
    for (target, flags, message) in [
        ("../notes.txt", "--yes", "add: --allow link\n"),
        ("drafts/a", "", "dist/link links to"),
        ("../chain", "", ".aws/config, which is outside"),
        ("../folder/config", "", ".aws/config, which is outside"),
        ("../_worker.js", "", "_worker.js, which is outside"),
    ] {
        symlink(target, &link).unwrap();
        assert_stops(&user, &format!("deploy dist --site blog {flags}"), message).await;
        fs::remove_file(&link).unwrap();
    }
    symlink("../chain", &link).unwrap();
    symlink("../folder", home.join("dist/skipped")).unwrap();
    for message in ["dist/skipped", "dist/link links to"] {
        assert_stops(&user, "deploy dist --site blog --dry-run --strict", message).await;
    }
    fs::remove_file(&link).unwrap();
    fs::remove_file(home.join("dist/skipped")).unwrap();

    user.write("src/middleware.ts", "redirect('/login')");
    assert_stops(&user, "deploy dist --site blog", "src/middleware.ts (may protect").await;
    assert_stops(&user, "deploy dist --site blog", "add: --allow src/middleware.ts").await;

    let outside = tempfile::NamedTempFile::new().unwrap();
    symlink(outside.path(), &link).unwrap();
    user.write("wcdn.toml", "site = 'blog'\ndir = 'dist'\nallow = ['link', 'src/middleware.ts']");
    assert_stops(&user, "deploy --strict", "outside the project").await;
    assert_eq!(run_json(&user, "deploy --strict --allow link --dry-run").await["risks"], json!([]));
    assert_eq!(run_json(&user, "sites").await, json!({"sites": []}));

    let planned = user.run("deploy --dry-run --json").await;
    let document: Value = serde_json::from_slice(&planned.stdout).unwrap();
    assert_eq!(planned.status.code(), Some(2));
    assert_eq!(document["risks"][0]["kind"], "outside-link");
    assert!(run_json(&user, "deploy --allow link").await.get("risks").is_none());
}

#[tokio::test]
async fn a_script_is_stopped_until_it_passes_the_printed_flags() {
    let (fleet, _) = sites::fleet(|it| it.regions = 1).await;
    let user = User::of(&fleet);
    let key = format!("AGE-SECRET-KEY-1{}", "Q".repeat(58));
    let proxy = "[[redirects]]\nfrom='/api/*'\nto='https://a.test/:splat'\nstatus=200";
    user.write("dist/index.html", "home");
    let line = "deploy dist --site app";
    user.succeed(line).await;
    let count_deploys =
        async || run_json(&user, "deploys --site app").await["deploys"].as_array().unwrap().len();
    // The last column says whether a later deploy of the same file needs the flags again.
    for (name, content, message, is_repeated) in [
        ("tls.key", "key", "sensitive: tls.key", false),
        ("notes.txt", key.as_str(), "sensitive: notes.txt (private key)", false),
        // The site has this content, but first at another path, and then only in an earlier deploy.
        ("copy.txt", key.as_str(), "sensitive: copy.txt (private key)", false),
        ("notes.txt", key.as_str(), "sensitive: notes.txt (private key)", false),
        ("node_modules/a.js", "code", "looks like source code", true),
        ("_redirects", "/api/* https://a.test/:splat 200", "dist/_redirects line 1: proxy", true),
        ("netlify.toml", proxy, "dist/netlify.toml: redirects[0]", true),
    ] {
        user.write(&format!("dist/{name}"), content);
        let deploys = count_deploys().await;
        let error = fail(&user, &format!("{line} --yes"), 2).await;
        assert!(error.contains(message), "{error}");
        assert_eq!(fail(&user, &format!("{line} --dry-run"), 2).await, error);
        assert_eq!(count_deploys().await, deploys, "{name}");
        let (_, flags) = error.rsplit_once("add: ").unwrap();
        user.succeed(&format!("{line} --strict {flags}")).await;
        let repeated = user.run(&format!("{line} --dry-run")).await;
        assert_eq!(repeated.status.success(), !is_repeated, "{repeated:?}");
        fs::remove_file(user.home.path().join("dist").join(name)).unwrap();
    }

    let deploys = count_deploys().await;
    user.write("dist/_redirects", "/a /missing.html 200");
    for message in ["dist/_redirects line 1: the rule serves", "1 warning and --strict is set"] {
        assert_stops(&user, &format!("{line} --strict"), message).await;
    }
    assert_eq!(count_deploys().await, deploys);

    user.write("dist/hidden.txt", key.as_str());
    user.write("dist/_redirects", "/hidden.txt /index.html 404!");
    user.succeed(&format!("{line} --allow hidden.txt")).await;
    user.succeed(&format!("{line} --dry-run")).await;
    user.write("dist/_redirects", "");
    assert_stops(&user, line, "sensitive: hidden.txt (private key)").await;

    for name in ["index.html", "package.json", "dist/index.html"] {
        user.write(&format!("project/{name}"), name);
    }
    assert_stops(&user, "deploy project --site app", "did you mean project/dist?").await;
}

#[tokio::test]
async fn a_ci_key_is_stopped_by_dropped_rules_and_a_mistyped_name() {
    let (fleet, _) = sites::fleet(|it| it.regions = 1).await;
    let operator = User::of(&fleet);
    let files = [("dist/index.html", "home"), ("dist/staff/plan.html", "plan")];
    operator.succeed("sites create wiki").await;
    let ci = user_with_key(&fleet, "ci --scope sites:deploy --vault site-wiki").await;
    let previews = user_with_key(&fleet, "pr --scope sites:preview --vault site-wiki").await;
    for (name, content) in files {
        ci.write(name, content);
        previews.write(name, content);
    }
    for line in ["deploy dist --site wikki", "deploy dist --site wikki --dry-run"] {
        let error = fail(&ci, line, 1).await;
        assert!(error.contains("\"wikki\" does not exist"), "{error}");
        assert!(!error.contains("files:write") && !error.contains("--accept"), "{error}");
    }

    let line = "deploy dist --site wiki --strict --require-encryption";
    assert_stops(&ci, line, "wcdn sites protect wiki").await;
    ci.write("dist/_headers", "/staff/*\n  Basic-Auth: ann:sesame");
    ci.succeed(&format!("{line} --spa")).await;
    assert_stops(&ci, line, "--accept dropped-fallback").await;
    ci.write("dist/_headers", "");
    assert_stops(&ci, &format!("{line} --spa --yes"), "protects /staff/*").await;
    let deploys = run_json(&ci, "deploys list --site wiki").await;
    assert_eq!(deploys["deploys"].as_array().unwrap().len(), 1);
    assert_stops(&previews, &format!("{line} --preview"), "--accept dropped-passwords").await;
    let (_, notes) =
        ci.succeed("deploy dist --site wiki --spa --preview --accept dropped-passwords").await;
    assert_eq!(notes.matches("Basic-Auth").count(), 1, "{notes}");

    ci.succeed(&format!("{line} --accept dropped-passwords,dropped-fallback")).await;
    assert_eq!(sites::get(&fleet, 0, "wiki.localhost", "/staff/plan.html").await.status, 200);

    operator.succeed("vaults create open --access public").await;
    operator.succeed("vaults create safe --server-side-encryption").await;
    let uploader = user_with_key(&fleet, "uploads --scope files:upload --all-tenants").await;
    uploader.write("a.txt", "private");
    assert_stops(&uploader, "upload a.txt --vault open --require-encryption", "not encrypted")
        .await;
    uploader.succeed("upload a.txt --vault safe --require-encryption").await;

    // The key cannot read the vaults, so only the review knows which one is private.
    uploader.write("backup/.env", "A=1");
    symlink("../a.txt", uploader.home.path().join("backup/link")).unwrap();
    assert_stops(&uploader, "upload backup/ --vault open", "add: --allow .env --allow link").await;
    uploader.succeed("upload backup/ --vault safe").await;
}

#[tokio::test]
async fn saved_options_apply_until_a_flag_overrides_them() {
    let (fleet, _) = sites::fleet(|it| it.regions = 1).await;
    let user = User::of(&fleet);
    for name in ["index.html", "drafts/a.html", "a.map"] {
        user.write(&format!("dist/{name}"), name);
    }
    user.write("netlify.toml", "[[redirects]]\nfrom='/old'\nto='/'");
    let options = "--spa --strict --exclude drafts --rules netlify.toml";
    user.succeed(&format!("deploy dist --site shop --save {options}")).await;
    assert_eq!(run_json(&user, "deploy --exclude *.map").await["deploy"]["files"], 1);
    for (path, status) in [("/cart/1", 200), ("/old", 301)] {
        assert_eq!(sites::get(&fleet, 0, "shop.localhost", path).await.status, status, "{path}");
    }
    assert_stops(&user, "deploy dist --site other --preview", "wcdn.toml names the site shop")
        .await;
    assert_stops(&user, "deploy --spa=false", "dropped-fallback").await;
    assert_eq!(run_json(&user, "deploy --no-saved-options --spa --dry-run").await["files"], 3);

    user.succeed("deploy --spa=false --strict=false --save --accept dropped-fallback").await;
    assert_eq!(
        fs::read_to_string(user.home.path().join("wcdn.toml")).unwrap(),
        "site = \"shop\"\ndir = \"dist\"\nexclude = [\"drafts\"]\nrules = [\"netlify.toml\"]\n"
    );
    user.write("wcdn.toml", "require_encryptoin = true");
    assert_stops(&user, "deploy dist --site shop --rules netlify.toml --strict", "unknown key")
        .await;
}

#[tokio::test]
async fn a_typo_does_not_hide_a_login_redirect() {
    let (fleet, _) = sites::fleet(|it| it.regions = 1).await;
    let user = User::of(&fleet);
    user.write("dist/index.html", "home");
    let condition = json!({"type": "cookie", "key": "id"});
    let rule = json!({"source": "/staff", "destination": "/login", "missing": [condition]});
    let config = json!({"redirects": [rule]}).to_string();
    for (correct, typo) in [("]", ",]"), ("redirects", "redirect"), ("missing", "mising")] {
        fs::write(user.home.path().join("dist/vercel.json"), config.replace(correct, typo))
            .unwrap();
        assert_stops(&user, "deploy dist --site blog", "vercel.json (possible access rule").await;
        let flags = "--allow dist/vercel.json --accept unsupported-rule";
        user.succeed(&format!("deploy dist --site blog --dry-run {flags}")).await;
    }
}
