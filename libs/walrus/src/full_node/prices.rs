//! The current prices of storage, read from the Walrus system object.
//!
//! ```text
//! system     = id (32) | version u64 | …
//! its field  = id (32) | version u64 | [member] | shards u16 | epoch u32 | [aggregate key u8]
//!            | total capacity u64 | used capacity u64 | storage price u64 | write price u64 | …
//! member     = [BLS key u8] | weight u16 | node id (32)
//! ```

use wcdn_types::ObjectId;

use super::{FullNode, FullNodeError, connection::Connection};
use crate::bcs::Reader;

/// Prices in FROST for one storage unit, which is a MiB after encoding.
///
/// Storage nodes set them in dollars, so they move with the price of WAL, also within an epoch.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Prices {
    /// The price for each epoch.
    pub storage: u64,
    /// The one-time fee.
    pub write: u64,
}

impl Prices {
    /// Returns the cost of storing one unit for `epochs`.
    pub fn unit_cost(self, epochs: u64) -> u64 {
        self.storage.saturating_mul(epochs).saturating_add(self.write)
    }

    fn from_bcs(field: &[u8]) -> Option<Self> {
        let mut reader = Reader::new(field);
        let _id_and_version = reader.array::<40>()?;
        let _members = reader.list(|member| {
            let _key = member.bytes()?;
            member.array::<34>()
        })?;
        let _shards_and_epoch = reader.array::<6>()?;
        let _aggregate_key = reader.bytes()?;
        let _capacities = reader.array::<16>()?;
        let storage = reader.u64()?;
        let write = reader.u64()?;
        Some(Self { storage, write })
    }
}

impl FullNode {
    /// Reads the prices from a network's system object, in two calls.
    ///
    /// # Errors
    /// [`FullNodeError`].
    pub async fn prices(&self, system: &ObjectId) -> Result<Prices, FullNodeError> {
        let state = Connection::new(self).fetch_state(system).await?;
        Prices::from_bcs(&state.contents).ok_or(FullNodeError::Layout { id: state.id })
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn the_prices_follow_the_committee_and_a_truncated_field_has_none() {
        let member = [&[96][..], &[0xb1; 96], &500_u16.to_le_bytes(), &[0xa1; 32]].concat();
        let numbers = [1 << 50, 7, 71_464, 130_000_u64].map(u64::to_le_bytes).concat();
        let field =
            [&[0x0f; 40][..], &[2], &member, &member, &[3; 6], &[96], &[0xb2; 96], &numbers]
                .concat();
        assert_eq!(Prices::from_bcs(&field), Some(Prices { storage: 71_464, write: 130_000 }));
        for length in 0..field.len() {
            assert_eq!(Prices::from_bcs(&field[..length]), None, "{length}");
        }
    }

    proptest! {
        #[test]
        fn a_field_shorter_than_any_state_has_no_prices(field in prop::collection::vec(any::<u8>(), 0..80)) {
            prop_assert_eq!(Prices::from_bcs(&field), None);
        }
    }
}
