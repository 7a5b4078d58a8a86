//! A node between a peer that says whatever a test makes it say, and an origin that is honest.

mod answering;
mod asking;
mod hashes;
mod keepers;
mod lying;
mod neighbors;
mod origin;
mod regions;
mod scene;
mod told;
