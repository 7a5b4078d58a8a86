//! API handlers for retrying uploads that could not be stored on Walrus.

pub(crate) mod rest;
