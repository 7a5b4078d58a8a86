//! Who uses an API key: the holder of its secret, or the sessions of a person or a trust rule.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

/// The start of the name of a trust rule's key.
pub const TRUST_RULE_KEY_PREFIX: &str = "ci:";

/// Who uses an API key. This is a stored format.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Holder {
    /// Any client that has the key's secret.
    #[default]
    Secret,
    /// The sessions of one person in one role.
    Person { id: String, role: String },
    /// The sessions of the CI jobs whose tokens match a rule.
    TrustRule(TrustRule),
    /// A kind that a later version added.
    Unknown,
}

/// The tokens that a trust rule accepts.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct TrustRule {
    pub name: String,
    pub issuer: String,
    pub audience: String,
    pub claims: BTreeMap<String, String>,
}

/// Selects keys by their holders.
#[derive(Debug, Clone, Copy)]
pub enum Holders<'a> {
    People,
    /// All roles of the person with this ID.
    Person(&'a str),
    TrustRules,
}

impl Holder {
    /// Returns whether clients present the key's own secret, instead of a session's token.
    pub fn has_secret(&self) -> bool {
        *self == Self::Secret
    }

    /// Returns the ID of the person, if the key is one's.
    pub fn person_id(&self) -> Option<&str> {
        match self {
            Self::Person { id, .. } => Some(id),
            _ => None,
        }
    }

    /// Returns the value of `holder_id`. Only one key that is not revoked can have it, unless it is empty.
    pub fn id(&self) -> String {
        match self {
            Self::Secret | Self::Unknown => String::new(),
            Self::Person { id, role } => format!("{}{role}", Holders::Person(id).id_prefix()),
            Self::TrustRule(rule) => Self::id_of_trust_rule(&rule.name),
        }
    }

    /// Returns the ID of the trust rule with this name.
    pub fn id_of_trust_rule(name: &str) -> String {
        format!("{}{name}", Holders::TrustRules.id_prefix())
    }

    pub(crate) fn encode(&self) -> String {
        match self {
            Self::Secret => String::new(),
            holder => serde_json::json!(holder).to_string(),
        }
    }

    pub(crate) fn decode(text: &str) -> Self {
        match text {
            "" => Self::Secret,
            text => serde_json::from_str(text).unwrap_or(Self::Unknown),
        }
    }
}

impl Holders<'_> {
    /// Returns the start that the IDs of these holders share.
    pub(crate) fn id_prefix(self) -> String {
        match self {
            Self::People => "person/".to_owned(),
            Self::Person(id) => format!("person/{id}/"),
            Self::TrustRules => "rule/".to_owned(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stored_holders_keep_their_meaning() {
        let person = Holder::Person { id: "per_1".to_owned(), role: "web".to_owned() };
        assert_eq!(Holder::decode(r#"{"person":{"id":"per_1","role":"web"}}"#), person);
        assert_eq!(Holder::decode(&person.encode()), person);
        let rule = r#"{"trust_rule":{"name":"a","issuer":"b","audience":"c","claims":{"d":"e"}}}"#;
        assert_eq!(Holder::decode(rule).id(), "rule/a");
        assert!(Holder::decode("").has_secret());
        assert!(!Holder::decode(r#"{"later":{}}"#).has_secret());
    }
}
