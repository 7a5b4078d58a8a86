//! Makes `make run`, `make test` and `cargo test -p CRATE` share one build.
//!
//! Cargo enables only the dependency features that the selected crates need, and recompiles a dependency for each
//! set of features. This crate has no code. Its dependencies enable every feature that would otherwise vary, and
//! the other crates list it as a dev-dependency, so it does not affect release builds.
//!
//! `tests/tests/repository/builds.rs` reports the features that are missing here.
