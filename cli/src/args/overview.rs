//! The first screen of `wcdn --help`: commands in groups, the grammar and examples.

use std::io;

use clap::Command;

use super::help::examples;
use crate::fit::terminal_width;

/// Width of the help on a wide terminal, and without a terminal.
pub(super) const MAX_WIDTH: usize = 100;

const GROUPS: [(&str, &str); 5] = [
    ("Site commands", "deploy promote rollback sites deploys domains"),
    ("File commands", "upload download files vaults links"),
    ("Cache commands", "purge blocks cache"),
    ("Account commands", "login logout whoami team keys usage stats webhooks completions"),
    ("Network commands", "status doctor edges origins alerts tenants audit"),
];

const GRAMMAR: &str = "\
A noun takes a verb: `wcdn NOUN VERB [NAME]`. The standard verbs are list, show, create, update and delete. Select a site \
with --site NAME, a vault with --vault NAME, and a file as VAULT/NAME. After `wcdn deploy DIR --site NAME --save`, wcdn.toml \
remembers the site and the folder. Scripts delete without a prompt, even without --yes. For more, run `wcdn COMMAND --help`.

";

const EXAMPLES: [&str; 9] = [
    "wcdn deploy dist --site blog",
    "wcdn domains create www.example.com --site blog",
    "wcdn vaults create photos",
    "wcdn upload cat.jpg --vault photos",
    "wcdn files list --vault photos --expires-within 30d",
    "wcdn links create photos/cat.jpg --expires 7d",
    "wcdn keys create ci --scope files:write --member-only",
    "wcdn vaults members create ci --vault photos",
    "wcdn edges regions drain eu-west",
];

/// Replaces clap's single list of commands with one list per group.
pub(super) fn group_commands(root: Command) -> Command {
    // Clap ignores the width of a terminal that reports no height.
    let width = terminal_width(io::stdout()).unwrap_or(MAX_WIDTH).min(MAX_WIDTH);
    let groups = GROUPS.map(|(title, names)| {
        let summaries = names.split(' ').filter_map(|name| {
            Some(Command::new(name).about(root.find_subcommand(name)?.get_about()?.clone()))
        });
        let mut group = Command::new(title)
            .subcommands(summaries)
            .subcommand_help_heading(title)
            .disable_help_flag(true)
            .disable_help_subcommand(true)
            .max_term_width(width)
            .help_template("{all-args}");
        format!("{}\n", group.render_help().ansi())
    });
    root.mut_subcommands(|command| command.hide(true))
        .max_term_width(width)
        .override_usage("wcdn [OPTIONS] <COMMAND>")
        .before_help(groups.concat() + GRAMMAR + examples(&EXAMPLES).trim_end())
        .help_template(
            "{about-with-newline}\n{usage-heading} {usage}\n\n{before-help}{all-args}{after-help}",
        )
}
