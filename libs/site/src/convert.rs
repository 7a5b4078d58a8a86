//! Converts the configuration files of other hosts to the syntax of `_redirects` and `_headers`.

mod budget;
mod exceptions;
mod fields;
mod login;
mod netlify;
mod site_builder;
#[cfg(test)]
mod tests;
mod text;
mod vercel;
mod vercel_pattern;

use std::{borrow::Cow, collections::BTreeSet, path::PathBuf};

use serde_json::Value;
use wcdn_types::written;

use self::{
    budget::Budget,
    text::{plain, string, to_word},
};
use crate::{
    HEADERS, Problem, REDIRECTS, Reason, Severity,
    ignored::excerpt,
    ignored_rules, normalize_blanks,
    unsupported::{ErrorRule, describe_effect},
    words::parse_status,
};

/// Maximum size of a configuration file in bytes.
pub const MAX_CONFIG_BYTES: usize = 1 << 20;

/// The result for one file.
#[derive(Debug, Default)]
pub struct Conversion {
    /// The rules in order, with an error rule in place of each unsupported routing rule.
    pub rules: Vec<ConvertedRule>,
    /// The entries that were not converted, or not exactly.
    pub problems: Vec<Problem>,
    /// Gitignore patterns of the files that the host did not publish.
    pub private: Vec<String>,
    /// Path patterns of the files that the host did not serve, although no converted rule hides them.
    pub guarded: Vec<String>,
    /// Whether an invalid or misspelled part looks like a login redirect.
    pub may_require_login: bool,
    /// Folders whose scripts the host ran as functions.
    pub function_folders: Vec<String>,
    /// The folder that the host published, relative to the file.
    pub output_folder: Option<PathBuf>,
    /// The file and the entry that is being converted, for messages.
    file: String,
    entry: String,
    budget: Budget,
}

/// A rule that edges accept.
#[derive(Debug)]
pub struct ConvertedRule {
    /// The entry that it comes from, as in [`Problem::place`].
    pub place: String,
    /// [`REDIRECTS`] or [`HEADERS`].
    pub rule_file: &'static str,
    /// One line of `_redirects`, or a path line and one header for `_headers`.
    pub text: String,
}

/// Why an entry cannot be converted, and the error rules that take its place.
struct Skipped {
    reason: String,
    errors: Vec<ErrorRule>,
}

impl From<String> for Skipped {
    fn from(reason: String) -> Self {
        Self { reason, errors: Vec::new() }
    }
}

impl From<&str> for Skipped {
    fn from(reason: &str) -> Self {
        reason.to_owned().into()
    }
}

impl Conversion {
    /// Converts the configuration file called `name`. Its name decides the format, or else its content.
    ///
    /// `files` has the paths of the deploy. They affect only the rules and warnings of `ws-resources.json`, so a caller that needs
    /// only exclusions or access rules can pass none.
    pub fn new(name: &str, content: &[u8], files: &BTreeSet<&str>) -> Self {
        let mut conversion = Self { file: name.to_owned(), ..Self::default() };
        let error = if content.len() > MAX_CONFIG_BYTES {
            format!("the file is larger than {MAX_CONFIG_BYTES} bytes; remove some of its rules")
        } else {
            let text: Cow<'_, str> =
                written::text(content).unwrap_or_else(|_| String::from_utf8_lossy(content));
            conversion.convert(name, &text, files);
            if !conversion.budget.is_exhausted() {
                return conversion;
            }
            "the file expands to too many rules; use fewer entries or simpler patterns".to_owned()
        };
        let place = name.to_owned();
        let problem = Problem { severity: Severity::Invalid, place, message: error };
        Self { rules: Vec::new(), problems: vec![problem], ..conversion }
    }

    /// The parsers of both formats limit the depth of nesting.
    fn convert(&mut self, name: &str, text: &str, files: &BTreeSet<&str>) {
        let lines: Vec<_> =
            text.lines().flat_map(|line| line.split('\r')).map(normalize_blanks).collect();
        let text = lines.join("\n");
        let is_json = text.trim_start().starts_with('{') || name.ends_with(".json");
        let parsed = match is_json {
            true => serde_json::from_str::<Value>(&text).map_err(|error| error.to_string()),
            // The error's own text would quote the line, which may have a password.
            false => toml::from_str::<Value>(&text).map_err(|error| {
                let before =
                    error.span().and_then(|span| text.get(..span.start)).unwrap_or_default();
                format!("{} at line {}", error.message(), before.split('\n').count())
            }),
        };
        match parsed {
            Ok(config) if !config.is_object() => {
                self.skip(&config.to_string(), "the file must be one JSON object".into());
            }
            Ok(config) if !is_json => netlify::convert(&config, self),
            Ok(config)
                if name.ends_with("ws-resources.json")
                    || !name.ends_with("vercel.json") && site_builder::is_format(&config) =>
            {
                site_builder::convert(&config, files, self);
            }
            Ok(config) => vercel::convert(&config, self),
            Err(error) => {
                self.may_require_login = login::has_condition(&text) && login::is_mentioned(&text);
                let active = lines.iter().filter(|line| !line.trim_start().starts_with('#'));
                self.skip(
                    &active.cloned().collect::<Vec<_>>().join(" "),
                    format!("the file is invalid: {error}").into(),
                );
            }
        }
    }

    fn place(&self) -> String {
        match self.entry.as_str() {
            "" => self.file.clone(),
            entry => format!("{}: {entry}", self.file),
        }
    }

    /// Converts each entry of a list or a map. `convert` gets its key, which is empty in a list, and its value.
    fn for_each<'c>(
        &mut self,
        config: &'c Value,
        section: &str,
        mut convert: impl FnMut(&mut Self, &'c str, &'c Value) -> Result<(), Skipped>,
    ) {
        let entries: Vec<(&str, &Value)> = match &config[section] {
            Value::Object(map) => map.iter().map(|(key, entry)| (key.as_str(), entry)).collect(),
            other => text::list(other).iter().map(|entry| ("", entry)).collect(),
        };
        for (index, (key, entry)) in entries.into_iter().enumerate() {
            if self.budget.is_exhausted() {
                break;
            }
            self.entry = match (key, string(entry, &["from", "for", "source", "src"])) {
                ("", Ok(source)) => format!("{section}[{index}] ({})", excerpt(&to_word(source))),
                ("", Err(_)) => format!("{section}[{index}]"),
                (key, _) => format!("{section}[{:?}]", excerpt(key)),
            };
            if let Err(skipped) = convert(self, key, entry) {
                self.skip(&format!("{key}={entry}"), skipped);
            }
        }
        self.entry.clear();
    }

    fn report(&mut self, severity: Severity, message: String) {
        let place = self.place();
        if self.budget.spend(place.len() + message.len()) {
            self.problems.push(Problem { severity, place, message });
        }
    }

    fn warn(&mut self, message: &str) {
        self.report(Severity::Warning, message.to_owned());
    }

    fn refuse(&mut self, restriction: &'static str) {
        self.report(Severity::RestrictsAccess, Reason::AccessRule(restriction).to_string());
    }

    /// Reports an entry whose effect is lost, and adds its error rules.
    fn unsupported(&mut self, Skipped { reason, errors }: Skipped) {
        let effect = describe_effect(&errors);
        self.report(Severity::Unsupported, format!("not converted: {reason}; {effect}"));
        for error in errors {
            self.push(REDIRECTS, error.text());
        }
    }

    /// Reports TOML or JSON whose effect is lost.
    fn skip(&mut self, text: &str, skipped: Skipped) {
        self.unsupported(skipped);
        self.refuse_restrictions(text);
    }

    /// Reports TOML or JSON that had no effect on the previous host either.
    fn ignore(&mut self, text: &str, reason: &str) {
        self.warn(&format!("not converted: {reason}"));
        self.refuse_restrictions(text);
    }

    /// Stops the deploy if a key in text that is not converted restricts access.
    fn refuse_restrictions(&mut self, text: &str) {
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
        if self.budget.is_exhausted() {
            return;
        }
        self.add(REDIRECTS, words.into_iter().map(to_word).collect::<Vec<_>>().join(" "));
    }

    fn header(&mut self, path: &str, name: &str, value: &Value) {
        if self.budget.is_exhausted() {
            return;
        }
        let value =
            normalize_blanks(&plain(value)).split_whitespace().collect::<Vec<_>>().join(" ");
        // A name that would be read as a comment, a path or a removal becomes an invalid one.
        let name = normalize_blanks(name).replace(['#', '/', '!', ':'], "?");
        self.add(HEADERS, format!("{}\n  {}: {value}", to_word(path), name.trim()));
    }

    /// Adds the headers in a map of names and values.
    fn headers(&mut self, path: &str, values: &Value) -> Result<(), Skipped> {
        for (name, value) in values.as_object().ok_or("it has no map of headers")? {
            self.header(path, name, value);
        }
        Ok(())
    }

    /// Adds a rule if edges accept it, and reports it otherwise.
    fn add(&mut self, rule_file: &'static str, text: String) {
        if !self.budget.spend(text.len()) {
            return;
        }
        let reasons = ignored_rules(rule_file, text.as_bytes()).into_iter().map(|it| it.reason);
        let Some(reason) = reasons.min_by_key(|it| it.severity() != Severity::RestrictsAccess)
        else {
            return self.push(rule_file, text);
        };
        let severity = match &reason {
            Reason::FileTooLarge { .. } => Severity::Invalid,
            // The entry is incomplete, so it had no effect on the previous host either.
            Reason::NoTarget | Reason::NoValue(_) => Severity::Warning,
            Reason::Target(word) if parse_status(word).is_some() => Severity::Warning,
            // The line is ours, so the entry may well be valid on the previous host.
            _ if reason.severity() == Severity::Invalid => Severity::Unsupported,
            _ => reason.severity(),
        };
        if severity != Severity::Unsupported {
            return self.report(severity, format!("not converted: {reason}"));
        }
        let error = (rule_file == REDIRECTS).then(|| ErrorRule::for_line(&text, &reason));
        self.unsupported(Skipped { reason: reason.to_string(), errors: Vec::from_iter(error) });
    }

    fn push(&mut self, rule_file: &'static str, text: String) {
        let place = self.place();
        if self.budget.spend(place.len() + text.len()) {
            self.rules.push(ConvertedRule { place, rule_file, text });
        }
    }
}
