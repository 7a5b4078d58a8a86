//! Selects the files of a deploy: without hidden files, and with the content of linked folders.

use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
};

use ignore::WalkBuilder;
use wcdn_proto::normalize_nfc;
use wcdn_site::{
    checks::RULE_FILES,
    media_type::is_subresource,
    review::{exclusions::is_litter, sensitive},
};

use super::{LocalFile, exclude::ExclusionRules, scan::FileSelection};
use crate::failure::UploadError;

/// The API's limit on the files in a deploy.
pub(crate) const MAX_FILES: usize = 50_000;

/// Entries of a hidden folder that are searched for pages and assets.
const MAX_SEARCHED_ENTRIES: usize = 2_000;

/// The files in the folder of a deploy.
#[derive(Debug)]
pub(crate) struct SiteScan {
    /// The files by their paths in NFC.
    pub(crate) files: BTreeMap<String, LocalFile>,
    /// Hidden and excluded paths. Those of folders end with a slash.
    pub(crate) skipped: Vec<PathBuf>,
    /// Descriptions of content that is skipped although no pattern excludes it, or included by mistake.
    pub(crate) warnings: Vec<String>,
}

/// Scans a folder. The patterns in `private` cannot be overridden.
pub(crate) fn scan(
    folder: &Path,
    exclude: &[String],
    private: &[String],
) -> Result<SiteScan, UploadError> {
    let mut selection = FileSelection::default();
    selection.walk_folder(folder, "", ExclusionRules::for_deploy(folder, exclude, private)?)?;
    let mut warnings = Vec::from_iter(selection.pattern_warnings(exclude));
    let FileSelection { files, excluded: mut skipped, unsupported, folders, .. } = selection;
    let rules = &folders[0].rules;
    let root = folder
        .canonicalize()
        .map_err(|cause| UploadError::Unreadable { path: folder.to_owned(), cause })?;
    let mut links = BTreeMap::new();
    for path in unsupported {
        let name = relative(folder, &path).unwrap_or_default();
        let target = path
            .canonicalize()
            .ok()
            .filter(|it| it.is_dir() && !name.is_empty())
            .and_then(|it| relative(&root, &it));
        let is_deployed = |it: &String| {
            files.range(it.clone()..).next().is_some_and(|(name, _)| name.starts_with(it))
        };
        let problem = "it is a special file, or a link whose target is missing or outside the deploy; to include it, replace it with a copy";
        match target.map(|it| if it.is_empty() { it } else { it + "/" }).filter(is_deployed) {
            _ if rules.excludes(&name, true) => skipped.push(path),
            Some(target) => drop(links.insert(name + "/", target)),
            None => warnings.push(format!("skipped {}: {problem}", path.display())),
        }
    }
    skipped.sort();
    for path in &skipped {
        let name = relative(folder, path).unwrap_or_default();
        if rules.verdict(&name, path.is_dir()).is_none()
            && let Some(content) = find_web_content(path, &name)
        {
            let hidden = name.rsplit('/').next().unwrap_or_default();
            warnings.push(format!("skipped {content}, because {hidden} is hidden; to include it, add the line !{hidden} to .wcdnignore"));
        }
    }
    Ok(SiteScan { files: follow_links(files, &links, rules), skipped, warnings })
}

/// Returns a path below `root` as a path of the site.
pub(crate) fn relative(root: &Path, path: &Path) -> Option<String> {
    Some(normalize_nfc(path.strip_prefix(root).ok()?.to_str()?).into_owned())
}

/// Adds the files of linked folders under the links' names.
fn follow_links(
    mut files: BTreeMap<String, LocalFile>,
    links: &BTreeMap<String, String>,
    rules: &ExclusionRules,
) -> BTreeMap<String, LocalFile> {
    let mut copies = Vec::new();
    let mut queue: Vec<_> =
        links.iter().map(|(link, target)| (link.clone(), target, vec![link])).collect();
    for _ in 0..MAX_FILES {
        let Some((prefix, target, passed)) = queue.pop().filter(|_| copies.len() <= MAX_FILES)
        else {
            break;
        };
        let rename = |name: &str| Some(format!("{prefix}{}", name.strip_prefix(target)?));
        let linked =
            files.range(target.clone()..).map_while(|(name, file)| Some((rename(name)?, file)));
        let included = linked.filter(|(name, file)| {
            !rules.excludes_path_or_ancestor(name) && !RULE_FILES.contains(&&*file.name)
        });
        copies.extend(
            included.map(|(name, file)| (name.clone(), LocalFile { name, ..file.clone() })),
        );
        // A cycle is followed once.
        if !passed.iter().any(|link| link.starts_with(target)) {
            queue.extend(links.range(target.clone()..).map_while(|(link, next)| {
                Some((rename(link)?, next, [&passed[..], &[link]].concat()))
            }));
        }
    }
    files.extend(copies);
    files
}

/// Names the pages and assets at a hidden path, if it has any. Data files and dot files at the root are usually for tools.
fn find_web_content(path: &Path, name: &str) -> Option<String> {
    if is_litter(name)
        || sensitive::detect(&format!("{name}/"), None).is_some()
        || !path.is_dir() && !name.contains('/')
    {
        return None;
    }
    let entries =
        WalkBuilder::new(path).standard_filters(false).build().take(MAX_SEARCHED_ENTRIES).flatten();
    let mut found = entries.filter(|entry| {
        let name = entry.file_name().to_string_lossy();
        !is_litter(&name)
            && !name.ends_with(".json")
            && (name.ends_with(".html") || is_subresource(&name))
    });
    let first = found.next()?.path().display().to_string();
    Some(match found.count() {
        0 => first,
        others => format!("{first} and {others} more"),
    })
}
