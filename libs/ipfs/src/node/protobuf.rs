//! Zero-copy, field-by-field protobuf parsing and encoding for blocks.

use super::InvalidNode;
use crate::varint;

/// The value of a field.
pub(super) enum Value<'a> {
    Number(u64),
    Bytes(&'a [u8]),
    /// A fixed-width value of four or eight bytes, which this crate does not use.
    Fixed,
}

/// The unread fields of a message.
pub(super) struct Fields<'a>(&'a [u8]);

impl<'a> Fields<'a> {
    pub(super) fn of(message: &'a [u8]) -> Self {
        Self(message)
    }

    /// Returns the next field's number and value, or `None` at the end.
    pub(super) fn next(&mut self) -> Result<Option<(u64, Value<'a>)>, InvalidNode> {
        if self.0.is_empty() {
            return Ok(None);
        }
        self.take().map(Some).ok_or(InvalidNode::Malformed)
    }

    fn take(&mut self) -> Option<(u64, Value<'a>)> {
        let key = varint::take(&mut self.0)?;
        let value = match key & 7 {
            0 => Value::Number(varint::take(&mut self.0)?),
            1 => self.bytes(8).map(|_| Value::Fixed)?,
            2 => {
                let length = varint::take(&mut self.0)?;
                Value::Bytes(self.bytes(length)?)
            }
            5 => self.bytes(4).map(|_| Value::Fixed)?,
            _ => return None,
        };
        Some((key >> 3, value))
    }

    fn bytes(&mut self, count: u64) -> Option<&'a [u8]> {
        let (taken, rest) = self.0.split_at_checked(usize::try_from(count).ok()?)?;
        self.0 = rest;
        Some(taken)
    }
}

pub(super) fn put_number(out: &mut Vec<u8>, field: u64, number: u64) {
    varint::put(out, field << 3);
    varint::put(out, number);
}

pub(super) fn put_bytes(out: &mut Vec<u8>, field: u64, bytes: &[u8]) {
    varint::put(out, field << 3 | 2);
    varint::put(out, bytes.len() as u64);
    out.extend_from_slice(bytes);
}
