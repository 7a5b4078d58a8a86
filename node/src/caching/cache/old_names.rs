//! Aliases that keep the module paths of version 0.1 working.
#![allow(missing_docs, reason = "they are documented under their present names")]

pub mod budget {
    pub use crate::entry::budget::{Budget, Reservation};
}

pub mod entry {
    pub use crate::entry::{Entry, Key, Level, OVERHEAD, Part, Record, SLICE, cost};
}
