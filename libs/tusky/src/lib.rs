//! A client for both API versions of Tusky, a file storage service built on Walrus.
//!
//! - [`Endpoint`]: the URLs, [`Dialect`] and [`Key`] of an account
//! - [`Tusky`]: the client, which lists resources one [`Page`] at a time
//! - [`Upload`]: an upload that resumes after a dropped connection
//! - [`Content`]: a download of a file as stored
//! - [`TuskyError`]: errors, grouped by how the caller can handle them
//!
//! Tusky IDs are not Walrus IDs. [`RemoteFile::content_id`] returns a file's Walrus ID once it is stored.

mod api;
mod client;
mod content;
mod endpoint;
mod error;
mod remote;
mod response;
mod upload;

#[allow(deprecated)]
pub use client::in_time;
pub use client::{Tusky, with_timeout};
pub use content::Content;
pub use endpoint::{Dialect, Endpoint, InvalidDialect, InvalidKey, Key};
pub use error::TuskyError;
#[allow(deprecated)]
pub use remote::Sealing;
pub use remote::{
    EncryptionParams, InvalidRemoteId, Page, RemoteFile, RemoteFolder, RemoteId, RemoteVault,
    Status,
};
pub use upload::{MAX_FILE, NewFile, Upload};
