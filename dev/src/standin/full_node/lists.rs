//! The paginated methods of `StateService`.

use bytes::Bytes;
use tonic::Status;
use wcdn_proto::ObjectId;
use wcdn_walrus::sui::{
    Bcs, DynamicField, ListDynamicFieldsRequest, ListDynamicFieldsResponse,
    ListOwnedObjectsRequest, ListOwnedObjectsResponse,
};

use super::{
    Call,
    objects::{OBJECT_FIELDS, ReadMask, parse_id, to_message, validate_mask},
};
use crate::standin::chain::ledger::{MoveValue, Owner};

const DEFAULT_PAGE_SIZE: u32 = 50;
const MAX_PAGE_SIZE: u32 = 1_000;

/// A page ends with the item that makes it this large.
const MAX_PAGE_BYTES: usize = 512 << 10;

/// Fields returned if a call has no read mask.
const DEFAULT_FIELD_MASK: &[&str] = &["parent", "field_id"];
const DEFAULT_OBJECT_MASK: &[&str] = &["object_id", "version", "object_type"];

/// The fields of `sui.rpc.v2.DynamicField`.
const DYNAMIC_FIELD_FIELDS: &str =
    "kind parent field_id field_object name value value_type child_id child_object";

impl Call {
    pub(super) fn list_dynamic_fields(
        &self,
        request: ListDynamicFieldsRequest,
    ) -> Result<ListDynamicFieldsResponse, Status> {
        let parent = parse_id("parent", request.parent.as_deref())?;
        validate_mask(request.read_mask.as_ref(), DYNAMIC_FIELD_FIELDS)?;
        let start = page_start(parent, request.page_token)?;
        let mask = ReadMask { requested: request.read_mask.as_ref(), default: DEFAULT_FIELD_MASK };
        let index = self.faults.field_index_at.as_ref().unwrap_or(&self.state);
        let fields = index.ledger.owned_by(Owner::Object(parent), start).filter_map(|object| {
            let (name, value) = object.field.as_ref()?;
            let field = DynamicField {
                parent: mask.includes("parent").then(|| parent.to_string()),
                field_id: mask.includes("field_id").then(|| object.id.to_string()),
                name: mask.includes("name").then(|| bcs(name)),
                value: mask.includes("value").then(|| bcs(value)),
                value_type: mask.includes("value_type").then(|| value.type_name.clone()),
            };
            Some((object.id, field))
        });
        let (dynamic_fields, next_page_token) = self.page(parent, request.page_size, fields);
        if self.faults.touches_site_after_page {
            self.node.chain.transact(|ledger| ledger.touch(&parent));
        }
        let hook = self.node.field_page_hook.lock().take();
        if let Some(hook) = hook {
            hook.0();
        }
        Ok(ListDynamicFieldsResponse { dynamic_fields, next_page_token })
    }

    pub(super) fn list_owned_objects(
        &self,
        request: ListOwnedObjectsRequest,
    ) -> Result<ListOwnedObjectsResponse, Status> {
        let owner = parse_id("owner", request.owner.as_deref())?;
        validate_mask(request.read_mask.as_ref(), OBJECT_FIELDS)?;
        let start = page_start(owner, request.page_token)?;
        let mask = ReadMask { requested: request.read_mask.as_ref(), default: DEFAULT_OBJECT_MASK };
        let wanted_type = request.object_type.as_ref();
        // One more than a page shows whether another page follows.
        let limit = MAX_PAGE_SIZE as usize + 1;
        let purchased = self.node.publisher.store.objects.encode_owned(owner, start, limit);
        let mut owned: Vec<_> = self.state.ledger.owned_by(Owner::Address(owner), start).collect();
        owned.extend(&purchased);
        owned.sort_by_key(|object| object.id);
        let objects = owned
            .into_iter()
            .filter(|object| wanted_type.is_none_or(|wanted| *wanted == object.object_type))
            .map(|object| (object.id, to_message(object, mask)));
        let (objects, next_page_token) = self.page(owner, request.page_size, objects);
        Ok(ListOwnedObjectsResponse { objects, next_page_token })
    }

    /// Collects one page, and returns it with the token of the next page: the owner and the ID of the next item.
    fn page<T: prost::Message>(
        &self,
        owner: ObjectId,
        page_size: Option<u32>,
        items: impl Iterator<Item = (ObjectId, T)>,
    ) -> (Vec<T>, Option<Bytes>) {
        let requested = page_size.unwrap_or(DEFAULT_PAGE_SIZE).min(MAX_PAGE_SIZE) as usize;
        let limit = requested.min(self.faults.max_page_size.unwrap_or(usize::MAX)).max(1);
        let (mut page, mut bytes) = (Vec::new(), 0);
        for (id, item) in items {
            if page.len() == limit || bytes >= MAX_PAGE_BYTES {
                return (page, Some([*owner.as_bytes(), *id.as_bytes()].concat().into()));
            }
            bytes += item.encoded_len();
            page.push(item);
        }
        (page, None)
    }
}

/// Returns the ID at which a page starts.
fn page_start(owner: ObjectId, token: Option<Bytes>) -> Result<ObjectId, Status> {
    let Some(token) = token else { return Ok(ObjectId::from_bytes([0; 32])) };
    let start = token.strip_prefix(owner.as_bytes()).and_then(|id| id.try_into().ok());
    start.map(ObjectId::from_bytes).ok_or_else(|| Status::invalid_argument("invalid page_token"))
}

fn bcs(value: &MoveValue) -> Bcs {
    Bcs { name: Some(value.type_name.clone()), value: Some(value.bcs.clone()) }
}
