//! Uploaded blobs that Walrus has certified.

use crate::{BlobId, InvalidEvents, pb::event::v1 as event};

/// An uploaded blob that Walrus has certified.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct CertifiedBlob {
    /// The blob ID.
    pub id: BlobId,
    /// Length in bytes.
    pub length: u64,
    /// BLAKE3 hash of the content.
    pub digest: [u8; 32],
}

impl CertifiedBlob {
    pub(crate) fn to_wire(self) -> event::CertifiedBlob {
        event::CertifiedBlob {
            id: self.id.as_bytes().to_vec().into(),
            length: self.length,
            digest: self.digest.to_vec().into(),
        }
    }

    /// Parses the protobuf form.
    ///
    /// # Errors
    /// [`InvalidEvents`] if the ID or digest is invalid.
    pub(crate) fn from_wire(wire: &event::CertifiedBlob) -> Result<Self, InvalidEvents> {
        let digest = wire.digest[..].try_into().map_err(|_| InvalidEvents::Digest)?;
        Ok(Self { id: BlobId::try_from(&wire.id[..])?, length: wire.length, digest })
    }
}
