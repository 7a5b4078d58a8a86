//! List entries that identify a file by name. Unlike an ID, a name can contain the characters that start a note.

use super::{
    columns::{self, ColumnLayout, SEPARATORS},
    line::{self, InvalidLine, Item},
};
use crate::{RemovalTarget, VaultUrl, content_ref, written};

/// Converts `VAULT/NAME` to a named URL, and returns `None` for other text.
pub(super) type NameParser = fn(&str) -> Option<String>;

/// Maximum number of characters after a URL that are sent to the control plane.
const MAX_REST: usize = 500;

/// Attaches the text that follows `url` on its line, so that the control plane can check whether it completes a file name.
pub(super) fn keep_rest_of_line(
    url: &mut VaultUrl,
    line: &str,
    layout: Option<&ColumnLayout>,
    accepts_names: bool,
) {
    let text = url.expose();
    let is_complete = text.contains('?')
        || text.ends_with('/')
        || content_ref::parse_ref(text).is_ok()
        || line.contains(&format!("{text}#"));
    if is_complete {
        return;
    }
    let rest = VaultUrl::redact(text_after_url(trim(line), layout).unwrap_or_default());
    // A `#` inside a word starts a fragment, which may contain a key.
    let mut before_hashes = rest.match_indices('#').map(|(at, _)| rest.split_at(at).0);
    let rest = before_hashes.find(|text| !text.ends_with(' ')).unwrap_or(&*rest);
    let unquoted = rest.chars().take_while(|c| *c != '"' && !c.is_control());
    let rest: String = unquoted.take(MAX_REST).collect();
    // Even an empty rest shows that no `#` was cut off, so that `my.vault/a` can be looked up as `VAULT/NAME`.
    let may_be_name = accepts_names && !text.starts_with('/') && !text.contains("://");
    if may_be_name || content_ref::split_words(&rest).next().is_some() {
        *url = VaultUrl::new(text.to_owned(), Some(&rest));
    }
}

/// Reads a line as `VAULT/NAME`. Returns `None` if it does not have that form.
pub(super) fn parse(
    line: &str,
    layout: Option<&ColumnLayout>,
    to_url: NameParser,
) -> Option<Result<Item, InvalidLine>> {
    let line = trim(line);
    let (name, note) = match layout {
        Some(layout) => layout.split_row(line).ok()?,
        None => split_note(line)?,
    };
    let (vault, _) = name.split_once('/')?;
    // A damaged URL or ID keeps its own error.
    if vault.contains(|c| ".:,;|!<'".contains(c)) || RemovalTarget::within(vault).next().is_some() {
        return None;
    }
    let url = to_url(&name)?;
    if layout.is_some_and(|layout| layout.may_split_id(line)) {
        return Some(Err(InvalidLine::AmbiguousName));
    }
    if layout.is_none() && note.contains('/') && is_file_name(&note) {
        return Some(Err(InvalidLine::IdInReason));
    }
    Some(line::item(&url, &note, false))
}

/// Returns whether a line that reads as `VAULT/NAME` may be a title above a header, such as `Report 2026/10`.
pub(super) fn may_be_title(line: &str) -> bool {
    let line = trim(line);
    let is_prose_or_date = line.contains(' ') || line.starts_with(|c: char| c.is_ascii_digit());
    is_prose_or_date
        && !content_ref::split_words(line).any(|word| word.contains('/') && is_file_name(word))
}

/// Returns the text after a line's URL, unless quotes or the columns of a table delimit the URL.
fn text_after_url<'a>(line: &'a str, layout: Option<&ColumnLayout>) -> Option<&'a str> {
    if let Some(layout) = layout {
        let (url, _) = layout.split_row(line).ok()?;
        let (_, rest) = line.split_once(url.as_str())?;
        return layout.may_split_id(line).then_some(rest);
    }
    let (_, rest) = columns::split_first_cell(line).ok()?;
    (!line.starts_with(['"', '<'])).then_some(rest)
}

/// Splits a line into a name and a note. Without quotes or a tab, the whole line is the name.
fn split_note(line: &str) -> Option<(String, String)> {
    let (name, note) = if line.starts_with('"') {
        columns::split_first_cell(line).ok()?
    } else {
        let (name, note) = line.split_once('\t').unwrap_or((line, ""));
        (name.trim_end().to_owned(), note)
    };
    let note = without_comment(note).trim().trim_matches(SEPARATORS);
    Some((name, written::trim_pasted_text(note).to_owned()))
}

fn without_comment(text: &str) -> &str {
    text.split_once(" # ").map_or(text, |(before, _)| before)
}

fn is_file_name(text: &str) -> bool {
    let (_, extension) = text.rsplit_once('.').unwrap_or_default();
    extension.starts_with(char::is_alphabetic) && extension.chars().all(char::is_alphanumeric)
}

fn trim(line: &str) -> &str {
    line.trim_matches(|c: char| c.is_whitespace() || written::is_invisible(c))
}

#[cfg(test)]
mod tests {
    use crate::{Denylist, DenylistReader, InvalidLine, ListedUrl, VaultUrl};

    fn read(text: &str) -> (Denylist, Vec<ListedUrl>) {
        let mut reader = DenylistReader::with_names(|name| Some(format!("/cdn/n/{name}")));
        reader.push(text.as_bytes()).unwrap();
        reader.end_with_urls().unwrap()
    }

    #[test]
    fn names_and_urls_are_read_whole_with_their_notes() {
        for (text, name, note) in [
            ("v/a.txt", "v/a.txt", ""),
            ("\u{feff}my vault/press, photo.txt \r\n", "my vault/press, photo.txt", ""),
            ("v/Node.js guide.pdf", "v/Node.js guide.pdf", ""),
            ("v/annual report", "v/annual report", ""),
            ("v/a.txt copy", "v/a.txt copy", ""),
            ("/cdn/n/v/login see proof.png", "v/login", "see proof.png"),
            ("v/a b\tspam", "v/a b", "spam"),
            ("\"v/a.txt copy\", \"spam\"", "v/a.txt copy", "spam"),
            ("Report 2026/10;\n\nFile;Note\nv/a, b;spam", "v/a, b", "spam"),
            ("1/10/2026\nname\nv/a", "v/a", ""),
            ("description: >\n  spam and/or abuse at example.com\n---\nv/a", "v/a", ""),
            ("/cdn/n/v/a.txt court order", "v/a.txt", "court order"),
            ("/cdn/n/v/a # like b.txt", "v/a", ""),
            ("/cdn/n/v/a\tb.txt", "v/a", "b.txt"),
            ("\"/cdn/n/v/a b\" c.txt", "v/a b", "c.txt"),
            ("url,note\n/cdn/n/v/a b,c.txt", "v/a b", "c.txt"),
        ] {
            let (list, urls) = read(text);
            assert_eq!(list.damaged_lines, [], "{text}");
            let urls = Vec::from_iter(urls.iter().map(|it| (it.url.expose(), &*it.reason)));
            assert_eq!(urls, [(format!("/cdn/n/{name}").as_str(), note)], "{text}");
        }
    }

    #[test]
    fn text_that_may_complete_a_url_reaches_the_control_plane() {
        for (text, rest) in [
            ("https://a.example/annual report", Some(" report")),
            ("a.example/press,photo.txt", Some(",photo.txt")),
            ("/cdn/n/v/track #1.mp3", Some(" #1.mp3")),
            ("url\n/cdn/n/v/press;photo.txt", Some(";photo.txt")),
            ("url,note\n/cdn/n/v/press, photo.txt,spam", Some(", photo.txt,spam")),
            ("/cdn/n/v/a b#key=secret", Some(" b")),
            ("my.vault/a", Some("")),
            ("my.vault/a#key=secret", None),
            ("url,note\n/cdn/n/v/a,spam", None),
            ("\"/cdn/n/v/a\" spam", None),
            ("/cdn/n/v/a\tspam", None),
        ] {
            let sent = read(text).1[0].url.expose_with_rest();
            assert_eq!(VaultUrl::rest_of_line(&sent), rest, "{text}");
            // An import is sent as a list, which the control plane reads again.
            let mut reader = DenylistReader::with_hosts();
            reader.push(format!("\"{sent}\",\"note\"").as_bytes()).unwrap();
            let (_, urls) = reader.end_with_urls().unwrap();
            assert_eq!(urls[0].url.expose_with_rest(), sent);
        }
    }

    #[test]
    fn a_name_that_a_separator_may_have_split_is_rejected() {
        let (list, urls) = read("name,note\nv/a.txt,copy,spam");
        assert!(urls.is_empty());
        assert_eq!(list.damaged_lines[0].problem, InvalidLine::AmbiguousName);
    }
}
