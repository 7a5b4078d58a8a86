//! The effects and errors of `wcdn.toml` that are reported before any request.

use super::program::Shell;

#[tokio::test]
async fn an_invalid_project_file_is_reported_with_its_name_and_key() {
    let (shell, elsewhere) = (Shell::bare(), tempfile::tempdir().unwrap());
    std::os::unix::fs::symlink(elsewhere.path(), shell.path("link")).unwrap();
    for (text, expected) in [
        ("", "missing --site <NAME>"),
        ("site = 'a'", "missing <DIR>"),
        ("\nsite = a", "wcdn.toml, line 2"),
        ("site = 'a'\ndir = \".\\build\"", "use forward slashes"),
        ("site = 'a'\ndir = \"out\\dist\"", "use forward slashes"),
        ("site = 'a'\ndir = 'out\\dist'", "use forward slashes"),
        ("site = \u{201c}a\u{201d}", "line 1 has curly quotes"),
        ("site = 1", "wcdn.toml: `site` must be"),
        ("site = 'a'\ndir = ''", "wcdn.toml: `dir` must be"),
        ("strict = 'true'", "wcdn.toml: `strict` must be true or false"),
        ("exclude = 'drafts'", "wcdn.toml: `exclude` must be a list"),
        ("exclude = ['drafts\\*']", "wcdn.toml: `exclude` has the invalid pattern"),
        ("exclude = [\"drafts\\temp\"]", "write / between folders"),
        ("max_cost = -1", "wcdn.toml: `max_cost` must be an amount"),
        ("site = 'a'\ndir = '.'\nrules = ['link']", "`rules` (link) is missing or outside"),
        ("endpoint = 'a'", "wcdn.toml: unknown key `endpoint`"),
        ("site = 'a'\ndir = 'dist'", "wcdn.toml: `dir` (dist) cannot be read"),
        ("site = 'a'\ndir = 'link'", "wcdn.toml: `dir` (link) is outside"),
        (&format!("site = 'a'\ndir = '{}'", elsewhere.path().display()), "is outside"),
        (
            &format!("site = 'a'\ndir = '../{}'", elsewhere.path().file_name().unwrap().display()),
            "is outside",
        ),
    ] {
        shell.file("wcdn.toml", text);
        let error = shell.run("deploy").await.failed(2);
        assert!(error.contains(expected), "{text}: {error}");
    }
    assert!(shell.run("deploy link --site a --save").await.failed(2).contains("is outside"));
}

#[tokio::test]
async fn save_rejects_a_rule_file_that_later_deploys_could_not_read() {
    let outside = tempfile::NamedTempFile::new().unwrap();
    let line = format!("deploy . --site a --save --rules {}", outside.path().display());
    assert!(Shell::bare().run(&line).await.failed(2).contains("outside this file's folder"));
}

#[tokio::test]
async fn a_parent_project_supplies_the_site_only_for_its_own_folder() {
    let shell = Shell::bare();
    shell.file("wcdn.toml", "site = 'blog'\ndir = 'dist'");
    shell.file("dist/index.html", "blog");
    shell.file("docs/dist/index.html", "docs");
    for (folder, line, expected) in [
        ("docs", "deploy dist", "pass --site"),
        ("docs", "deploy ../dist/", "no API key"),
        (".", "deploy docs/dist", "no API key"),
    ] {
        let ran = shell.command(line).current_dir(shell.path(folder)).output().await.unwrap();
        let error = String::from_utf8(ran.stderr).unwrap();
        assert!(ran.status.code() == Some(2) && error.contains(expected), "{line}: {error}");
    }
}

#[tokio::test]
async fn the_project_root_applies_to_a_deploy_from_any_subfolder() {
    let shell = Shell::bare();
    shell.file("wcdn.toml", "site = 'blog'\ndir = 'build/web'");
    shell.file(".wcdnignore", "*.map\n/build/web/draft.html\n/index.html");
    shell.file("build/.wcdnignore", "web/notes.txt\n!kept.map");
    shell.file("src/middleware.ts", "next()");
    for name in ["index.html", "draft.html", "notes.txt", "app.map", "kept.map"] {
        shell.file(&format!("build/web/{name}"), name);
    }
    for (folder, line) in [
        (".", "deploy"),
        ("src", "deploy"),
        ("build", "deploy web"),
        ("build/web", "deploy . --site blog"),
    ] {
        let ran = shell.command(line).current_dir(shell.path(folder)).output().await.unwrap();
        let notes = String::from_utf8(ran.stderr).unwrap();
        for expected in ["skipped 3 ", "draft.html", "notes.txt", "app.map", "src/middleware.ts"] {
            assert_eq!(notes.matches(expected).count(), 1, "{expected} in {folder}: {notes}");
        }
    }
}

#[tokio::test]
async fn a_flag_with_an_optional_value_does_not_consume_the_folder() {
    let shell = Shell::bare();
    shell.file("wcdn.toml", "site = 'blog'");
    for folder in ["dist", "false"] {
        shell.file(&format!("{folder}/index.html"), "home");
        shell.file(&format!("{folder}/.hidden"), "");
        for flag in ["--spa", "--strict", "--instant", "--immutable", "--require-encryption"] {
            let notes = shell.run(&format!("deploy {flag} {folder}")).await.stderr;
            assert!(notes.contains(&format!("{folder}/.hidden")), "{flag}: {notes}");
        }
    }
}

#[tokio::test]
async fn an_invalid_project_file_cannot_disable_its_safeguards() {
    let shell = Shell::bare();
    shell.file("dist/index.html", "home");
    for (text, flags, expected) in [
        ("require-encryption = true", "", "unknown key"),
        ("strict = true\nspa = 'true'", "", "`spa` must be"),
        ("strict = yes", "--no-saved-options", "no API key"),
        ("exclude = [drafts]", "", "correct the file, or add --no-saved-options"),
    ] {
        shell.file("wcdn.toml", text);
        let notes = shell.run(&format!("deploy dist {flags} --site a")).await.stderr;
        assert!(notes.contains(expected), "{text}: {notes}");
    }
}

#[tokio::test]
async fn the_notice_omits_values_that_flags_replace() {
    let shell = Shell::bare();
    shell.file("dist/index.html", "home");
    shell.file("wcdn.toml", "site = 'a'\ndir = 'dist'\nspa = true\nstrict = true");
    let notes = shell.run("deploy --site b --spa=false").await.stderr;
    assert!(notes.contains("using wcdn.toml: folder dist, strict\n"), "{notes}");
}

#[tokio::test]
async fn a_password_file_beside_the_folder_must_move_into_it() {
    let shell = Shell::bare();
    shell.file("dist/index.html", "home");
    shell.file("_headers", "/*\n  Basic-Auth: ann:sesame");
    for line in ["deploy dist --site a", "deploy dist --site a --rules _headers"] {
        let notes = shell.run(line).await.stderr;
        assert!(notes.contains("apply; move the rule") && notes.contains("1 error"), "{notes}");
    }
    shell.file("dist/_headers", "/*\n  Basic-Auth: ann:sesame");
    assert!(shell.run("deploy dist --site a --rules _headers").await.stderr.contains("no API key"));
}

#[tokio::test]
async fn a_backslash_between_folders_is_rejected_in_every_source_of_exclusions() {
    let shell = Shell::bare();
    shell.file("dist/index.html", "home");
    for pattern in ["drafts\\*", "drafts\\*.md", "drafts\\**"] {
        let error = shell.run(&format!("deploy dist --site a --exclude {pattern}")).await.failed(2);
        assert!(error.contains("write / between folders"), "{error}");
        for name in [".wcdnignore", "dist/.assetsignore"] {
            let path = shell.file(name, pattern);
            let error = shell.run("deploy dist --site a").await.failed(2);
            assert!(error.contains(&format!("{name} line 1")), "{error}");
            std::fs::remove_file(path).unwrap();
        }
    }
}

#[tokio::test]
async fn a_list_that_is_written_as_one_exclusion_gets_a_warning() {
    let shell = Shell::bare();
    shell.file("wcdn.toml", "site = 'a'\ndir = 'dist'\nstrict = true\nexclude = ['*.map, drafts']");
    shell.file("dist/.wcdnignore", "*.bak *.tmp\n");
    for name in ["index.html", "a.js.map", "a.bak"] {
        shell.file(&format!("dist/{name}"), "text");
    }
    let stderr = shell.run("deploy").await.stderr;
    for expected in [
        r#""*.map, drafts" is one pattern and matches nothing, so a.js.map is not excluded"#,
        r#".wcdnignore line 1: "*.bak *.tmp" is one pattern"#,
    ] {
        assert!(stderr.contains(expected), "{stderr}");
    }
}
