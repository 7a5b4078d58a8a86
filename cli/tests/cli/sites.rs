//! Input errors of the hosting commands, which are reported without a request to the control plane.

use super::{control_plane::ControlPlane, program::Shell};

#[tokio::test]
async fn a_folder_that_is_not_a_website_is_rejected() {
    let control_plane = ControlPlane::start().await;
    let shell = Shell::of(&control_plane);
    std::fs::create_dir(shell.path("empty")).unwrap();
    for name in
        ["hidden/.env", "app/package.json", "app/build/index.html", "docs/a.html", "zip/a\\b.js"]
    {
        shell.file(name, "x");
    }
    for (folder, expected) in [
        ("nowhere", "cannot read nowhere: No such file"),
        ("docs/a.html", "docs/a.html is not a folder"),
        ("empty", "empty has no files to deploy; build"),
        ("hidden", "hidden has no files to deploy that are not hidden or excluded"),
        ("docs/", "docs/ has no index.html; pass the folder"),
        ("zip", "zip/a\\b.js would be named a\\b.js, but a backslash"),
        ("app", "app has no index.html; did you mean app/build?"),
    ] {
        let error = shell.run(&format!("deploy {folder} --site blog")).await.failed(2);
        assert!(error.starts_with(expected), "{error}");
    }
}

#[tokio::test]
async fn every_invalid_rule_is_reported_with_its_file_and_line() {
    let control_plane = ControlPlane::start().await;
    let shell = Shell::of(&control_plane);
    shell.file("dist/index.html", "home");
    shell.file("dist/_redirects", "/a\n/b /c\n/d /e \x1b[2J\n");
    shell.file("dist/_headers", "/*\n  X-Frame-Options DENY\n");
    let ran = shell.run("deploy dist --site blog").await;
    let places: Vec<_> = ran.stderr.lines().filter_map(|line| line.split(": ").nth(1)).collect();
    let summary = "found 3 errors in the rule files; nothing was deployed";
    assert_eq!(
        places,
        ["dist/_redirects line 1", "dist/_redirects line 3", "dist/_headers line 2", summary]
    );
    assert!(ran.code == Some(2) && !ran.stderr.contains('\x1b'), "{ran:?}");

    shell.file("dist/_headers", &"#".repeat(wcdn_site::MAX_FILE + 1));
    let ran = shell.run("deploy dist --site blog").await;
    assert!(ran.stderr.contains("dist/_headers: the file has 262145 bytes"), "{ran:?}");
}

#[tokio::test]
async fn a_folder_with_too_many_files_is_rejected() {
    let control_plane = ControlPlane::start().await;
    let shell = Shell::of(&control_plane);
    // Hard links are much faster to create than files.
    let index = shell.file("dist/index.html", "home");
    for n in 0..50_000 {
        std::fs::hard_link(&index, shell.path(&format!("dist/{n}"))).unwrap();
    }
    let error = shell.run("deploy dist --site blog").await.failed(2);
    assert!(
        error.starts_with("dist has 50001 files, and a deploy can have at most 50000"),
        "{error}"
    );
}

#[tokio::test]
async fn a_certificate_is_deleted_only_by_clear() {
    let control_plane = ControlPlane::start().await;
    let shell = Shell::of(&control_plane);
    shell.file("empty.pem", "\n");
    let command = "domains certificate www.example.com --site blog";
    let error = shell.run(&format!("{command} --cert empty.pem --key empty.pem")).await.failed(2);
    assert_eq!(error, "empty.pem is empty; pass a PEM file");
    for flags in ["", "--cert empty.pem", "--key empty.pem", "--clear --key empty.pem"] {
        assert_eq!(shell.run(&format!("{command} {flags}")).await.code, Some(2), "{flags}");
    }
}
