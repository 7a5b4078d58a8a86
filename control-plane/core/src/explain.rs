//! Explanations of the response that a URL gets.

pub mod ops;
