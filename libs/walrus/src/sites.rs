//! A Sui full node client that reads Walrus Sites, SuiNS names and blob objects.
//!
//! - `names`, `objects`, `fields`, `blobs`: results, and how they are parsed from responses
//! - `transactions`: who sent an object, and which objects of an address have changed
//! - `layout`: BCS formats of the Move types
//! - `error`: classification of failed calls
//!
//! Anyone can write to the chain. Malformed entries of a site are therefore skipped, and never count as a failure of
//! the full node.

mod blobs;
mod error;
mod fields;
mod layout;
mod names;
mod objects;
#[cfg(test)]
mod tests;
mod transactions;

use std::{
    collections::BTreeMap,
    sync::{Arc, OnceLock},
};

use bytes::Bytes;
use tonic::{Code, Response, metadata::MetadataMap};
use wcdn_types::ObjectId;

pub use self::{
    blobs::{BlobObject, BlobsPage, OwnedBlob},
    error::SuiError,
    fields::FieldsPage,
    names::{NameLookup, SuiNsRecord},
    objects::{ObjectKind, SiteObject},
    transactions::{BlobChanges, HistoryPosition, MAX_BATCH_TRANSACTIONS},
};
use crate::{
    BaseUrl, FullNode, Headers, HttpClient,
    full_node::{
        BATCH_GET_OBJECTS_PATH, connection::Connection, field::named_field_id, object_request,
    },
    sui::{
        BatchGetObjectsRequest, FieldMask, GetServiceInfoRequest, GetServiceInfoResponse,
        ListDynamicFieldsRequest, ListOwnedObjectsRequest, LookupNameRequest, Object, Timestamp,
    },
};

/// Maximum number of objects in one call, such as [`SuiClient::versions`].
pub const MAX_BATCH_OBJECTS: usize = 1_000;

/// Maximum length of a resource's path in bytes.
pub const MAX_PATH_BYTES: usize = 2_050;

/// Number of entries requested per page, which is the most that full nodes return.
const PAGE_SIZE: u32 = 1_000;

/// Maximum number of characters kept of a site's name, a chain's name or an error message.
const MAX_TEXT_CHARS: usize = 200;

const CHECKPOINT_HEADER: &str = "x-sui-checkpoint-height";

/// The message that distinguishes an expired name from a rate limit. Both have the code `RESOURCE_EXHAUSTED`.
const NAME_EXPIRED_MESSAGE: &str = "name has expired";

const GET_SERVICE_INFO_PATH: &str = "/sui.rpc.v2.LedgerService/GetServiceInfo";
const LOOKUP_NAME_PATH: &str = "/sui.rpc.v2.NameService/LookupName";
const LIST_DYNAMIC_FIELDS_PATH: &str = "/sui.rpc.v2.StateService/ListDynamicFields";
const LIST_OWNED_OBJECTS_PATH: &str = "/sui.rpc.v2.StateService/ListOwnedObjects";

/// A client for one full node. Clones share one connection, which opens on first use.
///
/// Each method makes exactly one gRPC call without retries, so that callers can apply a rate limit. A call times out
/// after 10 seconds, fails with a [`SuiError`], and is cancel safe.
#[derive(Debug, Clone)]
pub struct SuiClient {
    node: Arc<FullNode>,
    connection: Arc<OnceLock<Connection>>,
}

/// A result, and the checkpoint that the full node had reached when it responded.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Observed<T> {
    /// The result.
    pub value: T,
    /// The checkpoint height, if the node reported it.
    pub checkpoint: Option<u64>,
}

/// The network and progress of a full node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ServiceInfo {
    /// Name of the network, such as `mainnet`. Empty if the node did not report it.
    pub chain: String,
    /// The latest checkpoint that the node has executed.
    pub checkpoint: u64,
    /// Time of that checkpoint in Unix milliseconds.
    pub timestamp_ms: Option<u64>,
}

impl SuiClient {
    /// Creates a client that sends `headers` with every call.
    pub fn new(http: &HttpClient, url: &BaseUrl, headers: Headers) -> Self {
        Self { node: Arc::new(FullNode::new(http, url, headers)), connection: Arc::default() }
    }

    /// Returns the node's network and latest checkpoint.
    pub async fn service_info(&self) -> Result<Observed<ServiceInfo>, SuiError> {
        let response = self.connection().call(GET_SERVICE_INFO_PATH, GetServiceInfoRequest {});
        observe(response.await?, |info: GetServiceInfoResponse| {
            Ok(ServiceInfo {
                chain: printable(info.chain()),
                checkpoint: required(info.checkpoint_height, "checkpoint_height")?,
                timestamp_ms: info.timestamp.as_ref().and_then(unix_ms),
            })
        })
    }

    /// Resolves a SuiNS name, given in lowercase and with `.sui`.
    pub async fn lookup_name(&self, name: &str) -> Result<Observed<NameLookup>, SuiError> {
        let request = LookupNameRequest { name: Some(name.to_owned()) };
        let status = match self.connection().call(LOOKUP_NAME_PATH, request).await {
            Ok(response) => return observe(response, |body| NameLookup::parse(name, body)),
            Err(status) => status,
        };
        let value = match (status.code(), status.message()) {
            (Code::NotFound, _) => NameLookup::NotFound,
            (Code::ResourceExhausted, NAME_EXPIRED_MESSAGE) => NameLookup::Expired,
            _ => return Err(status.into()),
        };
        Ok(Observed { value, checkpoint: checkpoint(status.metadata()) })
    }

    /// Returns the version of each object in order, or `None` for an object that does not exist.
    ///
    /// # Errors
    /// [`SuiError::InvalidRequest`] for more than [`MAX_BATCH_OBJECTS`] IDs. Any other error for a single object also
    /// fails the call.
    pub async fn versions(&self, ids: &[ObjectId]) -> Result<Observed<Vec<Option<u64>>>, SuiError> {
        self.objects(ids, &["object_id", "version"], |object| required(object.version, "version"))
            .await
    }

    /// Reads an object that may be a site or point to one. Returns `None` if it does not exist.
    ///
    /// `package` is the original ID of the Walrus Sites package.
    pub async fn site_object(
        &self,
        package: &ObjectId,
        id: &ObjectId,
    ) -> Result<Observed<Option<SiteObject>>, SuiError> {
        let mask = ["object_id", "version", "owner", "object_type", "contents", "display"];
        self.object(id, &mask, |object| SiteObject::parse(package, id, object)).await
    }

    /// Reads one page of a site's files, routes and redirects.
    pub async fn site_fields(
        &self,
        package: &ObjectId,
        id: &ObjectId,
        page_token: Option<Bytes>,
    ) -> Result<Observed<FieldsPage>, SuiError> {
        let request = ListDynamicFieldsRequest {
            parent: Some(id.to_string()),
            page_size: Some(PAGE_SIZE),
            page_token,
            read_mask: Some(read_mask(&["parent", "name", "value", "value_type"])),
        };
        let response = self.connection().call(LIST_DYNAMIC_FIELDS_PATH, request).await?;
        observe(response, |page| FieldsPage::parse(package, id, page))
    }

    /// Returns the package that defines an object's type, or `None` if the object does not exist or is a package.
    ///
    /// For the staking object, the result is the original Walrus package.
    pub async fn object_package(
        &self,
        id: &ObjectId,
    ) -> Result<Observed<Option<ObjectId>>, SuiError> {
        let parse = |object: Object| {
            let object_type = required(object.object_type, "object_type")?;
            Ok(split_type(&object_type).map(|(package, _)| package))
        };
        let Observed { value, checkpoint } =
            self.object(id, &["object_id", "object_type"], parse).await?;
        Ok(Observed { value: value.flatten(), checkpoint })
    }

    /// Reads one page of the Walrus blob objects that an address owns.
    pub async fn owned_blobs(
        &self,
        walrus_package: &ObjectId,
        owner: &ObjectId,
        page_token: Option<Bytes>,
    ) -> Result<Observed<BlobsPage>, SuiError> {
        let request = ListOwnedObjectsRequest {
            owner: Some(owner.to_string()),
            page_size: Some(PAGE_SIZE),
            page_token,
            read_mask: Some(read_mask(&blobs::BLOB_MASK)),
            object_type: Some(format!("{walrus_package}::{}", blobs::BLOB_TYPE)),
        };
        let response = self.connection().call(LIST_OWNED_OBJECTS_PATH, request).await?;
        observe(response, |page| BlobsPage::parse(walrus_package, owner, page))
    }

    /// Returns each object in order, or `None` if it does not exist, is wrapped in another object, or is no Walrus blob.
    pub async fn blob_objects(
        &self,
        walrus_package: &ObjectId,
        ids: &[ObjectId],
    ) -> Result<Observed<Vec<Option<BlobObject>>>, SuiError> {
        let parse = |object: Object| BlobObject::parse(walrus_package, object);
        let Observed { value, checkpoint } = self.objects(ids, &blobs::BLOB_MASK, parse).await?;
        Ok(Observed { value: value.into_iter().map(Option::flatten).collect(), checkpoint })
    }

    /// Returns the attributes of each blob object in order, such as `content-type`.
    pub async fn blob_attributes(
        &self,
        ids: &[ObjectId],
    ) -> Result<Observed<Vec<BTreeMap<String, String>>>, SuiError> {
        let fields: Vec<ObjectId> =
            ids.iter().map(|id| named_field_id(id, blobs::ATTRIBUTES_FIELD)).collect();
        let parse = |field: Object| {
            let contents = field.contents.as_ref();
            required(contents.and_then(|it| layout::attributes(it.value())), "contents")
        };
        let Observed { value, checkpoint } =
            self.objects(&fields, &["object_id", "contents"], parse).await?;
        let value = value.into_iter().map(Option::unwrap_or_default).collect();
        Ok(Observed { value, checkpoint })
    }

    /// Reads one object as a batch, where "not found" cannot be confused with a failure of the whole call.
    async fn object<T>(
        &self,
        id: &ObjectId,
        mask: &[&str],
        parse: impl Fn(Object) -> Result<T, SuiError>,
    ) -> Result<Observed<Option<T>>, SuiError> {
        let Observed { mut value, checkpoint } = self.objects(&[*id], mask, parse).await?;
        Ok(Observed { value: value.pop().flatten(), checkpoint })
    }

    async fn objects<T>(
        &self,
        ids: &[ObjectId],
        mask: &[&str],
        parse: impl Fn(Object) -> Result<T, SuiError>,
    ) -> Result<Observed<Vec<Option<T>>>, SuiError> {
        if ids.len() > MAX_BATCH_OBJECTS {
            let reason = format!("{} objects exceed the limit of {MAX_BATCH_OBJECTS}", ids.len());
            return Err(SuiError::InvalidRequest(reason));
        }
        let requests = ids.iter().map(object_request).collect();
        let request = BatchGetObjectsRequest { requests, read_mask: Some(read_mask(mask)) };
        let response = self.connection().call(BATCH_GET_OBJECTS_PATH, request).await?;
        observe(response, |batch| objects::parse_batch(ids, batch, parse))
    }

    fn connection(&self) -> &Connection {
        self.connection.get_or_init(|| Connection::new(&self.node))
    }
}

/// Parses a response's message and pairs it with the response's checkpoint.
fn observe<A, T>(
    response: Response<A>,
    parse: impl FnOnce(A) -> Result<T, SuiError>,
) -> Result<Observed<T>, SuiError> {
    let checkpoint = checkpoint(response.metadata());
    Ok(Observed { value: parse(response.into_inner())?, checkpoint })
}

fn checkpoint(metadata: &MetadataMap) -> Option<u64> {
    metadata.get(CHECKPOINT_HEADER)?.to_str().ok()?.parse().ok()
}

fn read_mask(paths: &[&str]) -> FieldMask {
    FieldMask { paths: paths.iter().copied().map(String::from).collect() }
}

/// Unwraps a field that the request asked for.
fn required<T>(value: Option<T>, field: &str) -> Result<T, SuiError> {
    value.ok_or_else(|| SuiError::Malformed(format!("the field {field} is missing")))
}

/// Verifies that a field of a response contains the requested ID.
fn verify_id(text: &str, expected: &ObjectId, field: &str) -> Result<(), SuiError> {
    if text.parse() == Ok(*expected) {
        return Ok(());
    }
    Err(SuiError::Malformed(format!("{field} is \"{}\" instead of {expected}", printable(text))))
}

/// Verifies that a page has no more entries than requested.
fn verify_page_size(entries: usize) -> Result<(), SuiError> {
    if entries <= PAGE_SIZE as usize {
        return Ok(());
    }
    Err(SuiError::Malformed(format!("a page has {entries} entries; the limit is {PAGE_SIZE}")))
}

/// Splits a Move type such as `0x2::coin::Coin` into its package and the rest. Addresses may omit leading zeros.
fn split_type(move_type: &str) -> Option<(ObjectId, &str)> {
    let (package, name) = move_type.split_once("::")?;
    Some((package.parse().ok()?, name))
}

/// Converts a timestamp to Unix milliseconds. Zero stands for an unset time.
fn unix_ms(time: &Timestamp) -> Option<u64> {
    let ms = time.seconds.checked_mul(1_000)?.checked_add(i64::from(time.nanos / 1_000_000))?;
    u64::try_from(ms).ok().filter(|ms| *ms > 0)
}

/// Truncates untrusted text and removes its control characters, so that it is safe in logs and terminals.
fn printable(text: &str) -> String {
    let is_bidi_control = |c: &char| matches!(c, '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}');
    text.chars().filter(|c| !c.is_control() && !is_bidi_control(c)).take(MAX_TEXT_CHARS).collect()
}
