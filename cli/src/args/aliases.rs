//! Hidden aliases: the spellings of earlier releases, and common synonyms.
//!
//! Commands that have moved are rewritten before parsing, so help and completions contain only the current grammar.

use std::ffi::OsString;

use clap::{Arg, ArgAction, Command};

/// The first words of a command line, and the replacement for each word. The first matching rule applies.
///
/// `*` matches any word. As a replacement, `*` keeps the word, and `--option` makes it that option's value. A rule does not
/// match if its option is already present: `deployments list` names a site, and `deployments list --site blog` does not.
const REWRITES: &[(&str, &[&str])] = &[
    ("alerts create", &["*", "rules create"]),
    ("alerts update", &["*", "rules update"]),
    ("alerts set", &["*", "rules set"]),
    ("alerts delete", &["*", "rules delete"]),
    ("alerts silence", &["*", "silences create"]),
    ("alerts unsilence", &["*", "silences delete"]),
    ("alerts test", &["*", "channels test"]),
    ("barrier", &["edges ping"]),
    ("block", &["blocks create"]),
    ("deployments *", &["deploys", "--site"]),
    ("deployments", &["deploys"]),
    ("events", &["edges events"]),
    ("explain", &["cache explain"]),
    ("export", &["vaults export"]),
    ("hooks", &["cache hooks"]),
    ("identity", &["vaults identity"]),
    ("import list", &["vaults import", "blobs"]),
    ("import", &["vaults import"]),
    ("join", &["vaults join"]),
    ("keys me", &["whoami", ""]),
    ("link", &["links create"]),
    ("members * invitations", &["vaults invitations", "--vault", "list"]),
    ("members * invite", &["vaults invitations", "--vault", "create"]),
    ("members * uninvite", &["vaults invitations", "--vault", "delete"]),
    ("members *", &["vaults members", "--vault"]),
    ("members", &["vaults members"]),
    ("nodes", &["edges"]),
    ("origins weight * *", &["*", "update", "*", "--weight"]),
    ("origins weight", &["*", "update"]),
    ("owners", &["tenants"]),
    ("pin", &["cache pins create"]),
    ("pins", &["cache pins"]),
    ("preload", &["cache preload"]),
    ("receipt", &["edges receipt"]),
    ("rollback * *", &["*", "--site", "--to"]),
    ("rollback *", &["*", "--site"]),
    ("sites download * *", &["*", "*", "*", "--deploy"]),
    ("unblock", &["blocks delete"]),
    ("unpin", &["cache pins delete"]),
    ("walrus-sites", &["sites walrus"]),
    // Spellings that the grammar suggests.
    ("cache purge", &["purge", ""]),
    ("files download", &["download", ""]),
    ("files upload", &["upload", ""]),
    ("regions", &["edges regions"]),
    ("rollback *", &["*", "--to"]),
];

/// Options that take a value, and can precede a word that a rule matches.
pub(super) const VALUE_OPTIONS: &[&str] = &[
    "--endpoint",
    "--api-key-file",
    "--ca-file",
    "--profile",
    "--call-timeout",
    "--timeout",
    "--site",
    "--vault",
    "--to",
    "--deploy",
];

const SYNONYMS: [(&str, &[&str]); 6] = [
    ("list", &["ls"]),
    ("show", &["get", "view", "info"]),
    ("create", &["add"]),
    ("update", &["edit"]),
    ("delete", &["rm", "remove"]),
    ("move", &["mv", "rename"]),
];

/// Rewrites a command line in the current grammar. Options stay where they are.
pub(super) fn expand(line: Vec<OsString>) -> Vec<OsString> {
    let options_end = line.iter().position(|arg| arg == "--").unwrap_or(line.len());
    let words = word_positions(&line, options_end);
    let texts: Vec<_> = words
        .iter()
        .filter(|&&at| at < options_end)
        .map(|&at| line[at].to_str().unwrap_or_default())
        .collect();
    if let Some(topic) = moved_help_topic(&texts) {
        return [line[0].clone(), "help".into()].into_iter().chain(topic).collect();
    }
    let is_given = |option: &&str| {
        let mut given =
            line[..options_end].iter().filter_map(|arg| arg.to_str()?.split('=').next());
        option.starts_with("--") && given.any(|name| name == *option)
    };
    let rule = REWRITES.iter().find(|(pattern, replacements)| {
        replacements.len() <= words.len()
            && pattern.split(' ').zip(&words).all(|(word, &at)| match word {
                "*" => true,
                _ => at < options_end && line[at] == word,
            })
            && !replacements.iter().any(is_given)
    });
    let Some(&(_, replacements)) = rule else { return line };
    let mut slots: Vec<_> = line.iter().map(|arg| vec![arg.clone()]).collect();
    for (&replacement, at) in replacements.iter().zip(words) {
        if replacement.starts_with("--") {
            let mut option = OsString::from(format!("{replacement}="));
            option.push(&line[at]);
            slots[at].clear();
            slots[at.min(options_end)].insert(0, option);
        } else if replacement != "*" {
            slots[at] = replacement.split_whitespace().map(OsString::from).collect();
        }
    }
    slots.concat()
}

/// Returns the current name of the command that a `help` subcommand asks about, if it has moved.
fn moved_help_topic(words: &[&str]) -> Option<Vec<OsString>> {
    let topic = match words {
        ["help", topic @ ..] => topic.to_vec(),
        [
            noun @ ("alerts" | "deployments" | "import" | "keys" | "members" | "origins"),
            "help",
            verbs @ ..,
        ] => [&[*noun], verbs].concat(),
        ["members", _vault, "help", verb] => vec!["members", verb],
        _ => return None,
    };
    REWRITES.iter().find_map(|&(pattern, replacements)| {
        // A help topic has no arguments.
        let pairs = pattern.split(' ').zip(replacements).filter(|(old, _)| *old != "*");
        let (old, new): (Vec<_>, Vec<_>) =
            pairs.map(|(old, &new)| (old, if new == "*" { old } else { new })).unzip();
        let rest = topic.strip_prefix(old.as_slice())?;
        Some(new.iter().chain(rest).flat_map(|it| it.split_whitespace()).map(Into::into).collect())
    })
}

/// Returns the positions of the subcommands and positional arguments.
fn word_positions(line: &[OsString], options_end: usize) -> Vec<usize> {
    let is_option = |at: usize| {
        matches!(line[at].as_encoded_bytes(), [b'-', _, ..])
            || VALUE_OPTIONS.iter().any(|option| line[at - 1] == *option)
    };
    (1..line.len()).filter(|&at| at > options_end || !is_option(at)).collect()
}

/// Adds the synonyms that are not taken to the verbs below `command`, and makes every `delete` accept `--yes`.
pub(super) fn standardize_verbs(mut command: Command) -> Command {
    if command.get_name() == "delete" && command.get_arguments().all(|arg| arg.get_id() != "yes") {
        let help = "Has no effect: this command does not prompt, and scripts delete without --yes";
        command = command
            .arg(Arg::new("yes").long("yes").short('y').action(ArgAction::SetTrue).help(help));
    }
    let unused: Vec<_> = SYNONYMS
        .into_iter()
        .flat_map(|(verb, synonyms)| synonyms.iter().map(move |&synonym| (verb, synonym)))
        .filter(|(_, synonym)| command.find_subcommand(synonym).is_none())
        .collect();
    command.mut_subcommands(|child| {
        let name = child.get_name().to_owned();
        let synonyms = unused.iter().filter(|(verb, _)| *verb == name);
        standardize_verbs(child.aliases(synonyms.map(|&(_, synonym)| synonym)))
    })
}

/// Makes the commands that add files to a vault explain why they reject `--site`.
pub(super) fn explain_site_option(command: Command) -> Command {
    fn reject(_site: &str) -> Result<String, &'static str> {
        Err("a site serves only its deploys; run `wcdn deploy DIR --site NAME`")
    }
    if !matches!(command.get_name(), "upload" | "blobs" | "catalog") {
        return command.mut_subcommands(explain_site_option);
    }
    let site = Arg::new("site").long("site").value_name("NAME").value_parser(reject);
    command.arg(site.help("Use `wcdn deploy` instead").hide(true))
}
