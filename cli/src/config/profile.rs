//! Saves a profile in the configuration file, leaving the rest of the file unchanged.

use std::{
    ffi::OsString,
    fs::{self, DirBuilder},
    io::{self, Write as _},
    os::unix::fs::DirBuilderExt as _,
    path::{Path, PathBuf},
};

use tempfile::NamedTempFile;
use toml::{Value, de::DeTable};
use wcdn_proto::SESSION_TOKEN_PREFIX;

use super::{ApiKey, ConfigError, ConfigFile, DEFAULT_PROFILE, file_path, nonsense};
use crate::files;

/// One profile of the configuration file. Neither has to exist yet.
#[derive(Debug)]
pub(crate) struct Profile {
    pub(crate) name: String,
    /// Path of the configuration file.
    pub(crate) path: PathBuf,
}

impl Profile {
    /// Validates the name, and locates the configuration file.
    pub(crate) fn locate(
        name: &str,
        env_var: impl Fn(&str) -> Option<OsString>,
    ) -> Result<Self, ConfigError> {
        let name = name.to_owned();
        // The name becomes a file name and a bare TOML key.
        let is_safe = |c: char| c.is_ascii_alphanumeric() || c == '-' || c == '_';
        if name.is_empty() || !name.chars().all(is_safe) {
            return Err(ConfigError::ProfileName { name });
        }
        Ok(Self { name, path: file_path(env_var).ok_or(ConfigError::NoHome)? })
    }

    /// Returns the CA file that the configuration file already sets for this profile at `endpoint`, or at its top level.
    pub(crate) fn ca_file(&self, endpoint: &str) -> Result<Option<PathBuf>, ConfigError> {
        let (_, mut file) = self.read_config_file()?;
        let saved = file.profile.remove(&self.name);
        let saved = saved.filter(|profile| profile.endpoint.as_deref() == Some(endpoint));
        let path = saved.and_then(|profile| profile.ca_file).or(file.ca_file);
        Ok(path.map(|path| self.path.with_file_name("").join(path)))
    }

    /// Writes the key to its own file and the settings to the configuration file, both with mode 0600.
    pub(crate) fn save(
        &self,
        endpoint: &str,
        key: &ApiKey,
        ca_file: Option<&Path>,
        trust_rule: Option<&str>,
    ) -> Result<(), ConfigError> {
        let key_file = key_file_path(&self.name);
        let ca_file = ca_file.map(Path::to_string_lossy);
        let mut settings = vec![("endpoint", endpoint), ("api_key_file", &key_file)];
        settings.extend(ca_file.as_deref().map(|path| ("ca_file", path)));
        settings.extend(trust_rule.map(|name| ("trust_rule", name)));
        let (mut text, file) = self.read_config_file()?;
        if trust_rule.is_none() {
            remove_setting(&mut text, &self.name, "trust_rule");
        }
        if file.profile.get(&self.name).is_some_and(|old| old.endpoint.as_deref() != Some(endpoint))
        {
            remove_setting(&mut text, &self.name, "ca_file");
        }
        let text = set_profile_settings_in_toml(text, &self.name, &settings).ok_or_else(|| {
            ConfigError::ProfileLayout { name: self.name.clone(), path: self.path.clone() }
        })?;
        let key_path = self.key_path();
        // Keep a symbolic link, such as one into a dotfiles repository.
        let path = fs::canonicalize(&self.path).unwrap_or_else(|_| self.path.clone());
        // Stage both files first, so that a failed write cannot pair the new key with the old endpoint.
        let staged_key = write_temp_file(&key_path, key.header().as_bytes())
            .map_err(write_error_mapper(&key_path))?;
        let staged_text =
            write_temp_file(&path, text.as_bytes()).map_err(write_error_mapper(&path))?;
        for (staged, path) in [(staged_key, key_path), (staged_text, path)] {
            staged
                .persist(&path)
                .map_err(|failed| failed.error)
                .map_err(write_error_mapper(&path))?;
        }
        Ok(())
    }

    /// Deletes the key that [`Self::save`] wrote, and returns whether there was one. Fails if it is not for `endpoint`.
    ///
    /// The setting that names the key stays, so that commands do not fall back to the top-level key.
    pub(crate) fn remove_key(&self, endpoint: Option<&str>) -> Result<bool, ConfigError> {
        let (name, key_file) = (self.name.clone(), PathBuf::from(key_file_path(&self.name)));
        let saved = match self.read_config_file()?.1.profile.remove(&name) {
            Some(saved) if saved.api_key_file.as_ref() == Some(&key_file) => saved,
            None if name != DEFAULT_PROFILE => {
                return Err(ConfigError::NoProfile { name, path: self.path.clone() });
            }
            _ => return Ok(false),
        };
        if let Some(endpoint) = endpoint.filter(|_| endpoint != saved.endpoint.as_deref()) {
            return Err(ConfigError::OtherEndpoint { name, endpoint: endpoint.to_owned() });
        }
        let path = self.path.with_file_name(key_file);
        match fs::remove_file(&path) {
            Err(cause) if cause.kind() == io::ErrorKind::NotFound => Ok(false),
            removed => removed.map(|()| true).map_err(write_error_mapper(&path)),
        }
    }

    /// Returns whether [`Self::save`] wrote a session's token, and not an API key.
    pub(crate) fn has_session(&self) -> bool {
        fs::read_to_string(self.key_path()).is_ok_and(|key| key.starts_with(SESSION_TOKEN_PREFIX))
    }

    /// Returns the profiles for which [`Self::save`] wrote `key`.
    pub(crate) fn logged_in_with(
        key: &ApiKey,
        env_var: impl Fn(&str) -> Option<OsString>,
    ) -> Vec<Self> {
        let file = Self::locate(DEFAULT_PROFILE, &env_var).and_then(|it| it.read_config_file());
        let names = file.unwrap_or_default().1.profile.into_keys();
        let has_key = |profile: &Self| {
            let saved = fs::read(profile.key_path());
            saved.is_ok_and(|saved| saved.trim_ascii() == key.header().as_bytes())
        };
        names.filter_map(|name| Self::locate(&name, &env_var).ok()).filter(has_key).collect()
    }

    /// Atomically replaces the key that [`Self::save`] wrote.
    pub(crate) fn replace_key(&self, key: &ApiKey) -> Result<(), ConfigError> {
        let path = self.key_path();
        write_temp_file(&path, key.header().as_bytes())
            .and_then(|staged| staged.persist(&path).map(drop).map_err(|failed| failed.error))
            .map_err(write_error_mapper(&path))
    }

    fn key_path(&self) -> PathBuf {
        self.path.with_file_name("").join(key_file_path(&self.name))
    }

    fn read_config_file(&self) -> Result<(String, ConfigFile), ConfigError> {
        let text = match files::read_text(&self.path, u64::MAX) {
            Ok(text) => text,
            Err(cause) if cause.kind() == io::ErrorKind::NotFound => String::new(),
            Err(cause) => return Err(ConfigError::Unreadable { path: self.path.clone(), cause }),
        };
        let file = toml::from_str(&text).map_err(|cause| nonsense(&self.path, &text, cause))?;
        Ok((text, file))
    }
}

/// Returns the file in which a login stores its key, relative to the configuration file.
pub(super) fn key_file_path(profile: &str) -> String {
    format!("credentials/{profile}")
}

fn write_error_mapper(path: &Path) -> impl FnOnce(io::Error) -> ConfigError {
    move |cause| ConfigError::Unwritable { path: path.to_owned(), cause }
}

/// Writes `content` to a private temporary file next to `path`.
fn write_temp_file(path: &Path, content: &[u8]) -> io::Result<NamedTempFile> {
    let folder = path.parent().unwrap_or(path);
    DirBuilder::new().recursive(true).mode(0o700).create(folder)?;
    let mut file = NamedTempFile::new_in(folder)?;
    file.write_all(content)?;
    file.as_file().sync_all()?;
    Ok(file)
}

/// Sets values of the profile `name` in TOML text. Returns `None` if a value must be added to an inline or dotted table.
fn set_profile_settings_in_toml(
    mut text: String,
    name: &str,
    settings: &[(&str, &str)],
) -> Option<String> {
    if !text.is_empty() && !text.ends_with('\n') {
        text.push('\n');
    }
    if find_profile_toml_table(&text, name).is_none() {
        let gap = if text.is_empty() { "" } else { "\n" };
        text = format!("{text}{gap}[profile.{name}]\n");
    }
    // New lines go directly below the header, so the last setting is written first.
    for &(key, value) in settings.iter().rev() {
        let (start, table) = find_profile_toml_table(&text, name)?;
        let value = Value::from(value);
        match table.get(key).map(toml::Spanned::span) {
            Some(span) => text.replace_range(span, &value.to_string()),
            None => {
                let header = text.get(start..).filter(|rest| rest.starts_with('['))?;
                let next_line = start + header.find('\n')? + 1;
                text.insert_str(next_line, &format!("{key} = {value}\n"));
            }
        }
    }
    Some(text)
}

/// Removes a setting from the profile `name` in TOML text, if it is present.
fn remove_setting(text: &mut String, name: &str, key: &str) {
    let span = find_profile_toml_table(text, name).and_then(|(_, table)| {
        let (key, value) = table.iter().find(|(found, _)| found.get_ref() == key)?;
        Some(key.span().start..value.span().end)
    });
    if let Some(span) = span {
        text.replace_range(span, "");
    }
}

/// Returns the offset at which a profile is declared, and its settings with their spans.
fn find_profile_toml_table<'t>(text: &'t str, name: &str) -> Option<(usize, DeTable<'t>)> {
    let root = DeTable::parse(text).ok()?;
    let profile = root.get_ref().get("profile")?.get_ref().get(name)?;
    Some((profile.span().start, profile.get_ref().as_table()?.clone()))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn edited(text: &str) -> Option<String> {
        set_profile_settings_in_toml(
            text.to_owned(),
            "a",
            &[("endpoint", "new"), ("api_key_file", "key")],
        )
    }

    #[test]
    fn a_new_profile_is_appended() {
        let profile = "[profile.a]\nendpoint = \"new\"\napi_key_file = \"key\"\n";
        assert_eq!(edited("").unwrap(), profile);
        let other = "# mine\nendpoint = 'top'\n[profile.b]\nendpoint = 'b' # no line end";
        assert_eq!(edited(other).unwrap(), format!("{other}\n\n{profile}"));
    }

    #[test]
    fn an_existing_profile_keeps_its_comments_and_other_settings() {
        let rest = "ca_file = 'ca'\n\n# staging\n[profile.b]\nendpoint = 'old'\n";
        let before = format!("[ profile.\"a\" ] # prod\n# grün\nendpoint  = 'old' # why\n{rest}");
        let after = format!(
            "[ profile.\"a\" ] # prod\napi_key_file = \"key\"\n# grün\nendpoint  = \"new\" # why\n{rest}"
        );
        assert_eq!(edited(&before).unwrap(), after);
    }

    #[test]
    fn a_saved_ca_is_kept_only_for_the_same_endpoint() {
        let home = tempfile::tempdir().unwrap();
        let profile = Profile::locate("a", |_| Some(home.path().into())).unwrap();
        let (key, ca) = (ApiKey::parse("wcdn_k", String::new()).unwrap(), Path::new("/ca.pem"));
        profile.save("https://old", &key, Some(ca), None).unwrap();
        profile.save("https://old", &key, None, None).unwrap();
        assert_eq!(profile.ca_file("https://old").unwrap().as_deref(), Some(ca));
        assert_eq!(profile.ca_file("https://new").unwrap(), None);
        profile.save("https://new", &key, None, None).unwrap();
        assert_eq!(profile.ca_file("https://new").unwrap(), None);
    }

    #[test]
    fn inline_and_dotted_tables_are_not_extended() {
        for text in ["profile = {}", "[profile]\na = {endpoint = 'x'}", "profile.a.endpoint = 'x'"]
        {
            assert_eq!(edited(text), None, "{text}");
        }
    }

    #[test]
    fn names_that_are_unsafe_as_file_names_are_rejected() {
        for name in ["", "../a", "a.b", "a b"] {
            let located = Profile::locate(name, |_| Some("/home".into()));
            assert!(matches!(located, Err(ConfigError::ProfileName { .. })), "{name}");
        }
    }
}
