//! Recognition of file names into which a build tool has put a hash of the content.
//!
//! A false positive keeps stale content in browsers for a year, so a name that a person could have chosen is rejected.

use wcdn_types::site::is_asset_path;

/// Folders that hold only a framework's own output: SvelteKit, Astro, Nuxt and Next.js.
const FRAMEWORK_FOLDERS: [&str; 6] = [
    "/_app/immutable/",
    "/_astro/",
    "/_nuxt/",
    "/_next/static/chunks/",
    "/_next/static/css/",
    "/_next/static/media/",
];

/// Lengths of hexadecimal hashes. It omits those of UUID groups, database IDs and Git commits.
const HEX_LENGTHS: [usize; 7] = [8, 16, 20, 32, 64, 96, 128];

/// Length of the hashes of Rollup and esbuild.
const SHORT_HASH_LENGTH: usize = 8;

const TURBOPACK_HASH_LENGTH: usize = 13;

/// Names of Angular's scripts and styles.
const ANGULAR_BUNDLES: [&str; 6] = ["main", "chunk", "polyfills", "scripts", "styles", "worker"];

/// Returns whether a path, without its leading slash, names an asset with a content hash.
pub fn is_fingerprinted(path: &str) -> bool {
    let rooted = format!("/{path}");
    let Some(name) = AssetName::parse(&rooted).filter(|_| is_asset_path(path)) else {
        return false;
    };
    // A source map has the hash of its script, which a new comment does not change.
    // Nuxt names its build files by an ID that a project can fix.
    if name.extension.eq_ignore_ascii_case("map") || name.is_in("/_nuxt/builds/") {
        return false;
    }
    name.has_hex_hash()
        || name.has_rollup_hash()
        || name.has_angular_hash()
        || name.has_next_hash()
        || name.is_gatsby_image()
}

/// Returns whether a path names a script.
pub(crate) fn is_script(path: &str) -> bool {
    [".js", ".mjs", ".cjs"].iter().any(|end| path.ends_with(end))
}

/// Returns whether a path names a font.
pub(crate) fn is_font(path: &str) -> bool {
    [".woff2", ".woff", ".ttf", ".otf", ".eot"].iter().any(|end| path.ends_with(end))
}

struct AssetName<'a> {
    /// The whole path, with a leading slash.
    path: &'a str,
    /// The parent folders, without a trailing slash.
    folder: &'a str,
    /// The file name without its extension, and without a suffix such as `.chunk`.
    stem: &'a str,
    extension: &'a str,
}

impl<'a> AssetName<'a> {
    fn parse(path: &'a str) -> Option<Self> {
        let (folder, file) = path.rsplit_once('/')?;
        let (stem, extension) = file.rsplit_once('.')?;
        let plain = [".chunk", ".bundle", ".min"].iter().find_map(|end| stem.strip_suffix(end));
        Some(Self { path, folder, stem: plain.unwrap_or(stem), extension })
    }

    fn is_in(&self, folder: &str) -> bool {
        self.path.contains(folder)
    }

    fn is_in_framework_folder(&self) -> bool {
        FRAMEWORK_FOLDERS.iter().any(|folder| self.is_in(folder))
    }

    fn is_code(&self) -> bool {
        is_script(self.path) || self.extension == "css"
    }

    /// Matches `NAME.HASH` and `NAME-HASH` of webpack, Parcel, Hugo and older versions of Vite.
    fn has_hex_hash(&self) -> bool {
        let hash = self.stem.rsplit(['.', '-']).next().unwrap_or_default();
        let prefix = self.stem.strip_suffix(hash).unwrap_or_default();
        if self.is_in_framework_folder() || self.is_code() && !prefix.is_empty() {
            return is_hex_hash(hash, 1);
        }
        // Elsewhere, `avatar-HASH.png` and `HASH.json` are often named by an ID.
        let is_build_folder = self.is_in("/assets/") || self.is_in("/static/");
        let has_separator = prefix.ends_with('.') || prefix.ends_with('-') && is_build_folder;
        has_separator && is_hex_hash(hash, 2)
    }

    /// Matches the Base64 hashes of Vite, and of the frameworks that use it.
    fn has_rollup_hash(&self) -> bool {
        if self.is_in_framework_folder() {
            return self.ends_in_framework_hash(self.stem) || self.is_astro_image();
        }
        let Some((prefix, hash)) = split_end(self.stem, SHORT_HASH_LENGTH) else { return false };
        if !self.folder.ends_with("/assets") || !prefix.ends_with('-') {
            return false;
        }
        if prefix == "index-" && self.is_code() {
            return is_base64_hash(hash, 5);
        }
        // Vite also copies `public/assets` to this folder, so the name needs more evidence.
        is_base64_hash(hash, 3) && hash.matches(['-', '_']).count() < 2
    }

    fn ends_in_framework_hash(&self, stem: &str) -> bool {
        split_end(stem, SHORT_HASH_LENGTH).is_some_and(|(prefix, hash)| {
            let is_separated = prefix.ends_with(['.', '-']) || prefix.is_empty() && self.is_code();
            is_separated && is_base64_hash(hash, 5)
        })
    }

    /// Matches `NAME.HASH_TRANSFORM`, the name of an image that Astro has optimized.
    fn is_astro_image(&self) -> bool {
        let source = self.stem.rsplit_once('_').map(|(source, _)| source);
        self.is_in("/_astro/")
            && !self.is_code()
            && source.is_some_and(|source| self.ends_in_framework_hash(source))
    }

    /// Matches the Base32 hashes that Angular gets from esbuild.
    fn has_angular_hash(&self) -> bool {
        let Some((name, hash)) = self.stem.rsplit_once('-') else { return false };
        let is_output = self.is_code() && ANGULAR_BUNDLES.contains(&name)
            || is_font(self.path) && self.folder.ends_with("/media");
        let word = hash.trim_end_matches(|c: char| c.is_ascii_digit());
        let vowels = word.bytes().filter(|byte| is_vowel(*byte)).count();
        let is_readable = word.bytes().all(|byte| byte.is_ascii_uppercase())
            && (vowels >= 2 || word.len() + 3 <= hash.len());
        is_output
            && hash.len() == SHORT_HASH_LENGTH
            && hash.bytes().all(|byte| matches!(byte, b'A'..=b'Z' | b'2'..=b'7'))
            && !is_readable
    }

    /// Matches the fonts of Next.js, such as `HASH-s.p.woff2`, and the output of Turbopack.
    fn has_next_hash(&self) -> bool {
        if !self.is_in("/_next/") || !self.is_in_framework_folder() {
            return false;
        }
        let font_hash = self.stem.split_once("-s").filter(|_| is_font(self.path));
        let turbopack_hash = split_end(self.stem, TURBOPACK_HASH_LENGTH)
            .filter(|(prefix, _)| ["", "turbopack-"].contains(prefix) || prefix.ends_with('.'));
        font_hash.is_some_and(|(hash, _)| is_hex_hash(hash, 1))
            || turbopack_hash.is_some_and(|(_, hash)| is_turbopack_hash(hash))
    }

    /// Matches `static/CONTENT_HASH/OPTIONS_HASH/NAME`.
    fn is_gatsby_image(&self) -> bool {
        let folders: Vec<&str> = self.folder.rsplit('/').take(3).collect();
        let [options, content, "static"] = folders[..] else { return false };
        content.len() == 32 && is_hex_hash(content, 2) && options.len() == 5 && is_hex(options)
    }
}

/// Splits off the last `length` bytes.
fn split_end(text: &str, length: usize) -> Option<(&str, &str)> {
    text.split_at_checked(text.len().checked_sub(length)?)
}

fn is_hex(text: &str) -> bool {
    text.bytes().all(|byte| matches!(byte, b'0'..=b'9' | b'a'..=b'f'))
}

/// Returns whether text is a hexadecimal hash that switches between digits and letters at least `min_switches` times.
fn is_hex_hash(text: &str, min_switches: usize) -> bool {
    let runs = text.as_bytes().chunk_by(|a, b| a.is_ascii_digit() == b.is_ascii_digit());
    let is_year = |run: &[u8]| run.len() >= 4 && (run.starts_with(b"19") || run.starts_with(b"20"));
    // `2024dec1` and `1feb2024` are dates.
    let may_be_date = text.len() == SHORT_HASH_LENGTH && runs.clone().any(is_year);
    HEX_LENGTHS.contains(&text.len()) && is_hex(text) && runs.count() > min_switches && !may_be_date
}

/// Returns whether text is URL-safe Base64 in mixed case, with at most `max_readable` characters in words and numbers.
fn is_base64_hash(text: &str, max_readable: usize) -> bool {
    let bytes = text.as_bytes();
    let continues_token = |a: &u8, b: &u8| {
        a.is_ascii_alphabetic() && b.is_ascii_lowercase()
            || a.is_ascii_digit() && b.is_ascii_digit()
    };
    let is_readable = |token: &&[u8]| {
        token.len() >= 3 && token.iter().any(|byte| byte.is_ascii_digit() || is_vowel(*byte))
    };
    let readable: usize =
        bytes.chunk_by(continues_token).filter(is_readable).map(<[u8]>::len).sum();
    bytes.iter().all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(byte))
        && bytes.iter().any(u8::is_ascii_uppercase)
        && bytes.iter().any(u8::is_ascii_lowercase)
        && readable <= max_readable
}

fn is_turbopack_hash(text: &str) -> bool {
    text.starts_with(|c: char| c.is_ascii_digit())
        && text.bytes().any(|byte| byte.is_ascii_lowercase())
        && text.bytes().all(|byte| matches!(byte, b'0'..=b'9' | b'a'..=b'z' | b'-' | b'_' | b'~'))
}

fn is_vowel(byte: u8) -> bool {
    b"aeiouy".contains(&byte.to_ascii_lowercase())
}

#[cfg(test)]
mod tests;
