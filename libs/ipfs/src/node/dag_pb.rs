//! The dag-pb codec: links to other blocks, and data.

use super::{
    InvalidNode, MAX_LINKS,
    protobuf::{Fields, Value, put_bytes, put_number},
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
const DATA: u64 = 1;
const LINK: u64 = 2;

/// Field numbers of a link.
const HASH: u64 = 1;
const NAME: u64 = 2;
const SIZE: u64 = 3;

/// Parses a block into links and data. Rejects unknown fields and a repeated data field, as other IPFS implementations
/// do.
pub(super) fn read(block: &[u8]) -> Result<(Vec<Entry>, &[u8]), InvalidNode> {
    let (mut links, mut data, mut fields) = (Vec::new(), None, Fields::of(block));
    while let Some(field) = fields.next()? {
        match field {
            (DATA, Value::Bytes(bytes)) if data.is_none() => data = Some(bytes),
            (LINK, Value::Bytes(_)) if links.len() == MAX_LINKS => return Err(InvalidNode::Links),
            (LINK, Value::Bytes(link)) => links.push(read_link(link)?),
            _ => return Err(InvalidNode::Malformed),
        }
    }
    Ok((links, data.ok_or(InvalidNode::Malformed)?))
}

fn read_link(link: &[u8]) -> Result<Entry, InvalidNode> {
    let (mut cid, mut name, mut size) = (None, Box::<str>::default(), 0);
    let mut fields = Fields::of(link);
    while let Some(field) = fields.next()? {
        match field {
            (HASH, Value::Bytes(hash)) => cid = Some(Cid::from_link(hash)?),
            (NAME, Value::Bytes(text)) => name = String::from_utf8_lossy(text).into(),
            (SIZE, Value::Number(number)) => size = number,
            _ => return Err(InvalidNode::Malformed),
        }
    }
    Ok(Entry { name, cid: cid.ok_or(InvalidNode::Malformed)?, size })
}

/// Encodes a block from links, in the given order, and data.
pub(crate) fn write(links: &[Entry], data: &[u8]) -> Vec<u8> {
    let (mut block, mut inner) = (Vec::new(), Vec::new());
    for link in links {
        inner.clear();
        put_bytes(&mut inner, HASH, &link.cid.as_written());
        put_bytes(&mut inner, NAME, link.name.as_bytes());
        put_number(&mut inner, SIZE, link.size);
        put_bytes(&mut block, LINK, &inner);
    }
    put_bytes(&mut block, DATA, data);
    block
}
