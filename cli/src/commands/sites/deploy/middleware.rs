//! Finds the middleware that a project's previous host ran before it served a page.

use std::path::{Path, PathBuf};

/// Locations in Next.js, Astro, Vercel and Cloudflare Pages, without the extension.
const LOCATIONS: [&str; 4] =
    ["middleware", "src/middleware", "src/middleware/index", "functions/_middleware"];

const EXTENSIONS: [&str; 8] = ["js", "jsx", "mjs", "cjs", "ts", "tsx", "mts", "cts"];

/// Parts of the names that login code and common login libraries use.
const LOGIN_WORDS: &str = "401 403 auth password login logged signin sign-in session jwt bearer oidc saml \
                           clerk cloudflare-access descope kinde okta stytch supabase";

/// Returns the project's middleware files.
pub(super) fn find(project: &Path) -> Vec<PathBuf> {
    let edge_functions = project.join("netlify/edge-functions").read_dir();
    let mut paths: Vec<PathBuf> =
        edge_functions.into_iter().flatten().flatten().map(|entry| entry.path()).collect();
    for location in LOCATIONS {
        paths.extend(EXTENSIONS.map(|extension| project.join(location).with_extension(extension)));
    }
    paths.retain(|path| path.is_file());
    paths
}

pub(super) fn may_check_login(code: &str) -> bool {
    // "author" is unrelated, but "authorize" is not.
    let code = code.to_ascii_lowercase().replace("authori", "auth").replace("author", "");
    LOGIN_WORDS.split(' ').any(|word| code.contains(word))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn common_login_libraries_are_recognized() {
        for code in [
            "export { auth as middleware } from '@/auth'",
            "export { default } from 'next-auth/middleware'",
            "export default clerkMiddleware()",
            "return updateSession(request)",
            "headers.get('Authorization')",
        ] {
            assert!(may_check_login(code), "{code}");
        }
        for code in ["export { default } from 'next-intl/middleware'", "rewrite('/authors')"] {
            assert!(!may_check_login(code), "{code}");
        }
    }
}
