//! Batches of objects, and the objects that represent sites.

use tonic::{Code, Status};
use wcdn_types::ObjectId;

use super::{SuiError, layout, printable, required, split_type, verify_id};
use crate::sui::{BatchGetObjectsResponse, Found, Object, Owner};

const SITE_TYPE: &str = "site::Site";

/// The Display key with which any object, such as an NFT, points to a site.
const POINTER_KEY: &str = "walrus site address";

/// Kinds of ownership by an address: without and with consensus.
const ADDRESS_OWNER_KINDS: [i32; 2] = [1, 5];

/// An object that a host name resolves to.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SiteObject {
    /// The object's version. For a site, it increases with every change to its files or rules.
    pub version: u64,
    /// The owning address. `None` if the object is shared, immutable or owned by another object.
    pub owner: Option<ObjectId>,
    /// The object's role.
    pub kind: ObjectKind,
}

/// The role of an object in resolving a site.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ObjectKind {
    /// A Walrus Site.
    Site {
        /// The name that the owner chose: its first 200 characters, without control characters.
        name: String,
    },
    /// An object whose Display points to another object.
    Pointer(ObjectId),
    /// Any other object.
    Other,
}

impl SiteObject {
    pub(super) fn parse(
        package: &ObjectId,
        id: &ObjectId,
        object: Object,
    ) -> Result<Self, SuiError> {
        let object_type = required(object.object_type.as_deref(), "object_type")?;
        // The Display of an ordinary site points to the site itself.
        let kind = if let Some(target) = pointer_target(&object).filter(|target| target != id) {
            ObjectKind::Pointer(target)
        } else if split_type(object_type) == Some((*package, SITE_TYPE)) {
            let contents = required(object.contents.as_ref(), "contents")?;
            let name = layout::site_name(contents.value())
                .ok_or_else(|| SuiError::Malformed(format!("site {id} has an unknown format")))?;
            ObjectKind::Site { name: printable(&name) }
        } else {
            ObjectKind::Other
        };
        let owner = object.owner.as_ref().and_then(owning_address);
        Ok(Self { version: required(object.version, "version")?, owner, kind })
    }
}

/// Returns the owner, if it is an address.
pub(super) fn owning_address(owner: &Owner) -> Option<ObjectId> {
    owner.address().parse().ok().filter(|_| ADDRESS_OWNER_KINDS.contains(&owner.kind()))
}

/// Parses one result for each of `ids`, which is `None` if the object does not exist.
pub(super) fn parse_batch<T>(
    ids: &[ObjectId],
    batch: BatchGetObjectsResponse,
    parse: impl Fn(Object) -> Result<T, SuiError>,
) -> Result<Vec<Option<T>>, SuiError> {
    if batch.objects.len() != ids.len() {
        let reason = format!("expected {} objects, but got {}", ids.len(), batch.objects.len());
        return Err(SuiError::Malformed(reason));
    }
    let results = ids.iter().zip(batch.objects);
    results
        .map(|(id, item)| match required(item.result, "result")? {
            Found::Object(object) => {
                verify_id(object.object_id(), id, "object_id")?;
                parse(object).map(Some)
            }
            Found::Error(error) => match Code::from(error.code) {
                Code::NotFound => Ok(None),
                code => Err(Status::new(code, error.message).into()),
            },
        })
        .collect()
}

fn pointer_target(object: &Object) -> Option<ObjectId> {
    let output = object.display.as_ref()?.output.as_ref()?.struct_value.as_ref()?;
    output.fields.get(POINTER_KEY)?.string_value().parse().ok()
}
