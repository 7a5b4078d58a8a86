//! Dynamic fields, and the hash from which their IDs are derived.

use wcdn_proto::ObjectId;

use super::{
    layout::{BcsWriter, field_type},
    ledger::{ChainObject, MoveValue, Owner},
};

/// The type tag of `vector<u8>`.
const BYTES_TAG: [u8; 2] = [0x06, 0x01];

/// The first byte of the type tag of a struct.
const STRUCT_TAG: u8 = 0x07;

/// The key of a dynamic field, which determines the field's ID.
#[derive(Debug)]
pub(in crate::standin) struct FieldKey {
    parent: ObjectId,
    name: MoveValue,
    type_tag: Vec<u8>,
}

impl FieldKey {
    pub(in crate::standin) fn of_struct(
        parent: ObjectId,
        (package, module, name): (ObjectId, &str, &str),
        key: BcsWriter,
    ) -> Self {
        let mut tag = BcsWriter::default();
        tag.u8(STRUCT_TAG).put(package.as_bytes()).string(module).string(name).put_length(0);
        let name = move_value(format!("{package}::{module}::{name}"), key);
        Self { parent, name, type_tag: tag.0 }
    }

    pub(in crate::standin) fn of_bytes(parent: ObjectId, text: &str) -> Self {
        let mut key = BcsWriter::default();
        key.string(text);
        Self { parent, name: move_value("vector<u8>".to_owned(), key), type_tag: BYTES_TAG.into() }
    }

    pub(in crate::standin) fn id(&self) -> ObjectId {
        let key = &self.name.bcs;
        let length = (key.len() as u64).to_le_bytes();
        hash_id(&[&[0xf0], self.parent.as_bytes(), &length, key, &self.type_tag])
    }

    pub(in crate::standin) fn into_field(
        self,
        value_type: String,
        value: BcsWriter,
    ) -> ChainObject {
        let (id, value) = (self.id(), move_value(value_type, value));
        let contents = [&id.as_bytes()[..], &self.name.bcs, &value.bcs].concat();
        let object_type = field_type(&self.name.type_name, &value.type_name);
        let object = ChainObject::new(id, object_type, Owner::Object(self.parent), contents);
        ChainObject { field: Some((self.name, value)), ..object }
    }
}

/// Returns the BLAKE2b-256 digest of the concatenated parts as an ID.
pub(in crate::standin) fn hash_id(parts: &[&[u8]]) -> ObjectId {
    let hash = blake2b_simd::Params::new().hash_length(32).hash(&parts.concat());
    ObjectId::from_bytes(hash.as_bytes().try_into().expect("the digest has 32 bytes"))
}

fn move_value(type_name: String, value: BcsWriter) -> MoveValue {
    MoveValue { type_name, bcs: value.0.into() }
}
