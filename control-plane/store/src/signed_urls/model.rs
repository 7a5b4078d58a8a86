//! Per-vault signing keys for signed URLs.

use std::{
    fmt::{self, Write as _},
    str::FromStr,
};

/// A signing key of a vault. Its secret is derived from its number and never stored.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct UrlSigningKey {
    /// Starts at 1.
    pub number: u32,
    /// Expiry of URLs signed with this key, as Unix time in milliseconds; 0 for no expiry.
    pub until_ms: u64,
}

/// A vault's signing keys. The last one has no expiry and signs new URLs.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct UrlSigningKeys(Vec<UrlSigningKey>);

/// Maximum number of signing keys per vault. Edges receive all of them.
pub const MAX_LINK_KEYS: usize = 8;

/// The field of an audit entry's detail that holds the latest expiry of its signed URLs, in Unix milliseconds.
pub const AUDIT_EXPIRY: &str = "expiresAtMs";

/// Like [`AUDIT_EXPIRY`], for the URLs that do not name their API key; 0 if all of them do. Entries of earlier versions lack it.
pub const AUDIT_UNATTRIBUTED_EXPIRY: &str = "unattributedExpiresAtMs";

/// The field of an audit entry's detail that holds the number of the newest signing key that was used or read.
pub const AUDIT_SIGNING_KEY: &str = "signingKey";

impl UrlSigningKeys {
    /// Returns the keys, oldest first.
    pub(crate) fn into_vec(self) -> Vec<UrlSigningKey> {
        self.0
    }

    /// Returns the set with a new signing key. Older keys expire after `grace_ms`, or at their existing expiry if that
    /// is earlier; expired keys are dropped. Returns `None` if there would be more than [`MAX_LINK_KEYS`].
    pub(crate) fn rotated(&self, now_ms: u64, grace_ms: u64) -> Option<Self> {
        let grace_end_ms = now_ms.saturating_add(grace_ms);
        let with_expiry = |key: &UrlSigningKey| {
            let until_ms =
                if key.until_ms == 0 { grace_end_ms } else { key.until_ms.min(grace_end_ms) };
            UrlSigningKey { until_ms, ..*key }
        };
        let next = self.0.last()?.number.checked_add(1)?;
        let mut keys: Vec<UrlSigningKey> =
            self.0.iter().map(with_expiry).filter(|key| key.until_ms > now_ms).collect();
        keys.push(UrlSigningKey { number: next, until_ms: 0 });
        (keys.len() <= MAX_LINK_KEYS).then_some(Self(keys))
    }
}

/// The stored form: one key per line.
impl fmt::Display for UrlSigningKeys {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (n, UrlSigningKey { number, until_ms }) in self.0.iter().enumerate() {
            if n > 0 {
                f.write_char('\n')?;
            }
            write!(f, "{number} {until_ms}")?;
        }
        Ok(())
    }
}

impl FromStr for UrlSigningKeys {
    type Err = ();

    fn from_str(text: &str) -> Result<Self, ()> {
        let key = |line: &str| {
            let (number, until_ms) = line.split_once(' ')?;
            Some(UrlSigningKey { number: number.parse().ok()?, until_ms: until_ms.parse().ok()? })
        };
        let keys: Vec<UrlSigningKey> = text.lines().map(key).collect::<Option<_>>().ok_or(())?;
        let has_latest = keys.last().is_some_and(|latest| latest.until_ms == 0);
        if has_latest { Ok(Self(keys)) } else { Err(()) }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// Those of a vault that was just made, or of before there were links.
    fn first() -> UrlSigningKeys {
        "1 0".parse().unwrap()
    }

    #[test]
    fn rotation_expires_old_keys_after_the_grace_and_never_extends_them() {
        let second = first().rotated(1_000, 500).unwrap();
        assert_eq!(second.to_string(), "1 1500\n2 0");
        let third = second.rotated(1_100, 9_000).unwrap();
        assert_eq!(third.to_string(), "1 1500\n2 10100\n3 0");
        let fourth = third.rotated(1_500, 100).unwrap();
        assert_eq!(fourth.to_string(), "2 1600\n3 1600\n4 0", "what has ended is gone");
        assert_eq!(fourth.rotated(1_501, 0).unwrap().to_string(), "5 0");
    }

    #[test]
    fn key_count_is_limited_but_immediate_rotation_always_works() {
        let mut keys = first();
        for _ in 1..MAX_LINK_KEYS {
            keys = keys.rotated(1, 1_000).unwrap();
        }
        assert_eq!(keys.rotated(1, 1_000), None);
        assert_eq!(keys.rotated(1, 0).unwrap().to_string(), "9 0");
    }

    #[test]
    fn key_list_without_an_active_signing_key_is_rejected() {
        for text in ["", "1", "1 5", "1 0\n\n2 0", "x 0", "1 0\n2 7"] {
            assert!(text.parse::<UrlSigningKeys>().is_err(), "{text:?}");
        }
    }

    proptest! {
        #[test]
        fn print_then_parse_gives_the_same_keys(times in prop::collection::vec((0u64..99, 0u64..99), 0..6)) {
            let (mut keys, mut now) = (first(), 1);
            for (pause, grace) in times {
                now += pause;
                keys = keys.rotated(now, grace).unwrap();
                prop_assert_eq!(keys.to_string().parse::<UrlSigningKeys>(), Ok(keys.clone()));
            }
        }
    }
}
