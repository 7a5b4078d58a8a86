//! Aliases that keep the module paths of version 0.1 working.
#![allow(missing_docs, reason = "they are documented under their present names")]

pub mod keeper {
    pub use crate::pins::reconciler::{Context as Means, Reconciler as Keeper};
}

pub mod told {
    pub use crate::pins::reports::{Chunk, Mark, Reports as Told, name};
}

pub mod work {
    pub use crate::pins::retry::{Attempt, jittered, keeping, pause};
}
