//! Verification of OpenID Connect tokens.

use std::fmt;

use jsonwebtoken::{
    Algorithm, DecodingKey, Header, Validation,
    errors::{Error, ErrorKind},
    jwk::{AlgorithmParameters, Jwk, PublicKeyUse},
};
use serde_json::Value;
use wcdn_store::sign_in::sessions::Proof;

use super::claims::Claims;
use crate::refusal::Refusal;

/// Tokens with many groups have a few kilobytes.
const MAX_TOKEN_BYTES: usize = 64 << 10;

/// The difference between two clocks that is tolerated, in seconds.
const LEEWAY_S: u64 = 60;

/// The issuer that a token must come from, and the audience that it must be for.
#[derive(Debug, Clone, Copy)]
pub(super) struct Expected<'a> {
    pub(super) issuer: &'a str,
    pub(super) audience: &'a str,
}

/// A token whose signature, issuer, audience and validity period have been checked.
#[derive(Debug)]
pub(super) struct Verified {
    pub(super) claims: Claims,
    pub(super) proof: Proof,
}

/// An issuer's public keys.
pub(super) struct SigningKeys(Vec<SigningKey>);

struct SigningKey {
    id: Option<String>,
    algorithm: Algorithm,
    key: DecodingKey,
}

/// Parses a token's header, and checks its algorithm.
pub(super) fn parse_header(token: &str) -> Result<Header, Refusal> {
    let header = Some(token).filter(|token| token.len() <= MAX_TOKEN_BYTES);
    let header = header.and_then(|token| jsonwebtoken::decode_header(token).ok());
    match header {
        Some(header) if matches!(header.alg, Algorithm::RS256 | Algorithm::ES256) => Ok(header),
        _ => Err(Refusal::sign_in_rejected(
            "algorithm",
            "the token is not a JWT that is signed with RS256 or ES256",
        )),
    }
}

impl SigningKeys {
    /// Keeps the RSA and EC keys for signatures. A symmetric key would let anybody who reads the list sign tokens.
    pub(super) fn from_jwks(keys: Vec<Value>) -> Self {
        let parse = |key: Value| {
            let jwk: Jwk = serde_json::from_value(key).ok()?;
            let algorithm = match jwk.algorithm {
                _ if jwk.common.public_key_use == Some(PublicKeyUse::Encryption) => return None,
                AlgorithmParameters::RSA(_) => Algorithm::RS256,
                AlgorithmParameters::EllipticCurve(_) => Algorithm::ES256,
                _ => return None,
            };
            let key = DecodingKey::from_jwk(&jwk).ok()?;
            Some(SigningKey { id: jwk.common.key_id, algorithm, key })
        };
        Self(keys.into_iter().filter_map(parse).collect())
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns whether there is a key for a token with this header.
    pub(super) fn can_verify(&self, header: &Header) -> bool {
        self.find(header).is_some()
    }

    pub(super) fn verify(
        &self,
        token: &str,
        header: &Header,
        expected: Expected<'_>,
    ) -> Result<Verified, Refusal> {
        let key = self.find(header).ok_or_else(|| wrong_signature(expected))?;
        let mut validation = Validation::new(key.algorithm);
        validation.set_issuer(&[expected.issuer]);
        validation.set_audience(&[expected.audience]);
        // Otherwise the library accepts a token that lacks one of these.
        validation.set_required_spec_claims(&["exp", "iss", "aud", "sub"]);
        validation.validate_nbf = true;
        validation.leeway = LEEWAY_S;
        let decoded = jsonwebtoken::decode::<Claims>(token, &key.key, &validation);
        let claims = decoded.map_err(|error| explain(&error, expected))?.claims;
        // An ES256 signature can be changed without the key, so only the signed part identifies the token.
        let signed = token.rsplit_once('.').map_or(token, |(signed, _)| signed);
        let expires_at_s = claims.get("exp").and_then(Value::as_u64).unwrap_or(u64::MAX);
        let proof = Proof::Token {
            hash: blake3::hash(signed.as_bytes()).into(),
            expires_at_ms: expires_at_s.saturating_add(LEEWAY_S).saturating_mul(1_000),
        };
        Ok(Verified { claims, proof })
    }

    /// A token may omit the key's ID if its issuer has only one key.
    fn find(&self, header: &Header) -> Option<&SigningKey> {
        let mut usable = self.0.iter().filter(|key| key.algorithm == header.alg);
        usable.find(|key| header.kid.is_none() || key.id == header.kid)
    }
}

impl fmt::Debug for SigningKeys {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.0.iter().map(|key| &key.id)).finish()
    }
}

/// The messages omit the expected values, because the caller is not authenticated.
fn explain(error: &Error, expected: Expected<'_>) -> Refusal {
    let (cause, problem) = match error.kind() {
        ErrorKind::InvalidIssuer => ("issuer", "the token is from another issuer".to_owned()),
        ErrorKind::InvalidAudience => (
            "audience",
            "the token is for another audience; a CI job must request the audience that \
             `wcdn team trust list` shows"
                .to_owned(),
        ),
        ErrorKind::ExpiredSignature => ("expired", "the token has expired".to_owned()),
        ErrorKind::ImmatureSignature => {
            ("expired", "the token is not valid yet; check the control plane's clock".to_owned())
        }
        ErrorKind::MissingRequiredClaim(claim) | ErrorKind::InvalidClaimFormat(claim) => {
            ("claims", format!("the token has no valid {claim} claim"))
        }
        _ => return wrong_signature(expected),
    };
    Refusal::sign_in_rejected(cause, problem)
}

fn wrong_signature(expected: Expected<'_>) -> Refusal {
    let problem = format!("the token is not signed by a current key of {}", expected.issuer);
    Refusal::sign_in_rejected("signature", problem)
}
