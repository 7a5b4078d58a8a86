//! Fencing tokens for jobs that run on one control plane at a time.

/// A fencing token. Its number is higher than that of every previous holder of the job.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct FencingToken {
    pub job: &'static str,
    pub number: i64,
}
