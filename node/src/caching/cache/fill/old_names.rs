//! Aliases that keep the module paths of version 0.1 working.
#![allow(missing_docs, reason = "they are documented under their present names")]

pub mod ahead {
    pub use crate::cache::fill::prefetch::{Fetched, Prefetcher as Ahead};
}
