//! Configuration: a TOML file, and variables over it.

mod problems;
mod serde_text;

use std::{
    io,
    path::{Path, PathBuf},
};

use serde::de::DeserializeOwned;
use toml::{Table, Value};
use wcdn_types::written;

pub use problems::Problems;

/// Why configuration cannot be read.
#[derive(Debug, thiserror::Error)]
pub enum ConfigError {
    /// The file is not there or not readable.
    #[error("cannot read the configuration file {}", path.display())]
    Read {
        /// The file.
        path: PathBuf,
        /// What the system said.
        #[source]
        cause: io::Error,
    },
    /// The file is no TOML, or has keys or values that are unknown.
    #[error("{}: {problem}", path.display())]
    File {
        /// The file.
        path: PathBuf,
        /// Line, key, what is wrong and what would be right.
        problem: String,
    },
    /// Variables name no key, or their values do not fit.
    #[error("{problem}")]
    Variables {
        /// Each variable, what is wrong with it and what would be right.
        problem: String,
    },
    /// There is no file, and something is needed that has no default.
    #[error(
        "a required setting is missing and no configuration file was given with --config: {problem}"
    )]
    Missing {
        /// The key.
        problem: String,
    },
}

/// What variables that configure begin with; two underscores stand between the levels of a key,
/// so that `cache.memory` is `WCDN_CACHE__MEMORY`.
const PREFIX: &str = "WCDN_";

/// A variable that configures.
struct Variable {
    name: String,
    /// `cache__memory`
    key: String,
    value: Value,
}

/// Reads the file, if there is one, and lays the variables over it. Variables without a double
/// underscore are left to others.
///
/// A value is read as TOML if it is TOML, else as text: `30`, `true`, `["a"]` and `30s` all need no
/// quotes; text that looks like a number does.
///
/// # Errors
/// [`ConfigError`] names file, line and key, or the variables.
pub fn load<T: DeserializeOwned>(
    path: Option<&Path>,
    variables: impl IntoIterator<Item = (String, String)>,
) -> Result<T, ConfigError> {
    let file = match path {
        Some(path) => read::<T>(path)?,
        None => Table::new(),
    };
    let all: Vec<(String, String)> = variables.into_iter().collect();
    if let Some(problem) = misspelt::<T>(&file, &all) {
        return Err(ConfigError::Variables { problem });
    }
    let variables = ours(all);
    fitted(&file, &variables).map_err(|problem| {
        if variables.is_empty() {
            return ConfigError::Missing { problem };
        }
        let problem = blame::<T>(&file, &variables, &problem);
        ConfigError::Variables { problem }
    })
}

/// The process's variables for [`load`]; unlike [`std::env::vars`], it does not panic at one that
/// is not UTF-8.
pub fn variables() -> impl Iterator<Item = (String, String)> {
    std::env::vars_os().filter_map(|(name, value)| {
        let name = name.into_string().ok()?;
        Some((name, value.to_string_lossy().into_owned()))
    })
}

/// Where values came from, for whoever must correct one.
pub(crate) fn sources(
    path: Option<&Path>,
    variables: impl IntoIterator<Item = (String, String)>,
) -> String {
    let file = path.map(|path| path.display().to_string());
    let names = ours(variables).into_iter().map(|variable| variable.name);
    let all: Vec<String> = file.into_iter().chain(names).collect();
    if all.is_empty() { "defaults".to_owned() } else { all.join(", ") }
}

/// Those that configure, in an order that does not depend on the system's.
fn ours(variables: impl IntoIterator<Item = (String, String)>) -> Vec<Variable> {
    let variable = |(name, value): (String, String)| {
        let key = name.strip_prefix(PREFIX).filter(|key| key.contains("__"))?;
        Some(Variable { key: key.to_lowercase(), value: parsed(value), name })
    };
    let mut ours: Vec<Variable> = variables.into_iter().filter_map(variable).collect();
    ours.sort_by(|a, b| a.name.cmp(&b.name));
    ours
}

/// Underscores of a variable's name that are tried: no key has more.
const MAX_UNDERSCORES: usize = 6;

/// A variable that names a key, but for the second underscore between its levels: nobody else would read it, and it
/// would change nothing.
fn misspelt<T: DeserializeOwned>(file: &Table, variables: &[(String, String)]) -> Option<String> {
    let missing = fitted::<T>(file, []).err();
    variables.iter().find_map(|(name, value)| {
        let key = name.strip_prefix(PREFIX).filter(|key| !key.contains("__"))?.to_lowercase();
        let words: Vec<&str> = key.split('_').collect();
        let gaps = words.len().saturating_sub(1);
        if gaps > MAX_UNDERSCORES || words.iter().any(|word| word.is_empty()) {
            return None;
        }
        (1..1_usize << gaps).find_map(|levels| {
            let mut key = words[0].to_owned();
            for (gap, word) in words.iter().skip(1).enumerate() {
                key.push_str(if levels >> gap & 1 == 1 { "__" } else { "_" });
                key.push_str(word);
            }
            let right = format!("{PREFIX}{}", key.to_uppercase());
            let variable = Variable { name: right.clone(), key, value: parsed(value.clone()) };
            let has_place = overlay(&mut file.clone(), &variable.key, &variable.value).is_some();
            let is_key = match fitted::<T>(file, [&variable]) {
                Ok(_) => true,
                Err(told) => {
                    has_place && Some(&told) != missing.as_ref() && !serde_text::is_unknown_key(&told)
                }
            };
            is_key.then(|| {
                format!("{name} is not a valid configuration variable; separate levels with two underscores: {right}")
            })
        })
    })
}

/// All that is wrong with a file, each with its line: what is told is blanked out, and the rest read once more.
fn all_problems<T: DeserializeOwned>(text: &str, first: toml::de::Error) -> String {
    /// More than anybody mends at once.
    const MOST: usize = 20;
    let (mut told, mut left, mut error) = (Vec::new(), text.to_owned(), first);
    let is_toml = text.parse::<Table>().is_ok();
    loop {
        told.push(serde_text::add_example_to_error(&without_secrets(error.to_string().trim_end())));
        let Some(span) = error.span().filter(|_| is_toml && told.len() < MOST) else { break };
        let begin = left.get(..span.start).and_then(|it| it.rfind('\n')).map_or(0, |at| at + 1);
        let rest = left.get(span.end..).and_then(|it| it.find('\n'));
        let end = rest.map_or(left.len(), |at| span.end + at);
        let lines = left.get(begin..end).unwrap_or_default();
        // Without its head, a section's keys would be those of the one before.
        if lines.trim_start().starts_with('[') {
            break;
        }
        let blank: String =
            lines.bytes().map(|byte| if byte == b'\n' { '\n' } else { ' ' }).collect();
        left.replace_range(begin..end, &blank);
        match toml::from_str::<T>(&left) {
            Err(next) if !serde_text::is_missing_field(next.message()) => error = next,
            _ => break,
        }
    }
    told.join("\n")
}

/// The same, without values that may be secret: what is wrong with a file ends in journals, which many read.
fn without_secrets(told: &str) -> String {
    const NAMES: [&str; 4] = ["pass", "secret", "token", "credential"];
    let is_secret = |name: &str| {
        let name = name.trim_end_matches([' ', '"', '\'']);
        let is_named = NAMES.iter().any(|it| name.contains(it)) || name.ends_with("key");
        is_named && !name.ends_with("_file")
    };
    let shown = |line: &str| {
        let (name, value) = line.split_once('=')?;
        let is_quoted = name.starts_with(|c: char| c.is_ascii_digit()) && name.contains(" | ");
        // A value may be a table, with names of its own.
        let (names, _) = line.rsplit_once('=')?;
        let is_secret = names.split('=').any(is_secret) || value.contains('@');
        (is_quoted && is_secret).then(|| format!("{} = …", name.trim_end()))
    };
    let lines = told.lines().map(|line| shown(line).unwrap_or_else(|| line.to_owned()));
    lines.collect::<Vec<_>>().join("\n")
}

/// Reads a file; proves that it stands on its own, so that errors name its lines.
fn read<T: DeserializeOwned>(path: &Path) -> Result<Table, ConfigError> {
    let bytes =
        std::fs::read(path).map_err(|cause| ConfigError::Read { path: path.to_owned(), cause })?;
    let text = written::text(&bytes)
        .map_err(|error| ConfigError::File { path: path.to_owned(), problem: error.to_string() })?;
    let failed = |error: toml::de::Error| ConfigError::File {
        path: path.to_owned(),
        problem: error.to_string().trim_end().to_owned(),
    };
    toml::from_str::<T>(&text).map_err(|first| ConfigError::File {
        path: path.to_owned(),
        problem: all_problems::<T>(&text, first),
    })?;
    toml::from_str(&text).map_err(failed)
}

/// The file with variables laid over it, or what is wrong.
fn fitted<'a, T: DeserializeOwned>(
    file: &Table,
    variables: impl IntoIterator<Item = &'a Variable>,
) -> Result<T, String> {
    let mut table = file.clone();
    for variable in variables {
        overlay(&mut table, &variable.key, &variable.value)
            .ok_or_else(|| format!("{} does not match a configuration key", variable.name))?;
    }
    let whole = Value::Table(table).try_into();
    whole.map_err(|error: toml::de::Error| {
        serde_text::add_example_to_error(error.to_string().trim_end()).replace('\n', " ")
    })
}

/// Puts one value where its key says; `None` if the key leads through something that is no table.
fn overlay(table: &mut Table, key: &str, value: &Value) -> Option<()> {
    let (section, rest) = match key.split_once("__") {
        Some((section, rest)) => (section, Some(rest)),
        None => (key, None),
    };
    if section.is_empty() {
        return None;
    }
    let Some(rest) = rest else {
        table.insert(section.to_owned(), value.clone());
        return Some(());
    };
    let below = table.entry(section).or_insert_with(|| Table::new().into());
    overlay(below.as_table_mut()?, rest, value)
}

/// Which variables do not fit, and why: those that fail on their own, or all of them if they only
/// fail together.
fn blame<T: DeserializeOwned>(file: &Table, variables: &[Variable], together: &str) -> String {
    let alone = |variable: &Variable| {
        let problem = fitted::<T>(file, [variable]).err()?;
        Some(format!("{}: {problem}", variable.name))
    };
    let guilty: Vec<String> = variables.iter().filter_map(alone).collect();
    if guilty.is_empty() {
        let names: Vec<&str> = variables.iter().map(|one| one.name.as_str()).collect();
        return format!("{}: {together}", names.join(", "));
    }
    guilty.join("; ")
}

/// What orchestrators put together of files has a line end where each file ended: that says nothing.
fn parsed(value: String) -> Value {
    let text = value.trim();
    let joined = || text.replace(['\r', '\n'], "").parse();
    let whole = || Value::String(value.trim_end_matches(['\r', '\n']).to_owned());
    text.parse().or_else(|_| joined()).unwrap_or_else(|_| whole())
}

#[cfg(test)]
mod tests;
