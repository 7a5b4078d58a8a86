//! The balance of a Sui address.

use tonic::Status;
use wcdn_types::ObjectId;

use super::{
    FullNode, FullNodeError,
    connection::Connection,
    messages::{self, GetBalanceRequest, GetBalanceResponse},
};

/// The coin type of SUI, which pays for gas.
pub const SUI_COIN_TYPE: &str = "0x2::sui::SUI";

/// An address's funds in one coin type, in its smallest unit: FROST for WAL, and MIST for SUI.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Balance {
    /// The amount in coin objects.
    pub spendable: u64,
    /// The amount in Sui's "address balance", which a publisher cannot spend.
    pub unspendable: u64,
}

const GET_BALANCE_PATH: &str = "/sui.rpc.v2.StateService/GetBalance";

impl FullNode {
    /// Reads the balance of `owner` in one call. An unused address or an unknown coin type has a balance of zero.
    ///
    /// # Errors
    /// [`FullNodeError::Refused`], also if the response contains no balance.
    pub async fn balance(
        &self,
        owner: &ObjectId,
        coin_type: &str,
    ) -> Result<Balance, FullNodeError> {
        let request = GetBalanceRequest {
            owner: Some(owner.to_string()),
            coin_type: Some(coin_type.to_owned()),
        };
        let connection = Connection::new(self);
        let response = connection.call::<_, GetBalanceResponse>(GET_BALANCE_PATH, request).await;
        let response = response.map_err(FullNodeError::Refused)?.into_inner();
        let Some(message) = response.balance else {
            return Err(FullNodeError::Refused(Status::internal("the response has no balance")));
        };
        Ok(Balance::from_message(&message))
    }
}

impl Balance {
    fn from_message(message: &messages::Balance) -> Self {
        // An absent `coin_balance` means zero on a current full node, and the whole total on one that predates address
        // balances. Subtracting is right for both.
        let unspendable = message.address_balance.unwrap_or(0);
        let spendable = message.balance.unwrap_or(0).saturating_sub(unspendable);
        Self { spendable, unspendable }
    }
}

#[cfg(test)]
mod tests {
    use prost::Message as _;

    use super::*;

    #[test]
    fn only_coin_objects_are_spendable() {
        // Field 3 is the total, field 4 the address balance, and field 5 the coins.
        let cases: [(&[u8], u64, u64); 4] = [
            (b"\x18\x07\x20\x02\x28\x05", 5, 2),
            (b"\x18\x07\x20\x07", 0, 7),
            (b"\x18\x07", 7, 0),
            (b"", 0, 0),
        ];
        for (bytes, spendable, unspendable) in cases {
            let message = messages::Balance::decode(bytes).unwrap();
            assert_eq!(Balance::from_message(&message), Balance { spendable, unspendable });
        }
    }
}
