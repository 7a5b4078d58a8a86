//! How the edge gets bytes that it does not have in memory.
//!
//! - [`plan`] lists the sources, and orders them for one request. A new source starts there.
//! - [`run`] tries the sources of a plan, for any kind of [`Content`].
//! - [`race`] is the loop below that. It also fails over and hedges among the servers of one source, such as the
//!   aggregators.
//! - [`trace`] records what happened, for `wcdn cache explain`.
//!
//! This module does no I/O and knows no protocol.

mod latch;
pub(crate) mod plan;
pub(crate) mod race;
mod run;
pub(crate) mod trace;

pub(crate) use self::{
    latch::{Latch, SetOnDrop},
    run::{Content, Read, run},
};
