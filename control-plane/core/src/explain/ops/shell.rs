//! Quoting of names in suggested commands. A tenant chooses the names, and an operator may run the command.

/// Quotes a word for a POSIX shell, if it needs that.
pub(super) fn quote(word: &str) -> String {
    let is_plain = word.chars().all(|c| c.is_ascii_alphanumeric() || "/._-:".contains(c));
    match is_plain && !word.is_empty() {
        true => word.to_owned(),
        false => format!("'{}'", word.replace('\'', "'\\''")),
    }
}

/// Quotes the last argument of a command, and keeps it from being read as an option.
pub(super) fn last_argument(word: &str) -> String {
    let separator = if word.starts_with('-') { "-- " } else { "" };
    format!("{separator}{}", quote(word))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_stays_one_argument() {
        assert_eq!(last_argument("photos/a.jpg"), "photos/a.jpg");
        assert_eq!(last_argument("Ann's $HOME"), r"'Ann'\''s $HOME'");
        assert_eq!(last_argument("--all"), "-- --all");
        assert_eq!(last_argument(""), "''");
    }
}
