//! The commit that a run measures. `make bench` builds the checkout just before it runs.

use std::{path::Path, process::Command};

/// Describes the commit of the checkout that contains `folder`, in Markdown.
pub(super) fn describe(folder: &Path) -> String {
    let Some(commit) = git(folder, &["rev-parse", "--short=8", "HEAD"]) else {
        return "unknown".to_owned();
    };
    // A run rewrites the page in `docs`, which changes no measured program.
    let status = ["status", "--porcelain", "--untracked-files=no", "--", ":/", ":/!docs"];
    match git(folder, &status).as_deref() {
        Some("") => format!("`{commit}`"),
        _ => format!("`{commit}` with uncommitted changes"),
    }
}

fn git(folder: &Path, arguments: &[&str]) -> Option<String> {
    let mut git = Command::new("git");
    let output =
        git.arg("--no-optional-locks").args(arguments).current_dir(folder).output().ok()?;
    output.status.success().then(|| String::from_utf8_lossy(&output.stdout).trim().to_owned())
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    #[ignore = "needs git"]
    fn only_changes_outside_docs_are_reported() {
        let checkout = tempfile::tempdir().unwrap();
        let root = checkout.path();
        let bench = root.join("bench");
        for folder in [&bench, &root.join("docs")] {
            fs::create_dir(folder).unwrap();
        }
        git(root, &["init"]).unwrap();
        assert_eq!(describe(&bench), "unknown");

        for file in ["docs/page.md", "main.rs"] {
            fs::write(root.join(file), "old").unwrap();
        }
        git(root, &["add", "."]).unwrap();
        let identity = ["-c", "user.name=test", "-c", "user.email=test@example.com"];
        git(root, &[&identity[..], &["commit", "--no-gpg-sign", "-m", "first"]].concat()).unwrap();
        fs::write(root.join("docs/page.md"), "changed").unwrap();
        let clean = describe(&bench);
        assert!(clean.ends_with('`'), "{clean}");

        fs::write(root.join("main.rs"), "changed").unwrap();
        assert_eq!(describe(&bench), format!("{clean} with uncommitted changes"));
    }
}
