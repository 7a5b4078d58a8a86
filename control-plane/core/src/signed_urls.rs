//! Creation of signed URLs, and rotation of their signing keys.

pub mod ops;
