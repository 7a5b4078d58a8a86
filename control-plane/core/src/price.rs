//! The cost of storage.
//!
//! - `model`: estimates from known prices, without I/O
//! - `tracker`: reading the prices from the chain, and learning them from purchases

mod model;
mod tracker;

pub use self::model::PriceModel;
pub(crate) use self::{
    model::{PriceSource, storage_units},
    tracker::PriceTracker,
};
