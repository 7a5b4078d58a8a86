//! Panic handling. A panic is a bug, so it is reported in full. It ends the process, unless [`contain`] isolates the work.

use std::{
    backtrace::Backtrace,
    cell::Cell,
    panic::{self, AssertUnwindSafe},
    thread,
};

use crate::version::VERSION;

/// The error of contained work that panicked. The hook has already reported the details.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("the operation panicked; standard error has the report")]
pub struct Panicked;

thread_local! {
    /// Whether this thread is inside [`contain`].
    static IS_CONTAINED: Cell<bool> = const { Cell::new(false) };
}

/// Runs a computation whose panic fails only that computation. A plain `catch_unwind` cannot do this, because the hook aborts first.
///
/// Use it for a pure function of untrusted input, which would otherwise end every server that receives the input. `work` must
/// not change state that outlives its result: a restart is the only safe way to repair a half-finished change.
///
/// # Errors
/// [`Panicked`] if `work` panicked.
pub fn contain<T>(work: impl FnOnce() -> T) -> Result<T, Panicked> {
    let was_contained = IS_CONTAINED.replace(true);
    let result = panic::catch_unwind(AssertUnwindSafe(work));
    IS_CONTAINED.set(was_contained);
    result.map_err(|_| Panicked)
}

/// Installs the panic hook of the program `name`. [`run`](crate::run()) calls it, and so do tests of contained work.
///
/// The hook aborts after its report, because a process that has lost a thread is harder to notice than one that its supervisor
/// restarts. The report bypasses the log, which may be filtered, or may be what panicked.
pub fn install_hook(name: &'static str) {
    panic::set_hook(Box::new(move |panic| {
        eprintln!(
            "{name} {}: thread {:?} {panic}\n{}\nthis is a bug; please report it with these lines",
            *VERSION,
            thread::current().name().unwrap_or("unnamed"),
            Backtrace::force_capture(),
        );
        if !IS_CONTAINED.get() {
            std::process::abort();
        }
    }));
}
