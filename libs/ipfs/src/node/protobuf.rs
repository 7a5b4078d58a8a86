//! Zero-copy, field-by-field protobuf parsing and encoding for blocks.

use super::InvalidNode;
use crate::varint;

/// The value of a field.
pub(super) enum FieldValue<'a> {
    Number(u64),
    Bytes(&'a [u8]),
    /// A fixed-width value of four or eight bytes, which this crate does not use.
    Fixed,
}

/// The unread fields of a message.
pub(super) struct FieldReader<'a>(&'a [u8]);

impl<'a> FieldReader<'a> {
    pub(super) fn from_message(message: &'a [u8]) -> Self {
        Self(message)
    }

    /// Returns the next field's number and value, or `None` at the end.
    pub(super) fn next(&mut self) -> Result<Option<(u64, FieldValue<'a>)>, InvalidNode> {
        if self.0.is_empty() {
            return Ok(None);
        }
        self.read_field().map(Some).ok_or(InvalidNode::Malformed)
    }

    fn read_field(&mut self) -> Option<(u64, FieldValue<'a>)> {
        let key = varint::read_varint(&mut self.0)?;
        let value = match key & 7 {
            0 => FieldValue::Number(varint::read_varint(&mut self.0)?),
            1 => self.read_bytes(8).map(|_| FieldValue::Fixed)?,
            2 => {
                let length = varint::read_varint(&mut self.0)?;
                FieldValue::Bytes(self.read_bytes(length)?)
            }
            5 => self.read_bytes(4).map(|_| FieldValue::Fixed)?,
            _ => return None,
        };
        Some((key >> 3, value))
    }

    fn read_bytes(&mut self, count: u64) -> Option<&'a [u8]> {
        let (taken, rest) = self.0.split_at_checked(usize::try_from(count).ok()?)?;
        self.0 = rest;
        Some(taken)
    }
}

pub(super) fn put_varint_field(out: &mut Vec<u8>, field: u64, number: u64) {
    varint::write_varint(out, field << 3);
    varint::write_varint(out, number);
}

pub(super) fn put_bytes(out: &mut Vec<u8>, field: u64, bytes: &[u8]) {
    varint::write_varint(out, field << 3 | 2);
    varint::write_varint(out, bytes.len() as u64);
    out.extend_from_slice(bytes);
}
