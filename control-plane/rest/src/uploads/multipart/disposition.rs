//! Parser for the field and file names in a part's `Content-Disposition` header.
//!
//! Browsers and curl encode `"` as `%22` and line breaks as `%0D%0A` (WHATWG HTML, "multipart form data"). Other
//! clients escape `"` and `\` with `\`, or add an RFC 8187 name, `filename*=UTF-8''…`, which takes precedence.

/// The field name and file name of a part.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct ContentDisposition {
    pub(super) name: Option<String>,
    pub(super) file_name: Option<String>,
}

impl ContentDisposition {
    /// Parses `form-data; name="file"; filename="a.txt"`.
    pub(super) fn from_header(text: &str) -> Self {
        let (mut disposition, mut extended) = (Self::default(), None);
        let mut rest = text.split_once(';').map_or("", |(_, rest)| rest);
        while let Some((name, after)) = rest.split_once('=') {
            let after = after.trim_start();
            let (value, remainder) = match after.strip_prefix('"') {
                Some(quoted) => parse_quoted_string(quoted),
                None => {
                    let (value, remainder) = after.split_once(';').unwrap_or((after, ""));
                    (value.trim().to_owned(), remainder)
                }
            };
            let name = name.trim_start_matches([' ', '\t', ';']).trim_end();
            if name.eq_ignore_ascii_case("name") {
                disposition.name = Some(decode_browser_escapes(&value));
            } else if name.eq_ignore_ascii_case("filename") {
                disposition.file_name = Some(decode_browser_escapes(&value));
            } else if name.eq_ignore_ascii_case("filename*") {
                extended = decode_rfc8187(&value);
            }
            rest = remainder;
        }
        Self { file_name: extended.or(disposition.file_name), ..disposition }
    }
}

/// Unescapes a string up to its closing quote. Returns it and the remaining input.
fn parse_quoted_string(text: &str) -> (String, &str) {
    let (mut value, mut characters) = (String::new(), text.chars());
    while let Some(character) = characters.next() {
        let mut after = characters.clone();
        match (character, after.next()) {
            ('"', _) => return (value, characters.as_str()),
            // Any other backslash is literal, as in Windows paths.
            ('\\', Some(escaped @ ('"' | '\\'))) => {
                value.push(escaped);
                characters = after;
            }
            _ => value.push(character),
        }
    }
    (value, "")
}

/// Decodes the percent escapes that browsers use in names.
fn decode_browser_escapes(value: &str) -> String {
    let pairs = [("%22", "\""), ("%0D", "\r"), ("%0d", "\r"), ("%0A", "\n"), ("%0a", "\n")];
    pairs
        .into_iter()
        .fold(value.to_owned(), |value, (escape, decoded)| value.replace(escape, decoded))
}

/// Decodes an RFC 8187 value. Only UTF-8 is supported.
fn decode_rfc8187(value: &str) -> Option<String> {
    let (charset, rest) = value.split_once('\'')?;
    let (_language, text) = rest.split_once('\'')?;
    if !charset.eq_ignore_ascii_case("utf-8") {
        return None;
    }
    let (mut bytes, mut rest) = (Vec::new(), text.as_bytes());
    while let Some((first, after)) = rest.split_first() {
        rest = after;
        if *first != b'%' {
            bytes.push(*first);
            continue;
        }
        let digits = std::str::from_utf8(rest.get(..2)?).ok()?;
        bytes.push(u8::from_str_radix(digits, 16).ok()?);
        rest = &rest[2..];
    }
    String::from_utf8(bytes).ok()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn file_name(text: &str) -> String {
        let said = ContentDisposition::from_header(&format!("form-data; name=\"file\"; {text}"));
        assert_eq!(said.name.as_deref(), Some("file"));
        said.file_name.unwrap_or_default()
    }

    #[test]
    fn a_name_is_read_however_it_is_written() {
        assert_eq!(file_name("filename=\"Größe; 日本.txt\""), "Größe; 日本.txt");
        assert_eq!(file_name("filename=\"say %22hi%22%0D%0A.txt\""), "say \"hi\"\r\n.txt");
        assert_eq!(file_name(r#"filename="say \"hi\" \\ C:\a.txt""#), r#"say "hi" \ C:\a.txt"#);
        assert_eq!(file_name("FileName = a.txt ; x=y"), "a.txt");
        let both = "filename=\"?.txt\"; filename*=UTF-8'en'%e2%82%ac%20rates.txt";
        assert_eq!(file_name(both), "€ rates.txt");
        assert_eq!(file_name("filename=\"a.txt\"; filename*=UTF-8''%e"), "a.txt");
        assert_eq!(file_name("filename=\"\""), "");
        assert_eq!(ContentDisposition::from_header("form-data"), ContentDisposition::default());
    }

    proptest! {
        #[test]
        fn any_name_is_read_as_browsers_and_others_write_it(name in "[^%\\\\\\p{C}]{0,40}") {
            let by_browsers = name.replace('"', "%22");
            prop_assert_eq!(file_name(&format!("filename=\"{by_browsers}\"")), name.clone());
            let by_others = name.replace('"', "\\\"");
            prop_assert_eq!(file_name(&format!("filename=\"{by_others}\"")), name);
        }

        #[test]
        fn disposition_parser_never_panics(
            text in "\\PC{0,60}", parameter in "filename\\*?=\\PC{0,30}",
        ) {
            let _said = (ContentDisposition::from_header(&text), ContentDisposition::from_header(&format!("a;{parameter}")));
        }
    }
}
