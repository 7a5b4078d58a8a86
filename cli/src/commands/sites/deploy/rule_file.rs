//! A local rule file, and the names by which the control plane's messages refer to it.

use std::{
    collections::BTreeSet,
    fs::File,
    io::Read as _,
    path::{Path, PathBuf},
};

use wcdn_site::{HEADERS, MergedRules, Problem, REDIRECTS, RuleSources, convert::Conversion};

use crate::failure::UploadError;

/// Bytes of a rule file that are read. The limits on its size are lower.
const MAX_READ_BYTES: u64 = 16 << 20;

/// A local `_redirects` or `_headers` file, or the configuration of another host.
#[derive(Debug)]
pub(super) struct RuleFile {
    /// The name in requests and in the control plane's messages. Its end decides the format.
    pub(super) name: String,
    pub(super) path: PathBuf,
    pub(super) content: Vec<u8>,
}

impl RuleFile {
    pub(super) fn read(name: &str, path: PathBuf) -> Result<Self, UploadError> {
        Ok(Self { name: name.to_owned(), content: read(&path)?, path })
    }

    /// Returns whether this is the configuration of another host.
    pub(super) fn is_config(&self) -> bool {
        ![REDIRECTS, HEADERS].contains(&self.name.as_str())
    }

    /// Converts a configuration on its own, which is enough to find its exclusions.
    pub(super) fn convert(&self) -> Conversion {
        Conversion::new(&self.name, &self.content, &BTreeSet::new())
    }
}

/// Merges rule files as the control plane does, for a site without host names.
pub(super) fn merge(rules: &[RuleFile], spa: bool, files: &BTreeSet<&str>) -> MergedRules {
    let configs = rules.iter().filter(|file| file.is_config());
    let configs: Vec<_> = configs.map(|file| (file.name.as_str(), &file.content[..])).collect();
    let sources = RuleSources {
        redirects: content(rules, REDIRECTS),
        headers: content(rules, HEADERS),
        configs: &configs,
        spa,
    };
    wcdn_site::merge(sources, files, &[])
}

/// Describes a problem of these files, with the local path.
pub(super) fn describe(rules: &[RuleFile], problem: &Problem) -> String {
    name_local_file(rules, &format!("{}: {}", problem.place, problem.message))
}

/// Returns the file's name if it is `_redirects` or `_headers`, which need no conversion.
pub(super) fn native_name(path: &Path) -> Option<&'static str> {
    [REDIRECTS, HEADERS].into_iter().find(|name| path.ends_with(name))
}

pub(super) fn read(path: &Path) -> Result<Vec<u8>, UploadError> {
    let mut bytes = Vec::new();
    let read = File::open(path).and_then(|file| file.take(MAX_READ_BYTES).read_to_end(&mut bytes));
    read.map(|_| bytes).map_err(|cause| UploadError::Unreadable { path: path.to_owned(), cause })
}

pub(super) fn content<'a>(rules: &'a [RuleFile], name: &str) -> &'a [u8] {
    rules.iter().find(|file| file.name == name).map(|file| &file.content[..]).unwrap_or_default()
}

pub(super) fn name_local_file(rules: &[RuleFile], message: &str) -> String {
    let first_word = message.split([' ', ':']).next().unwrap_or_default();
    // A generated name is unambiguous anywhere in the message.
    let is_named = |file: &&RuleFile| {
        file.name == first_word || (file.name.starts_with("./") && message.contains(&file.name))
    };
    match rules.iter().find(is_named) {
        Some(file) => message.replacen(&file.name, &file.path.to_string_lossy(), 1),
        None if message.starts_with("spa: ") => format!("--{message}"),
        None => message.to_owned(),
    }
}
