//! The gRPC codec: protobuf, with a limit on the list entries of a request.
//!
//! An empty string or message takes two bytes on the wire and up to hundreds once decoded, so a limit on the message size does not
//! bound memory. The decoder therefore counts entries first, without allocating. It runs after decompression, and on every message
//! of a stream. Responses are not limited.

use std::{marker::PhantomData, sync::Arc};

use bytes::{Buf as _, Bytes};
use prost::{
    Message, Name,
    encoding::{DecodeContext, WireType, decode_key, decode_varint, skip_field},
};
use tonic::{
    Status,
    codec::{BufferSettings, Codec, DecodeBuf, Decoder},
};
use tonic_prost::ProstEncoder;

/// Maximum number of entries in all lists and maps of one request: the 100,000 IDs of the largest purge, plus a margin. Most fields
/// have a lower limit of their own, which is checked after decoding.
pub const MAX_ENTRIES: usize = 110_000;

/// The error for a request with more than [`MAX_ENTRIES`] entries. It is the source of the gRPC status.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{field} has too many entries; a request may have at most {MAX_ENTRIES} in total")]
#[non_exhaustive]
pub struct TooManyEntries {
    /// The field that was being read when the limit was reached.
    pub field: &'static str,
}

/// The codec of all generated clients and servers: encodes `T`, and decodes `U` with the limits in `R`.
#[doc(hidden)]
#[derive(Debug)]
pub struct CountingCodec<R, T, U>(PhantomData<(R, T, U)>);

/// A decoder that counts entries before it decodes.
#[doc(hidden)]
#[derive(Debug)]
pub struct CountingDecoder<U> {
    /// Empty for responses, and for requests without lists.
    fields: &'static [Field],
    message: PhantomData<U>,
}

/// A field that is repeated, or a message that contains one.
#[doc(hidden)]
#[derive(Debug)]
pub struct Field {
    pub number: u32,
    pub name: &'static str,
    pub is_repeated: bool,
    pub nested: &'static [Field],
}

/// The request messages of one crate's generated code.
#[doc(hidden)]
pub trait RequestTable {
    /// The fields to count, by package and name of the request. `codegen.rs` derives them from the `.proto` files.
    const REQUESTS: &[(&str, &str, &[Field])];

    /// Returns the fields to count in a message.
    fn fields_of<M: Name>() -> &'static [Field] {
        let found = Self::REQUESTS.iter().find(|it| (it.0, it.1) == (M::PACKAGE, M::NAME));
        found.map_or(&[], |request| request.2)
    }
}

impl<R, T, U> Default for CountingCodec<R, T, U> {
    fn default() -> Self {
        Self(PhantomData)
    }
}

impl<R: RequestTable, T: Message + 'static, U: Name + Default + 'static> Codec
    for CountingCodec<R, T, U>
{
    type Encode = T;
    type Decode = U;
    type Encoder = ProstEncoder<T>;
    type Decoder = CountingDecoder<U>;

    fn encoder(&mut self) -> Self::Encoder {
        ProstEncoder::new(buffer_settings())
    }

    fn decoder(&mut self) -> Self::Decoder {
        CountingDecoder { fields: R::fields_of::<U>(), message: PhantomData }
    }
}

impl<U: Message + Default> Decoder for CountingDecoder<U> {
    type Item = U;
    type Error = Status;

    fn decode(&mut self, buffer: &mut DecodeBuf<'_>) -> Result<Option<U>, Status> {
        decode(buffer.copy_to_bytes(buffer.remaining()), self.fields).map(Some)
    }

    fn buffer_settings(&self) -> BufferSettings {
        buffer_settings()
    }
}

/// Decodes a message after counting the entries of `fields`.
#[doc(hidden)]
pub fn decode<M: Message + Default>(bytes: Bytes, fields: &[Field]) -> Result<M, Status> {
    if !fields.is_empty() {
        count(&bytes, fields, &mut 0)?;
    }
    M::decode(bytes).map_err(malformed_status)
}

/// Returns the buffer sizes of a call. tonic allocates two buffers for every call, 8 KiB each by default, and grows them as needed.
#[doc(hidden)]
pub fn buffer_settings() -> BufferSettings {
    BufferSettings::new(512, 32 << 10)
}

/// Adds the entries of an encoded message to `entries`.
#[doc(hidden)]
pub fn count(mut bytes: &[u8], fields: &[Field], entries: &mut usize) -> Result<(), Status> {
    while !bytes.is_empty() {
        let (number, wire_type) = decode_key(&mut bytes).map_err(malformed_status)?;
        let field = fields.iter().find(|field| field.number == number);
        let Some(field) = field.filter(|_| wire_type == WireType::LengthDelimited) else {
            skip_field(wire_type, number, &mut bytes, DecodeContext::default())
                .map_err(malformed_status)?;
            continue;
        };
        let length = decode_varint(&mut bytes).map_err(malformed_status)?;
        let value = usize::try_from(length).ok().and_then(|length| bytes.split_off(..length));
        let value = value
            .ok_or_else(|| malformed_status("failed to decode Protobuf message: truncated"))?;
        *entries += usize::from(field.is_repeated);
        if *entries > MAX_ENTRIES {
            let error = TooManyEntries { field: field.name };
            let mut status = Status::invalid_argument(error.to_string());
            status.set_source(Arc::new(error));
            return Err(status);
        }
        if !field.nested.is_empty() {
            count(value, field.nested, entries)?;
        }
    }
    Ok(())
}

/// The gRPC specification requires `INTERNAL` for a message that cannot be parsed.
fn malformed_status(error: impl ToString) -> Status {
    Status::internal(error.to_string())
}
