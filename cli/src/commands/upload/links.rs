//! Resolves symbolic links, so that the review sees the file that would really be published.

use std::{
    collections::{BTreeMap, HashSet},
    fs,
    path::{Path, PathBuf},
};

use wcdn_proto::normalize_nfc;

use super::{local_file::LocalFile, review::Risk};

/// Linux follows at most this many links in a path.
const MAX_CHAIN_LENGTH: usize = 40;

/// Returns a risk for each link whose final target is not one of `files`, because it is outside the folder or excluded.
pub(crate) fn outside_links(
    files: &BTreeMap<String, LocalFile>,
    is_allowed: impl Fn(&LocalFile) -> bool,
) -> Vec<Risk> {
    let (links, regular): (Vec<&LocalFile>, Vec<&LocalFile>) =
        files.values().partition(|file| file.path.is_symlink());
    if links.is_empty() {
        return Vec::new();
    }
    let selected: HashSet<PathBuf> =
        regular.iter().filter_map(|file| file.path.canonicalize().ok()).collect();
    let risks = links.into_iter().filter(|link| !is_allowed(link)).filter_map(|link| {
        let target = link.path.canonicalize().ok().filter(|it| !selected.contains(it))?;
        let message = format!(
            "{} links to {}, which is outside the folder or excluded",
            link.path.display(),
            target.display()
        );
        Some(Risk::of_path("outside-link", &link.name, message))
    });
    risks.collect()
}

/// Returns the other names of the file at `path`: the text of each link in its chain, and the final target.
pub(super) fn target_names(path: &Path) -> Vec<String> {
    let mut names = Vec::new();
    let mut link = path.to_owned();
    for _ in 0..MAX_CHAIN_LENGTH {
        let Ok(target) = fs::read_link(&link) else { break };
        names.push(target.to_string_lossy().into_owned());
        link.set_file_name(target);
    }
    // A folder in any of those paths may be a link too.
    names.extend(std::path::absolute(path).ok().and_then(|base| final_target(path, &base)));
    names
}

/// Resolves `path`, and omits the leading parts that it shares with the absolute path `base`. The folders that contain
/// a project say nothing about its files.
fn final_target(path: &Path, base: &Path) -> Option<String> {
    let target = path.canonicalize().ok()?;
    let rest = base.ancestors().find_map(|folder| target.strip_prefix(folder).ok())?;
    Some(normalize_nfc(&rest.to_string_lossy()).into_owned())
}
