//! Storage renewal. The five-year simulation is in `renewal_model.rs`.

#[path = "renewal/encryption.rs"]
mod encryption;
#[path = "renewal/failing_backups.rs"]
mod failing_backups;
#[path = "renewal/linked_blobs.rs"]
mod linked_blobs;
#[path = "renewal/recovery.rs"]
mod recovery;
#[path = "renewal/repack.rs"]
mod repack;
#[path = "renewal/reports.rs"]
mod reports;
#[path = "renewal/spool.rs"]
mod spool;
