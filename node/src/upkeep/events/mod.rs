//! What the control plane's log says becomes true here.
//!
//! - [`apply`]: events become true: [`apply::Applier`] is what the event plane drives
//! - [`outcome`]: what came of each event, for the control plane to report
//! - [`redis`]: what was removed goes from the region's Redis too, in its own time

pub mod apply;
mod earlier_purges;
mod old_names;
pub mod outcome;
pub mod redis;
#[doc(hidden)]
pub use self::old_names::*;
#[allow(deprecated)]
pub use crate::event_log::Confirmation;
#[allow(deprecated)]
pub use crate::event_log::Follows;
#[doc(hidden)]
pub use crate::event_log::{Lease, Log, LogFollowMode, LogFreshness};
