//! The allow list and the block list.

use std::{collections::HashSet, iter};

use wcdn_proto::{ObjectId, walrus_site::WalrusSiteName};

/// Whether the allow list applies to a request. It does not apply to custom domains.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum AllowList {
    Apply,
    Ignore,
}

/// The operator's rules for which sites are served. The block list takes precedence.
#[derive(Debug)]
pub(super) struct Policy {
    allow: HashSet<WalrusSiteName>,
    block: HashSet<WalrusSiteName>,
    /// Whether `allow` has an object ID, to which any name could resolve.
    allows_objects: bool,
}

impl Policy {
    pub(super) fn new(allow: &[WalrusSiteName], block: &[WalrusSiteName]) -> Self {
        Self {
            allow: allow.iter().cloned().collect(),
            block: block.iter().cloned().collect(),
            allows_objects: allow.iter().any(|name| matches!(name, WalrusSiteName::Object(_))),
        }
    }

    /// Returns whether a name is served if it resolves through `objects`: its pointers and its site.
    pub(super) fn permits(
        &self,
        name: &WalrusSiteName,
        objects: &[ObjectId],
        allow_list: AllowList,
    ) -> bool {
        let is_listed = |id: &ObjectId| self.allow.contains(&WalrusSiteName::Object(*id));
        !self.blocks(name)
            && !objects.iter().any(|id| self.blocks(&WalrusSiteName::Object(*id)))
            && (self.allow.is_empty()
                || self.is_pinned(name, allow_list)
                || objects.iter().any(is_listed))
    }

    /// Returns `false` if a name is excluded whatever it resolves to, so that no chain call is needed.
    pub(super) fn may_permit(&self, name: &WalrusSiteName, allow_list: AllowList) -> bool {
        self.permits(name, &[], allow_list) || (self.allows_objects && !self.blocks(name))
    }

    /// Returns whether the operator chose this name, by listing it or by giving it a custom domain.
    pub(super) fn is_pinned(&self, name: &WalrusSiteName, allow_list: AllowList) -> bool {
        allow_list == AllowList::Ignore || self.allow.contains(name)
    }

    /// Returns whether a name, or a SuiNS name above it, is on the block list.
    pub(super) fn blocks(&self, name: &WalrusSiteName) -> bool {
        let WalrusSiteName::SuiNs(name) = name else { return self.block.contains(name) };
        iter::successors(Some(name.as_str()), |name| Some(name.split_once('.')?.1))
            .any(|name| self.block.contains(&WalrusSiteName::SuiNs(name.to_owned())))
    }
}

#[cfg(test)]
mod tests {
    use super::{AllowList::*, *};

    fn policy(allow: &[&str], block: &[&str]) -> Policy {
        let parse = |names: &[&str]| names.iter().map(|it| name(it)).collect::<Vec<_>>();
        Policy::new(&parse(allow), &parse(block))
    }

    fn name(text: &str) -> WalrusSiteName {
        text.parse().unwrap()
    }

    fn ids<const N: usize>(ids: [&str; N]) -> [ObjectId; N] {
        ids.map(|id| id.parse().unwrap())
    }

    #[test]
    fn a_blocked_name_blocks_its_subnames_even_if_they_are_allowed() {
        let policy = policy(&["docs", "app.docs", "0x1"], &["docs"]);
        for (text, expected) in
            [("docs", false), ("app.docs", false), ("mydocs", true), ("docs.app", true)]
        {
            assert_eq!(policy.may_permit(&name(text), Apply), expected, "{text}");
            assert_eq!(policy.permits(&name(text), &ids(["0x1"]), Apply), expected, "{text}");
        }
    }

    #[test]
    fn a_blocked_object_blocks_everything_that_resolves_to_or_through_it() {
        let policy = policy(&[], &["0xb"]);
        for allow_list in [Apply, Ignore] {
            assert!(!policy.may_permit(&name("0xb"), allow_list));
            assert!(!policy.permits(&name("docs"), &ids(["0xb"]), allow_list));
            assert!(!policy.permits(&name("0x1"), &ids(["0x1", "0xb", "0x2"]), allow_list));
            assert!(policy.permits(&name("0x1"), &ids(["0x1", "0x2"]), allow_list));
        }
    }

    #[test]
    fn an_allow_list_of_names_decides_without_the_chain() {
        let policy = policy(&["docs"], &[]);
        assert!(policy.permits(&name("docs"), &ids(["0x1"]), Apply));
        for other in ["app.docs", "blog", "0x1"] {
            assert!(!policy.may_permit(&name(other), Apply), "{other}");
        }
        assert!(policy.permits(&name("0x1"), &ids(["0x1"]), Ignore));
    }

    #[test]
    fn an_allowed_object_is_served_under_any_name() {
        let policy = policy(&["0x1"], &[]);
        assert!(policy.may_permit(&name("blog"), Apply) && !policy.is_pinned(&name("blog"), Apply));
        assert!(policy.permits(&name("blog"), &ids(["0x3", "0x1"]), Apply));
        assert!(!policy.permits(&name("blog"), &ids(["0x2"]), Apply));
    }
}
