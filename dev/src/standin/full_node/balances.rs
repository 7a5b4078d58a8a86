//! `StateService/GetBalance`.

use tonic::Status;
use wcdn_walrus::{
    Balance,
    sui::{self, GetBalanceRequest, GetBalanceResponse},
};

use super::{Call, objects::parse_id};

impl Call {
    /// Returns the current balance, also on a lagging replica.
    pub(super) fn get_balance(
        &self,
        request: GetBalanceRequest,
    ) -> Result<GetBalanceResponse, Status> {
        let owner = parse_id("owner", request.owner.as_deref())?;
        let coin_type =
            request.coin_type.ok_or_else(|| Status::invalid_argument("missing coin_type"))?;
        let Balance { spendable, unspendable } = self.node.publisher.balance(owner, &coin_type);
        // Sui omits a part that is zero.
        let balance = sui::Balance {
            coin_type: Some(coin_type),
            balance: Some(spendable.saturating_add(unspendable)),
            address_balance: (unspendable > 0).then_some(unspendable),
            coin_balance: (spendable > 0).then_some(spendable),
        };
        Ok(GetBalanceResponse { balance: Some(balance) })
    }
}
