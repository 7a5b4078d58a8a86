//! Aliases that keep the module paths of version 0.1 working.
#![allow(missing_docs, reason = "they are documented under their present names")]

pub mod blocked {
    pub use crate::event_log::blocked::Blocked;
}

pub mod disk {
    pub use crate::event_log::disk::{Disk, Kept, Origins};
}

pub mod keys {
    pub use crate::event_log::keys::{ApiKeys, KnownKey};
}

pub mod pins {
    pub use crate::event_log::pins::{Look, Pins};
}

pub mod positions {
    pub use crate::event_log::positions::{Positions, since_boot};
}

pub mod removed {
    pub use crate::event_log::removed::{Removals, Removed};
}

pub mod words {
    pub use crate::event_log::words::{Word, Words};
}
