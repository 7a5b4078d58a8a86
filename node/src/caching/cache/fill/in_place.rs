//! Boxing of large futures without a copy.

use std::pin::Pin;

/// Boxes the future that `create` returns.
///
/// `Box::pin` builds a future on the stack and copies all of it, although most of its kilobytes are uninitialized.
/// Allocating first lets the optimizer write only the captured variables.
#[inline]
pub(super) fn pin_in_place<F: Future>(create: impl FnOnce() -> F) -> Pin<Box<F>> {
    let memory = Box::new_uninit();
    Box::into_pin(Box::write(memory, create()))
}
