//! The parsed files and rules of one deploy.

use std::{
    collections::{HashMap, HashSet},
    sync::Arc,
};

use wcdn_site::{Rules, fingerprint::HashedNames, media_type::of_extension};
use wcdn_types::{NamedFile, pb::edge::v1::GetManifestResponse};

use super::{WalrusManifest, asset_quilts::AssetQuilts};
use crate::{
    content::coding::{COMPRESSED_LENGTHS, Coding, is_compressible},
    names::FileVersion,
};

/// Estimated bytes per file in addition to its path and its version.
const FILE_OVERHEAD_BYTES: usize = 32;

/// Estimated bytes for a manifest without files, including its cache entry.
const MANIFEST_OVERHEAD_BYTES: usize = 512;

/// Minimum size of a file whose precompressed copy is served.
const MIN_PRECOMPRESSED_BYTES: u64 = 1 << 20;

/// Length above which older releases omitted a media type.
const OLD_MAX_MEDIA_TYPE_BYTES: usize = 64;

/// An immutable manifest.
#[derive(Debug)]
pub(crate) struct Manifest {
    /// Files by path. Each `index.html` is also listed under its folder, so that a lookup never builds a string.
    files: HashMap<Box<str>, Arc<FileVersion>, foldhash::fast::RandomState>,
    rules: Rules,
    hashed_names: HashedNames,
    /// In a fallback manifest, the header rules of each file's own deploy.
    kept_rules: HashMap<Box<str>, Arc<Rules>>,
    /// Paths of the large files that the edge does not compress, and that have a `.br` or `.gz` copy.
    precompressed: HashSet<Box<str>>,
    /// The manifest of a Walrus Site. The fields above are then empty.
    walrus_site: Option<WalrusManifest>,
    asset_quilts: AssetQuilts,
    size: u64,
}

impl Manifest {
    /// Parses a whole manifest. Returns `None` if a file has no valid content ID.
    pub(super) fn parse(wire: &GetManifestResponse) -> Option<Self> {
        let rules = Rules::parse_for_site(&wire.redirects, &wire.headers);
        let mut files = HashMap::with_capacity_and_hasher(wire.files.len(), Default::default());
        for entry in &wire.files {
            let mut file = NamedFile::from_wire(entry.file.as_ref()?).ok()?;
            // An edge never fetches a manifest again, so one from an older release would lack long types forever.
            if file.may_lack_media_type() {
                file.media_type = of_extension(&entry.path, false)
                    .filter(|media| media.len() > OLD_MAX_MEDIA_TYPE_BYTES)
                    .unwrap_or(NamedFile::UNKNOWN_MEDIA_TYPE)
                    .into();
            }
            let file = Arc::new(match &entry.details {
                Some(details) => FileVersion::with_details(Some(&file), details)?,
                None => FileVersion::from(&file),
            });
            if let Some(folder) = entry.path.strip_suffix("index.html")
                && (folder.is_empty() || folder.ends_with('/'))
            {
                files.insert(Box::<str>::from(folder), Arc::clone(&file));
            }
            files.insert(entry.path.as_str().into(), file);
        }
        let large = wire.files.iter().filter(|entry| entry.size >= MIN_PRECOMPRESSED_BYTES).filter(
            |entry| {
                let media = files.get(entry.path.as_str()).and_then(|file| file.media.as_ref());
                let has_copy = Coding::ALL
                    .into_iter()
                    .any(|it| files.contains_key(&*copy_path(&entry.path, it)));
                has_copy
                    && !(COMPRESSED_LENGTHS.contains(&entry.size)
                        && media.is_some_and(is_compressible))
            },
        );
        let precompressed = large.map(|entry| entry.path.as_str().into()).collect();
        let file_bytes: usize =
            files.iter().map(|(path, file)| path.len() + file.size() + FILE_OVERHEAD_BYTES).sum();
        let walrus_site = match &wire.walrus_site {
            Some(site) => Some(WalrusManifest::parse(site)?),
            None => None,
        };
        let walrus_bytes = walrus_site.as_ref().map_or(0, WalrusManifest::size);
        let hashed_names = HashedNames::new(wire.files.iter().map(|entry| entry.path.as_str()));
        let (kept_rules, kept_bytes) = parse_kept_rules(wire);
        let rule_bytes = rules.size() + hashed_names.size() + kept_bytes;
        let size = (MANIFEST_OVERHEAD_BYTES + rule_bytes + file_bytes + walrus_bytes) as u64;
        let deployed =
            wire.files.iter().filter_map(|it| Some((&*it.path, &it.file.as_ref()?.content[..])));
        let resources = wire.walrus_site.iter().flat_map(|site| &site.resources);
        let asset_quilts =
            AssetQuilts::rank(deployed.chain(resources.map(|it| (&*it.path, &it.content[..]))));
        Some(Self {
            files,
            rules,
            hashed_names,
            kept_rules,
            precompressed,
            walrus_site,
            asset_quilts,
            size,
        })
    }

    /// Returns the quilts to prefetch for the site's pages.
    pub(crate) fn asset_quilts(&self) -> &AssetQuilts {
        &self.asset_quilts
    }

    /// Returns the files and rules of a Walrus Site, if this is the manifest of one.
    pub(crate) fn walrus_site(&self) -> Option<&WalrusManifest> {
        self.walrus_site.as_ref()
    }

    /// Returns the file at a path. A path that is empty or ends with a slash selects the folder's `index.html`.
    pub(crate) fn file(&self, path: &str) -> Option<&Arc<FileVersion>> {
        self.files.get(path)
    }

    /// Returns whether clients get a precompressed copy of this file, if they accept one.
    pub(crate) fn is_precompressed(&self, path: &str) -> bool {
        self.precompressed.contains(path)
    }

    /// Returns a file's precompressed copy.
    pub(crate) fn compressed_copy(&self, path: &str, coding: Coding) -> Option<&Arc<FileVersion>> {
        self.file(&copy_path(path, coding))
    }

    /// Returns the rules of the `_redirects` and `_headers` files.
    pub(crate) fn rules(&self) -> &Rules {
        &self.rules
    }

    /// Returns the evidence by which the deploy's paths count as hashed.
    pub(crate) fn hashed_names(&self) -> &HashedNames {
        &self.hashed_names
    }

    /// Returns the header rules of the deploy that supplies a file of a fallback manifest. An older control plane sends none.
    pub(crate) fn kept_rules(&self, path: &str) -> Option<&Rules> {
        self.kept_rules.get(path).map(Arc::as_ref)
    }

    /// Returns the estimated memory usage in bytes.
    pub(super) fn size(&self) -> u64 {
        self.size
    }
}

/// Returns the header rules for each file of a fallback manifest, and their estimated size in bytes.
fn parse_kept_rules(wire: &GetManifestResponse) -> (HashMap<Box<str>, Arc<Rules>>, usize) {
    let mut by_path = HashMap::new();
    let mut bytes = 0;
    for deploy in &wire.deploy_headers {
        let rules = Arc::new(Rules::parse_for_site(b"", &deploy.headers));
        bytes += rules.size();
        for entry in wire.files.iter().filter(|it| it.deploy_number == deploy.deploy_number) {
            bytes += entry.path.len() + FILE_OVERHEAD_BYTES;
            by_path.insert(entry.path.as_str().into(), Arc::clone(&rules));
        }
    }
    (by_path, bytes)
}

fn copy_path(path: &str, coding: Coding) -> String {
    format!("{path}.{}", if coding == Coding::Gzip { "gz" } else { "br" })
}
