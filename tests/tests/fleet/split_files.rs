//! Files that are stored as several blobs.

#[path = "split_files/serving.rs"]
mod serving;
#[path = "split_files/storage.rs"]
mod storage;
#[path = "split_files/support.rs"]
mod support;
#[path = "split_files/version_deletion.rs"]
mod version_deletion;
