//! A minimal dag-pb parser, sufficient for a gateway to follow links.
//!
//! An unparsable node has no links. Validation is left to the client.

use wcdn_ipfs::{Cid, Codec};

/// A parsed block.
#[derive(Debug, Default)]
pub(super) struct Node {
    pub(super) kind: NodeKind,
    pub(super) links: Vec<Link>,
    /// Number of file bytes stored in the node itself.
    pub(super) inline_len: u64,
}

/// The type of a block.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum NodeKind {
    /// A file, or a part of one.
    #[default]
    File,
    Folder,
    /// A shard of a large folder. Link names start with `digits` digits; links to child shards have nothing after them.
    Shard {
        digits: usize,
    },
    Other,
}

/// A link to another block.
#[derive(Debug)]
pub(super) struct Link {
    pub(super) name: String,
    pub(super) cid: Cid,
    /// Number of file bytes under this link.
    pub(super) bytes: u64,
}

impl Node {
    pub(super) fn from_block(cid: &Cid, block: &[u8]) -> Self {
        match cid.codec() {
            Codec::Raw => Self { inline_len: block.len() as u64, ..Self::default() },
            Codec::DagPb => Self::parse_dag_pb(block),
            Codec::Other(_) => Self { kind: NodeKind::Other, ..Self::default() },
        }
    }

    fn parse_dag_pb(block: &[u8]) -> Self {
        let (mut node, mut sizes) = (Self { kind: NodeKind::Other, ..Self::default() }, Vec::new());
        for field in ProtobufFields(block) {
            match field {
                (1, FieldValue::Bytes(data)) => sizes = node.parse_unixfs(data),
                (2, FieldValue::Bytes(link)) => node.links.extend(Link::decode(link)),
                _ => {}
            }
        }
        for (link, size) in node.links.iter_mut().zip(sizes) {
            link.bytes = size;
        }
        node
    }

    /// Parses the node's UnixFS data. Returns the number of file bytes under each link.
    fn parse_unixfs(&mut self, data: &[u8]) -> Vec<u64> {
        let (mut kind, mut fanout, mut sizes) = (0, 0, Vec::new());
        for field in ProtobufFields(data) {
            match field {
                (1, FieldValue::Number(number)) => kind = number,
                (2, FieldValue::Bytes(inline)) => self.inline_len = inline.len() as u64,
                (4, FieldValue::Number(size)) => sizes.push(size),
                (4, FieldValue::Bytes(mut packed)) => {
                    sizes.extend(std::iter::from_fn(|| take_varint(&mut packed)));
                }
                (6, FieldValue::Number(number)) => fanout = number,
                _ => {}
            }
        }
        self.kind = match kind {
            0 | 2 => NodeKind::File,
            1 => NodeKind::Folder,
            5 => NodeKind::Shard { digits: format!("{:x}", fanout.saturating_sub(1)).len() },
            _ => NodeKind::Other,
        };
        sizes
    }

    /// Returns the file size in bytes.
    pub(super) fn size(&self) -> u64 {
        self.links.iter().fold(self.inline_len, |sum, link| sum.saturating_add(link.bytes))
    }
}

impl Link {
    fn decode(bytes: &[u8]) -> Option<Self> {
        let (mut name, mut cid) = (String::new(), None);
        for field in ProtobufFields(bytes) {
            match field {
                (1, FieldValue::Bytes(hash)) => cid = Cid::try_from(hash).ok(),
                (2, FieldValue::Bytes(text)) => name = String::from_utf8_lossy(text).into_owned(),
                _ => {}
            }
        }
        Some(Self { name, cid: cid?, bytes: 0 })
    }
}

/// An iterator over the fields of a protobuf message. It stops at malformed data.
struct ProtobufFields<'a>(&'a [u8]);

enum FieldValue<'a> {
    Number(u64),
    Bytes(&'a [u8]),
}

impl<'a> Iterator for ProtobufFields<'a> {
    type Item = (u64, FieldValue<'a>);

    fn next(&mut self) -> Option<Self::Item> {
        let key = take_varint(&mut self.0)?;
        let value = match key & 7 {
            0 => FieldValue::Number(take_varint(&mut self.0)?),
            2 => {
                let length = usize::try_from(take_varint(&mut self.0)?).ok()?;
                let (bytes, rest) = self.0.split_at_checked(length)?;
                self.0 = rest;
                FieldValue::Bytes(bytes)
            }
            _ => return None,
        };
        Some((key >> 3, value))
    }
}

/// Consumes a varint from the front of `bytes`.
fn take_varint(bytes: &mut &[u8]) -> Option<u64> {
    let mut number = 0;
    for shift in (0..64).step_by(7) {
        let (first, rest) = bytes.split_first()?;
        *bytes = rest;
        number |= u64::from(first & 0x7f) << shift;
        if first & 0x80 == 0 {
            return Some(number);
        }
    }
    None
}
