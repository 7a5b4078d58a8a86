//! Aliases that keep the module paths of version 0.1 working.
#![allow(missing_docs, reason = "they are documented under their present names")]

pub mod choice {
    pub use crate::origin::balance::{Candidate, order};
}

pub mod lies {
    pub use crate::origin::mismatches::Mismatches as Lies;
}

pub mod meter {
    pub use crate::origin::min_rate::{MinRate as Meter, Trickle};
}

pub mod pace {
    pub use crate::origin::rate_limit::RateLimit as Pace;
}

pub mod standing {
    pub use crate::origin::outlier_detection::{
        Availability, Health as Standing, LONGEST_EJECTION, Verdict,
    };
}

pub mod witness {
    pub use crate::origin::quorum::{Quorum as Witnesses, needed};
}
