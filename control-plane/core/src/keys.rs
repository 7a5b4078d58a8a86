//! API key management. Requests are authenticated in `auth`.

pub mod bootstrap;
pub mod ops;
