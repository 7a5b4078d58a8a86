//! Server-side encryption, with the control plane and two edges in separate processes.

#[path = "encryption/catalog.rs"]
mod catalog;
#[path = "encryption/defaults.rs"]
mod defaults;
#[path = "encryption/deployment.rs"]
mod deployment;
#[path = "encryption/files.rs"]
mod files;
#[path = "encryption/keys.rs"]
mod keys;
#[path = "encryption/routes.rs"]
mod routes;
#[path = "encryption/unsent.rs"]
mod unsent;

use bytes::Bytes;

/// The tenant's encrypted vault. Its other vault, "open", is public and unencrypted.
const VAULT: &str = "safe";

/// A string that occurs only in the content of encrypted files.
const MARKER: &str = "confidential-7f3a9c";

/// The plain text size of one chunk in the age format.
const CHUNK: usize = 64 << 10;

/// Returns content for an encrypted file.
fn secret(seed: u64, size: usize) -> Bytes {
    marked(MARKER, seed, size)
}

/// Returns incompressible bytes with a marker in each KiB, so that a search also finds fragments.
fn marked(marker: &str, seed: u64, size: usize) -> Bytes {
    let mut content = wcdn_tests::bytes(seed, size).to_vec();
    for block in content.chunks_mut(1_024).filter(|block| block.len() >= marker.len()) {
        block[..marker.len()].copy_from_slice(marker.as_bytes());
    }
    content.into()
}
