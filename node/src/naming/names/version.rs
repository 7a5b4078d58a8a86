//! The file version that a name or a path in a manifest resolves to.

use std::sync::{Arc, OnceLock};

use bytes::Bytes;
use http::{HeaderMap, HeaderName, HeaderValue, header::CONTENT_ENCODING};
use wcdn_types::{
    BlobId, ContentId, Name, NameKey, NameTarget, NamedFile, Position, pb::event::v1 as event,
    stored_headers::STORED_HEADERS,
};

use super::split::SplitFile;
use crate::{
    content::{
        etag,
        last_modified::LastModified,
        media_type::{MediaType, content_coding},
    },
    event_log::Log,
    traffic::{EntryTrafficCounters, NamedFileCounterKey},
};

/// Overhead of a reference-counted allocation in bytes.
const ARC_OVERHEAD: usize = 32;

/// Bytes of a file's traffic counters, including its IDs.
const TRAFFIC_COUNTERS_BYTES: usize = 176;

/// Heap bytes of a formatted `ETag` and date.
const VALIDATOR_BYTES: usize = size_of::<Validators>() + 128;

/// The version that an edge serves.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct FileVersion {
    /// The content's ID on Walrus, or the ID of `upload` while the version is pending. The ID of a split file is not on Walrus.
    pub(crate) content: ContentId,
    /// The file's ID, used to look up its versions.
    pub(crate) id: Box<str>,
    /// The version number.
    pub(crate) version: u32,
    /// The file's revision; 0 if the control plane sent none.
    revision: u64,
    /// The ID in the `ETag`.
    etag_id: ContentId,
    /// The suffix of the `ETag`; 0 if it has none.
    etag_suffix: u32,
    /// Unix seconds; 0 if there is no date. 32 bits keep the versions of a manifest small.
    last_modified_s: u32,
    validators: LazyValidators,
    /// The declared media type; `None` if it is detected from the bytes.
    pub(crate) media: Option<MediaType>,
    pub(crate) headers: Option<Arc<StoredHeaders>>,
    extras: Option<Box<Extras>>,
    pub(crate) pending: Option<Box<PendingVersion>>,
    /// Present if `content` and `upload` describe ciphertext.
    pub(crate) encryption: Option<Box<Encryption>>,
    /// Traffic counters for requests by this name.
    pub(crate) tally: EntryTrafficCounters<NamedFileCounterKey>,
}

/// The properties that most files of a manifest lack. They share a pointer, which keeps those versions small.
#[derive(Debug, Default, PartialEq, Eq)]
struct Extras {
    upload: Option<Upload>,
    split: Option<Arc<SplitFile>>,
    /// Whether the version may have no media type only because an older release dropped it.
    may_lack_media_type: bool,
}

/// The formatted validators of a version.
#[derive(Debug)]
struct Validators {
    etag: HeaderValue,
    last_modified: Option<LastModified>,
}

/// Validators that the first request formats, because events and manifests bring many versions that are never requested.
#[derive(Debug, Default)]
struct LazyValidators(OnceLock<Box<Validators>>);

/// The public properties of a version with server-side encryption.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Encryption {
    pub(crate) key_id: String,
    /// The key under which the content key is cached.
    pub(super) cache_key: NameKey,
    /// The size of the plain text.
    pub(crate) size: u64,
}

/// The identity of uploaded bytes before certification.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Upload {
    pub(crate) id: BlobId,
    pub(crate) size: u64,
    pub(crate) digest: [u8; 32],
}

/// The state of a version that is not on Walrus yet.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct PendingVersion {
    entry: String,
    alias: Option<BlobId>,
    /// The last certified version, which older peers serve.
    certified: Option<NamedFile>,
    /// Set once a control plane has reported that the version no longer exists.
    gone: OnceLock<()>,
    /// Set once a download waits for `certified_as`.
    pub(super) watched: OnceLock<()>,
    pub(super) certified_as: OnceLock<ContentId>,
    /// Set before `certified_as`, if the version was stored as several blobs.
    pub(super) certified_parts: OnceLock<Arc<SplitFile>>,
}

/// The response headers that were uploaded with a version.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct StoredHeaders {
    pub(super) digest: Vec<u8>,
    text: String,
    pub(crate) fields: HeaderMap,
}

impl FileVersion {
    /// Converts a name's target. Returns `None` unless it is a valid file.
    pub(crate) fn from_target(target: &NameTarget) -> Option<Self> {
        match target {
            NameTarget::File(file) => Some(file.into()),
            NameTarget::Detailed(file, details) => Self::with_details(file.as_ref(), details),
            NameTarget::ChangedVault | NameTarget::Route(_) => None,
        }
    }

    /// Returns the pending version if there is one, or else the certified one.
    pub(crate) fn with_details(
        certified: Option<&NamedFile>,
        details: &event::FileDetails,
    ) -> Option<Self> {
        let version = match &details.pending {
            None => Self::from(certified?),
            Some(file) => {
                let (entry, alias) =
                    (details.upload.as_ref()?.entry.clone(), details.alias[..].try_into().ok());
                let pending = Some(Box::new(PendingVersion {
                    entry,
                    alias,
                    certified: certified.cloned(),
                    gone: OnceLock::new(),
                    watched: OnceLock::new(),
                    certified_as: OnceLock::new(),
                    certified_parts: OnceLock::new(),
                }));
                Self { pending, ..Self::from(&NamedFile::from_wire(file).ok()?) }
            }
        };
        let split = match &details.split {
            Some(wire) => Some(Arc::new(SplitFile::from_wire(wire)?)),
            None => None,
        };
        let upload = details.upload.as_ref().and_then(Upload::from_wire);
        let extras = Extras { upload, split, may_lack_media_type: version.may_lack_media_type() };
        Some(Self {
            revision: details.revision,
            etag_id: ContentId::try_from(&details.etag_id[..]).unwrap_or(version.content),
            etag_suffix: details.etag_suffix,
            last_modified_s: u32::try_from(details.last_modified_s).unwrap_or(0),
            headers: StoredHeaders::parse(details).map(Arc::new),
            extras: extras.boxed(),
            encryption: details.encryption.as_ref().map(|it| {
                let cache_key = NameKey::of_content_key(&it.key_id);
                Box::new(Encryption { key_id: it.key_id.clone(), cache_key, size: it.size })
            }),
            ..version
        })
    }

    /// Returns the public, strong `ETag` of the verified bytes. Certification, renewal and repacking do not change it.
    pub(crate) fn etag(&self) -> &HeaderValue {
        &self.validators().etag
    }

    /// Returns the date of the name's last change. The files of a manifest use that of their route instead.
    pub(crate) fn last_modified(&self) -> Option<&LastModified> {
        self.validators().last_modified.as_ref()
    }

    /// Returns the ID of the bytes on Walrus. A pending version learns it only after `NameCache::watch_certification`.
    pub(crate) fn certified_as(&self) -> Option<ContentId> {
        match &self.pending {
            Some(pending) => pending.certified_as.get().copied(),
            None => Some(self.content),
        }
    }

    /// Returns the uploaded bytes if the version is pending, or may have been served while it was.
    pub(crate) fn upload(&self) -> Option<&Upload> {
        self.extras.as_ref()?.upload.as_ref()
    }

    /// Returns the parts of a split file. A pending version learns them together with [`Self::certified_as`].
    pub(crate) fn split(&self) -> Option<&Arc<SplitFile>> {
        match &self.pending {
            Some(pending) => pending.certified_parts.get(),
            None => self.extras.as_ref()?.split.as_ref(),
        }
    }

    /// Returns the blob IDs of the parts. There are none unless the file is split.
    pub(crate) fn part_ids(&self) -> impl Iterator<Item = BlobId> {
        self.split().map(Arc::as_ref).into_iter().flat_map(SplitFile::ids)
    }

    /// Returns whether the content, or any part of it, was purged after a read that began at `token`.
    pub(crate) fn is_purged_since(&self, log: &Log, token: Position) -> bool {
        self.part_ids().chain([self.content.blob()]).any(|id| log.removed.covers(&id, token))
    }

    /// Returns whether the version has details, but possibly from a release without validators.
    pub(super) fn may_lack_validators(&self) -> bool {
        self.revision > 0 && self.last_modified_s == 0
    }

    /// Returns whether a control plane may know a media type that this version lacks.
    pub(super) fn may_lack_media_type(&self) -> bool {
        self.extras.as_ref().is_some_and(|extras| extras.may_lack_media_type)
    }

    /// Returns another ID by which a pending version can be blocked.
    pub(crate) fn alias(&self) -> Option<BlobId> {
        self.pending.as_ref()?.alias
    }

    /// Makes requests look up the name of a pending version again.
    pub(crate) fn mark_gone(&self) {
        if let Some(pending) = &self.pending {
            pending.gone.get_or_init(|| ());
        }
    }

    pub(super) fn is_gone(&self) -> bool {
        self.pending.as_ref().is_some_and(|pending| pending.gone.get().is_some())
    }

    /// Returns whether this is a later state of the same file.
    pub(crate) fn supersedes(&self, other: &Self) -> bool {
        self.id == other.id && (1..self.revision).contains(&other.revision)
    }

    /// Returns the uploaded bytes in their protobuf form.
    pub(crate) fn upload_to_wire(&self) -> Option<event::UploadedBytes> {
        let Upload { id, size, digest } = *self.upload()?;
        let entry = self.pending.as_ref().map(|it| it.entry.clone()).unwrap_or_default();
        Some(event::UploadedBytes {
            id: id.as_bytes().to_vec().into(),
            size,
            digest: digest.to_vec().into(),
            entry,
        })
    }

    /// Converts the file to its protobuf form.
    pub(crate) fn to_wire(&self, key: NameKey) -> event::Name {
        let untyped = if self.may_lack_media_type() { "" } else { NamedFile::UNKNOWN_MEDIA_TYPE };
        let file = NamedFile {
            content: self.content,
            file: self.id.clone(),
            version: self.version,
            media_type: self.media.as_ref().map_or(untyped, MediaType::as_str).into(),
        };
        let headers = self.headers.as_deref();
        let etag_id = (self.etag_id != self.content).then_some(self.etag_id);
        let details = Box::new(event::FileDetails {
            pending: self.pending.is_some().then(|| file.to_wire()),
            revision: self.revision,
            etag_id: etag_id.map_or_else(Bytes::new, |id| id.to_vec().into()),
            etag_suffix: self.etag_suffix,
            last_modified_s: self.last_modified_s.into(),
            upload: self.upload_to_wire(),
            split: self.split().filter(|_| self.pending.is_none()).map(|it| it.to_wire()),
            alias: self.alias().map_or_else(Bytes::new, |id| id.as_bytes().to_vec().into()),
            headers_digest: headers.map_or_else(Bytes::new, |it| it.digest.clone().into()),
            headers: headers.map(|it| it.text.clone()).unwrap_or_default(),
            encryption: self
                .encryption
                .as_ref()
                .map(|it| event::Encryption { key_id: it.key_id.clone(), size: it.size }),
        });
        let target = match &self.pending {
            Some(pending) => NameTarget::Detailed(pending.certified.clone(), details),
            None if *details == event::FileDetails::default() => NameTarget::File(file),
            None => NameTarget::Detailed(Some(file), details),
        };
        Name { key, leads_to: Some(target) }.to_wire()
    }

    /// Returns the estimated memory usage in bytes.
    pub(crate) fn size(&self) -> usize {
        let media = self.media.as_ref().map_or(0, |media| ARC_OVERHEAD + media.as_bytes().len());
        let headers = self.headers.as_ref().map_or(0, |it| 512 + 2 * it.text.len());
        let pending = if self.pending.is_some() { 2 * size_of::<PendingVersion>() } else { 0 };
        // The files of a manifest have no date. Their estimate omits the validators, which only the requested ones allocate.
        let validators = if self.last_modified_s > 0 { VALIDATOR_BYTES } else { 0 };
        ARC_OVERHEAD
            + size_of::<Self>()
            + self.id.len()
            + media
            + headers
            + pending
            + self.extras.as_deref().map_or(0, size_of_val)
            + self.encryption.as_deref().map_or(0, |it| size_of_val(it) + it.key_id.len())
            + self.split().map_or(0, |it| ARC_OVERHEAD + it.memory_usage())
            + validators
            + TRAFFIC_COUNTERS_BYTES
    }

    fn validators(&self) -> &Validators {
        self.validators.0.get_or_init(|| {
            let mut etag = etag::etag(&self.etag_id);
            if self.etag_suffix != 0 {
                etag = etag::with_metadata_suffix(&etag, self.etag_suffix);
            }
            let mut last_modified = LastModified::from_wire(self.last_modified_s.into());
            if let Some(date) = &mut last_modified {
                date.share_buffer_with(&mut etag);
            }
            Box::new(Validators { etag, last_modified })
        })
    }
}

impl From<&NamedFile> for FileVersion {
    fn from(file: &NamedFile) -> Self {
        Self {
            content: file.content,
            id: file.file.clone(),
            version: file.version,
            revision: 0,
            etag_id: file.content,
            etag_suffix: 0,
            last_modified_s: 0,
            validators: LazyValidators::default(),
            media: MediaType::declared(&file.media_type),
            headers: None,
            extras: Extras { may_lack_media_type: file.may_lack_media_type(), ..Extras::default() }
                .boxed(),
            pending: None,
            encryption: None,
            tally: EntryTrafficCounters::default(),
        }
    }
}

impl Extras {
    fn boxed(self) -> Option<Box<Self>> {
        (self != Self::default()).then(|| Box::new(self))
    }
}

impl PartialEq for LazyValidators {
    /// Ignores the validators, which are derived from other fields of the version.
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl Eq for LazyValidators {}

impl Upload {
    pub(crate) fn from_wire(wire: &event::UploadedBytes) -> Option<Self> {
        Some(Self {
            id: wire.id[..].try_into().ok()?,
            size: wire.size,
            digest: wire.digest[..].try_into().ok()?,
        })
    }
}

impl StoredHeaders {
    /// Parses the headers, and drops invalid values and codings that browsers cannot decode.
    fn parse(details: &event::FileDetails) -> Option<Self> {
        let field = |line: &str| {
            let (name, value) = line.split_once(": ")?;
            let name = HeaderName::from_static(STORED_HEADERS.into_iter().find(|it| *it == name)?);
            let value = if name == CONTENT_ENCODING {
                content_coding(value)
            } else {
                HeaderValue::from_bytes(value.as_bytes()).ok()
            };
            Some((name, value?))
        };
        (!details.headers.is_empty()).then(|| Self {
            digest: details.headers_digest.to_vec(),
            text: details.headers.clone(),
            fields: details.headers.lines().filter_map(field).collect(),
        })
    }
}
