//! UnixFS: the message in a block's data field that describes the node.

use super::{
    InvalidNode, MAX_LINKS,
    protobuf::{FieldReader, FieldValue, put_bytes, put_varint_field},
};
use crate::varint;

/// The type of a UnixFS node.
#[derive(Clone, Copy)]
pub(crate) enum Kind {
    File,
    Folder,
    Symlink,
    Shard,
}

/// A UnixFS message. Missing numbers are zero.
pub(crate) struct UnixFs<'a> {
    pub(crate) kind: Kind,
    /// File content, a symlink target, or a shard's bitmap of occupied slots.
    pub(crate) data: &'a [u8],
    /// File size in bytes, including all parts.
    pub(crate) size: u64,
    /// Number of file bytes under each link.
    pub(crate) block_sizes: Vec<u64>,
    /// Multicodec code of a shard's hash function.
    pub(crate) hash: u64,
    /// Number of slots in a shard.
    pub(crate) fanout: u64,
}

/// Multicodec code of `murmur3-x64-64`, which all sharded folders use.
pub(crate) const MURMUR3: u64 = 0x22;

/// Field numbers.
const TYPE_FIELD: u64 = 1;
const DATA_FIELD: u64 = 2;
const FILE_SIZE_FIELD: u64 = 3;
const BLOCK_SIZES_FIELD: u64 = 4;
const HASH_TYPE_FIELD: u64 = 5;
const FANOUT_FIELD: u64 = 6;

impl<'a> UnixFs<'a> {
    pub(crate) fn new(kind: Kind) -> Self {
        Self { kind, data: &[], size: 0, block_sizes: Vec::new(), hash: 0, fanout: 0 }
    }

    /// Parses a message, ignoring modes, timestamps and unknown fields.
    pub(super) fn decode_message(message: &'a [u8]) -> Result<Self, InvalidNode> {
        let (mut unixfs, mut kind, mut fields) =
            (Self::new(Kind::File), None, FieldReader::from_message(message));
        while let Some(field) = fields.next()? {
            match field {
                (TYPE_FIELD, FieldValue::Number(number)) => kind = Some(Kind::from_number(number)?),
                (DATA_FIELD, FieldValue::Bytes(data)) => unixfs.data = data,
                (FILE_SIZE_FIELD, FieldValue::Number(size)) => unixfs.size = size,
                (BLOCK_SIZES_FIELD, FieldValue::Number(size)) => unixfs.push_block_size(size)?,
                (BLOCK_SIZES_FIELD, FieldValue::Bytes(mut packed)) => {
                    while !packed.is_empty() {
                        let size =
                            varint::read_varint(&mut packed).ok_or(InvalidNode::Malformed)?;
                        unixfs.push_block_size(size)?;
                    }
                }
                (HASH_TYPE_FIELD, FieldValue::Number(hash)) => unixfs.hash = hash,
                (FANOUT_FIELD, FieldValue::Number(fanout)) => unixfs.fanout = fanout,
                _ => (),
            }
        }
        unixfs.kind = kind.ok_or(InvalidNode::Malformed)?;
        Ok(unixfs)
    }

    fn push_block_size(&mut self, size: u64) -> Result<(), InvalidNode> {
        if self.block_sizes.len() == MAX_LINKS {
            return Err(InvalidNode::Links);
        }
        self.block_sizes.push(size);
        Ok(())
    }

    /// Encodes the message as Kubo does.
    pub(crate) fn encode_message(&self) -> Vec<u8> {
        let mut message = Vec::new();
        put_varint_field(&mut message, TYPE_FIELD, self.kind.to_number());
        if !self.data.is_empty() {
            put_bytes(&mut message, DATA_FIELD, self.data);
        }
        let size = [(FILE_SIZE_FIELD, self.size)].into_iter().filter(|(_, size)| *size > 0);
        let parts = self.block_sizes.iter().map(|part| (BLOCK_SIZES_FIELD, *part));
        let shard = [(HASH_TYPE_FIELD, self.hash), (FANOUT_FIELD, self.fanout)];
        let shard = shard.into_iter().filter(|(_, number)| *number > 0);
        for (field, number) in size.chain(parts).chain(shard) {
            put_varint_field(&mut message, field, number);
        }
        message
    }
}

impl Kind {
    fn from_number(number: u64) -> Result<Self, InvalidNode> {
        match number {
            // Type 0 is the legacy marker for file leaves.
            0 | 2 => Ok(Self::File),
            1 => Ok(Self::Folder),
            4 => Ok(Self::Symlink),
            5 => Ok(Self::Shard),
            _ => Err(InvalidNode::Kind(number)),
        }
    }

    fn to_number(self) -> u64 {
        match self {
            Self::File => 2,
            Self::Folder => 1,
            Self::Symlink => 4,
            Self::Shard => 5,
        }
    }
}
