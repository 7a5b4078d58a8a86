//! Aliases that keep the module paths of version 0.1 working.
#![allow(missing_docs, reason = "they are documented under their present names")]

pub mod gathered {
    pub use crate::control::origin_report::OriginReport as Gathered;
}

pub mod holding {
    pub use crate::control::inspect::Inspector as Shelf;
}

pub mod line {
    pub use crate::control::open_sessions::OpenSessions as Line;
}
