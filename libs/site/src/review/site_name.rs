//! Recognizes a mistyped site name.

use wcdn_types::typos::is_within;

use super::{Risk, RiskKind};

/// The most typos between two names that count as similar.
pub const MAX_TYPOS: usize = 2;

/// Returns the risk of creating the site `name`, if it could be a typo of an existing one.
///
/// `sites` has the name of each site that the caller can see, and whether a password or a `Basic-Auth` rule protects it. The next
/// name in a numbered series is no risk, unless it would publish what a similar site protects.
pub fn risk(name: &str, sites: &[(String, bool)]) -> Option<Risk> {
    let similar = sites.iter().filter_map(|(other, is_protected)| {
        let typos = count_typos(name, other)?;
        (*is_protected || !is_same_series(name, other)).then_some((!is_protected, typos, other))
    });
    let (is_public, _, other) = similar.min()?;
    let kind = if is_public { "existing" } else { "password-protected" };
    Some(Risk {
        kind: RiskKind::NewSite,
        subject: name.to_owned(),
        message: format!(
            "{name} would be a new site, but its name is close to the {kind} site {other}"
        ),
    })
}

/// Returns whether two names have a number, and differ only in their numbers.
fn is_same_series(one: &str, other: &str) -> bool {
    fn words(name: &str) -> impl Iterator<Item = &str> {
        name.split(|c: char| c.is_ascii_digit()).filter(|word| !word.is_empty())
    }
    let has_number = |name: &str| name.contains(|c: char| c.is_ascii_digit());
    has_number(one) && has_number(other) && words(one).eq(words(other))
}

/// Returns the number of typos between two different names: one, or two if both have at least eight characters.
fn count_typos(one: &str, other: &str) -> Option<usize> {
    let limit = if one.len().min(other.len()) < 8 { 1 } else { MAX_TYPOS };
    (1..=limit).find(|edits| one != other && is_within(one.as_bytes(), other.as_bytes(), *edits))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_near_names_count_as_typos() {
        for name in ["wikki", "wik", "wkii", "viki", "wi-ki"] {
            assert_eq!(count_typos(name, "wiki"), Some(1), "{name}");
        }
        for name in ["wiki", "wine", "wiki-staging", ""] {
            assert_eq!(count_typos(name, "wiki"), None, "{name}");
        }
        assert_eq!(count_typos("hnadbooks", "handbook"), Some(2));
    }

    #[test]
    fn a_numbered_series_is_a_risk_only_next_to_a_protected_site() {
        for (name, existing, is_protected, is_risk) in [
            ("blgo", "blog", false, true),
            ("blog2", "blog", false, true),
            ("shop", "blog", true, false),
            ("pr-13", "pr-12", false, false),
            ("docs-v10-beta", "docs-v9-beta", false, false),
            ("rp-12", "pr-12", false, true),
            ("pr-13", "pr-12", true, true),
        ] {
            let found = risk(name, &[(existing.to_owned(), is_protected)]);
            assert_eq!(found.is_some(), is_risk, "{name} and {existing}");
        }
        assert_eq!(risk("blog", &[]), None);
    }
}
