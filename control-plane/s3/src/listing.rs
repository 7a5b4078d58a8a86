//! ListObjects, ListObjectsV2 and ListObjectVersions.

use axum::response::Response;
use base64::{Engine as _, engine::general_purpose::URL_SAFE_NO_PAD};
use wcdn_core::s3::{error::S3Result, objects};
use wcdn_store::s3::model::{ListQuery, ListedObject, ObjectPage};

use crate::{
    headers::invalid,
    request::{Query, S3Request, check_version},
    response,
    xml::{KeyEncoding, XmlWriter},
};

/// Maximum number of keys and common prefixes in a page.
const MAX_KEYS: u32 = 1000;

/// A page, with the request for it.
struct Listing {
    bucket: String,
    owner: String,
    parameters: Query,
    query: ListQuery,
    encoding: KeyEncoding,
    page: ObjectPage,
}

/// Handles ListObjects.
pub(crate) async fn list_v1(request: S3Request) -> S3Result<Response> {
    let marker = request.query.get("marker").unwrap_or_default().to_owned();
    let listing = Listing::load(request, marker).await?;
    let Listing { query, encoding, page, .. } = &listing;
    // Some SDKs decode this operation's Prefix and some do not, so it is encoded only if decoding would change it.
    let is_ambiguous = query.prefix.contains(['%', '+']);
    let prefix_encoding = if is_ambiguous { *encoding } else { KeyEncoding::Plain };
    let mut document = listing.start("ListBucketResult", prefix_encoding);
    document.key("Marker", &query.after, *encoding);
    if let Some(next) = &page.next {
        document.key("NextMarker", next, *encoding);
    }
    for object in &page.objects {
        listing.open_entry(&mut document, "Contents", object);
        document.owner("Owner", &listing.owner).close();
    }
    Ok(listing.finish(document))
}

/// Handles ListObjectsV2.
pub(crate) async fn list_v2(request: S3Request) -> S3Result<Response> {
    if let Some(other) = request.query.get("list-type").filter(|version| *version != "2") {
        return Err(invalid("list-type", other, "2"));
    }
    let after = match request.query.get("continuation-token") {
        None | Some("") => request.query.get("start-after").unwrap_or_default().to_owned(),
        Some(token) => decode_token(token)?,
    };
    let listing = Listing::load(request, after).await?;
    let Listing { parameters, encoding, page, .. } = &listing;
    let mut document = listing.start("ListBucketResult", *encoding);
    document
        .element("KeyCount", page.objects.len() + page.common_prefixes.len())
        .optional("ContinuationToken", parameters.get("continuation-token"))
        .optional("NextContinuationToken", page.next.as_deref().map(encode_token));
    if let Some(start) = parameters.get("start-after") {
        document.key("StartAfter", start, *encoding);
    }
    let has_owner = parameters.get("fetch-owner").is_some_and(|on| on.eq_ignore_ascii_case("true"));
    for object in &page.objects {
        listing.open_entry(&mut document, "Contents", object);
        if has_owner {
            document.owner("Owner", &listing.owner);
        }
        document.close();
    }
    Ok(listing.finish(document))
}

/// Handles ListObjectVersions. Each object has the one version "null".
pub(crate) async fn list_versions(request: S3Request) -> S3Result<Response> {
    check_version(request.query.get("version-id-marker").filter(|marker| !marker.is_empty()))?;
    let marker = request.query.get("key-marker").unwrap_or_default().to_owned();
    let listing = Listing::load(request, marker).await?;
    let Listing { parameters, query, encoding, page, .. } = &listing;
    let mut document = listing.start("ListVersionsResult", *encoding);
    document
        .key("KeyMarker", &query.after, *encoding)
        .element("VersionIdMarker", parameters.get("version-id-marker").unwrap_or_default());
    if let Some(next) = &page.next {
        document.key("NextKeyMarker", next, *encoding).element("NextVersionIdMarker", "null");
    }
    for object in &page.objects {
        listing.open_entry(&mut document, "Version", object);
        document.element("VersionId", "null").element("IsLatest", true);
        document.owner("Owner", &listing.owner).close();
    }
    Ok(listing.finish(document))
}

/// Returns the continuation token for the page after a key or a bucket name.
pub(crate) fn encode_token(after: &str) -> String {
    URL_SAFE_NO_PAD.encode(after)
}

/// Reverses [`encode_token`].
pub(crate) fn decode_token(token: &str) -> S3Result<String> {
    let after = URL_SAFE_NO_PAD.decode(token).ok().and_then(|bytes| String::from_utf8(bytes).ok());
    after.ok_or_else(|| invalid("continuation-token", token, "the token of the previous page"))
}

impl Listing {
    async fn load(request: S3Request, after: String) -> S3Result<Self> {
        let vault = request.vault().await?;
        let S3Request { services, query: parameters, bucket, .. } = request;
        let encoding = parameters.key_encoding()?;
        let query = ListQuery {
            prefix: parameters.get("prefix").unwrap_or_default().to_owned(),
            delimiter: parameters.get("delimiter").unwrap_or_default().to_owned(),
            after,
            limit: parameters.number("max-keys")?.unwrap_or(MAX_KEYS).min(MAX_KEYS),
        };
        let page = match query.limit {
            0 => ObjectPage::default(),
            _ => objects::list(&services.s3, &vault, &query).await?,
        };
        Ok(Self { bucket, owner: vault.settings.owner, parameters, query, encoding, page })
    }

    /// Starts a document with the elements that all listings have.
    fn start(&self, root: &'static str, prefix_encoding: KeyEncoding) -> XmlWriter {
        let mut document = XmlWriter::new(root);
        document.element("Name", &self.bucket).key("Prefix", &self.query.prefix, prefix_encoding);
        if !self.query.delimiter.is_empty() {
            document.key("Delimiter", &self.query.delimiter, self.encoding);
        }
        document
            .element("MaxKeys", self.query.limit)
            .encoding_type(self.encoding)
            .element("IsTruncated", self.page.next.is_some());
        document
    }

    /// Starts the element for an object, and leaves it open.
    fn open_entry(&self, document: &mut XmlWriter, name: &'static str, object: &ListedObject) {
        document
            .open(name)
            .key("Key", &object.key, self.encoding)
            .time("LastModified", object.modified_at_ms)
            .etag(&object.etag)
            .element("Size", object.size)
            .element("StorageClass", "STANDARD");
    }

    fn finish(&self, mut document: XmlWriter) -> Response {
        for prefix in &self.page.common_prefixes {
            document.open("CommonPrefixes").key("Prefix", prefix, self.encoding).close();
        }
        response::xml(document)
    }
}
