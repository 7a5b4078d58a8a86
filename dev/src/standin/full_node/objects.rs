//! The methods of `LedgerService` that read objects.

use tonic::Status;
use wcdn_proto::ObjectId;
use wcdn_walrus::sui::{
    self, BatchGetObjectsRequest, BatchGetObjectsResponse, Bcs, FieldMask, Found, GetObjectRequest,
    GetObjectResponse, GetObjectResult, Object,
};

use super::Call;
use crate::standin::chain::ledger::{ChainObject, Owner};

/// Maximum number of objects in one call.
const MAX_BATCH_SIZE: usize = 1_000;

/// Fields returned if a call has no read mask.
const DEFAULT_READ_MASK: &[&str] = &["object_id", "version", "digest"];

/// The fields of `sui.rpc.v2.Object`.
pub(super) const OBJECT_FIELDS: &str = "bcs object_id version digest owner object_type has_public_transfer contents \
    package previous_transaction storage_rebate json balance display";

/// The fields that a call selects.
#[derive(Debug, Clone, Copy)]
pub(super) struct ReadMask<'a> {
    pub(super) requested: Option<&'a FieldMask>,
    pub(super) default: &'static [&'static str],
}

impl ReadMask<'_> {
    /// Returns whether the mask selects `field` or a part of it.
    pub(super) fn includes(self, field: &str) -> bool {
        match self.requested {
            Some(mask) => {
                mask.paths.iter().any(|path| path == "*" || path.split('.').next() == Some(field))
            }
            None => self.default.contains(&field),
        }
    }
}

impl Call {
    pub(super) fn get_object(
        &self,
        request: GetObjectRequest,
    ) -> Result<GetObjectResponse, Status> {
        validate_mask(request.read_mask.as_ref(), OBJECT_FIELDS)?;
        let object = self.read_object(&request, request.read_mask.as_ref())?;
        Ok(GetObjectResponse { object: Some(object) })
    }

    pub(super) fn batch_get_objects(
        &self,
        request: BatchGetObjectsRequest,
    ) -> Result<BatchGetObjectsResponse, Status> {
        if request.requests.len() > MAX_BATCH_SIZE {
            let reason = format!("number of batch requests exceed limit of {MAX_BATCH_SIZE}");
            return Err(Status::invalid_argument(reason));
        }
        validate_mask(request.read_mask.as_ref(), OBJECT_FIELDS)?;
        let found = request.requests.iter().map(|item| {
            let result = match self.read_object(item, request.read_mask.as_ref()) {
                Ok(object) => Found::Object(object),
                Err(status) => Found::Error(sui::Status {
                    code: status.code().into(),
                    message: status.message().to_owned(),
                }),
            };
            GetObjectResult { result: Some(result) }
        });
        Ok(BatchGetObjectsResponse { objects: found.collect() })
    }

    fn read_object(
        &self,
        request: &GetObjectRequest,
        mask: Option<&FieldMask>,
    ) -> Result<Object, Status> {
        let id = parse_id("object_id", request.object_id.as_deref())?;
        let stored = (self.state.ledger.get(&id).cloned())
            .or_else(|| self.state.ledger.walrus.object(&id))
            .or_else(|| self.node.publisher.store.objects.encode(&id))
            .filter(|object| request.version.is_none_or(|version| version == object.version))
            .ok_or_else(|| Status::not_found(format!("Object {id} not found")))?;
        Ok(to_message(&stored, ReadMask { requested: mask, default: DEFAULT_READ_MASK }))
    }
}

/// Rejects a mask with a path that does not start with one of the space-separated `fields`.
pub(super) fn validate_mask(mask: Option<&FieldMask>, fields: &str) -> Result<(), Status> {
    let is_known = |path: &str| {
        path == "*" || fields.split(' ').any(|field| path.split('.').next() == Some(field))
    };
    match mask.iter().flat_map(|mask| &mask.paths).find(|path| !is_known(path)) {
        Some(path) => Err(Status::invalid_argument(format!("invalid read_mask path: {path}"))),
        None => Ok(()),
    }
}

pub(super) fn parse_id(field: &str, text: Option<&str>) -> Result<ObjectId, Status> {
    let text = text.unwrap_or_default();
    text.parse().map_err(|_| Status::invalid_argument(format!("invalid {field}: {text:?}")))
}

/// Returns the digest of a transaction: its number, written as the Base58 text of 32 bytes. That alphabet has no `0`.
pub(super) fn digest(number: usize) -> String {
    format!("A{number:042}").replace('0', "o")
}

pub(super) fn parse_digest(text: &str) -> Option<usize> {
    text.strip_prefix('A')?.replace('o', "0").parse().ok()
}

pub(super) fn to_message(object: &ChainObject, mask: ReadMask<'_>) -> Object {
    let kind = match object.owner {
        Owner::Address(_) => 1,
        Owner::Object(_) => 2,
        Owner::Shared => 3,
    };
    let owner =
        || sui::Owner { kind: Some(kind), address: object.owner.id().map(|id| id.to_string()) };
    let contents =
        || Bcs { name: Some(object.object_type.clone()), value: Some(object.contents.clone()) };
    Object {
        object_id: mask.includes("object_id").then(|| object.id.to_string()),
        version: mask.includes("version").then_some(object.version),
        owner: mask.includes("owner").then(owner),
        object_type: mask.includes("object_type").then(|| object.object_type.clone()),
        contents: mask.includes("contents").then(contents),
        previous_transaction: mask
            .includes("previous_transaction")
            .then(|| digest(object.last_transaction)),
        display: (mask.includes("display") && !object.display.is_empty()).then(|| display(object)),
    }
}

fn display(object: &ChainObject) -> sui::Display {
    let fields = object.display.iter().map(|(key, text)| {
        (key.clone(), sui::Value { string_value: Some(text.clone()), struct_value: None })
    });
    let output = sui::Struct { fields: fields.collect() };
    sui::Display { output: Some(sui::Value { string_value: None, struct_value: Some(output) }) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_mask_with_an_unknown_field_is_rejected() {
        let validate = |path: &str| {
            let mask = FieldMask { paths: vec!["version".into(), path.into()] };
            validate_mask(Some(&mask), OBJECT_FIELDS).map_err(|status| status.code())
        };
        assert_eq!(["*", "package", "contents.value"].map(validate), [Ok(()); 3]);
        assert_eq!(["content", ""].map(validate), [Err(tonic::Code::InvalidArgument); 2]);
    }
}
