//! The manual uses only the commands that `wcdn --help` lists.

use std::fs;

use super::links::page_paths;

/// Top-level commands that remain only as hidden aliases.
const HIDDEN: &str = "barrier block deployments events explain export hooks identity import join \
                      link members nodes pin pins preload receipt unblock unpin";

fn hidden_commands(text: &str) -> Vec<String> {
    // Python imports and the prefix of a URL signature only look like commands.
    let text = text.replace("from wcdn import", "").replace("wcdn link 1", "");
    let text = text.split_whitespace().collect::<Vec<_>>().join(" ");
    text.split("wcdn ")
        .skip(1)
        .filter_map(|rest| rest.split(|c: char| !c.is_ascii_lowercase()).next())
        .filter(|word| HIDDEN.split(' ').any(|hidden| hidden == *word))
        .map(str::to_owned)
        .collect()
}

#[test]
fn hidden_commands_are_distinguished_from_visible_ones() {
    let text = "`wcdn block`, `wcdn blocks list`, `wcdn cache pins list`, $(wcdn\n  link a/b)";
    assert_eq!(hidden_commands(text), ["block", "link"]);
}

#[test]
fn only_the_upgrade_guide_uses_hidden_commands() {
    let mut found = Vec::new();
    for path in page_paths().iter().filter(|path| !path.ends_with("operations/upgrade.md")) {
        for command in hidden_commands(&fs::read_to_string(path).unwrap()) {
            found.push(format!("{}: wcdn {command}", path.display()));
        }
    }
    assert!(found.is_empty(), "see docs/operations/upgrade.md for the new spellings: {found:#?}");
}
