//! Encryption formats that the control plane, edges and the CLI share. The primitives come from AWS-LC. This crate performs no I/O.

pub mod age;
pub mod content;
pub mod password;
pub mod sealing;
