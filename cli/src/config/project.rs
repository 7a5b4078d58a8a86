//! `wcdn.toml`: the site, build folder and deploy options of a project.
//!
//! The file may come from a cloned repository, so it cannot select an endpoint, a key, or a path outside the project.

mod options;

use std::{
    env, fs,
    ops::Range,
    path::{Path, PathBuf},
};

use toml::{Table, Value, de::DeTable};

pub(crate) use self::options::DeployOptions;
use super::{ConfigError, MAX_FILE, nonsense};
use crate::{
    files,
    output::{Output, complain},
};

pub(crate) const FILE_NAME: &str = "wcdn.toml";

pub(crate) const SITE_OPTION: &str = "--site <NAME>";

const BACKSLASH_ERROR: &str = "`dir` contains a backslash; use forward slashes, as in out/dist";

/// A project file that was validated.
#[derive(Debug)]
pub(crate) struct Project {
    /// Path of the file, relative to the current folder.
    pub(crate) path: PathBuf,
    text: String,
    site: Option<String>,
    dir: Option<String>,
    options: DeployOptions,
}

/// Returns the path of the nearest project file, in the current folder or a parent.
pub(crate) fn locate() -> Option<PathBuf> {
    let depth =
        env::current_dir().ok()?.ancestors().position(|folder| folder.join(FILE_NAME).is_file())?;
    Some(PathBuf::from("../".repeat(depth) + FILE_NAME))
}

/// Returns the folder of the nearest project file, if it is above the current folder.
pub(crate) fn parent_root() -> Option<PathBuf> {
    locate()?.parent().filter(|root| root.starts_with("..")).map(Path::to_owned)
}

/// Returns the given site, or else the project's. `argument` is what the error asks for if there is neither.
pub(crate) fn site_or_default(
    given: Option<String>,
    argument: &'static str,
    output: &Output,
) -> Result<String, ConfigError> {
    if let Some(site) = given {
        return Ok(site);
    }
    let project = Project::nearest()?;
    let site = project.site(argument)?;
    if !output.is_quiet() {
        complain(&format!("using {}: site {site}", project.path.display()));
    }
    Ok(site)
}

impl Project {
    /// Reads the nearest project file. Without one, the project has no settings.
    pub(crate) fn nearest() -> Result<Self, ConfigError> {
        Self::read(locate().unwrap_or_else(|| FILE_NAME.into()))
    }

    /// Returns the current folder's project with new settings, ready to [save](Self::save). Comments are kept.
    pub(crate) fn edited(
        site: &str,
        folder: &Path,
        mut options: DeployOptions,
    ) -> Result<Self, ConfigError> {
        let mut project = Self::read(FILE_NAME.into())?;
        if project.path.is_symlink() {
            return Err(project
                .error("--save does not write through a symbolic link; edit the file instead"));
        }
        let dir = project.relative_to_root(folder)?;
        let dir = dir
            .to_str()
            .ok_or_else(|| project.error("`dir` must be valid UTF-8; rename the folder"))?;
        project.set("site", &Value::from(site));
        project.set("dir", &Value::from(if dir.is_empty() { "." } else { dir }));
        for path in std::mem::take(&mut options.rules) {
            let path = project.rule_file_in_root(&path)?;
            if !options.rules.contains(&path) {
                options.rules.push(path);
            }
        }
        let changes = options.entries().into_iter().zip(project.options.entries());
        for ((key, value), (_, before)) in changes {
            match value {
                // An unchanged list keeps its layout and comments.
                _ if value == before => {}
                Some(value) => project.set(key, &value),
                None => project.remove(key),
            }
        }
        Ok(project)
    }

    pub(crate) fn save(self) -> Result<(), ConfigError> {
        let Self { path, mut text, .. } = self;
        // Reading has normalized the line endings.
        if fs::read_to_string(&path).is_ok_and(|old| old.contains("\r\n")) {
            text = text.replace('\n', "\r\n");
        }
        fs::write(&path, text).map_err(|cause| ConfigError::Unwritable { path, cause })
    }

    pub(crate) fn site_name(&self) -> Option<&str> {
        self.site.as_deref()
    }

    /// Returns `dir` as it is written; empty if it is not set.
    pub(crate) fn dir(&self) -> &Path {
        Path::new(self.dir.as_deref().unwrap_or_default())
    }

    /// Returns whether the saved options apply to a deploy. Either match is enough, so that one typo does not disable them.
    pub(crate) fn describes(&self, site: &str, folder: &Path) -> bool {
        self.site_name().is_none_or(|own| own == site) || self.is_own_folder(folder)
    }

    /// Returns the saved options, with rule files relative to the current folder.
    pub(crate) fn options(&self) -> Result<DeployOptions, ConfigError> {
        let mut options = self.options.clone();
        for path in &mut options.rules {
            *path = self.path.with_file_name(path.as_os_str());
            self.rule_file_in_root(path)?;
        }
        Ok(options)
    }

    /// Returns whether a path exists inside the project once its symbolic links are resolved.
    pub(crate) fn contains(&self, path: &Path) -> bool {
        self.relative_to_root(path).is_ok()
    }

    /// Returns whether `dir` names this folder.
    pub(crate) fn is_own_folder(&self, folder: &Path) -> bool {
        self.folder().is_ok_and(|own| own.canonicalize().ok() == folder.canonicalize().ok())
    }

    fn rule_file_in_root(&self, path: &Path) -> Result<PathBuf, ConfigError> {
        self.relative_to_root(path).map_err(|_worded_for_dir| {
            self.error(&format!(
                "`rules` ({}) is missing or outside this file's folder; \
                 correct the path, or use --rules without --save",
                path.display()
            ))
        })
    }

    fn site(&self, argument: &'static str) -> Result<String, ConfigError> {
        self.site.clone().ok_or(ConfigError::NotInProject { argument, key: "site" })
    }

    /// Returns the build folder, which exists inside the project.
    pub(crate) fn folder(&self) -> Result<PathBuf, ConfigError> {
        let dir =
            self.dir.as_ref().ok_or(ConfigError::NotInProject { argument: "<DIR>", key: "dir" })?;
        let folder = self.path.with_file_name(dir);
        // TOML reads the `\b` of ".\build" as a control character.
        if !folder.exists() && (dir.contains('\\') || dir.contains(char::is_control)) {
            return Err(self.error(BACKSLASH_ERROR));
        }
        self.relative_to_root(&folder)?;
        Ok(folder)
    }

    /// Returns the site to deploy `folder` to. A parent's project supplies it only for its own build folder, because
    /// another folder may belong to a different website.
    pub(crate) fn site_for(&self, folder: Option<&Path>) -> Result<String, ConfigError> {
        let site = self.site(SITE_OPTION)?;
        if let Some(folder) = folder.filter(|_| self.path.starts_with(".."))
            && !self.is_own_folder(folder)
        {
            let folder = folder.display();
            return Err(self.error(&format!(
                "{folder} is not the `dir` of site {site}; to deploy it, pass {SITE_OPTION}"
            )));
        }
        Ok(site)
    }

    fn read(path: PathBuf) -> Result<Self, ConfigError> {
        let text =
            if path.is_file() { files::read_text(&path, MAX_FILE) } else { Ok(String::new()) };
        let text = text.map_err(|cause| ConfigError::Unreadable { path: path.clone(), cause })?;
        let table: Table =
            toml::from_str(&text).map_err(|cause| syntax_error(&path, &text, cause))?;
        let mut project =
            Self { path, text, site: None, dir: None, options: DeployOptions::default() };
        for (key, value) in table {
            match (key.as_str(), value.as_str().filter(|text| !text.is_empty())) {
                ("site", Some(site)) => project.site = Some(site.to_owned()),
                ("dir", Some(dir)) => project.dir = Some(dir.to_owned()),
                ("site" | "dir", None) => {
                    return Err(
                        project.error(&format!("`{key}` must be a non-empty string in quotes"))
                    );
                }
                _ => {
                    project.options.read(&key, &value).map_err(|problem| project.error(&problem))?
                }
            }
        }
        Ok(project)
    }

    /// Resolves symbolic links, and returns the folder's path inside the project.
    fn relative_to_root(&self, folder: &Path) -> Result<PathBuf, ConfigError> {
        let error = |problem: &str| self.error(&format!("`dir` ({}) {problem}", folder.display()));
        let resolve = |path: &Path| {
            path.canonicalize().map_err(|cause| {
                error(&format!("cannot be read: {cause}; build the website first"))
            })
        };
        let (root, resolved) = (resolve(&self.path.with_file_name("."))?, resolve(folder)?);
        resolved.strip_prefix(root).map(Path::to_owned).map_err(|_outside| {
            error("is outside this file's folder; to deploy it, pass it as DIR, without --save")
        })
    }

    /// Replaces a value in the text, or appends it.
    fn set(&mut self, key: &str, value: &Value) {
        let value = value.to_string();
        if let Some(span) = self.value_span(key) {
            self.text.replace_range(span, &value);
            return;
        }
        let gap = if self.text.is_empty() || self.text.ends_with('\n') { "" } else { "\n" };
        self.text.extend([gap, key, " = ", value.as_str(), "\n"]);
    }

    /// Removes the lines of a key from the text.
    fn remove(&mut self, key: &str) {
        let Some(span) = self.value_span(key) else { return };
        let (before, _) = self.text.split_at(span.start);
        let (_, after) = self.text.split_at(span.end);
        let start = before.rfind('\n').map_or(0, |at| at + 1);
        let end = after.find('\n').map_or(self.text.len(), |at| span.end + at + 1);
        self.text.replace_range(start..end, "");
    }

    fn value_span(&self, key: &str) -> Option<Range<usize>> {
        let root = DeTable::parse(&self.text).ok()?;
        root.get_ref().get(key).map(toml::Spanned::span)
    }

    fn error(&self, problem: &str) -> ConfigError {
        ConfigError::Project { path: self.path.clone(), problem: problem.to_owned() }
    }
}

/// Explains a syntax error, naming curly quotes and Windows paths.
fn syntax_error(path: &Path, text: &str, cause: toml::de::Error) -> ConfigError {
    let error = nonsense(path, text, cause);
    let ConfigError::Nonsense { line, .. } = error else { return error };
    let source = text.lines().nth(line - 1).and_then(|it| it.split('#').next()).unwrap_or_default();
    let problem = if source.contains(['\u{2018}', '\u{2019}', '\u{201c}', '\u{201d}']) {
        format!("line {line} has curly quotes; use straight quotes (\")")
    } else if source.trim_start().starts_with("dir") && source.contains('\\') {
        BACKSLASH_ERROR.to_owned()
    } else {
        return error;
    };
    ConfigError::Project { path: path.to_owned(), problem }
}
