//! The client of `wcdn-image`, the program that resizes images.
//!
//! Codecs run in a child process, because a failed allocation aborts a process and a thread cannot be stopped.

mod job;
mod pool;
pub mod wire;
mod worker;

pub use job::{
    DECODER_VERSION, Fit, Format, Frame, FramedJob, Job, Limits, MAX_DIMENSION, MAX_OUTPUT_BYTES,
    Outcome, PIPELINE_VERSION, ResizeError, SourceFormat, Target, is_supported,
};
pub use pool::Pool;
