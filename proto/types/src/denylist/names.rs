//! List entries that identify a file by name. Unlike an ID, a name can contain the characters that start a note.

use super::{
    columns::{self, ColumnLayout, SEPARATORS},
    line::{self, InvalidLine, Item},
};
use crate::{RemovalTarget, VaultUrl, content_ref, written};

/// Converts `VAULT/NAME` to a named URL, and returns `None` for other text.
pub(super) type NameParser = fn(&str) -> Option<String>;

/// Extensions that mark a word as a file name. Any suffix would not do, because notes often mention domains.
const EXTENSIONS: &str = "7z aac apk avi avif bin bmp css csv deb dmg doc docx epub exe flac gif glb gz heic htm \
    html ico iso jpeg jpg js json log m3u8 m4a m4s map md mjs mkv mov mp3 mp4 ogg otf parquet pdf png ppt pptx psd \
    rar srt svg tar tgz tif tiff ts ttf txt vtt wasm wav webm webp woff woff2 xls xlsx xml yaml yml zip zst";

/// Whether the text after a URL is a note or the rest of the URL.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum UrlEnd {
    /// Nothing suggests that the URL continues.
    Clear,
    /// The text is probably a note, as in `/login phishing`.
    Doubtful,
    /// The text completes a file name, as in `/press photo.txt`.
    Truncated,
}

/// Classifies the end of `url`, which was read from `line`.
pub(super) fn url_end(url: &VaultUrl, line: &str, layout: Option<&ColumnLayout>) -> UrlEnd {
    let url = url.expose();
    if url.contains('?') || url.ends_with('/') || content_ref::parse_ref(url).is_ok() {
        return UrlEnd::Clear;
    }
    let rest = match layout {
        Some(layout) => layout.surplus_after_id(trim(line)),
        None => text_after_url(trim(line)).to_owned(),
    };
    let words = Vec::from_iter(content_ref::split_words(&rest));
    let names_file = words.iter().any(|word| is_file_name(word) && !word.contains("://"));
    match (is_file_name(url), names_file) {
        _ if words.is_empty() => UrlEnd::Clear,
        (true, false) => UrlEnd::Clear,
        (false, true) => UrlEnd::Truncated,
        _ => UrlEnd::Doubtful,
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
    let is_ambiguous = match layout {
        Some(layout) => !is_file_name(&name) && !layout.surplus_after_id(line).is_empty(),
        None => !line.starts_with('"') && continues_after_extension(&name),
    };
    if is_ambiguous {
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
    is_prose_or_date && !content_ref::split_words(line).any(is_file_name)
}

/// Returns the text that may belong to the URL at the start of a line. Quotes, a tab and a comment end a URL.
fn text_after_url(line: &str) -> &str {
    match columns::split_first_cell(line) {
        Ok((url, rest)) if !line.starts_with('"') && !url.ends_with(['>', '\'', '`']) => {
            without_comment(rest.split(['\t', '"']).next().unwrap_or_default())
        }
        _ => "",
    }
}

/// Splits a line into a name and a note. Without quotes or a tab, the whole line is the name.
fn split_note(line: &str) -> Option<(String, String)> {
    let (name, note) = if line.starts_with('"') {
        columns::split_first_cell(line).ok()?
    } else {
        let (name, note) = line.split_once('\t').unwrap_or((line, ""));
        // A comment or empty cells are removed only from a complete file name.
        let shortened = without_comment(name).trim_end().trim_end_matches(SEPARATORS);
        let name = if is_file_name(shortened) { shortened } else { name.trim_end() };
        (name.to_owned(), note)
    };
    let note = without_comment(note).trim().trim_matches(SEPARATORS);
    Some((name, written::trim_pasted_text(note).to_owned()))
}

/// Returns whether words follow a file extension, as a note or a second name would.
fn continues_after_extension(name: &str) -> bool {
    let words = Vec::from_iter(content_ref::split_words(name));
    let Some((last, earlier)) = words.split_last() else { return false };
    earlier.iter().any(|word| is_file_name(word)) && (last.contains('/') || !is_file_name(last))
}

fn without_comment(text: &str) -> &str {
    text.split_once(" # ").map_or(text, |(before, _)| before)
}

fn is_file_name(text: &str) -> bool {
    let path = text.split('?').next().unwrap_or_default();
    let Some((_, extension)) = written::trim_pasted_text(path).rsplit_once('.') else {
        return false;
    };
    EXTENSIONS.split(' ').any(|known| known.eq_ignore_ascii_case(extension))
}

fn trim(line: &str) -> &str {
    line.trim_matches(|c: char| c.is_whitespace() || written::is_invisible(c))
}

#[cfg(test)]
mod tests {
    use crate::{BlobId, DenylistReader, InvalidLine, ParsedList};

    fn read(text: &str) -> ParsedList {
        let mut reader = DenylistReader::with_names(|name| Some(format!("/cdn/n/{name}")));
        reader.push(text.as_bytes()).unwrap();
        reader.finish().unwrap()
    }

    #[test]
    fn names_and_urls_are_read_whole_with_their_notes() {
        for (text, name, note) in [
            ("v/a.txt", "v/a.txt", ""),
            ("\u{feff}my vault/press, photo.txt \r\n", "my vault/press, photo.txt", ""),
            ("v/Node.js guide.pdf", "v/Node.js guide.pdf", ""),
            ("v/annual report", "v/annual report", ""),
            ("v/a.txt,, # stale", "v/a.txt", ""),
            ("v/a b\tspam", "v/a b", "spam"),
            ("\"v/a.txt copy\", \"spam\"", "v/a.txt copy", "spam"),
            ("Report 2026/10;\n\nFile;Note\nv/a, b;spam", "v/a, b", "spam"),
            ("1/10/2026\nname\nv/a", "v/a", ""),
            ("description: >\n  spam and/or abuse\n---\nv/a", "v/a", ""),
            ("/cdn/n/v/a.txt court order", "v/a.txt", "court order"),
            ("/cdn/n/v/a # like b.txt", "v/a", ""),
            ("/cdn/n/v/a\tb.txt", "v/a", "b.txt"),
            ("\"/cdn/n/v/a b\" c.txt", "v/a b", "c.txt"),
            ("url,note\n/cdn/n/v/a b,c.txt", "v/a b", "c.txt"),
        ] {
            let parsed = read(text);
            assert_eq!(parsed.list.damaged_lines, [], "{text}");
            assert!(parsed.doubtful_lines.is_empty(), "{text}");
            let urls = Vec::from_iter(parsed.urls.iter().map(|it| (it.url.expose(), &*it.reason)));
            assert_eq!(urls, [(format!("/cdn/n/{name}").as_str(), note)], "{text}");
        }
    }

    #[test]
    fn a_line_that_would_truncate_a_name_is_rejected() {
        for text in [
            "https://a.example/cdn/n/v/press photo.txt",
            "https://a.example/press kit/photo.JPG?v=1 spam",
            "a.example/press,photo.txt",
            "/cdn/n/v/track #1.mp3",
            "url\n/cdn/n/v/press;photo.txt",
            "url,note\n/cdn/n/v/press, photo.txt,spam",
            "url,note\n/cdn/n/v/press,photo.txt,",
            "name,note\nv/press,photo,spam",
            "v/a.txt spam",
            "v/a.txt v/b.txt",
        ] {
            let parsed = read(text);
            assert!(parsed.urls.is_empty(), "{text}");
            assert_eq!(parsed.list.damaged_lines[0].problem, InvalidLine::AmbiguousName, "{text}");
        }
    }

    #[test]
    fn notes_are_kept_and_doubtful_ones_are_flagged() {
        let id = BlobId::from_bytes([1; 32]);
        let lines = [
            format!("{id} v/photo.txt"),
            format!("https://a.example/cdn/{id} photo.txt"),
            "https://a.example/login imitates bank.com, case 2026/117".to_owned(),
            "https://a.example/a.html copy of b.html".to_owned(),
        ];
        let parsed = read(&lines.join("\n"));
        assert_eq!((parsed.list.damaged, parsed.list.denies(), parsed.urls.len()), (0, 1, 3));
        assert_eq!(parsed.doubtful_lines, [3, 4]);
    }
}
