//! Aliases that keep the module paths of version 0.1 working.
#![allow(missing_docs, reason = "they are documented under their present names")]

pub mod events {
    pub use crate::event_log::metrics::{EventMetrics, Tier, register_log};
}

pub mod histogram {
    pub use crate::histogram::Histogram;
}

pub mod origin {
    pub use crate::origin::metrics::{
        HedgeResult, OriginMetrics, OriginOutcome, Outcome, register_pool,
    };
}

pub mod peer {
    pub use crate::peer::metrics::PeerMetrics;
}

pub mod pins {
    pub use crate::pins::metrics::{PinMetrics, register_pins};
}

pub mod proof {
    pub use crate::storage_nodes::metrics::ProofMetrics;
}

pub mod redis {
    pub use crate::cache::redis::metrics::{Operation, RedisMetrics, Result};
}
