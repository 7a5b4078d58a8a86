//! Names and limits of Walrus Sites.

use std::{fmt, str::FromStr};

use crate::{ObjectId, text::serde_as_text, u256};

/// Maximum number of files in a site.
pub const MAX_FILES: usize = 50_000;

/// Maximum size of a site's encoded manifest in bytes.
pub const MAX_MANIFEST_BYTES: usize = 32 << 20;

/// The start of every [`lookup_name`]. No host name contains `@`.
const LOOKUP_PREFIX: &str = "/@";

/// Maximum length of a SuiNS name in bytes, including `.sui`.
const MAX_SUINS_NAME_BYTES: usize = 200;

/// Maximum length of an object ID in base36.
const MAX_BASE36_DIGITS: usize = 50;

/// A reference to a Walrus Site.
///
/// It parses from `0x…`, a base36 ID, `docs` or `docs.sui` in any case, and prints as `0x…` or `docs.sui`.
#[derive(Debug, Clone, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum WalrusSiteName {
    /// The site object, or an object that points to it.
    Object(ObjectId),
    /// A SuiNS name in lowercase, ending in `.sui`.
    SuiNs(String),
}

/// Text that is not a [`WalrusSiteName`].
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error(
    "expected a SuiNS name such as docs.sui, or a Sui object ID in hexadecimal (0x…) or base36"
)]
pub struct InvalidWalrusSiteName;

impl WalrusSiteName {
    /// Parses the lowercase labels in front of `walrus_sites.domain`.
    ///
    /// A base36 ID takes precedence, so that nobody can take over a site by registering its ID as a name.
    pub fn from_subdomain(subdomain: &str) -> Option<Self> {
        from_base36(subdomain).map(Self::Object).or_else(|| Self::from_suins_labels(subdomain))
    }

    /// Returns the labels in front of `walrus_sites.domain`.
    pub fn subdomain(&self) -> String {
        match self {
            Self::Object(id) => to_base36(id),
            Self::SuiNs(name) => name.strip_suffix(".sui").unwrap_or(name).to_owned(),
        }
    }

    fn from_suins_labels(labels: &str) -> Option<Self> {
        let is_label = |label: &str| {
            (1..=63).contains(&label.len())
                && label.bytes().all(|byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'-'))
                && !label.starts_with('-')
                && !label.ends_with('-')
        };
        let name = format!("{labels}.sui");
        (name.len() <= MAX_SUINS_NAME_BYTES && labels.split('.').all(is_label))
            .then_some(Self::SuiNs(name))
    }
}

impl FromStr for WalrusSiteName {
    type Err = InvalidWalrusSiteName;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let text = text.trim().to_ascii_lowercase();
        let name = match text.strip_suffix(".sui") {
            Some(labels) => Self::from_suins_labels(labels),
            // A mistyped ID must not become a name that somebody else can register.
            None if text.starts_with("0x") => {
                from_base36(&text).or_else(|| text.parse().ok()).map(Self::Object)
            }
            None => Self::from_subdomain(&text),
        };
        name.ok_or(InvalidWalrusSiteName)
    }
}

impl fmt::Display for WalrusSiteName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Object(id) => id.fmt(f),
            Self::SuiNs(name) => f.write_str(name),
        }
    }
}

serde_as_text!(WalrusSiteName);

/// Returns the vault name under which edges look up the labels in front of `walrus_sites.domain`.
pub fn lookup_name(subdomain: &str) -> String {
    [LOOKUP_PREFIX, subdomain].concat()
}

/// Returns the subdomain in a [`lookup_name`], or `None` for any other vault name.
pub fn subdomain_of_lookup_name(name: &str) -> Option<&str> {
    name.strip_prefix(LOOKUP_PREFIX)
}

/// Encodes an ID in base36, with one leading `0` for each leading zero byte.
fn to_base36(id: &ObjectId) -> String {
    let mut number = *id.as_bytes();
    let mut digits = Vec::new();
    while number != [0; 32] {
        let mut remainder = 0;
        for byte in &mut number {
            let value = remainder << 8 | u32::from(*byte);
            (*byte, remainder) = ((value / 36).to_le_bytes()[0], value % 36);
        }
        digits.extend(char::from_digit(remainder, 36));
    }
    let zeros = id.as_bytes().iter().take_while(|byte| **byte == 0).map(|_| '0');
    zeros.chain(digits.into_iter().rev()).collect()
}

/// Decodes base36 text that stands for exactly 32 bytes. Padding shorter numbers would turn every name into an ID.
fn from_base36(text: &str) -> Option<ObjectId> {
    if text.len() > MAX_BASE36_DIGITS {
        return None;
    }
    let number = u256::parse(text, 36)?;
    let zero_digits = text.bytes().take_while(|digit| *digit == b'0').count();
    let zero_bytes = number.iter().take_while(|byte| **byte == 0).count();
    (zero_digits == zero_bytes).then(|| ObjectId::from_bytes(number))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn base36_names_match_those_of_the_reference_portal() {
        for (id, subdomain) in [
            (
                "0x5ac988828a0c9842d91e6d5bdd9552ec9fcdddf11c56bf82dff6d5566685a31e",
                "29gjzk8yjl1v7zm2etee1siyzaqfj9jaru5ufs6yyh1yqsgun2",
            ),
            (
                "0xdaf4d7b1631ff366c04d500446342bbcc14023c655cbc6be841c0425d6e7f59e",
                "5gglkxavijbcc4hgtmv772efvqx9vn2urydcny8ob60h38ck9q",
            ),
            (
                "0x00ababababababababababababababababababababababababababababababab",
                "0lnskv07zwmsk66lvfsspt6gj5974l5mi756amczg556rd1gr",
            ),
        ] {
            let name = WalrusSiteName::Object(id.parse().unwrap());
            assert_eq!(name.subdomain(), subdomain);
            assert_eq!(subdomain.to_uppercase().parse(), Ok(name));
        }
    }

    #[test]
    fn other_labels_are_suins_names() {
        let overflowing = "z".repeat(50);
        for labels in ["invalidsubdomain", "app.docs", "0x1", "0", &overflowing] {
            let expected = WalrusSiteName::SuiNs(format!("{labels}.sui"));
            assert_eq!(WalrusSiteName::from_subdomain(labels), Some(expected));
        }
        assert_eq!(" Docs.SUI\n".parse(), Ok(WalrusSiteName::SuiNs("docs.sui".to_owned())));
    }

    #[test]
    fn malformed_names_are_rejected() {
        let (long_label, long_name) = ("a".repeat(64), ["abcdefghi"; 20].join("."));
        for text in ["", ".sui", "a..b", "-a", "a_b", "ü", "0xzz", &long_label, &long_name] {
            assert_eq!(text.parse::<WalrusSiteName>(), Err(InvalidWalrusSiteName), "{text}");
        }
    }

    proptest! {
        #[test]
        fn every_id_survives_both_text_forms(mut bytes: [u8; 32], zeros in 0..=32_usize) {
            bytes[..zeros].fill(0);
            let name = WalrusSiteName::Object(ObjectId::from_bytes(bytes));
            prop_assert_eq!(name.subdomain().parse(), Ok(name.clone()));
            prop_assert_eq!(name.to_string().parse(), Ok(name));
        }
    }
}
