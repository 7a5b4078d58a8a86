//! The groups and claims on which a person's session was granted.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use wcdn_config::{Sso, SsoRole};

/// What a role requires of a person. This is a stored format.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RoleConditions {
    groups_claim: String,
    groups: Vec<String>,
    claims: BTreeMap<String, String>,
}

impl RoleConditions {
    pub fn new(config: &Sso, role: &SsoRole) -> Self {
        Self {
            groups_claim: config.groups_claim.clone(),
            groups: role.groups.clone(),
            claims: role.claims.clone(),
        }
    }

    /// Returns whether everyone who met these conditions also meets `current`. A person's own claims are not stored.
    pub fn imply(&self, current: &Self) -> bool {
        let has_group = current.groups.is_empty()
            || (self.groups_claim == current.groups_claim
                && !self.groups.is_empty()
                && self.groups.iter().all(|group| current.groups.contains(group)));
        has_group && current.claims.iter().all(|(name, value)| self.claims.get(name) == Some(value))
    }

    pub(super) fn encode(&self) -> String {
        serde_json::json!(self).to_string()
    }

    /// Returns `None` for a CI job's session, and for one that an earlier version started.
    pub(super) fn decode(text: &str) -> Option<Self> {
        serde_json::from_str(text).ok()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_role_that_admits_at_least_the_same_people_keeps_its_sessions() {
        let conditions = |(claim, groups, claims): (&str, &str, &str)| {
            let text = format!(
                r#"{{"groups_claim":"{claim}","groups":[{groups}],"claims":{{{claims}}}}}"#
            );
            RoleConditions::decode(&text).unwrap()
        };
        let domain = r#""hd":"acme.example""#;
        for (earlier, current, is_kept) in [
            (("groups", r#""a""#, domain), ("groups", r#""a""#, domain), true),
            (("groups", r#""a""#, domain), ("groups", r#""b","a""#, ""), true),
            (("groups", r#""a""#, domain), ("roles", "", domain), true),
            (("groups", r#""a","b""#, ""), ("groups", r#""a""#, ""), false),
            (("groups", r#""a""#, ""), ("roles", r#""a""#, ""), false),
            (("groups", r#""a""#, ""), ("groups", r#""a""#, domain), false),
            (("groups", "", domain), ("groups", r#""a""#, domain), false),
            (("groups", "", domain), ("groups", "", r#""hd":"other.example""#), false),
        ] {
            let implies = conditions(earlier).imply(&conditions(current));
            assert_eq!(implies, is_kept, "{earlier:?} to {current:?}");
        }
    }
}
