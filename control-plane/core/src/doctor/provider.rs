//! Checks that people and CI jobs can sign in.

use std::collections::BTreeSet;

use futures_util::future::join_all;
use wcdn_proto::pb::admin::v1::Check;
use wcdn_store::{
    Store,
    keys::holder::{Holder, Holders},
};

use super::check::CheckBuilder;
use crate::{refusal::Refusal, sign_in::SignIn};

/// Returns no results unless there is a provider or a trust rule. `roles` has the error of a role that cannot be used.
pub(super) async fn check(
    store: &Store,
    sign_in: &SignIn,
    roles: Result<(), Refusal>,
) -> Vec<Check> {
    let (people, jobs) =
        tokio::join!(check_people(sign_in, roles), check_trust_rules(store, sign_in));
    people.into_iter().chain(jobs).collect()
}

async fn check_people(sign_in: &SignIn, roles: Result<(), Refusal>) -> Option<Check> {
    let issuer = sign_in.issuer()?;
    let result = sign_in.probe(issuer).await.and(roles);
    let check = CheckBuilder::new("sign-in", "");
    Some(match result {
        Ok(()) => check.pass(format!("{issuer} publishes its endpoints and keys")),
        Err(refusal) => check.fail(
            refusal.message(),
            "Check the [sso] settings, and that the control plane can reach the provider.",
        ),
    })
}

/// Returns one result for each issuer.
async fn check_trust_rules(store: &Store, sign_in: &SignIn) -> Vec<Check> {
    const NAME: &str = "trust-rules";
    let keys = match store.in_time(store.keys_of_holders(Holders::TrustRules)).await {
        Ok(keys) => keys,
        Err(error) => return vec![CheckBuilder::new(NAME, "").database_error(&error)],
    };
    let issuers = keys.into_iter().filter_map(|key| match key.holder {
        Holder::TrustRule(rule) if key.revoked_at_ms == 0 => Some(rule.issuer),
        _ => None,
    });
    let checks = BTreeSet::from_iter(issuers).into_iter().map(|issuer| async move {
        let check = CheckBuilder::new(NAME, &issuer);
        match sign_in.probe(&issuer).await {
            Ok(()) => check.pass("the issuer publishes its keys"),
            Err(refusal) => check.warn(
                refusal.message(),
                "CI jobs cannot log in. Check the issuer in `wcdn team trust list`, and that the \
                 control plane can reach it.",
            ),
        }
    });
    join_all(checks).await
}
