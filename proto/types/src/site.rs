//! The names under which edges look up sites. Each starts with `/`, which a vault name cannot contain.

/// The name whose change announces a new list of custom domains or certificates.
pub const HOSTS_LOOKUP_NAME: &str = "/";

/// Maximum number of names in one `ListRoutes` request.
pub const MAX_ROUTE_NAMES: usize = 200;

/// Returns whether every edge holds the route of a lookup name. Routes of single deploys are looked up on demand.
pub fn is_replicated(lookup_name: &str) -> bool {
    let host = lookup_name.strip_prefix('/').unwrap_or_default();
    !host.is_empty() && (host.contains(['.', '@']) || !host.contains("--"))
}

/// Returns the vault name that resolves to a site's route.
///
/// `host` is a whole custom domain, or the label in front of the sites domain: `SITE` or `DEPLOY--SITE`.
pub fn lookup_name(host: &str) -> String {
    format!("/{host}")
}

/// Returns whether another deploy may supply `path` when the live deploy lacks it.
///
/// This applies only to what a page loads: scripts, styles, data, images, fonts and media. A page or a download that a deploy
/// removes is gone at once, and so is a file in `.well-known/`, which may prove ownership.
pub fn is_asset_path(path: &str) -> bool {
    const EXTENSIONS: &[&str] = &[
        "js",
        "mjs",
        "cjs",
        "css",
        "map",
        "wasm",
        "json",
        "webmanifest",
        "avif",
        "gif",
        "ico",
        "jpeg",
        "jpg",
        "png",
        "svg",
        "webp",
        "eot",
        "otf",
        "ttf",
        "woff",
        "woff2",
        "m4a",
        "mp3",
        "mp4",
        "ogg",
        "wav",
        "webm",
        "glb",
        "gltf",
    ];
    let extension = path.rsplit_once('.').map_or("", |(_, extension)| extension);
    !path.starts_with(".well-known/")
        && EXTENSIONS.iter().any(|asset| extension.eq_ignore_ascii_case(asset))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pages_routes_and_downloads_are_not_assets() {
        for path in ["assets/app-1f.js", "a.b/logo.SVG", "data.json"] {
            assert!(is_asset_path(path), "{path}");
        }
        for path in [
            "",
            "about",
            "a.b/",
            "a.b/c",
            "old.HTML",
            "a.",
            "report.pdf",
            ".well-known/assetlinks.json",
        ] {
            assert!(!is_asset_path(path), "{path}");
        }
    }
}
