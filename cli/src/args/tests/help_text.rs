//! Checks the help of every command, and the former names that scripts may still use.

use clap::CommandFactory as _;
use wcdn_proto::Scope;

use crate::args::{Args, help};

/// Returns a command and all of its descendants, each with its path of subcommand names.
fn tree(command: &clap::Command, path: Vec<String>) -> Vec<(Vec<String>, clap::Command)> {
    let children = command
        .get_subcommands()
        .flat_map(|child| tree(child, [path.clone(), vec![child.get_name().to_owned()]].concat()));
    let mut all: Vec<_> = children.collect();
    all.push((path, command.clone()));
    all
}

/// Returns the arguments of the `wcdn` invocation in a shell line, without quotes, pipes or redirections.
fn arguments(line: &str) -> Vec<String> {
    let (mut words, mut word, mut quote) = (Vec::new(), String::new(), None);
    for c in line.chars().chain([' ']) {
        match (quote, c) {
            (None, '\'' | '"') => quote = Some(c),
            (None, ' ') => words.push(std::mem::take(&mut word)),
            (Some(open), _) if open == c => quote = None,
            _ => word.push(c),
        }
    }
    assert_eq!(quote, None, "unclosed quote in {line}");
    let invocation = words.into_iter().skip_while(|word| word != "wcdn");
    invocation.take_while(|word| !["|", "<", ">"].contains(&word.as_str())).collect()
}

#[test]
fn every_command_has_examples_that_parse_and_invoke_it() {
    for (path, mut command) in tree(&Args::parser(), Vec::new()) {
        // Rendered at the real width, so that an example that wraps fails to parse.
        command = command.term_width(100);
        let help = command.render_long_help().to_string();
        let section = help.lines().skip_while(|line| *line != "Examples:").skip(1);
        let examples: Vec<_> = section.take_while(|line| !line.is_empty()).collect();
        assert!(!examples.is_empty(), "{path:?} has no examples");
        for example in examples {
            let words = arguments(example.trim());
            assert!(!words.is_empty(), "{path:?}: {example}");
            let matches = Args::command().try_get_matches_from(&words);
            let matches = matches.unwrap_or_else(|error| panic!("{example}: {error}"));
            let invoked = std::iter::successors(matches.subcommand(), |(_, it)| it.subcommand());
            let invoked: Vec<_> = invoked.map(|(name, _)| name.to_owned()).collect();
            assert!(invoked.starts_with(&path), "{path:?}: {example}");
        }
    }
}

#[test]
fn every_command_and_argument_is_described() {
    for (path, command) in tree(&Args::parser(), Vec::new()) {
        assert!(command.get_about().is_some(), "{path:?}");
        for argument in command.get_arguments() {
            assert!(argument.get_help().is_some(), "{path:?}: {}", argument.get_id());
        }
    }
}

#[test]
fn the_overview_lists_every_command_in_a_titled_group() {
    let help = Args::parser().render_long_help().to_string();
    let groups: Vec<_> =
        help.split("\n\n").filter_map(|part| part.split_once(" commands:\n")).collect();
    let titles: Vec<_> = groups.iter().map(|(title, _)| *title).collect();
    assert_eq!(titles, ["Site", "File", "Cache", "Account", "Network"], "{help}");
    let lines = groups.iter().flat_map(|(_, list)| list.lines());
    let mut listed: Vec<_> = lines
        .filter_map(|line| line.strip_prefix("  ")?.split(' ').next())
        .filter(|name| !name.is_empty())
        .collect();
    let root = Args::command();
    let mut all: Vec<_> = root.get_subcommands().map(clap::Command::get_name).collect();
    listed.sort_unstable();
    all.sort_unstable();
    assert_eq!(listed, all);
    assert!(all.len() <= 30 && !help.contains("\nCommands:"), "{help}");
}

#[test]
fn every_deleting_command_says_that_scripts_need_no_confirmation() {
    for (path, command) in tree(&Args::parser(), Vec::new()) {
        if matches!(command.get_name(), "delete" | "empty") {
            let yes = command.get_arguments().find(|it| it.get_id() == "yes").unwrap();
            assert!(
                yes.get_help().unwrap().to_string().contains("scripts delete without --yes"),
                "{path:?}"
            );
        }
    }
}

#[test]
fn every_scope_is_described() {
    for scope in Scope::ALL {
        assert!(help::SCOPES.contains(&format!("\n  {scope}  ")), "{scope}");
    }
}

#[test]
fn former_names_parse_like_the_current_ones() {
    for (line, current, former) in [
        ("alerts {}", "metrics", "figures"),
        ("alerts {}", "--all", "--ended"),
        ("alerts set a {} cpu", "--metric", "--figure"),
        ("alerts channels set a {} critical", "--min-severity", "--least"),
        ("audit export {} a.jsonl", "--output", "--to"),
        ("files {} a/b 2", "rollback", "use"),
        ("keys {}", "--all", "--ended"),
        ("keys {} a --scope files:read", "update", "set"),
        ("keys create a {} 10", "--rate-limit", "--per-minute"),
        ("keys create a {}=false", "--expire-if-not-rotated", "--ends-if-not-rotated"),
        ("link a/b {} 7d", "--expires", "--for"),
        ("members a {} b", "remove", "rm"),
        ("origins {} a", "restore", "return"),
        ("vaults {} a --files", "delete", "rm"),
        ("webhooks {} a --disable", "update", "set"),
    ] {
        let parse = |name| {
            let words = arguments(&format!("wcdn {}", line.replace("{}", name)));
            format!("{:?}", Args::read(words.into_iter().map(Into::into)).unwrap())
        };
        assert_eq!(parse(current), parse(former), "{line}");
    }
}

#[test]
fn every_command_with_a_vault_option_has_a_site_option() {
    for (path, command) in tree(&Args::parser(), Vec::new()) {
        let has = |name: &str| command.get_arguments().any(|it| it.get_long() == Some(name));
        assert!(!has("vault") || has("site"), "{path:?}");
    }
    let read = |line: &str| Args::read(arguments(line).into_iter().map(Into::into));
    for command in
        ["files retry", "usage", "vaults export", "vaults members", "vaults members list"]
    {
        read(&format!("wcdn {command} --site a")).unwrap();
        assert!(read(&format!("wcdn {command} --site a --vault b")).is_err(), "{command}");
    }
    for command in ["upload", "vaults import blobs", "vaults import catalog"] {
        let error = read(&format!("wcdn {command} x --site a")).unwrap_err().to_string();
        assert!(error.contains("wcdn deploy DIR"), "{error}");
    }
}
