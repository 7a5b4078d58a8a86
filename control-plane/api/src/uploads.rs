//! API handlers for multipart and resumable (tus) uploads.

mod metadata;
mod multipart;
mod response;
pub(crate) mod rest;
pub(crate) mod tus;
