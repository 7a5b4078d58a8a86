//! Finds the names that a mistyped one may have meant.

use percent_encoding::percent_decode_str;
use wcdn_proto::{typos::is_within, written::is_invisible};

const MAX_SUGGESTIONS: usize = 3;

/// Maximum length of a compared name in bytes, which bounds the cost of a search.
const MAX_NAME_BYTES: usize = 255;

/// Returns the candidates whose names are closest to `wanted`, if any is close.
pub(super) fn closest<T>(
    wanted: &str,
    candidates: impl IntoIterator<Item = T>,
    name: impl Fn(&T) -> &str,
) -> Vec<T> {
    let folded = fold(wanted);
    let mut ranked = Vec::new();
    for candidate in candidates {
        let text = name(&candidate);
        if text.len().max(wanted.len()) <= MAX_NAME_BYTES
            && let Some(rank) = rank(&folded, &fold(text))
        {
            ranked.push((rank, candidate));
        }
    }
    let best = ranked.iter().map(|(rank, _)| *rank).min();
    ranked.retain(|(rank, _)| Some(*rank) == best);
    ranked.into_iter().take(MAX_SUGGESTIONS).map(|(_, candidate)| candidate).collect()
}

/// Describes a suggestion, and names a difference that is hard to see.
pub(super) fn describe(wanted: &str, found: &str) -> String {
    let difference = if wanted != found && wanted.to_lowercase() == found.to_lowercase() {
        "; names are case-sensitive"
    } else if wanted.chars().filter(|c| !c.is_ascii()).ne(found.chars().filter(|c| !c.is_ascii())) {
        "; the names differ in accented, look-alike or invisible characters"
    } else {
        ""
    };
    format!("Use the similar name {found:?}{difference}")
}

/// Removes differences in case, percent-encoding, spaces and invisible characters.
fn fold(name: &str) -> Vec<char> {
    let name = percent_decode_str(name).decode_utf8_lossy().to_lowercase();
    let visible = name.trim_matches('/').chars().filter(|c| !is_invisible(*c));
    visible.map(|c| if c.is_whitespace() || c == '+' { ' ' } else { c }).collect()
}

/// Returns how far apart two folded names are, or `None` if they are unrelated.
fn rank(wanted: &[char], name: &[char]) -> Option<usize> {
    let max_edits = (wanted.len() / 3).min(2);
    let edits = (0..=max_edits).find(|edits| is_within(wanted, name, *edits));
    let is_related = without_extension(wanted) == without_extension(name)
        || last_segment(wanted) == last_segment(name);
    edits.or(is_related.then_some(3))
}

fn last_segment(name: &[char]) -> &[char] {
    name.rsplit(|c| *c == '/').next().unwrap_or(name)
}

fn without_extension(name: &[char]) -> &[char] {
    let extension = last_segment(name).iter().rev().position(|c| *c == '.');
    extension.map_or(name, |length| &name[..name.len() - length - 1])
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn ordinary_mistakes_find_the_name() {
        let names = ["Report.pdf", "reports.pdf", "café menu.txt", "img/logo.png", "wiki"];
        let find = |wanted| closest(wanted, names.map(String::from), String::as_str);
        for (wanted, expected) in [
            ("report.PDF", "Report.pdf"),
            ("cafe+menu.txt", "café menu.txt"),
            ("caf%C3%A9%20menu.txt", "café menu.txt"),
            ("logo.png", "img/logo.png"),
            ("img/logo", "img/logo.png"),
            ("wkii\u{200b}", "wiki"),
        ] {
            assert_eq!(find(wanted), [expected], "{wanted}");
        }
        assert!(find("shop").is_empty());
    }

    proptest! {
        #[test]
        fn distance_is_symmetric(a in "[ab./é%]{0,6}", b in "[ab./é%]{0,6}") {
            prop_assert_eq!(rank(&fold(&a), &fold(&a)), Some(0));
            prop_assert_eq!(is_within(&fold(&a), &fold(&b), 2), is_within(&fold(&b), &fold(&a), 2));
        }
    }
}
