//! One order, from the names to a certificate with its key.

use std::time::Duration;

use instant_acme::{
    Account, AuthorizationStatus, CertificateIdentifier, ChallengeType, Identifier, NewOrder,
    Order, OrderStatus, RetryPolicy,
};
use rcgen::{
    CertificateParams, CertificateSigningRequest, DistinguishedName, KeyPair,
    PKCS_ECDSA_P256_SHA256,
};

use crate::error::{AcmeError, reason};

/// How the authority is asked how far it is. The whole of an order has its own time.
const POLLS: RetryPolicy =
    RetryPolicy::new().initial_delay(Duration::from_millis(200)).timeout(Duration::from_secs(120));

/// Time limit for a whole order. A certificate authority validates from several locations, and may have a queue.
pub const ORDER_TIMEOUT: Duration = Duration::from_secs(10 * 60);

/// Orders a certificate for `names` that replaces `old`. Returns one PEM text with the new private key and the chain.
///
/// `publish` receives each HTTP-01 token and its key authorization, and must have them served when it returns. Its
/// result is kept until validation ends.
///
/// # Cancel safety
/// The names are no longer proved, and the authority forgets the order in its own time.
pub async fn order<Proof, F: Future<Output = Result<Proof, String>>>(
    account: &Account,
    names: &[String],
    old: Option<CertificateIdentifier<'_>>,
    publish: impl Fn(String, String) -> F,
) -> Result<String, AcmeError> {
    let identifiers: Vec<_> = names.iter().cloned().map(Identifier::Dns).collect();
    let order = NewOrder::new(&identifiers);
    let order = match old {
        Some(old) => order.replaces(old),
        None => order,
    };
    let mut order = account.new_order(&order).await.map_err(AcmeError::answered("a new order"))?;
    let proofs = prove(&mut order, publish).await?;
    are_proved(&mut order).await?;
    drop(proofs);
    let (key, request) = signing_request(names)
        .map_err(|error| AcmeError::Failed { what: "a certificate", reason: error.to_string() })?;
    order.finalize_csr(request.der()).await.map_err(AcmeError::answered("a certificate"))?;
    let chain = order.poll_certificate(&POLLS).await;
    let chain = chain.map_err(AcmeError::answered("the ordered certificate"))?;
    Ok(format!("{}\n{chain}", key.serialize_pem()))
}

/// Generates a private key, and the request for its certificate.
///
/// The library would choose P-384, whose signatures make every TLS handshake more expensive.
fn signing_request(names: &[String]) -> Result<(KeyPair, CertificateSigningRequest), rcgen::Error> {
    let key = KeyPair::generate_for(&PKCS_ECDSA_P256_SHA256)?;
    let mut params = CertificateParams::new(names)?;
    params.distinguished_name = DistinguishedName::new();
    let request = params.serialize_request(&key)?;
    Ok((key, request))
}

/// Answers for the tokens of all names that the authority has no proof of yet, and tells it so.
async fn prove<Proof, F: Future<Output = Result<Proof, String>>>(
    order: &mut Order,
    publish: impl Fn(String, String) -> F,
) -> Result<Vec<Proof>, AcmeError> {
    const WHAT: &str = "the order's authorizations";
    let mut proofs = Vec::new();
    let mut authorizations = order.authorizations();
    while let Some(authorization) = authorizations.next().await {
        let mut authorization = authorization.map_err(AcmeError::answered(WHAT))?;
        if authorization.status == AuthorizationStatus::Valid {
            continue;
        }
        let failed = |reason: &str| AcmeError::Failed { what: WHAT, reason: reason.to_owned() };
        let challenge = authorization.challenge(ChallengeType::Http01);
        let mut challenge = challenge.ok_or_else(|| failed("no http-01 challenge was offered"))?;
        let authorization = challenge.key_authorization().as_str().to_owned();
        let proof = publish(challenge.token.clone(), authorization).await;
        proofs.push(proof.map_err(|reason| failed(&reason))?);
        challenge.set_ready().await.map_err(AcmeError::answered("challenge validation"))?;
    }
    Ok(proofs)
}

/// Waits until the authority has looked at all proofs.
async fn are_proved(order: &mut Order) -> Result<(), AcmeError> {
    match order.poll_ready(&POLLS).await {
        Ok(OrderStatus::Ready) => Ok(()),
        // Why, its authorizations tell better than the order, which need not say.
        Ok(_) => Err(AcmeError::Unproved { reason: reasons(order).await }),
        Err(instant_acme::Error::Api(problem)) => {
            let reasons = reasons(order).await;
            let reason = if reasons.is_empty() { reason(&problem) } else { reasons };
            Err(AcmeError::Unproved { reason })
        }
        Err(error) => Err(AcmeError::answered("the order status")(error)),
    }
}

/// What the authority says of each name that it could not prove.
async fn reasons(order: &mut Order) -> String {
    let mut reasons = Vec::new();
    let mut authorizations = order.authorizations();
    while let Some(Ok(mut authorization)) = authorizations.next().await {
        let name = authorization.identifier().to_string();
        let Ok(state) = authorization.refresh().await else { continue };
        let errors = state.challenges.iter().filter_map(|challenge| challenge.error.as_ref());
        reasons.extend(errors.map(|error| format!("{name}: {}", reason(error))));
    }
    let all: String = reasons.join("; ").chars().take(1_000).collect();
    all
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn certificates_have_p256_keys() {
        let (key, _) = signing_request(&["example.com".to_owned()]).unwrap();
        assert_eq!(key.algorithm(), &PKCS_ECDSA_P256_SHA256);
    }
}
