//! The wallets, and how long they last, as the usage summary and the status show them to operators.

use wcdn_proto::pb::admin::v1 as admin;
use wcdn_walrus::Balance;

use super::{
    outlook::{FundedUntil, Outlook},
    refills::Holdings,
    text::{self, CoinShortfall},
    wallets::{Wallet, Wallets},
};

/// Describes the funding of the whole deployment. `outlook` is `None` while the epoch is unknown.
pub(crate) fn funding(wallets: &Wallets, outlook: Option<&Outlook>) -> admin::Funding {
    let listed = Vec::from_iter(wallets.list().into_iter().map(|it| wallet_to_wire(it, wallets)));
    let funding = match (wallets.holdings(), outlook) {
        (None, _) if listed.is_empty() => {
            unknown("storing.wallets is empty; add the publishers' wallet addresses to it")
        }
        (None, _) => unknown("the balance of a wallet cannot be read"),
        (_, None) => unknown("the Walrus epoch is unknown"),
        (_, Some(outlook)) if !outlook.census.is_taken() => {
            unknown("the stored files have not been counted yet")
        }
        (Some(holdings), Some(outlook)) => {
            let until = outlook.funded_until(Some(holdings.total()));
            admin::Funding {
                funded_until_ms: match until {
                    FundedUntil::Date(time_ms) | FundedUntil::AtLeast(time_ms) => time_ms,
                    FundedUntil::Unknown => 0,
                },
                outlasts_forecast: matches!(until, FundedUntil::AtLeast(_)),
                ..amounts_to_add(&holdings, outlook)
            }
        }
    };
    admin::Funding { wallets: listed, ..funding }
}

/// Describes each coin that must be added, WAL first.
pub(crate) fn shortfalls(holdings: &Holdings, outlook: &Outlook) -> Vec<CoinShortfall> {
    text::wallet_shortfalls(&amounts_to_add(holdings, outlook))
}

fn amounts_to_add(holdings: &Holdings, outlook: &Outlook) -> admin::Funding {
    let top_up = outlook.top_up(holdings);
    admin::Funding {
        add_frost: Some(text::round_up(top_up.frost)),
        add_mist: Some(text::round_up(top_up.mist)),
        price_margin_percent: outlook.plan.inputs.price.margin_percent,
        send_to: top_up.address.map(|address| address.to_string()).unwrap_or_default(),
        ..Default::default()
    }
}

fn unknown(reason: &str) -> admin::Funding {
    admin::Funding { problem: reason.to_owned(), ..Default::default() }
}

fn wallet_to_wire(Wallet { address, funds }: Wallet, wallets: &Wallets) -> admin::Wallet {
    let to_wire =
        |Balance { spendable, unspendable }: Balance| admin::CoinBalance { spendable, unspendable };
    admin::Wallet {
        address: address.to_string(),
        is_main: wallets.is_main(&address),
        wal: funds.as_ref().ok().map(|funds| to_wire(funds.wal)),
        sui: funds.as_ref().ok().map(|funds| to_wire(funds.sui)),
        problem: funds.err().unwrap_or_default(),
    }
}
