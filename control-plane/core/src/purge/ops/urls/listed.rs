//! URLs from list files, whose meaning depends on the names that exist.
//!
//! The line `…/annual report` is either one URL, or a URL and a note. It is rejected if the longer URL has a file of its own.

use wcdn_proto::{InvalidLine, RemovalTarget, VaultUrl};

use super::{ResolveError, Resolved, Target, UrlResolver};
use crate::refusal::Refusal;

/// Maximum number of words after a URL at which a name may end, besides the last word. Each costs a lookup.
const MAX_WORDS: usize = 8;

/// Text that turns a name into that of a missing file, without changing its folder or extension.
const MISSING: &str = "%20wcdn-no-such-file";

const TRUNCATED_MESSAGE: &str = "is followed by text that completes another file's name; \
    put the URL in double quotes, with any note after the closing quote";

impl UrlResolver<'_> {
    /// Classifies a URL. In a list, an unknown host can also be the name of a vault.
    pub(super) async fn classify_listed(&mut self, text: &str) -> Result<Option<Target>, Refusal> {
        match VaultUrl::rest_of_line(text) {
            Some(_) => Box::pin(self.classify_url_or_name(without_fragment(text))).await,
            None => self.classify(text).await,
        }
    }

    /// Resolves the target of `text`, unless the rest of its line completes the name of another file.
    pub(super) async fn resolve_listed(
        &mut self,
        target: Target,
        text: &str,
    ) -> Result<Resolved, ResolveError> {
        let url = without_fragment(text);
        for ending in possible_endings(VaultUrl::rest_of_line(text).unwrap_or_default()) {
            let longer = Box::pin(self.find_contents(&format!("{url}{ending}"))).await?;
            if longer.is_empty() {
                continue;
            }
            // A single-page app or a wildcard rule serves a file for any name.
            let fallback = Box::pin(self.find_contents(&format!("{url}{MISSING}{ending}"))).await?;
            if longer != fallback {
                return Err(TRUNCATED_MESSAGE.into());
            }
        }
        self.resolve(target).await
    }

    async fn classify_url_or_name(&mut self, text: &str) -> Result<Option<Target>, Refusal> {
        let target = self.classify(text).await?;
        // A name may contain the characters that separate IDs. A damaged ID in a path keeps its own error.
        let word = text.replace(|c: char| c.is_whitespace() || ",;|".contains(c), "_");
        let may_be_name = !text.contains("://")
            && matches!(RemovalTarget::named(&word), Err(InvalidLine::Unknown));
        if target.is_some() || !may_be_name {
            return Ok(target);
        }
        Ok(VaultUrl::parse(&format!("/cdn/n/{text}")).map(Target::Name))
    }

    /// Returns the content that a URL serves, which is empty if the URL does not resolve.
    async fn find_contents(&mut self, url: &str) -> Result<Vec<RemovalTarget>, Refusal> {
        let Some(target) = self.classify_url_or_name(url).await? else { return Ok(Vec::new()) };
        match self.resolve(target).await {
            Ok(resolved) => Ok(resolved.contents),
            Err(ResolveError::Url(_)) => Ok(Vec::new()),
            Err(ResolveError::Request(refusal)) => Err(refusal),
        }
    }
}

fn without_fragment(text: &str) -> &str {
    text.split('#').next().unwrap_or_default()
}

/// Returns the prefixes of `rest` that end with a word, encoded for a URL's path.
fn possible_endings(rest: &str) -> Vec<String> {
    let is_separator = |c: char| c.is_whitespace() || ",;|?".contains(c);
    let ends_with_word = |text: &&str| !text.is_empty() && !text.ends_with(is_separator);
    let prefixes = rest.match_indices(is_separator).map(|(at, _)| rest.split_at(at).0);
    let whole = Some(rest).filter(ends_with_word);
    let endings = prefixes.filter(ends_with_word).take(MAX_WORDS).chain(whole);
    endings.map(|text| text.replace(' ', "%20").replace('#', "%23").replace('?', "%3F")).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_may_end_after_any_word() {
        assert_eq!(possible_endings(" #1, spam"), ["%20%231", "%20%231,%20spam"]);
        assert!(possible_endings(", ").is_empty());
        assert_eq!(possible_endings(&" a".repeat(100)).len(), MAX_WORDS + 1);
    }
}
