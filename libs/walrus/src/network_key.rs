//! The public key that identifies a storage node, both on chain and in its TLS certificate.

use std::{fmt, str::FromStr};

use base64::{Engine as _, engine::general_purpose::STANDARD};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// A compressed P-256 public key: 2 or 3 for an even or odd Y, then X. Its text form is base64.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub struct NetworkKey([u8; Self::LEN]);

/// An error for an invalid [`NetworkKey`].
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error(
    "a storage node's public key must be 33 bytes in base64, and the first byte must be 2 or 3"
)]
pub struct InvalidNetworkKey;

/// DER prefix of an uncompressed P-256 `SubjectPublicKeyInfo` (RFC 5480 §2), up to X and Y.
const SPKI_PREFIX: [u8; 27] = [
    0x30, 0x59, 0x30, 0x13, 0x06, 0x07, 0x2a, 0x86, 0x48, 0xce, 0x3d, 0x02, 0x01, 0x06, 0x08, 0x2a,
    0x86, 0x48, 0xce, 0x3d, 0x03, 0x01, 0x07, 0x03, 0x42, 0x00, 0x04,
];

impl NetworkKey {
    /// Key length in bytes.
    pub const LEN: usize = 33;

    /// Returns the compressed key.
    pub fn as_bytes(&self) -> &[u8; Self::LEN] {
        &self.0
    }

    /// Returns whether a certificate's DER-encoded `SubjectPublicKeyInfo` contains this key.
    pub(crate) fn matches_spki(&self, info: &[u8]) -> bool {
        let Some((x, y)) =
            info.strip_prefix(&SPKI_PREFIX).and_then(|point| point.split_at_checked(32))
        else {
            return false;
        };
        let is_odd = y.last().is_some_and(|last| last & 1 == 1);
        y.len() == 32 && self.0[0] == 2 + u8::from(is_odd) && self.0[1..] == *x
    }
}

impl TryFrom<&[u8]> for NetworkKey {
    type Error = InvalidNetworkKey;

    fn try_from(bytes: &[u8]) -> Result<Self, Self::Error> {
        let bytes: [u8; Self::LEN] = bytes.try_into().map_err(|_| InvalidNetworkKey)?;
        if matches!(bytes[0], 2 | 3) { Ok(Self(bytes)) } else { Err(InvalidNetworkKey) }
    }
}

impl FromStr for NetworkKey {
    type Err = InvalidNetworkKey;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        STANDARD.decode(text).map_err(|_| InvalidNetworkKey)?.as_slice().try_into()
    }
}

impl fmt::Display for NetworkKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&STANDARD.encode(self.0))
    }
}

impl fmt::Debug for NetworkKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "NetworkKey({self})")
    }
}

impl Serialize for NetworkKey {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for NetworkKey {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        String::deserialize(deserializer)?.parse().map_err(serde::de::Error::custom)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn key_matches_a_certificate_only_with_the_same_x_and_parity() {
        // Of a node that Mysten runs on the testnet.
        let text = "Ant1DDlh4WuwfvKdx9lzqoL0NeeUdThbN9F64EnA7oL6";
        let key: NetworkKey = text.parse().unwrap();
        assert_eq!((key.to_string().as_str(), key.as_bytes()[0]), (text, 2));
        let info = |x: &[u8], y_ends: u8| [&SPKI_PREFIX[..], x, &[7; 31], &[y_ends]].concat();
        let x = &key.as_bytes()[1..];
        assert!(key.matches_spki(&info(x, 8)));
        assert!(!key.matches_spki(&info(x, 9)), "that is the other point with this X");
        assert!(!key.matches_spki(&info(&[1; 32], 8)));
        assert!(
            !key.matches_spki(&info(x, 8)[..90])
                && !key.matches_spki(&[info(x, 8), vec![0]].concat())
        );
        assert!(!key.matches_spki(&[]));
    }

    #[test]
    fn invalid_compressed_point_is_rejected() {
        let right = [vec![3], vec![9; 32]].concat();
        assert!(NetworkKey::try_from(&right[..]).is_ok());
        for wrong in
            [&right[..32], &[&[4], &right[1..]].concat(), &[&right[..], &[0]].concat(), &[]]
        {
            assert_eq!(NetworkKey::try_from(wrong), Err(InvalidNetworkKey));
        }
        for wrong in ["", "x", "Ant1DDlh4WuwfvKdx9lzqoL0NeeUdThbN9F64EnA7oL"] {
            assert_eq!(wrong.parse::<NetworkKey>(), Err(InvalidNetworkKey), "{wrong}");
        }
    }
}
