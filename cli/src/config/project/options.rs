//! The options of `wcdn deploy` that `wcdn.toml` stores.

use std::path::PathBuf;

use ignore::gitignore::GitignoreBuilder;
use toml::Value;
use wcdn_proto::billing::parse_wal;
use wcdn_site::review::exclusions::add_pattern;

const FROST_PER_WAL: u64 = 1_000_000_000;

/// Each field has the meaning of the flag with the same name.
#[derive(Debug, Default, Clone, PartialEq, Eq)]
pub(crate) struct DeployOptions {
    pub(crate) spa: bool,
    pub(crate) strict: bool,
    pub(crate) require_encryption: bool,
    pub(crate) instant: bool,
    pub(crate) immutable: bool,
    pub(crate) exclude: Vec<String>,
    pub(crate) rules: Vec<PathBuf>,
    pub(crate) allow: Vec<String>,
    /// In FROST.
    pub(crate) max_cost: Option<u64>,
}

impl DeployOptions {
    /// Reads one key of the file. The error describes the problem.
    pub(super) fn read(&mut self, key: &str, value: &Value) -> Result<(), String> {
        let expected = |kind: &str| format!("`{key}` must be {kind}");
        let flag = || value.as_bool().ok_or_else(|| expected("true or false, without quotes"));
        let list = || {
            strings(value).ok_or_else(|| expected("a list of non-empty strings, such as [\"a\"]"))
        };
        match key {
            "spa" => self.spa = flag()?,
            "strict" => self.strict = flag()?,
            "require_encryption" => self.require_encryption = flag()?,
            "instant" => self.instant = flag()?,
            "immutable" => self.immutable = flag()?,
            "exclude" => {
                self.exclude = list()?;
                for pattern in &self.exclude {
                    add_pattern(&mut GitignoreBuilder::new("."), pattern).map_err(|problem| {
                        format!("`exclude` has the invalid pattern {problem}")
                    })?;
                }
            }
            "rules" => self.rules = list()?.into_iter().map(PathBuf::from).collect(),
            "allow" => self.allow = list()?,
            "max_cost" => {
                let text = value.as_str().map_or_else(|| value.to_string(), str::to_owned);
                let frost =
                    parse_wal(&text).ok_or_else(|| expected("an amount of WAL, such as 0.5"))?;
                self.max_cost = Some(frost);
            }
            _ => {
                let keys = self.entries().map(|(key, _)| key).join(", ");
                return Err(format!("unknown key `{key}`; the keys are site, dir, {keys}"));
            }
        }
        Ok(())
    }

    /// Returns every key with its value, or with `None` if it has the default.
    pub(crate) fn entries(&self) -> [(&'static str, Option<Value>); 9] {
        let flag = |is_set: bool| is_set.then_some(Value::Boolean(true));
        let list = |items: &[String]| (!items.is_empty()).then(|| Value::from(items.to_vec()));
        let rules: Vec<String> = self.rules.iter().map(|path| path.display().to_string()).collect();
        [
            ("spa", flag(self.spa)),
            ("strict", flag(self.strict)),
            ("require_encryption", flag(self.require_encryption)),
            ("instant", flag(self.instant)),
            ("immutable", flag(self.immutable)),
            ("exclude", list(&self.exclude)),
            ("rules", list(&rules)),
            ("allow", list(&self.allow)),
            ("max_cost", self.max_cost.map(exact_wal)),
        ]
    }
}

fn strings(value: &Value) -> Option<Vec<String>> {
    let items = value.as_array()?.iter();
    items.map(|item| item.as_str().filter(|text| !text.is_empty()).map(str::to_owned)).collect()
}

/// Formats an amount as a string, because a TOML float could round it.
fn exact_wal(frost: u64) -> Value {
    let text = format!("{}.{:09}", frost / FROST_PER_WAL, frost % FROST_PER_WAL);
    Value::from(text.trim_end_matches('0').trim_end_matches('.'))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_option_is_read_as_it_was_written() {
        for frost in [0, 1, 10 * FROST_PER_WAL] {
            let written = DeployOptions {
                spa: true,
                strict: true,
                require_encryption: true,
                instant: true,
                immutable: true,
                exclude: vec!["*.map".into()],
                rules: vec!["vercel.json".into()],
                allow: vec!["demo.key".into()],
                max_cost: Some(frost),
            };
            let mut read = DeployOptions::default();
            for (key, value) in written.entries() {
                read.read(key, &value.unwrap()).unwrap();
            }
            assert_eq!(read, written);
        }
    }
}
