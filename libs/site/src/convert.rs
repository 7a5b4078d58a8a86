//! Converts the configuration files of other hosts to the syntax of `_redirects` and `_headers`.

mod fields;
mod login;
mod netlify;
mod site_builder;
mod vercel;
mod vercel_pattern;

use std::path::PathBuf;

use serde_json::Value;
use wcdn_site::{HEADERS, REDIRECTS, Reason, Severity, normalize_blanks};

/// The result for one file.
#[derive(Debug, Default)]
pub(super) struct Conversion {
    pub(super) rules: Vec<ConvertedRule>,
    /// The entries that were not converted, or not exactly.
    pub(super) problems: Vec<(Severity, String)>,
    /// Gitignore patterns of the files that the host did not publish.
    pub(super) private: Vec<String>,
    /// Path patterns of the files that the host did not serve, although no converted rule hides them.
    pub(super) guarded: Vec<String>,
    /// Whether an invalid or misspelled part looks like a login redirect.
    pub(super) may_require_login: bool,
    /// Folders whose scripts the host ran as functions.
    pub(super) function_folders: Vec<String>,
    /// The folder that the host published, relative to the file.
    pub(super) output_folder: Option<PathBuf>,
    /// The file and the entry that is being converted, for messages.
    file: String,
    entry: String,
}

/// One line of `_redirects`, or a path line and one header for `_headers`. It is not validated.
#[derive(Debug)]
pub(super) struct ConvertedRule {
    pub(super) place: String,
    pub(super) rule_file: &'static str,
    pub(super) text: String,
}

impl Conversion {
    /// Converts the text of `file`. Its name decides the format, or else its content.
    pub(super) fn new(file: &str, text: &str) -> Self {
        let mut conversion = Self { file: file.to_owned(), ..Self::default() };
        let lines: Vec<_> =
            text.lines().flat_map(|line| line.split('\r')).map(normalize_blanks).collect();
        let is_json = lines.concat().trim_start().starts_with('{') || file.ends_with(".json");
        let parse = |text: &str| match is_json {
            true => serde_json::from_str::<Value>(text).map_err(|error| error.to_string()),
            // The error's own text would quote the line, which may have a password.
            false => toml::from_str(text).map_err(|error| {
                let before =
                    error.span().and_then(|span| text.get(..span.start)).unwrap_or_default();
                format!("{} at line {}", error.message(), before.split('\n').count())
            }),
        };
        match parse(&lines.join("\n")) {
            Ok(config) if !config.is_object() => {
                conversion.skip_text(&config.to_string(), "the file must be one JSON object");
            }
            Ok(config) if !is_json => netlify::convert(&config, &mut conversion),
            Ok(config)
                if file.ends_with("ws-resources.json")
                    || !file.ends_with("vercel.json") && site_builder::is_format(&config) =>
            {
                site_builder::convert(&config, &mut conversion);
            }
            Ok(config) => vercel::convert(&config, &mut conversion),
            Err(error) => {
                conversion.may_require_login =
                    login::has_condition(text) && login::is_mentioned(text);
                let active = lines.iter().filter(|line| !line.trim_start().starts_with('#'));
                conversion.skip_text(
                    &active.cloned().collect::<Vec<_>>().join(" "),
                    &format!("the file is invalid: {error}"),
                );
            }
        }
        conversion
    }

    fn place(&self) -> String {
        format!("{} {}", self.file, self.entry).trim_end().to_owned()
    }

    /// Converts each entry of a list or a map. `convert` gets its key and its value, and returns the reason if it skips the entry.
    fn for_each(
        &mut self,
        config: &Value,
        section: &str,
        mut convert: impl FnMut(&mut Self, &str, &Value) -> Result<(), String>,
    ) {
        let entries: Vec<(String, &Value)> = match &config[section] {
            Value::Null => Vec::new(),
            Value::Array(list) => {
                (1..).zip(list).map(|(n, entry)| (format!("#{n}"), entry)).collect()
            }
            Value::Object(map) => map.iter().map(|(key, entry)| (key.clone(), entry)).collect(),
            other => vec![(String::new(), other)],
        };
        for (key, entry) in entries {
            let source =
                string(entry, &["from", "for", "source", "src"]).map(|it| format!(" ({it:.60})"));
            self.entry = format!("{section} {key}{}", source.unwrap_or_default());
            if let Err(reason) = convert(self, &key, entry) {
                self.skip_text(&format!("{key}={entry}"), &reason);
            }
        }
        self.entry.clear();
    }

    fn warn(&mut self, message: &str) {
        self.problems.push((Severity::Unsupported, format!("{}: {message}", self.place())));
    }

    fn refuse(&mut self, restriction: &'static str) {
        self.problems.push((
            Severity::RestrictsAccess,
            format!("{}: {}", self.place(), Reason::AccessRule(restriction)),
        ));
    }

    /// Reports TOML or JSON that is not converted. It stops the deploy if one of its keys restricts access.
    fn skip_text(&mut self, text: &str, reason: &str) {
        self.warn(&format!("not converted: {reason}"));
        let text = text.to_ascii_lowercase().replace(['"', '\''], "").replace([':', '='], " = ");
        let words: Vec<_> =
            text.split([' ', ',', '{', '}', '.']).filter(|word| !word.is_empty()).collect();
        let restriction = words.windows(3).find_map(|words| match words {
            ["basic-auth", "=", _] => Some("Basic-Auth in an entry that is not converted"),
            ["role", "=", _] => Some("the Role condition"),
            ["signed", "=", _] => Some("a signed proxy rule"),
            ["ignore", "=", list] if list.starts_with('[') => {
                Some("an ignore list in an invalid file")
            }
            ["status" | "statuscode", "=", "401" | "403" | "451"] | ["action", "=", "deny"] => {
                Some("a rule that denies requests")
            }
            _ => None,
        });
        if let Some(restriction) = restriction {
            self.refuse(restriction);
        }
    }

    /// Adds a line of `_redirects`.
    fn redirect<'a>(&mut self, words: impl IntoIterator<Item = &'a str>) {
        let text = words.into_iter().map(to_word).collect::<Vec<_>>().join(" ");
        self.rules.push(ConvertedRule { place: self.place(), rule_file: REDIRECTS, text });
    }

    fn header(&mut self, path: &str, name: &str, value: &Value) {
        let value =
            normalize_blanks(&plain(value)).split_whitespace().collect::<Vec<_>>().join(" ");
        // A name that would be read as a comment, a path or a removal becomes an invalid one.
        let name = normalize_blanks(name).replace(['#', '/', '!', ':'], "?");
        let text = format!("{}\n  {}: {value}", to_word(path), name.trim());
        self.rules.push(ConvertedRule { place: self.place(), rule_file: HEADERS, text });
    }

    /// Adds the headers in a map of names and values.
    fn headers(&mut self, path: &str, values: &Value) -> Result<(), String> {
        for (name, value) in values.as_object().ok_or("it has no map of headers")? {
            self.header(path, name, value);
        }
        Ok(())
    }
}

/// Returns the first of these fields that is a string.
fn string<'a>(entry: &'a Value, names: &[&str]) -> Result<&'a str, String> {
    names
        .iter()
        .find_map(|name| entry[name].as_str())
        .ok_or_else(|| format!("it has no string {:?}", names[0]))
}

/// Returns the items of a list. A value without brackets is one item, so that a condition or an exclusion is never lost.
fn list(value: &Value) -> &[Value] {
    match value {
        Value::Null => &[],
        Value::Array(items) => items,
        item => std::slice::from_ref(item),
    }
}

/// Formats a value without quotes, and a list with commas.
fn plain(value: &Value) -> String {
    match value {
        Value::Null => String::new(),
        Value::String(text) => text.clone(),
        Value::Array(items) => items.iter().map(plain).collect::<Vec<_>>().join(", "),
        other => other.to_string(),
    }
}

/// Encodes text so that it is one word of a rule, and not a comment.
fn to_word(text: &str) -> String {
    let word = normalize_blanks(text).trim().replace(' ', "%20");
    word.strip_prefix('#').map(|rest| format!("%23{rest}")).unwrap_or(word)
}

/// Adds the leading slash that other hosts do not require.
fn rooted(path: &str) -> String {
    let path = path.trim_matches(wcdn_site::is_blank).trim_start_matches("./");
    let has_scheme = path.split(['/', '?']).next().is_some_and(|start| start.find(':') > Some(0));
    if path.starts_with('/') || has_scheme { path.to_owned() } else { format!("/{path}") }
}

#[cfg(test)]
mod tests;
