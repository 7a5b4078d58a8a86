//! dag-pb: links to other blocks, and data.

use super::{
    InvalidNode, MAX_LINKS,
    protobuf::{Fields, Value, put_bytes, put_number},
};
use crate::Cid;

/// One of the things in a folder.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Entry {
    /// Its name. What is not UTF-8 in it is replaced, and cannot be asked for.
    pub name: Box<str>,
    /// What is there.
    pub cid: Cid,
    /// Bytes of all blocks below it, as whoever made the folder says: good for showing, and for nothing else.
    pub size: u64,
}

/// The fields of a node.
const DATA: u64 = 1;
const LINK: u64 = 2;

/// The fields of a link.
const HASH: u64 = 1;
const NAME: u64 = 2;
const SIZE: u64 = 3;

/// The links and the data of a block. Unknown fields and a second one of data are refused, as elsewhere in IPFS.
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
            (HASH, Value::Bytes(hash)) => cid = Some(Cid::of_link(hash)?),
            (NAME, Value::Bytes(text)) => name = String::from_utf8_lossy(text).into(),
            (SIZE, Value::Number(number)) => size = number,
            _ => return Err(InvalidNode::Malformed),
        }
    }
    Ok(Entry { name, cid: cid.ok_or(InvalidNode::Malformed)?, size })
}

/// The block with these links, in this order, and this data.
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
