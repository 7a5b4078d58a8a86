//! What is promised of speed in good weather and bad, one scenario for each promise.

pub(crate) mod audit;
pub(crate) mod backups;
pub(crate) mod browsers;
pub(crate) mod by_id;
pub(crate) mod disk;
pub(crate) mod encryption;
pub(crate) mod events;
pub(crate) mod fairness;
pub(crate) mod files;
pub(crate) mod first_byte;
pub(crate) mod first_run;
pub(crate) mod flood;
pub(crate) mod follow;
pub(crate) mod half;
pub(crate) mod handshakes;
pub(crate) mod hedge;
pub(crate) mod herd;
pub(crate) mod huge;
pub(crate) mod id;
pub(crate) mod instructions;
mod lab;
pub(crate) mod large_files;
pub(crate) mod large_fleet;
pub(crate) mod live_uploads;
pub(crate) mod mainnet;
pub(crate) mod memory;
pub(crate) mod names;
mod pages;
pub(crate) mod proof;
pub(crate) mod propagation;
pub(crate) mod redis;
pub(crate) mod region;
pub(crate) mod replicas;
pub(crate) mod resize;
pub(crate) mod s3;
pub(crate) mod scale;
pub(crate) mod sessions;
pub(crate) mod sites;
pub(crate) mod storm;
pub(crate) mod traffic;
pub(crate) mod uploads;
pub(crate) mod variants;
pub(crate) mod viewer;
pub(crate) mod wide_area;
pub(crate) mod zipf;

use crate::figures::Figures;

/// Measures a scenario; less of everything where only a quick look is wanted.
pub(crate) type Claim = fn(is_quick: bool) -> anyhow::Result<Vec<Figures>>;
