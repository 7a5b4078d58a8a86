//! Automatic backups of the control plane, and recovery from them.
//!
//! A backup has snapshots of an SQLite database, the pending uploads that they refer to, and a chain of catalog segments. All of
//! them are encrypted to the public key of the recovery file, so a control plane cannot read its own backups.

#![allow(
    missing_docs,
    missing_debug_implementations,
    reason = "`pub` here means visible within this workspace"
)]
#![expect(deprecated, reason = "the `age` program in current distributions reads only X25519 keys")]

mod catalog;
mod destination;
pub mod job;
pub mod keys;
mod plan;
pub mod recover;
pub mod recovery_file;
mod repository;
mod retention;
mod snapshot;
mod transfer;
