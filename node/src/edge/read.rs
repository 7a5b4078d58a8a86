//! Reads byte ranges of content.

pub(super) mod blob;
mod disk;
pub(super) mod encrypted;
pub(super) mod ipfs_range;
pub(super) mod pending;
pub(super) mod quilt_file;
mod read_ahead;
pub(super) mod replicas;
pub(super) mod site_file;
mod slices;
pub(super) mod source;
pub(super) mod walrus;
