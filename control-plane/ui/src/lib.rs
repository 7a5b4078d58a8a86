//! Static content that is embedded in the control plane: the dashboard, and pages of the manual.
//!
//! Only the top-level crate depends on this one, so a change to either does not recompile the store, the core or the API.

pub mod guides;

/// The contents of `dashboard/dist` at build time: each file's name, its bytes, and its gzipped bytes if they are smaller.
pub static DASHBOARD: &[(&str, &[u8], &[u8])] =
    &include!(concat!(env!("OUT_DIR"), "/dashboard.rs"));
