//! The gRPC codec: protobuf, with a limit on the list entries of a request.
//!
//! An empty string or message takes two bytes on the wire and up to hundreds once decoded, so a limit on the message size does not
//! bound memory. The decoder therefore counts entries first, without allocating. It runs after decompression, and on every message
//! of a stream. Responses are not limited.

use std::{marker::PhantomData, sync::Arc};

use bytes::Buf as _;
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

/// The codec of all generated clients and servers: encodes `T` and decodes `U`.
pub(crate) struct CountingCodec<T, U>(PhantomData<(T, U)>);

/// A decoder that counts entries before it decodes.
pub(crate) struct CountingDecoder<U> {
    /// Empty for responses, and for requests without lists.
    fields: &'static [Field],
    message: PhantomData<U>,
}

/// A field that is repeated, or a message that contains one.
struct Field {
    number: u32,
    name: &'static str,
    is_repeated: bool,
    nested: &'static [Field],
}

/// The fields to count, by package and name of the request. `build.rs` derives them from the `.proto` files.
static REQUESTS: &[(&str, &str, &[Field])] = include!(concat!(env!("OUT_DIR"), "/requests.rs"));

impl<T, U> Default for CountingCodec<T, U> {
    fn default() -> Self {
        Self(PhantomData)
    }
}

impl<T: Message + 'static, U: Name + Default + 'static> Codec for CountingCodec<T, U> {
    type Encode = T;
    type Decode = U;
    type Encoder = ProstEncoder<T>;
    type Decoder = CountingDecoder<U>;

    fn encoder(&mut self) -> Self::Encoder {
        ProstEncoder::new(BufferSettings::default())
    }

    fn decoder(&mut self) -> Self::Decoder {
        CountingDecoder { fields: fields_of(U::PACKAGE, U::NAME), message: PhantomData }
    }
}

impl<U: Message + Default> Decoder for CountingDecoder<U> {
    type Item = U;
    type Error = Status;

    fn decode(&mut self, buffer: &mut DecodeBuf<'_>) -> Result<Option<U>, Status> {
        let bytes = buffer.copy_to_bytes(buffer.remaining());
        if !self.fields.is_empty() {
            count(&bytes, self.fields, &mut 0)?;
        }
        U::decode(bytes).map(Some).map_err(malformed)
    }
}

fn fields_of(package: &str, name: &str) -> &'static [Field] {
    let found = REQUESTS.iter().find(|request| (request.0, request.1) == (package, name));
    found.map_or(&[], |request| request.2)
}

/// Adds the entries of an encoded message to `entries`.
fn count(mut bytes: &[u8], fields: &[Field], entries: &mut usize) -> Result<(), Status> {
    while !bytes.is_empty() {
        let (number, wire_type) = decode_key(&mut bytes).map_err(malformed)?;
        let field = fields.iter().find(|field| field.number == number);
        let Some(field) = field.filter(|_| wire_type == WireType::LengthDelimited) else {
            skip_field(wire_type, number, &mut bytes, DecodeContext::default())
                .map_err(malformed)?;
            continue;
        };
        let length = decode_varint(&mut bytes).map_err(malformed)?;
        let value = usize::try_from(length).ok().and_then(|length| bytes.split_off(..length));
        let value =
            value.ok_or_else(|| malformed("failed to decode Protobuf message: truncated"))?;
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
fn malformed(error: impl ToString) -> Status {
    Status::internal(error.to_string())
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::pb::admin::v1 as admin;

    fn counted<M: Name>(bytes: &[u8]) -> Result<usize, Status> {
        let mut entries = 0;
        count(bytes, fields_of(M::PACKAGE, M::NAME), &mut entries).map(|()| entries)
    }

    #[test]
    fn entries_of_nested_lists_and_maps_are_added_up() {
        let file = admin::ListedFile { tags: vec![String::new(); 3], ..Default::default() };
        let import = admin::ImportFilesRequest { files: vec![file; 2], ..Default::default() };
        assert_eq!(counted::<admin::ImportFilesRequest>(&import.encode_to_vec()).unwrap(), 8);
        let metadata = [("a", "1"), ("b", "2")].map(|(a, b)| (a.to_owned(), b.to_owned())).into();
        let head = admin::UploadHead { metadata, ..Default::default() };
        let part = Some(admin::upload_file_request::Part::Head(head));
        // Protobuf merges a message that occurs twice.
        let twice = admin::UploadFileRequest { part }.encode_to_vec().repeat(2);
        assert_eq!(counted::<admin::UploadFileRequest>(&twice).unwrap(), 4);
    }

    #[test]
    fn the_entry_past_the_limit_is_rejected_with_its_field() {
        let purge = |count| {
            let request =
                admin::PurgeRequest { ids: vec![String::new(); count], ..Default::default() };
            counted::<admin::PurgeRequest>(&request.encode_to_vec())
        };
        assert_eq!(purge(MAX_ENTRIES).unwrap(), MAX_ENTRIES);
        let status = purge(MAX_ENTRIES + 1).unwrap_err();
        assert_eq!(status.code(), tonic::Code::InvalidArgument);
        assert!(status.message().starts_with("ids has too many entries"), "{status}");
    }

    #[test]
    fn responses_are_not_limited() {
        assert!(fields_of("wcdn.admin.v1", "ListFilesResponse").is_empty());
    }

    proptest! {
        #[test]
        fn counting_accepts_every_message_that_decodes(
            bytes in prop::collection::vec(prop_oneof![0..40_u8, any::<u8>()], 0..12),
        ) {
            let entries = counted::<admin::ImportFilesRequest>(&bytes);
            if let Ok(request) = admin::ImportFilesRequest::decode(&bytes[..]) {
                let expected: usize = request.files.iter().map(|file| 1 + file.tags.len()).sum();
                prop_assert_eq!(entries.unwrap(), expected);
            }
        }
    }
}
