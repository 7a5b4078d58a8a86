//! Arguments of `wcdn download`.

use std::path::PathBuf;

use clap::Args as ClapArgs;

#[derive(Debug, ClapArgs)]
pub(crate) struct DownloadArgs {
    /// File ID or VAULT/NAME
    pub(crate) file: String,
    /// File or existing folder to write to, or "-" for standard output. If PATH is a folder, a file such as
    /// photos/cat.jpg is saved as PATH/cat.jpg [default: the current directory]
    #[arg(long, short, value_name = "PATH")]
    pub(crate) output: Option<PathBuf>,
    /// Write only this byte range: 0-99 is the first 100 bytes, and 100- is everything after them
    #[arg(long, value_name = "FROM-TO", value_parser = parse_byte_range)]
    pub(crate) range: Option<(u64, Option<u64>)>,
}

/// Parses an inclusive byte range into its start and exclusive end.
fn parse_byte_range(text: &str) -> Result<(u64, Option<u64>), String> {
    let invalid = || "expected a byte range FROM-TO or FROM-, such as 0-99".to_owned();
    let (from, to) = text.split_once('-').ok_or_else(invalid)?;
    let from = from.parse::<u64>().map_err(|_| invalid())?;
    if to.is_empty() {
        return Ok((from, None));
    }
    let end = to.parse::<u64>().ok().and_then(|to| to.checked_add(1)).filter(|end| *end > from);
    Ok((from, Some(end.ok_or_else(invalid)?)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn byte_range_needs_a_start_and_the_end_is_optional() {
        assert_eq!(
            (parse_byte_range("0-99"), parse_byte_range("7-")),
            (Ok((0, Some(100))), Ok((7, None)))
        );
        for wrong in ["", "7", "-7", "9-7", "a-b", "0-18446744073709551615"] {
            assert!(parse_byte_range(wrong).is_err(), "{wrong}");
        }
    }
}
