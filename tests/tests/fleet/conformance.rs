//! HTTP conformance: the same requests for every kind of URL, in every state of its content.
//!
//! A new kind of URL or storage layout needs a row in [`resources::ROWS`]. A new HTTP rule needs an entry in
//! [`cases::CASES`].

#[path = "conformance/cases.rs"]
mod cases;
#[path = "conformance/expect.rs"]
mod expect;
#[path = "conformance/failed_reads.rs"]
mod failed_reads;
#[path = "conformance/matrix.rs"]
mod matrix;
#[path = "conformance/network.rs"]
mod network;
#[path = "conformance/resources.rs"]
mod resources;
#[path = "conformance/transitions.rs"]
mod transitions;
#[path = "conformance/validators.rs"]
mod validators;
