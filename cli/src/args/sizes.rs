//! Notes that show how sizes on the command line were read. Providers bill `GB` in powers of 1,000, and the CLI does not.

use clap::{ArgMatches, Command};
use wcdn_proto::ByteSize;

/// The value name of every option that takes a size.
const SIZE: &str = "SIZE";

/// Returns a note for each size whose unit could be decimal, in `command` and in the selected subcommands.
pub(super) fn notes(command: &Command, matches: &ArgMatches) -> Vec<String> {
    let mut notes = Vec::new();
    for option in command.get_arguments() {
        if !option.get_value_names().is_some_and(|names| names.iter().any(|name| name == SIZE)) {
            continue;
        }
        let flag = option.get_long().unwrap_or(option.get_id().as_str());
        let values = matches.get_raw(option.get_id().as_str()).into_iter().flatten();
        notes.extend(values.filter_map(|value| note(flag, value.to_str()?)));
    }
    if let Some((name, matches)) = matches.subcommand()
        && let Some(subcommand) = command.find_subcommand(name)
    {
        notes.extend(self::notes(subcommand, matches));
    }
    notes
}

fn note(flag: &str, text: &str) -> Option<String> {
    let bytes = text.parse::<ByteSize>().ok()?.bytes();
    let text = text.trim();
    let (number, unit) = text.split_at(text.find(char::is_alphabetic)?);
    let unit = unit.to_ascii_uppercase();
    let prefix = unit.strip_suffix('B').unwrap_or(&unit);
    let reading = format!("{} {prefix}iB ({bytes} bytes)", number.trim_end());
    (prefix.len() == 1).then(|| format!("read --{flag} {text} as {reading}"))
}

#[cfg(test)]
mod tests {
    use std::{any::TypeId, ffi::OsString};

    use super::*;
    use crate::args::Args;

    #[test]
    fn a_size_with_an_ambiguous_unit_gets_a_note() {
        for (line, expected) in [
            (
                "vaults limit a --traffic 500GB",
                "read --traffic 500GB as 500 GiB (536870912000 bytes)",
            ),
            (
                "owners limit a --traffic=1.5tb",
                "read --traffic 1.5tb as 1.5 TiB (1649267441664 bytes)",
            ),
            (
                "tenants limit a --warm-allowance 1k",
                "read --warm-allowance 1k as 1 KiB (1024 bytes)",
            ),
            ("tenants limit a --warm-allowance default", ""),
            (
                "keys set a --max-file 1M --max-bytes 1GiB",
                "read --max-file 1M as 1 MiB (1048576 bytes)",
            ),
            ("keys set a --max-file 100B --max-bytes 0", ""),
        ] {
            let words = ["wcdn"].into_iter().chain(line.split(' ')).map(OsString::from);
            assert_eq!(Args::read(words).unwrap().notes.join("\n"), expected, "{line}");
        }
    }

    #[test]
    fn every_size_option_has_the_value_name_that_selects_it() {
        let mut commands = vec![Args::parser()];
        while let Some(command) = commands.pop() {
            for option in command.get_arguments() {
                if option.get_value_parser().type_id() == TypeId::of::<ByteSize>() {
                    assert_eq!(option.get_value_names().unwrap()[0], SIZE, "{}", option.get_id());
                }
            }
            commands.extend(command.get_subcommands().cloned());
        }
    }
}
