//! Which files `wcdn upload` sends, skips and deletes, and in which order.

use std::{fs, os::unix::fs::symlink};

use serde_json::json;
use wcdn_proto::pb::admin::v1::VersionState;

use super::{
    control_plane::{ControlPlane, file},
    program::Shell,
    uploads::names,
};

/// Starts a control plane whose website `www` has the files `remote`, and creates the files `local`.
async fn scene(remote: &[&str], local: &[&str]) -> (ControlPlane, Shell) {
    let control_plane = ControlPlane::start().await;
    let shell = Shell::of(&control_plane);
    shell.create_public_vault("www --site").await;
    for name in local {
        shell.file(name, "# text");
    }
    {
        let shelf = &mut control_plane.state().shelf;
        shelf.fate = VersionState::Certified;
        shelf.files = remote.iter().zip(1..).map(|(name, n)| file(n, "www", name, 1)).collect();
    }
    (control_plane, shell)
}

fn trashed(control_plane: &ControlPlane) -> Vec<String> {
    let files = control_plane.state().shelf.files.clone();
    files.into_iter().filter(|file| file.trashed_at_ms > 0).map(|file| file.name).collect()
}

#[tokio::test]
async fn patterns_come_from_flags_and_from_ignore_files_at_every_level() {
    let local = [
        "a.js",
        "a.map",
        "keep.map",
        "tmp/a",
        "x/tmp/a",
        "x/a.log",
        "b.log",
        "c.bak",
        "Gru\u{308}n",
    ];
    let local = local.map(|name| format!("dist/{name}"));
    let (control_plane, shell) = scene(&[], &local.each_ref().map(String::as_str)).await;
    shell.file(".wcdnignore", "dist/\n*.bak\n");
    shell.file("dist/.wcdnignore", "*.map\n!keep.map\n");
    shell.file("dist/x/.wcdnignore", "*.log\n");
    for pattern in ["/tmp", "./tmp/", "dist/tmp"] {
        let line = format!("upload dist/ --vault www --exclude {pattern} --exclude Grün -q");
        shell.run(&line).await.done();
        assert_eq!(names(&control_plane), ["a.js", "b.log", "keep.map", "x/tmp/a"], "{pattern}");
    }
    let line = "upload dist/a.js dist/a.map dist/tmp --vault www --exclude tmp -q";
    assert!(shell.run(line).await.failed(2).contains("every file is excluded"));
    shell.file(".wcdnignore", "");
    shell.run(line).await.done();
    assert_eq!(names(&control_plane), ["a.js"]);
}

#[tokio::test]
async fn patterns_apply_to_the_folders_of_sources_that_a_wildcard_chose() {
    let (control_plane, shell) = scene(&["a.pdf", "old"], &["site/drafts/a.pdf"]).await;
    let public = shell.file("site/public/b.pdf", "text");
    let home = public.ancestors().nth(3).expect("the working directory");
    let own_name = home.file_name().expect("a name").display();
    for sources in [
        "site/drafts/a.pdf site/public/b.pdf".to_owned(),
        format!("site/drafts/a.pdf {} --exclude {own_name}", public.display()),
        "site/drafts/ site/public/ --delete".to_owned(),
    ] {
        shell.run(&format!("upload {sources} --vault www --exclude drafts/ -q")).await.done();
        assert_eq!(names(&control_plane), ["b.pdf"], "{sources}");
    }
    assert_eq!(trashed(&control_plane), ["old"]);
}

#[tokio::test]
async fn the_ignore_file_of_the_working_directory_applies_to_every_source() {
    let (control_plane, shell) = scene(&["old.map"], &["dist/a.js", "dist/a.map", "dist/b"]).await;
    let home = shell.file(".wcdnignore", "*.map\n/dist/b\n").with_file_name("");
    let elsewhere = Shell::bare();
    elsewhere.file("build/a.map", "text");
    elsewhere.file("build/keep.map", "text");
    let outside = elsewhere.file("build/.wcdnignore", "!keep.map").with_file_name("");
    let link = outside.with_file_name("link");
    symlink(&home, &link).expect("a link");
    let own_name = home.file_name().expect("a name").display();
    for (source, expected) in [
        (format!("../{own_name}/dist/"), "a.js"),
        (format!("{}/dist/", link.display()), "a.js"),
        (format!("{}/", outside.display()), "keep.map"),
    ] {
        shell.run(&format!("upload {source} --vault www --delete -q")).await.done();
        assert_eq!(names(&control_plane), [expected], "{source}");
    }
    assert!(!trashed(&control_plane).contains(&"old.map".to_owned()));
}

#[tokio::test]
async fn an_ignore_file_is_read_as_editors_save_it_or_rejected() {
    let (control_plane, shell) = scene(&[], &["dist/a.js", "dist/a.map", "dist/é.txt"]).await;
    let (path, text) = (shell.file("dist/.wcdnignore", ""), "\u{feff}*.map\r\n# é\r\né.txt");
    let little: Vec<u8> = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
    let big: Vec<u8> = text.encode_utf16().flat_map(u16::to_be_bytes).collect();
    for bytes in [text.as_bytes(), &little, &big, &little[2..], "*.map \ré.txt\r".as_bytes()] {
        fs::write(&path, bytes).expect("a file");
        shell.run("upload dist/ --vault www -q").await.done();
        assert_eq!(names(&control_plane), ["a.js"], "{bytes:?}");
    }
    for (bytes, problem) in [
        (&b"*.map\n\xe9.txt"[..], "dist/.wcdnignore: line 2 is not valid UTF-8 or UTF-16"),
        (b"\nmaps\\a.map", "dist/.wcdnignore line 2: \"maps\\\\a.map\": write / between folders"),
        (b"maps\\*", "write / between folders"),
        (b"[z-a]", "invalid pattern in dist/.wcdnignore line 1"),
        (b"*", "every file is excluded"),
    ] {
        fs::write(&path, bytes).expect("a file");
        let message = shell.run("upload dist/ --vault www").await.failed(2);
        assert!(message.contains(problem), "{message}");
    }
    assert_eq!(names(&control_plane), [""; 0]);
}

#[tokio::test]
async fn delete_trashes_only_what_is_under_the_prefix_absent_and_not_excluded() {
    let kept = [
        "v1/a.js",
        "v1/Grün",
        "v1/old.map",
        "v1/logs/x/y",
        "v1/link/a",
        "v1/gone",
        "v10/a",
        "v1.txt",
        "v1",
    ];
    let remote = [&kept[..], &["v1/old.js", "v1/sub/old.js"]].concat();
    let (control_plane, shell) = scene(&remote, &["dist/Gru\u{308}n"]).await;
    let inside = shell.file("dist/a.js", "code");
    symlink("..", inside.with_file_name("link")).expect("a link");
    symlink("nowhere", inside.with_file_name("gone")).expect("a link");
    shell.file("dist/.wcdnignore", "logs/");
    let line = "upload dist/ --vault www --prefix v1 --exclude *.map --delete --json -q";
    let plan = shell.run(&format!("{line} --dry-run")).await;
    let plan: serde_json::Value = serde_json::from_str(&plan.stdout).expect("it prints JSON");
    let deleted =
        json!([{"id": "fil_10", "name": "v1/old.js"}, {"id": "fil_11", "name": "v1/sub/old.js"}]);
    assert_eq!((&plan["deleted"], &plan["excluded"]), (&deleted, &json!(["dist/.wcdnignore"])));
    assert_eq!(plan["files"][0]["name"], "v1/Grün");
    assert_eq!((names(&control_plane), trashed(&control_plane)), (vec![], vec![]));
    // The real control plane normalizes names; this one does not.
    fs::rename(inside.with_file_name("Gru\u{308}n"), inside.with_file_name("Grün"))
        .expect("it exists");
    assert_eq!(shell.run(line).await.code, Some(0));
    assert_eq!(trashed(&control_plane), ["v1/old.js", "v1/sub/old.js"]);
}

#[tokio::test]
async fn delete_with_several_sources_compares_with_all_of_them() {
    let remote = ["a", "b", "css/c", "css/old", "old"];
    let (control_plane, shell) = scene(&remote, &["one/a", "two/b", "css/c"]).await;
    shell.run("upload css one/a --vault www --delete -q").await.done();
    assert_eq!(trashed(&control_plane), ["css/old"]);
    shell.run("upload one/ two/ css --vault www --delete -q").await.done();
    assert_eq!(trashed(&control_plane), ["css/old", "old"]);
}

#[tokio::test]
async fn delete_refuses_an_empty_source_and_does_nothing_after_a_failure() {
    let (control_plane, shell) = scene(&["old"], &["dist/a.js", "maps/a.map", "bad/a.exe"]).await;
    for name in [".gitkeep", "x/.keep", ".gitignore", ".wcdnignore", ".DS_Store", "Thumbs.db"] {
        shell.file(&format!("empty/{name}"), "");
    }
    for sources in ["maps/", "dist/ maps/", "dist/a.js", "empty/"] {
        let line = format!("upload {sources} --vault www --exclude *.map --delete");
        assert!(shell.run(&line).await.failed(2).contains("--delete"), "{sources}");
    }
    assert_eq!(names(&control_plane), [""; 0]);
    assert_eq!(shell.run("upload dist/ bad/ --vault www --delete").await.code, Some(1));
    control_plane.state().shelf.fate = VersionState::Failed;
    assert_eq!(shell.run("upload dist/ --vault www --delete").await.code, Some(5));
    assert_eq!(trashed(&control_plane), [""; 0]);
}

#[tokio::test]
async fn a_dry_run_creates_no_identity_and_sends_nothing() {
    let (control_plane, owner) = scene(&[], &[]).await;
    owner.run("vaults create safe --encrypted --recovery-file code -q").await.done();
    let shell = Shell::of(&control_plane);
    let home = shell.file("dist/.env", "A=1").with_file_name("..");
    shell.file("dist/a.map", "map");
    let table = shell.run("upload dist/ --vault safe --exclude *.map --dry-run -q").await.done();
    assert_eq!(table, "upload   3 B  .env\nexclude  -    dist/a.map\n");
    assert!(!home.join(".config").exists() && names(&control_plane).is_empty());
}

#[tokio::test]
async fn the_printed_flags_accept_sensitive_names_paths_and_content() {
    let local = ["dist/.env", "dist/.git/config", "dist/.git/HEAD", "dist/.well-known/a", ".aws/b"];
    let (control_plane, shell) = scene(&[], &local).await;
    shell.file("dist/notes.txt", &format!("-----BEGIN EC {}-----\nMHcCAQ", "PRIVATE KEY"));
    let line = "upload dist/ .aws/ --vault www --prefix v1 -q";
    let ran = shell.run(line).await;
    assert_eq!((ran.code, names(&control_plane).len()), (Some(2), 0));
    let listed: Vec<_> =
        ran.stderr.lines().filter_map(|it| it.strip_prefix("wcdn: warning: sensitive: ")).collect();
    let expected = [
        ".aws/ (credentials)",
        "dist/notes.txt (private key)",
        "v1/.env (environment file)",
        "v1/.git/ (version control data)",
    ];
    assert_eq!(listed, expected);
    let (_, flags) = ran.stderr.rsplit_once("add: ").expect("the error ends with flags");
    shell.run(&format!("{line} {flags}")).await.done();
    assert_eq!(names(&control_plane).len(), 6);
}

#[tokio::test]
async fn litter_is_skipped_and_trashed_only_once_it_is_absent_locally() {
    let local = ["a.js", "Thumbs.db", "a.js:Zone.Identifier", "x/.DS_Store", "__MACOSX/._a.js"];
    let local = local.map(|name| format!("dist/{name}"));
    let remote = ["Thumbs.db", "x/desktop.ini"];
    let (control_plane, shell) = scene(&remote, &local.each_ref().map(String::as_str)).await;
    for arguments in ["dist/ --delete", "dist/a.js dist/Thumbs.db"] {
        shell.run(&format!("upload {arguments} --vault www --strict -q")).await.done();
        assert_eq!(names(&control_plane), ["a.js"], "{arguments}");
    }
    assert_eq!(trashed(&control_plane), ["x/desktop.ini"]);
    assert_eq!(shell.run("upload dist/Thumbs.db --vault www").await.code, Some(2));
    shell.run("upload dist/Thumbs.db --vault www --allow Thumbs.db -q").await.done();
}

#[tokio::test]
async fn pages_go_last_and_ignored_rules_are_reported() {
    let (control_plane, shell) = scene(&[], &["dist/a.html", "dist/z.js", "dist/x/_headers"]).await;
    shell.file("dist/_redirects", "/a /b\n/old /new 3O1\n");
    shell.file("dist/_headers", "/*\n  Server: a\n");
    let line = "upload dist/ --vault www --jobs 1 -q";
    let ran = shell.run(line).await;
    let lines: Vec<_> = ran.stderr.lines().collect();
    assert!(lines[0].starts_with("wcdn: warning: dist/_headers line 2: "), "{ran:?}");
    assert!(lines[1].starts_with("wcdn: warning: dist/x/_headers: ignored"), "{ran:?}");
    assert!(lines[2].starts_with("wcdn: warning: dist/_redirects line 2: "), "{ran:?}");
    let flags = "--accept unsupported-rule --allow x/_headers";
    assert!(lines[3].ends_with(&format!("add: {flags}")), "{ran:?}");
    for (flag, code) in [("--strict", 2), ("", 0)] {
        let ran = shell.run(&format!("{line} {flags} {flag}")).await;
        assert_eq!(ran.code, Some(code), "{ran:?}");
    }
    let order: Vec<_> =
        control_plane.state().shelf.heads.iter().map(|it| it.name.clone()).collect();
    assert_eq!(order, ["x/_headers", "z.js", "_headers", "_redirects", "a.html"]);
}

#[tokio::test]
async fn a_website_keeps_its_pages_only_if_the_command_fails_anyway() {
    let (control_plane, shell) =
        scene(&[], &["dist/index.html", "dist/a.js", "dist/b.js", "a.exe"]).await;
    control_plane.state().shelf.fate = VersionState::Storing;
    for (arguments, code, sent, message) in [
        ("--timeout 1s", 0, 3, "a page may go live before a file that it needs"),
        ("--timeout 1s --wait", 5, 2, "1 HTML or rule file not uploaded"),
        ("a.exe", 1, 2, "1 HTML or rule file not uploaded"),
    ] {
        let ran = shell.run(&format!("upload dist/ {arguments} --vault www -q")).await;
        assert_eq!((ran.code, names(&control_plane).len()), (Some(code), sent), "{ran:?}");
        assert!(ran.stderr.contains(message), "{ran:?}");
    }
}

#[tokio::test]
async fn a_failed_asset_withholds_the_pages_of_a_website_without_wait() {
    let (control_plane, shell) = scene(&[], &["dist/index.html", "dist/a.js"]).await;
    control_plane.state().shelf.fate = VersionState::Failed;
    let ran = shell.run("upload dist/ --vault www -q").await;
    assert_eq!((ran.code, names(&control_plane)), (Some(5), vec!["a.js".to_owned()]), "{ran:?}");
    for message in ["www/a.js was not stored on Walrus", "1 HTML or rule file not uploaded"] {
        assert!(ran.stderr.contains(message), "{ran:?}");
    }
}
