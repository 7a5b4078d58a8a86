//! HTTP Basic authentication for protected sites: the site's password, and the `Basic-Auth` rules in `_headers`.

use base64::{Engine as _, engine::general_purpose::STANDARD};
use http::{HeaderMap, header::AUTHORIZATION};
use wcdn_site::{Credential, RequestUrl, Rules, deploy::Selection};

use super::vault::{FileAccess, ResponseAudience, VaultAccess, VaultRequest};
use crate::{
    edge::{context::Edge, error::ServeError, named_path::is_file_name},
    names::VaultSettings,
    passwords::{PasswordCheck, PasswordError},
};

/// The result of checking a request to a site's host name.
pub(in crate::edge) enum SiteAccess {
    Granted(FileAccess),
    /// The path has a password, which must not be sent without TLS.
    NeedsHttps,
    /// The password is being hashed.
    Checking(PasswordCheck),
}

/// The audience of every response for a protected path.
pub(in crate::edge) const PROTECTED: ResponseAudience = ResponseAudience::PrivateUntil(u64::MAX);

/// Checks the request's password, if the selected response needs one.
pub(in crate::edge) fn authenticate<T>(
    VaultRequest { edge, request, .. }: &VaultRequest<'_>,
    vault: &VaultSettings,
    access: VaultAccess,
    rules: &Rules,
    url: RequestUrl<'_>,
    selection: &Selection<T>,
) -> Result<SiteAccess, ServeError> {
    let site_hash = vault.route().map_or("", |route| route.password_hash.as_str());
    let required = required_credentials(rules, url, selection);
    if required.is_empty() && site_hash.is_empty() {
        return Ok(SiteAccess::Granted(FileAccess(access.audience())));
    }
    let is_localhost =
        url.host.rsplit('.').next().is_some_and(|it| it.eq_ignore_ascii_case("localhost"));
    if !url.is_https && !is_localhost {
        return Ok(SiteAccess::NeedsHttps);
    }
    let (user, password) =
        parse_authorization(&request.headers).ok_or_else(|| deny(edge, PasswordError::Missing))?;
    // The limit follows the address, so that API keys add no attempts.
    let client = edge.viewers.clients.account(request.client);
    let by_rule = required.iter().map(|rule| {
        rule.iter().filter(|it| it.user.as_bytes() == user).map(|it| &*it.hash).collect::<Vec<_>>()
    });
    for hashes in by_rule.chain(required.is_empty().then(|| vec![site_hash])) {
        // An unknown user has no hash. Each such name must still count as a distinct guess.
        let login = hashes.is_empty().then(|| [user.as_slice(), password.as_slice()].join(&b':'));
        let guess = login.as_ref().unwrap_or(&password);
        let check = edge.passwords.check(&client, vault.owner(), &hashes, guess);
        if let Some(check) = check.map_err(|error| deny(edge, error))? {
            return Ok(SiteAccess::Checking(check));
        }
    }
    Ok(SiteAccess::Granted(FileAccess(PROTECTED)))
}

/// Counts a denied request, and returns its error.
pub(in crate::edge) fn deny(edge: &Edge, error: PasswordError) -> ServeError {
    let credential = if error == PasswordError::Missing { "nothing" } else { "password" };
    edge.names.metrics().record_denied(credential);
    error.into()
}

/// Returns the credentials of each rule that applies. The request must satisfy all of these rules.
fn required_credentials<'r, T>(
    rules: &'r Rules,
    url: RequestUrl<'_>,
    selection: &Selection<T>,
) -> Vec<Vec<&'r Credential>> {
    if !rules.has_passwords() {
        return Vec::new();
    }
    let Selection::File { name, is_substitute, .. } = selection else {
        return rules.credentials(url).into_iter().collect();
    };
    let name = name.as_deref().unwrap_or(url.path);
    let name = format!("{name}{}", if is_file_name(name) { "" } else { "index.html" });
    let of_file = rules.credentials(name.as_str());
    // A compressed copy has the content of its original.
    let original = [".br", ".gz", ".zst"].into_iter().find_map(|it| name.strip_suffix(it));
    let of_original = original.and_then(|name| rules.credentials(name));
    // The rule for a file already accounts for its clean URLs.
    let of_url = (*is_substitute || of_file.is_none()).then(|| rules.credentials(url)).flatten();
    [of_url, of_file, of_original].into_iter().flatten().collect()
}

/// Returns the user name and the password.
fn parse_authorization(headers: &HeaderMap) -> Option<(Vec<u8>, Vec<u8>)> {
    let value = headers.get(AUTHORIZATION)?.to_str().ok()?;
    let (_, encoded) =
        value.split_once(' ').filter(|(scheme, _)| scheme.eq_ignore_ascii_case("basic"))?;
    let mut user = STANDARD.decode(encoded.trim()).ok()?;
    let colon = memchr::memchr(b':', &user)?;
    let password = user.split_off(colon + 1);
    user.truncate(colon);
    Some((user, password))
}

#[cfg(test)]
mod tests {
    use http::HeaderValue;
    use wcdn_site::deploy::select;

    use super::*;

    #[test]
    fn every_path_to_a_protected_file_requires_its_password() {
        let rule =
            |(path, user): (&str, &str)| format!("{path}\n  Basic-Auth: {user}:$pbkdf2-sha256$x\n");
        let headers = [("/plan.html", "ann"), ("/docs/index.html", "bob"), ("/admin/*", "cy")]
            .map(rule)
            .concat();
        let rules = Rules::parse_for_site(
            b"/open /plan.html 200\n/admin/plan /plan.html 200\n/admin/go / 302\n/admin/app \
              /index.html 200",
            headers.as_bytes(),
        );
        let files = ["index.html", "plan.html", "plan.html.gz", "docs/index.html"];
        let users = |path: &str, selection: Selection<()>| {
            let required = required_credentials(&rules, path.into(), &selection);
            required.iter().map(|rule| &*rule[0].user).collect::<Vec<_>>().join(" ")
        };
        for (path, expected) in [
            ("", ""),
            ("plan", "ann"),
            ("plan.html.gz", "ann"),
            ("open", "ann"),
            ("docs/", "bob"),
            ("admin/missing", "cy"),
            ("admin/go", "cy"),
            ("admin/app", "cy"),
            ("admin/plan", "cy ann"),
        ] {
            let selection = select(&rules, path, None, |name| files.contains(&name).then_some(()));
            assert_eq!(users(path, selection), expected, "{path}");
        }
        assert_eq!(users("docs/", Selection::own_file(())), "bob");
    }

    #[test]
    fn the_password_starts_after_the_first_colon() {
        let parse = |value| {
            parse_authorization(&HeaderMap::from_iter([(
                AUTHORIZATION,
                HeaderValue::from_static(value),
            )]))
        };
        assert_eq!(parse("basic YTpiOmM="), Some((b"a".to_vec(), b"b:c".to_vec())));
        for value in ["Bearer YTpiOmM=", "Basic YQ==", "Basic !", "Basic"] {
            assert_eq!(parse(value), None, "{value}");
        }
    }
}
