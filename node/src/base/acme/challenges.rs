//! The tokens by which this node proves its names right now.

use std::{collections::HashMap, sync::Arc};

use bytes::Bytes;
use parking_lot::RwLock;

use crate::config::MAX_CERTIFICATE_NAMES;

/// What the authority may ask the plain port for. Clones share it.
#[derive(Debug, Clone, Default)]
pub struct Challenges {
    /// By token. Written by the one order under way, read by requests.
    proving: Arc<RwLock<HashMap<String, Bytes>>>,
}

/// A token that is answered for until this is dropped.
#[derive(Debug)]
pub(super) struct Proof {
    challenges: Challenges,
    token: String,
}

/// What the paths of all tokens begin with (RFC 8555 §8.3).
const PREFIX: &str = "/.well-known/acme-challenge/";

/// Characters of a token: those of 128 bits at least (RFC 8555 §8.3), and no more than make sense.
const LENGTHS: std::ops::RangeInclusive<usize> = 22..=256;

impl Challenges {
    /// What is answered at a path; `None` unless it is that of a token being proved.
    pub fn answer(&self, path: &str) -> Option<Bytes> {
        let token = path.strip_prefix(PREFIX)?;
        self.proving.read().get(token).cloned()
    }

    /// Answers for a token from now on; `None` if it is none, or one too many.
    pub(super) fn prove(&self, token: &str, authorization: &str) -> Option<Proof> {
        let mut proving = self.proving.write();
        if !is_token(token) || proving.len() >= MAX_CERTIFICATE_NAMES {
            return None;
        }
        let authorization = Bytes::copy_from_slice(authorization.as_bytes());
        proving.insert(token.to_owned(), authorization);
        Some(Proof { challenges: self.clone(), token: token.to_owned() })
    }
}

impl Drop for Proof {
    fn drop(&mut self) {
        self.challenges.proving.write().remove(&self.token);
    }
}

/// The alphabet is that of base64url, without padding.
fn is_token(text: &str) -> bool {
    let is_of_alphabet = |byte: u8| byte.is_ascii_alphanumeric() || byte == b'-' || byte == b'_';
    LENGTHS.contains(&text.len()) && text.bytes().all(is_of_alphabet)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const TOKEN: &str = "evaGxfADs6pSRb2LAv9IZf17Dt3juxGJ-PCt92wr-oA";

    #[test]
    fn a_token_is_answered_for_while_it_is_being_proved_and_no_other_is() {
        let challenges = Challenges::default();
        let path = format!("{PREFIX}{TOKEN}");
        assert_eq!(challenges.answer(&path), None);
        let proof = challenges.prove(TOKEN, "authorization").unwrap();
        assert_eq!(challenges.clone().answer(&path).unwrap(), "authorization");
        for other in [format!("{path}/"), format!("{path}x"), format!("/{path}"), PREFIX.to_owned()]
        {
            assert_eq!(challenges.answer(&other), None, "{other}");
        }
        drop(proof);
        assert_eq!(challenges.answer(&path), None);
    }

    #[test]
    fn there_are_no_more_tokens_than_names() {
        let challenges = Challenges::default();
        let proofs: Vec<_> = (0..MAX_CERTIFICATE_NAMES)
            .map(|n| challenges.prove(&format!("{TOKEN}{n}"), "").unwrap())
            .collect();
        assert!(challenges.prove(TOKEN, "").is_none());
        drop(proofs);
        assert!(challenges.prove(TOKEN, "").is_some());
    }

    #[test]
    fn what_the_authority_calls_a_token_must_be_one() {
        for text in ["", "short", "../../../../etc/passwd-and-more", &"x".repeat(257)] {
            assert!(!is_token(text), "{text}");
        }
        assert!(is_token(TOKEN));
    }

    proptest! {
        #[test]
        fn no_path_is_answered_but_those_of_tokens(path in "\\PC{0,80}", token in "\\PC{0,40}") {
            let challenges = Challenges::default();
            let proof = challenges.prove(&token, "authorization");
            prop_assert_eq!(challenges.answer(&path), None);
            let answer = challenges.answer(&format!("{PREFIX}{token}"));
            prop_assert_eq!(answer.is_some(), proof.is_some());
        }
    }
}
