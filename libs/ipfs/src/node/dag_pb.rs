//! The dag-pb codec: links to other blocks, and data.

use super::{
    InvalidNode, MAX_LINKS,
    protobuf::{FieldReader, FieldValue, put_bytes, put_varint_field},
};
use crate::Cid;

/// A folder entry.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Entry {
    /// Entry name. Invalid UTF-8 is replaced, so such an entry cannot be requested.
    pub name: Box<str>,
    /// CID of the entry's content.
    pub cid: Cid,
    /// Total size of the entry's blocks in bytes. Unverified, so use it only for display.
    pub size: u64,
}

/// Field numbers of a node.
const DATA_FIELD: u64 = 1;
const LINK_FIELD: u64 = 2;

/// Field numbers of a link.
const LINK_HASH_FIELD: u64 = 1;
const LINK_NAME_FIELD: u64 = 2;
const LINK_SIZE_FIELD: u64 = 3;

/// Parses a block into links and data. Rejects unknown fields and a repeated data field, as other IPFS implementations
/// do.
pub(super) fn decode_node(block: &[u8]) -> Result<(Vec<Entry>, &[u8]), InvalidNode> {
    let (mut links, mut data, mut fields) = (Vec::new(), None, FieldReader::from_message(block));
    while let Some(field) = fields.next()? {
        match field {
            (DATA_FIELD, FieldValue::Bytes(bytes)) if data.is_none() => data = Some(bytes),
            (LINK_FIELD, FieldValue::Bytes(_)) if links.len() == MAX_LINKS => {
                return Err(InvalidNode::Links);
            }
            (LINK_FIELD, FieldValue::Bytes(link)) => links.push(decode_link(link)?),
            _ => return Err(InvalidNode::Malformed),
        }
    }
    Ok((links, data.ok_or(InvalidNode::Malformed)?))
}

fn decode_link(link: &[u8]) -> Result<Entry, InvalidNode> {
    let (mut cid, mut name, mut size) = (None, Box::<str>::default(), 0);
    let mut fields = FieldReader::from_message(link);
    while let Some(field) = fields.next()? {
        match field {
            (LINK_HASH_FIELD, FieldValue::Bytes(hash)) => cid = Some(Cid::from_link(hash)?),
            (LINK_NAME_FIELD, FieldValue::Bytes(text)) => {
                name = String::from_utf8_lossy(text).into()
            }
            (LINK_SIZE_FIELD, FieldValue::Number(number)) => size = number,
            _ => return Err(InvalidNode::Malformed),
        }
    }
    Ok(Entry { name, cid: cid.ok_or(InvalidNode::Malformed)?, size })
}

/// Encodes a block from links, in the given order, and data.
pub(crate) fn encode_node(links: &[Entry], data: &[u8]) -> Vec<u8> {
    let (mut block, mut inner) = (Vec::new(), Vec::new());
    for link in links {
        inner.clear();
        put_bytes(&mut inner, LINK_HASH_FIELD, &link.cid.to_original_bytes());
        put_bytes(&mut inner, LINK_NAME_FIELD, link.name.as_bytes());
        put_varint_field(&mut inner, LINK_SIZE_FIELD, link.size);
        put_bytes(&mut block, LINK_FIELD, &inner);
    }
    put_bytes(&mut block, DATA_FIELD, data);
    block
}
