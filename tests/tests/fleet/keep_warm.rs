//! Vaults and sites that edges keep on disk.

#[path = "keep_warm/library.rs"]
mod library;
#[path = "keep_warm/outage.rs"]
mod outage;
#[path = "keep_warm/regions.rs"]
mod regions;
#[path = "keep_warm/settings.rs"]
mod settings;
#[path = "keep_warm/support.rs"]
pub(crate) mod support;
