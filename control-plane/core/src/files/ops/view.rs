//! Conversion of files to their API form, with URLs and expiry times.

use std::{iter, sync::Arc};

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use wcdn_config::{Config, Sites};
use wcdn_proto::{
    ContentId,
    pb::admin::v1::{self as admin, VersionState},
    site::SIGNED_PATH_PREFIX,
};
use wcdn_store::{
    Store, StoreError,
    files::model::{File, FileId, Version},
    publishing::split::SplitPart,
};

use crate::{
    committee::CommitteeTracker,
    fleet::{
        Nodes,
        urls::{BaseUrls, UrlRestrictions},
    },
    log::Log,
    renewal::text,
    sites::{host_url, site_url},
    uploads::UploadSpec,
};

/// Region and epoch information needed to present files in the API.
#[derive(Debug)]
pub struct FileView {
    nodes: Arc<Nodes>,
    log: Log,
    committees: CommitteeTracker,
    n_shards: u16,
    /// Storage term of an upload for which neither the uploader nor the vault sets one.
    default_epochs: u32,
    quilt_bytes: u64,
    part_size: u64,
    serves_pending: bool,
    sites: Sites,
}

/// The state of the edges from which the URLs in one response are built.
pub(super) struct EdgeUrls {
    bases: BaseUrls,
    pub(super) restrictions: UrlRestrictions,
}

/// Characters to percent-encode in a path segment: all except the unreserved ones.
const PATH_SEGMENT_ENCODE_SET: &AsciiSet =
    &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');

impl FileView {
    pub fn new(nodes: Arc<Nodes>, log: Log, committees: CommitteeTracker, config: &Config) -> Self {
        Self {
            nodes,
            log,
            committees,
            n_shards: config.walrus.n_shards,
            default_epochs: config.storing.epochs,
            serves_pending: config.uploads.serve_pending,
            quilt_bytes: config.storing.quilt_bytes.bytes(),
            part_size: config.uploads.part_size.bytes(),
            sites: config.sites.clone(),
        }
    }

    /// Returns the retention of an upload for which neither the uploader nor the vault sets one.
    pub fn default_epochs(&self) -> u32 {
        self.default_epochs
    }

    /// Returns the length of a Walrus epoch in seconds, if it is known.
    pub fn epoch_seconds(&self) -> Option<u64> {
        self.committees.epoch_seconds()
    }

    /// Returns the lowest end epoch of files that do not expire before `time_ms`. It is 0 while no file has an expiry time.
    pub(super) fn end_epoch_bound(&self, time_ms: u64) -> u32 {
        self.committees.first_epoch_from(time_ms).unwrap_or(0)
    }

    /// Returns the latest epoch that has certainly begun, or 0.
    pub(super) fn confirmed_epoch(&self) -> u32 {
        self.committees.confirmed_epoch().unwrap_or(0)
    }

    /// Returns the estimated time at which storage with this end epoch expires, or 0.
    pub(super) fn expiry_ms(&self, end_epoch: u32) -> u64 {
        self.committees.epoch_start_ms(end_epoch).unwrap_or(0)
    }

    /// Returns the vault settings, list price and expiry that apply to an upload.
    pub(crate) fn upload_terms(&self, spec: &UploadSpec) -> admin::UploadTerms {
        let vault = spec.vault.to_wire();
        let epochs = [spec.epochs, vault.epochs].into_iter().find(|epochs| *epochs > 0);
        let epochs = epochs.unwrap_or(self.default_epochs);
        let end_epoch =
            self.committees.epoch().map(|current_epoch| current_epoch.saturating_add(epochs));
        let expires_at_ms = end_epoch.and_then(|epoch| self.committees.epoch_start_ms(epoch));
        // Tusky sets its own price and term.
        let uses_walrus = vault.backend.is_empty();
        admin::UploadTerms {
            access: vault.access,
            site: vault.site,
            batch: vault.batch,
            renew: vault.renew,
            frost_per_mib: if uses_walrus {
                self.committees.prices().current().estimate(1 << 20, epochs)
            } else {
                0
            },
            ends_at_ms: expires_at_ms.filter(|_| uses_walrus).unwrap_or(0),
            batch_bytes: self.quilt_bytes,
            part_size: if uses_walrus { self.part_size } else { 0 },
            serves_pending: self.serves_pending && self.nodes.sessions.all_serve_pending_files(),
        }
    }

    pub fn file(&self, file: &File) -> admin::File {
        self.file_with_urls(file, &self.edge_urls())
    }

    pub fn files(&self, files: &[File]) -> Vec<admin::File> {
        let edges = self.edge_urls();
        files.iter().map(|file| self.file_with_urls(file, &edges)).collect()
    }

    pub fn versions(&self, versions: &[Version]) -> Vec<admin::Version> {
        let edges = self.edge_urls();
        versions.iter().map(|version| self.version_with_urls(version, &[], &edges)).collect()
    }

    /// Converts a file, and lists its parts if it is split.
    pub(crate) async fn file_with_parts(
        &self,
        store: &Store,
        file: &File,
    ) -> Result<admin::File, StoreError> {
        let parts = load_parts(store, &file.id, &file.current).await?;
        Ok(self.convert_file(file, &parts, &self.edge_urls()))
    }

    /// Converts versions of one file, and lists the parts of those that are split.
    pub(super) async fn versions_with_parts(
        &self,
        store: &Store,
        file: &FileId,
        versions: &[Version],
    ) -> Result<Vec<admin::Version>, StoreError> {
        let edges = self.edge_urls();
        let mut converted = Vec::with_capacity(versions.len());
        for version in versions {
            let parts = load_parts(store, file, version).await?;
            converted.push(self.version_with_urls(version, &parts, &edges));
        }
        Ok(converted)
    }

    pub(super) fn file_with_urls(&self, file: &File, edges: &EdgeUrls) -> admin::File {
        self.convert_file(file, &[], edges)
    }

    fn convert_file(&self, file: &File, parts: &[SplitPart], edges: &EdgeUrls) -> admin::File {
        let current = self.version_with_urls(&file.current, parts, edges);
        // The name of a trashed file does not resolve.
        let path = (file.trashed_at_ms == 0).then(|| named_url_path(file));
        let served_path = path.as_deref().filter(|_| !current.needs_pin);
        let url = served_path.and_then(|path| {
            let on_domain = self.file_url_on_domain(&file.url_host, file.name.as_str());
            on_domain.or_else(|| edges.bases.preferred(path))
        });
        admin::File {
            id: file.id.to_string(),
            vault_id: file.vault.to_string(),
            vault: file.vault_name.clone(),
            name: file.name.to_string(),
            tags: file.tags.clone(),
            metadata: file.metadata.clone().into_iter().collect(),
            current: Some(current),
            versions: file.versions,
            created_at_ms: file.created_at_ms,
            changed_at_ms: file.changed_at_ms,
            trashed_at_ms: file.trashed_at_ms,
            revision: file.revision,
            warning: file.warning.clone(),
            site_url: self.url_on_site(file).unwrap_or_default(),
            url: url.unwrap_or_default(),
            stable_id: file
                .stable_id(self.quilt_bytes)
                .map(|id| id.to_string())
                .unwrap_or_default(),
            urls: path.map(|path| edges.bases.by_region(&path)).unwrap_or_default(),
        }
    }

    /// Returns the URL of an encoded path on a vault's domain, or `None` if `host` is empty.
    pub(crate) fn url_on_domain(&self, host: &str, path: &str) -> Option<String> {
        (!host.is_empty())
            .then(|| [host_url(&self.sites, host).trim_end_matches('/'), path].concat())
    }

    /// Like [`Self::url_on_domain`], for a file name. Returns `None` if an edge would read the name as a signed URL.
    pub(crate) fn file_url_on_domain(&self, host: &str, name: &str) -> Option<String> {
        if host.is_empty() {
            return None;
        }
        let path = encode_segments(name.split('/'));
        self.url_on_domain(host, &path).filter(|_| !path.starts_with(SIGNED_PATH_PREFIX))
    }

    fn url_on_site(&self, file: &File) -> Option<String> {
        let (site, path) = file.site_and_path()?;
        let root = site_url(&self.sites, site);
        Some([root.strip_suffix('/')?, encode_segments(path.split('/').skip(1)).as_str()].concat())
    }

    fn version_with_urls(
        &self,
        version: &Version,
        parts: &[SplitPart],
        edges: &EdgeUrls,
    ) -> admin::Version {
        let stored = &version.stored;
        let content_id = stored.content.map(|content| content.to_string()).unwrap_or_default();
        // There are no URLs until the content ID is known.
        let path = stored.content.map(|content| format!("/cdn/{content}"));
        let names_only = edges.restrictions.names_only;
        let split = version.is_split();
        let lacks_pin = |content| edges.restrictions.needs_pin(&self.log, content);
        let needs_pin = if split && stored.state == VersionState::Certified {
            parts.iter().any(|part| lacks_pin(Some(ContentId::Blob(part.blob))))
        } else {
            lacks_pin(stored.content)
        };
        // An edge without `content.only` serves someone else's blob whatever its vault allows.
        let is_served =
            version.is_public_by_id || (version.digest.is_none() && !edges.restrictions.own_only);
        let is_usable =
            is_served && !names_only && !needs_pin && !version.has_server_side_encryption();
        let usable_path = path.as_deref().filter(|_| is_usable);
        admin::Version {
            number: version.number,
            server_side_encryption: version.has_server_side_encryption(),
            size: version.size,
            digest: version.digest.map(|digest| digest.to_vec().into()).unwrap_or_default(),
            media_type: version.media_type.clone(),
            state: stored.state.into(),
            problem: stored.problem.clone(),
            next_try_at_ms: stored.next_try_at_ms,
            needs_operator: stored.needs_operator,
            renewal_problem: text::status(&stored.renewal),
            skips_renewal: stored.skips_renewal,
            sui_object: stored.sui_object.clone(),
            created_at_ms: version.created_at_ms,
            created_by: version.created_by.clone(),
            end_epoch: stored.end_epoch,
            ends_at_ms: self.committees.epoch_start_ms(stored.end_epoch).unwrap_or(0),
            cost_frost: stored.cost_frost,
            estimated_cost_frost: stored.estimated_cost_frost,
            publisher: stored.publisher.clone(),
            blob_url: usable_path.and_then(|path| edges.bases.preferred(path)).unwrap_or_default(),
            urls: path.map(|path| edges.bases.by_region(&path)).unwrap_or_default(),
            names_only,
            needs_pin,
            served: stored.served_regions.clone(),
            preload_skipped: stored.preload_skipped.clone(),
            cid: version.cid.as_ref().map(ToString::to_string).unwrap_or_default(),
            content_id,
            n_shards: self.n_shards.into(),
            split,
            parts: parts.iter().map(convert_part).collect(),
        }
    }

    /// Returns whether the file's current version has reached a final state.
    pub(crate) fn is_in_final_state(&self, file: &admin::File) -> bool {
        let Some(current) = &file.current else { return true };
        match current.state() {
            VersionState::Failed | VersionState::Expired => true,
            VersionState::Certified => {
                self.base_urls().regions.keys().all(|region| current.served.contains(region))
            }
            _ => false,
        }
    }

    /// Returns the edges' URLs and restrictions. This scans all edges, so call it once per response.
    pub(super) fn edge_urls(&self) -> EdgeUrls {
        EdgeUrls { bases: self.base_urls(), restrictions: UrlRestrictions::of(&self.nodes) }
    }

    pub(crate) fn base_urls(&self) -> BaseUrls {
        BaseUrls::of(&self.nodes)
    }
}

async fn load_parts(
    store: &Store,
    file: &FileId,
    version: &Version,
) -> Result<Vec<SplitPart>, StoreError> {
    if !version.is_split() {
        return Ok(Vec::new());
    }
    Box::pin(store.in_time(store.split_parts(file, version.number))).await
}

fn convert_part(part: &SplitPart) -> admin::VersionPart {
    admin::VersionPart {
        blob_id: part.blob.to_string(),
        offset: part.offset,
        size: part.length,
        state: part.state.into(),
        end_epoch: part.end_epoch,
    }
}

/// Builds the URL path for a name in a vault, percent-encoding each segment separately.
pub fn encode_path(vault: &str, name: &str) -> String {
    encode_segments(iter::once(vault).chain(name.split('/').filter(|part| !part.is_empty())))
}

fn encode_segments<'a>(segments: impl Iterator<Item = &'a str>) -> String {
    let mut path = String::new();
    for part in segments {
        path.push('/');
        path.extend(utf8_percent_encode(part, PATH_SEGMENT_ENCODE_SET));
    }
    path
}

/// Returns the path of the file's named URL, which is the same on every edge.
fn named_url_path(file: &File) -> String {
    let vault = match file.vault_name.as_str() {
        // URL normalization removes these segments, even when encoded.
        "." | ".." => file.vault.as_str(),
        name => name,
    };
    format!("/cdn/n{}", encode_path(vault, file.name.as_str()))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use http::Uri;
    use percent_encoding::percent_decode_str;
    use proptest::prelude::*;
    use wcdn_proto::BlobId;
    use wcdn_store::{
        files::model::{BlobStorageStatus, FileId, FileName, RenewalStatus},
        vaults::model::VaultId,
    };

    use super::*;

    fn file(vault: &str, name: &str) -> File {
        let stored = BlobStorageStatus {
            state: VersionState::Received,
            content: None,
            problem: String::new(),
            next_try_at_ms: 0,
            needs_operator: false,
            renewal: RenewalStatus::default(),
            skips_renewal: false,
            sui_object: String::new(),
            publisher: String::new(),
            end_epoch: 0,
            cost_frost: 0,
            estimated_cost_frost: 0,
            served_regions: Vec::new(),
            preload_skipped: Vec::new(),
        };
        let current = Version {
            number: 1,
            blob: BlobId::from_bytes([1; 32]),
            size: 1,
            digest: None,
            cid: None,
            encryption: None,
            is_in_encrypted_vault: false,
            is_public_by_id: true,
            media_type: String::new(),
            created_at_ms: 1,
            created_by: String::new(),
            stored,
        };
        File {
            id: FileId::new(1),
            vault: VaultId::new(1),
            vault_name: vault.to_owned(),
            hosted_site: String::new(),
            url_host: String::new(),
            name: FileName::parse(name).unwrap(),
            tags: Vec::new(),
            metadata: BTreeMap::new(),
            current,
            versions: 1,
            created_at_ms: 1,
            changed_at_ms: 1,
            trashed_at_ms: 0,
            warning: String::new(),
            revision: 1,
        }
    }

    #[test]
    fn named_url_percent_encodes_the_file_name() {
        for (name, path) in [
            ("2026/cat.jpg", "2026/cat.jpg"),
            ("a b?.txt", "a%20b%3F.txt"),
            ("#1 100%.svg", "%231%20100%25.svg"),
            ("it's \"so\"", "it%27s%20%22so%22"),
            ("Gro\u{308}\u{df}e", "Gr%C3%B6%C3%9Fe"),
        ] {
            assert_eq!(named_url_path(&file("my site", name)), format!("/cdn/n/my%20site/{path}"));
        }
    }

    #[test]
    fn named_url_uses_the_vault_id_if_the_name_is_a_dot_segment() {
        let file = file("..", "a");
        assert_eq!(named_url_path(&file), format!("/cdn/n/{}/a", file.vault));
    }

    proptest! {
        #[test]
        fn any_name_round_trips_through_the_named_url(
            vault in "[^/\\pC]{3,20}",
            name in "[^/\\pC]{3,20}(/[^/\\pC]{3,20}){0,3}",
        ) {
            let file = file(&vault, &name);
            let path = named_url_path(&file);
            let read: Uri = path.parse().unwrap();
            prop_assert_eq!((read.path(), read.query()), (path.as_str(), None));
            let parts = path.split('/').skip(3);
            let decoded = parts.map(|it| percent_decode_str(it).decode_utf8().unwrap().into_owned());
            let named = format!("{vault}/{}", file.name);
            prop_assert_eq!(decoded.collect::<Vec<_>>().join("/"), named);
        }
    }
}
