//! Checks the OpenID Connect provider at which people sign in.

use wcdn_proto::pb::admin::v1::Check;

use super::check::CheckBuilder;
use crate::sign_in::SignIn;

/// Returns the result, or `None` if no provider is configured.
pub(super) async fn check(sign_in: &SignIn) -> Option<Check> {
    let check = CheckBuilder::new("sign-in", "");
    Some(match sign_in.probe().await? {
        Ok(issuer) => check.pass(format!("{issuer} publishes its endpoints and keys")),
        Err(refusal) => check.fail(
            refusal.message(),
            "Check the [sso] settings, and that the control plane can reach the provider.",
        ),
    })
}
