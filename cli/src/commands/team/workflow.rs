//! The GitHub Actions workflow that deploys a site with trust rules.

use crate::text::{plain, quoted};

const HEAD: &str = "\
# Save as .github/workflows/deploy.yml
name: Deploy
on:
  push:
    branches: ['**']
# One run at a time for each branch, so that a slow build of an older commit cannot deploy last.
concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: false
permissions:
  contents: read
  id-token: write
jobs:
  deploy:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v6
      # Add the steps that install wcdn and build the site into dist/.
";

/// A deploy that a workflow runs, with the name of its trust rule.
#[derive(Debug)]
pub(super) enum Job {
    Live { rule: String, git_ref: String },
    Preview { rule: String },
}

/// Returns a workflow that deploys the live branch live, if there is one, and every other branch as a preview.
pub(super) fn render(url: &str, site: &str, jobs: &[Job]) -> String {
    let live_ref = jobs.iter().find_map(|job| match job {
        Job::Live { git_ref, .. } => Some(git_ref),
        Job::Preview { .. } => None,
    });
    let url = quoted(&plain(url));
    let site = quoted(&plain(site));
    let mut text = HEAD.to_owned();
    for job in jobs {
        let (title, rule, operator, options) = match job {
            Job::Live { rule, .. } => ("Deploy live", rule, "==", ""),
            Job::Preview { rule } => {
                ("Deploy a preview", rule, "!=", r#" --branch "$GITHUB_REF_NAME""#)
            }
        };
        let mut lines = vec![format!("- name: {title}")];
        lines.extend(live_ref.map(|git_ref| format!("  if: github.ref {operator} '{git_ref}'")));
        lines.extend([
            "  run: |".to_owned(),
            format!("    wcdn login {url} --trust-rule {rule}"),
            format!(
                r#"    wcdn deploy dist --site {site} --strict --message "$GITHUB_SHA"{options}"#
            ),
        ]);
        text.extend(lines.iter().map(|line| format!("      {line}\n")));
    }
    text
}
