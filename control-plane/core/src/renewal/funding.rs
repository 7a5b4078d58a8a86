//! The wallets, and how long they last, as the usage summary and the status show them to operators.

use wcdn_proto::pb::admin::v1 as admin;
use wcdn_walrus::Balance;

use super::{
    outlook::{FundedUntil, Outlook},
    text,
    wallets::{Wallet, Wallets},
};

/// Describes the funding of the whole deployment. `outlook` is `None` while the epoch is unknown.
pub(crate) fn funding(wallets: &Wallets, outlook: Option<&Outlook>) -> admin::Funding {
    let listed = Vec::from_iter(wallets.list().into_iter().map(wallet_to_wire));
    let funding = match (wallets.total(), outlook) {
        (None, _) if listed.is_empty() => {
            unknown("storing.wallets is empty; add the publishers' wallet addresses to it")
        }
        (None, _) => unknown("the balance of a wallet cannot be read"),
        (_, None) => unknown("the Walrus epoch is unknown"),
        (_, Some(outlook)) if !outlook.census.is_taken() => {
            unknown("the stored files have not been counted yet")
        }
        (Some(funds), Some(outlook)) => {
            let until = outlook.funded_until(Some(funds));
            let shortfall = outlook.wallet_shortfall(funds);
            admin::Funding {
                funded_until_ms: match until {
                    FundedUntil::Date(time_ms) | FundedUntil::AtLeast(time_ms) => time_ms,
                    FundedUntil::Unknown => 0,
                },
                outlasts_forecast: matches!(until, FundedUntil::AtLeast(_)),
                add_frost: Some(text::round_up(shortfall.frost)),
                add_mist: Some(text::round_up(shortfall.mist)),
                ..Default::default()
            }
        }
    };
    admin::Funding { wallets: listed, ..funding }
}

fn unknown(reason: &str) -> admin::Funding {
    admin::Funding { problem: reason.to_owned(), ..Default::default() }
}

fn wallet_to_wire(Wallet { address, funds }: Wallet) -> admin::Wallet {
    let address = address.to_string();
    let to_wire = |Balance { spendable, unspendable }: Balance| {
        Some(admin::CoinBalance { spendable, unspendable })
    };
    match funds {
        Ok(funds) => admin::Wallet {
            address,
            wal: to_wire(funds.wal),
            sui: to_wire(funds.sui),
            problem: String::new(),
        },
        Err(problem) => admin::Wallet { address, wal: None, sui: None, problem },
    }
}
