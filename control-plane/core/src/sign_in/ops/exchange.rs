//! The exchange of a CI job's OpenID Connect token for a session.

use serde_json::json;
use wcdn_proto::pb::admin::v1 as admin;
use wcdn_store::{now_ms, sign_in::sessions::SessionKind};

use super::{SessionPlan, audit_refusal, expiry_after, start_session, trust_rules};
use crate::{
    auth::{AccessControl, Caller},
    records::Records,
    refusal::Refusal,
    sign_in::{
        SignIn,
        token::{Expected, Verified},
    },
};

pub async fn exchange(
    records: &Records,
    sign_in: &SignIn,
    access: &AccessControl,
    caller: &Caller,
    request: admin::ExchangeTokenRequest,
) -> Result<admin::ExchangeTokenResponse, Refusal> {
    let mut detail = json!({});
    let result = async {
        let (key, rule) = trust_rules::find(records, &request.trust_rule).await?;
        detail["trustRule"] = json!(rule.name);
        let expected = Expected { issuer: &rule.issuer, audience: &rule.audience };
        // A token that was read from a file may end with a line break.
        let Verified { claims, proof } =
            Box::pin(sign_in.providers.verify(request.token.trim(), expected)).await?;
        detail["job"] = claims.describe_job();
        claims.check_job(&rule.claims)?;
        if key.has_ended(now_ms()) {
            return Err(Refusal::sign_in_rejected("rule", "the trust rule has expired"));
        }
        if !key.settings.admits(caller.address) {
            return Err(Refusal::AddressRefused { key: key.name, address: caller.address });
        }
        let plan = SessionPlan {
            key: &key,
            kind: SessionKind::Ci,
            expires_at_ms: expiry_after(sign_in.config.ci_session_lifetime),
            proof,
            conditions: None,
            detail: detail.clone(),
        };
        start_session(records, access, caller, plan).await
    };
    let result = result.await;
    let (token, session) =
        result.inspect_err(|refusal| audit_refusal(records, caller, refusal, detail))?;
    Ok(admin::ExchangeTokenResponse { token, session: Some(session) })
}
