//! What is known of a response: what the bytes are, where they came from, how long they hold.

use std::sync::Arc;

use http::{
    HeaderMap, HeaderValue,
    header::{CACHE_CONTROL, ETAG},
};

use super::named_headers::NamedHeaders;
#[allow(deprecated)]
pub use crate::content::Described;
#[doc(hidden)]
pub use crate::content::{OwnerMetadata, Source};
use crate::{
    config::Hsts,
    content::{ServedFrom, etag, media_type::MediaType, owner_headers::OwnerHeaders},
    entry::{Entry, Level},
    object::Held,
};

/// How a response relates to the cache.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CacheResult {
    /// The bytes were in memory, on disk, or in the region's Redis.
    Hit(Level),
    /// They were fetched for this request, and checked.
    Miss(Level),
    /// They were fetched for another request that this one joined.
    Collapsed(Level),
    /// Nothing was fetched but what a response without a body tells, and no bytes are kept.
    Asked(Level),
}

impl CacheResult {
    /// `HIT` or `MISS`.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Hit(_) => "HIT",
            Self::Miss(_) | Self::Collapsed(_) | Self::Asked(_) => "MISS",
        }
    }

    /// How far the bytes were checked.
    pub const fn level(self) -> Level {
        match self {
            Self::Hit(level) | Self::Miss(level) | Self::Collapsed(level) | Self::Asked(level) => {
                level
            }
        }
    }

    pub(super) const fn index(self) -> usize {
        match self {
            Self::Hit(level) => level as usize,
            Self::Miss(level) => 3 + level as usize,
            Self::Collapsed(level) => 6 + level as usize,
            Self::Asked(level) => 9 + level as usize,
        }
    }
}

/// What is said of a body.
#[derive(Debug, Clone)]
pub struct Facts {
    /// What it is.
    pub about: About,
    /// How the response relates to the cache.
    pub result: CacheResult,
    /// Where the bytes came from.
    pub source: Source,
    /// The exact source, if `source` cannot express it.
    pub(super) exact_source: Option<ServedFrom>,
    /// Whether the name in the URL leads to these bytes for ever.
    pub name_is_immutable: bool,
    /// Headers that replace those of the content, if it is served through a vault or a site.
    pub(super) terms: Option<NamedHeaders>,
}

/// What bytes are, by those who know it.
#[derive(Debug, Clone)]
pub enum About {
    /// All of them are here.
    Entry(Arc<Entry>),
    /// They arrive, or are elsewhere.
    Arriving {
        /// The validator, quoted.
        etag: HeaderValue,
        /// What they are; `None` where none has been seen.
        media: Option<MediaType>,
    },
    /// Wherever they are, somebody says more of them.
    Described(Box<OwnerMetadata>),
}

impl About {
    /// The validator, quoted; empty for bytes that have none.
    pub fn etag(&self) -> &HeaderValue {
        match self {
            Self::Entry(entry) => entry.etag(),
            Self::Arriving { etag, .. } => etag,
            Self::Described(described) => &described.etag,
        }
    }

    /// The same for whoever sends it, or compares with it; `None` for bytes that have none.
    pub fn validator(&self) -> Option<&HeaderValue> {
        Some(self.etag()).filter(|etag| !etag.is_empty())
    }

    /// What the bytes are; `None` where none has been seen.
    pub fn media(&self) -> Option<&MediaType> {
        match self {
            Self::Entry(entry) => Some(&entry.record().media),
            Self::Arriving { media, .. } => media.as_ref(),
            Self::Described(described) => described.media.as_ref(),
        }
    }

    /// What else whoever stored them says.
    pub fn owner_headers(&self) -> Option<&OwnerHeaders> {
        match self {
            Self::Entry(entry) => entry.owner_headers().map(AsRef::as_ref),
            Self::Arriving { .. } => None,
            Self::Described(described) => Some(&described.owner_headers),
        }
    }

    /// How long ago the origin said what the response does, in seconds.
    pub fn age(&self) -> u64 {
        match self {
            Self::Entry(entry) => entry.age().as_secs(),
            Self::Arriving { .. } => 0,
            Self::Described(described) => described.age.as_secs(),
        }
    }

    /// The same bytes by the name of a Sui object, whose attributes say more of them. That it holds them is the
    /// news here, so the age is that of this answer, however long the bytes have been here.
    fn of_object(self, object: &Held) -> Self {
        let said = &object.said;
        let packed = said.owner_headers.is_compressed().then_some(MediaType::OCTET_STREAM);
        let media = said.media.clone().or(packed).or_else(|| self.media().cloned());
        let etag = match said.mark {
            Some(mark) => etag::with_attributes_suffix(self.etag(), mark),
            None => self.etag().clone(),
        };
        let owner_headers = Arc::clone(&said.owner_headers);
        Self::Described(Box::new(OwnerMetadata { etag, media, owner_headers, age: object.age() }))
    }
}

/// Verified bytes are the blob for ever.
const IMMUTABLE: HeaderValue = HeaderValue::from_static("public, max-age=31536000, immutable");

/// The lifetime of responses that may change, and of unverified bytes.
const MINUTE: HeaderValue = HeaderValue::from_static("public, max-age=60");

/// What tells browsers to come by TLS only.
pub(crate) fn hsts(hsts: &Hsts) -> HeaderValue {
    HeaderValue::try_from(hsts.header()).expect("words and digits are visible ASCII")
}

/// The headers by which a cache keeps a response, as a 304 repeats them.
pub fn validators(headers: &mut HeaderMap, etag: Option<HeaderValue>, lasts: bool) {
    if let Some(etag) = etag {
        headers.insert(ETAG, etag);
    }
    headers.insert(CACHE_CONTROL, cache_control(lasts));
}

/// Returns the `Cache-Control` of a public response to a URL with an ID.
pub(super) fn cache_control(lasts: bool) -> HeaderValue {
    if lasts { IMMUTABLE } else { MINUTE }
}

impl Facts {
    /// What is said of bytes that an id names.
    pub(super) fn of_id(about: About, result: CacheResult, source: impl Into<ServedFrom>) -> Self {
        let source = source.into();
        let (source, exact_source) =
            (source.source(), Some(source).filter(|it| *it != it.source().into()));
        Self { about, result, source, exact_source, name_is_immutable: true, terms: None }
    }

    /// Returns the source that the response shows.
    pub(super) fn served_from(&self) -> ServedFrom {
        self.exact_source.unwrap_or(self.source.into())
    }

    /// The validator that a viewer sees, quoted; `None` for bytes that have none.
    pub(super) fn validator(&self) -> Option<&HeaderValue> {
        let of_bytes = self.about.etag();
        let etag = self.terms.as_ref().map_or(of_bytes, |terms| terms.validator(of_bytes));
        Some(etag).filter(|etag| !etag.is_empty())
    }

    /// What the bytes are; `None` where nobody says and none has been seen.
    pub(super) fn media(&self) -> Option<&MediaType> {
        let said = self.terms.as_ref().and_then(NamedHeaders::media);
        said.or_else(|| self.about.media())
    }

    /// The same by the name of a Sui object, which may lead elsewhere soon.
    pub(super) fn of_object(self, object: &Held) -> Self {
        Self { about: self.about.of_object(object), name_is_immutable: false, ..self }
    }

    pub(super) fn lasts(&self) -> bool {
        self.name_is_immutable && self.result.level().is_verified()
    }
}

#[cfg(test)]
mod tests {
    use std::time::{Duration, SystemTime};

    use tokio::time::{Instant, advance};
    use wcdn_types::{BlobId, Position};

    use super::*;
    use crate::{
        entry::{Record, budget::Budget, cost},
        object::Said,
    };

    fn facts() -> Facts {
        let record = Record {
            length: 0,
            total: 0,
            media: MediaType::OCTET_STREAM,
            level: Level::Full,
            digest: blake3::hash(&[]),
            token: Position::ORIGIN,
            inserted: SystemTime::now() - Duration::from_secs(7_200),
        };
        let held = Budget::new(1 << 20).reserve(cost(0)).unwrap();
        let etag = HeaderValue::from_static("\"blob\"");
        let about = About::Entry(Arc::new(Entry::new(record, etag, vec![], held)));
        Facts::of_id(about, CacheResult::Hit(Level::Full), Source::Memory)
    }

    #[tokio::test(start_paused = true)]
    async fn by_object_the_answer_ages_and_not_the_blob() {
        let held = Held::new(BlobId::from_bytes([1; 32]), Arc::default(), Instant::now());
        advance(Duration::from_secs(20)).await;
        assert_eq!(facts().about.age(), 7_200);
        let facts = facts().of_object(&held);
        assert_eq!(
            facts.about.age(),
            20,
            "or whoever keeps it for a minute could not keep it at all"
        );
        assert!(!facts.lasts());
        assert_eq!(facts.about.etag(), "\"blob\"");
    }

    #[tokio::test]
    async fn other_attributes_are_another_version() {
        let etag = |mark| {
            let said = Said { mark, ..Said::default() };
            let held = Held::new(BlobId::from_bytes([1; 32]), Arc::new(said), Instant::now());
            facts().of_object(&held).about.etag().clone()
        };
        assert_eq!(etag(None), "\"blob\"");
        assert_eq!(etag(Some(7)), "\"blob.00000007\"");
        assert_ne!(etag(Some(7)), etag(Some(8)));
    }
}
