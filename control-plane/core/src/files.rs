//! Files, their versions and their names.

pub mod ops;
