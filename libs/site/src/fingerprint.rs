//! Recognition of file names into which a build tool has put a hash of the content.
//!
//! A missed hash breaks the pages that are open during a deploy. A word that is mistaken for a hash keeps a removed file online for
//! a week, or stale content in browsers for a year. The result is therefore graded, and the other files of a folder decide for a
//! name that could be either.

mod token;

use std::{
    collections::{HashMap, HashSet},
    iter,
};

use self::token::{Alphabet, Legibility, Token};

/// Folders that hold only a framework's own output: SvelteKit, Astro, Nuxt, Next.js and Blazor.
const FRAMEWORK_FOLDERS: [(&str, Alphabet); 5] = [
    ("_app/immutable", Alphabet::Base64),
    ("_astro", Alphabet::Base64),
    ("_nuxt", Alphabet::Base64),
    ("_next/static", Alphabet::Base36),
    ("_framework", Alphabet::Base36),
];

/// Folders for build output, into which people also put files of their own. Unity uses the last two.
const BUILD_FOLDERS: [&str; 4] = ["assets", "static", "Build", "StreamingAssets"];

/// Extensions of the files that bundlers generate. People rarely name these by an ID.
const CODE_EXTENSIONS: [&str; 6] = ["js", "mjs", "cjs", "css", "wasm", "bundle"];

/// The confidence that a file's name has a hash of its content.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Confidence {
    /// The name has no hash, or is that of a page.
    Unhashed,
    /// The name has the shape of a hash, but a person could have chosen it.
    Possible,
    /// Enough to keep serving the file after a deploy has removed it.
    Likely,
    /// Enough to let browsers cache the file for a year.
    Certain,
}

/// The naming styles that the folders of one deploy use. The default knows no folder, and judges by the name alone.
#[derive(Debug, Default)]
pub struct HashedNames(HashMap<Box<str>, HashSet<Style>>);

/// The form of a hash: its alphabet, and the character in front of it. Within a framework's folder, that character varies.
type Style = (Alphabet, Option<u8>);

impl HashedNames {
    /// Finds the folders in which at least half of the names of one style are clearly hashed.
    pub fn new<'a>(paths: impl IntoIterator<Item = &'a str>) -> Self {
        let mut votes: HashMap<(&str, Style), i64> = HashMap::new();
        for name in paths.into_iter().filter_map(Name::parse) {
            if let Some((confidence, style)) = name.find_hash() {
                let vote = if confidence >= Confidence::Likely { 1 } else { -1 };
                *votes.entry((name.group, style)).or_default() += vote;
            }
        }
        let mut folders = Self::default();
        for ((folder, style), _) in votes.into_iter().filter(|(_, votes)| *votes >= 0) {
            folders.0.entry(folder.into()).or_default().insert(style);
        }
        folders
    }

    /// Grades a path, given without its leading slash. It need not be in the deploy.
    pub fn confidence(&self, path: &str) -> Confidence {
        let Some(name) = Name::parse(path) else { return Confidence::Unhashed };
        if name.is_gatsby_image() {
            return Confidence::Certain;
        }
        if name.is_special_output() {
            return Confidence::Likely;
        }
        let Some((confidence, style)) = name.find_hash() else { return Confidence::Unhashed };
        let is_usual = || self.0.get(name.group).is_some_and(|styles| styles.contains(&style));
        let confidence = match confidence {
            Confidence::Possible if is_usual() && name.framework.is_some() => Confidence::Certain,
            Confidence::Possible if is_usual() => Confidence::Likely,
            by_name => by_name,
        };
        if name.has_borrowed_hash() { confidence.min(Confidence::Likely) } else { confidence }
    }

    /// Returns whether a path is at least [likely](Confidence::Likely) to have a content hash.
    pub fn contains(&self, path: &str) -> bool {
        self.confidence(path) >= Confidence::Likely
    }

    /// Estimates the memory usage in bytes.
    pub fn size(&self) -> usize {
        self.0.keys().map(|folder| folder.len() + 128).sum()
    }
}

/// Grades a path without the evidence of a deploy, which changes only a result of [`Confidence::Possible`].
pub fn confidence_by_name(path: &str) -> Confidence {
    HashedNames::default().confidence(path)
}

/// Returns whether a path names an HTML file, a compressed copy of one, or a route without an extension.
pub(crate) fn is_page(path: &str) -> bool {
    let file = path.rsplit('/').next().unwrap_or_default();
    let extension = file.rsplit('.').find(|it| !["br", "gz", "zst"].contains(it));
    let is_html = |it: &str| ["html", "htm", "xhtml"].iter().any(|x| it.eq_ignore_ascii_case(x));
    !file.contains('.') || extension.is_some_and(is_html)
}

/// Returns whether a path names a font.
pub(crate) fn is_font(path: &str) -> bool {
    [".woff2", ".woff", ".ttf", ".otf", ".eot"].iter().any(|end| path.ends_with(end))
}

/// The path of a file that may have a hash.
struct Name<'a> {
    /// The parent folders, with a trailing slash unless the file is in the root.
    folder: &'a str,
    file: &'a str,
    /// The folder whose names are evidence for this one: the enclosing folder for build output, or else the parent.
    group: &'a str,
    is_in_output_folder: bool,
    /// The alphabet of the framework whose folder has the file.
    framework: Option<Alphabet>,
}

impl<'a> Name<'a> {
    /// Returns `None` for a page, and for a file in `.well-known/`, which may prove ownership.
    fn parse(path: &'a str) -> Option<Self> {
        let (folder, file) = path.split_at(path.rfind('/').map_or(0, |slash| slash + 1));
        if is_page(file) || up_to(folder, ".well-known").is_some() {
            return None;
        }
        let (framework_folder, framework) = FRAMEWORK_FOLDERS
            .iter()
            .find_map(|(name, alphabet)| Some((up_to(folder, name)?, *alphabet)))
            .unzip();
        let output =
            framework_folder.or_else(|| BUILD_FOLDERS.iter().find_map(|name| up_to(folder, name)));
        let group = output.unwrap_or(folder);
        Some(Self { folder, file, group, is_in_output_folder: output.is_some(), framework })
    }

    fn is_in(&self, name: &str) -> bool {
        up_to(self.folder, name).is_some()
    }

    fn has_extension(&self, any_of: &[&str]) -> bool {
        self.file.split('.').skip(1).any(|extension| any_of.contains(&extension))
    }

    /// Returns the best candidate for a hash. It can be in front of any extension, as in `NAME.HASH.wasm.gz`.
    fn find_hash(&self) -> Option<(Confidence, Style)> {
        let alphabet = self.framework.unwrap_or(Alphabet::Base64);
        let stems = self.file.match_indices('.').map(|(dot, _)| self.file.split_at(dot).0);
        stems
            .flat_map(|stem| iter::once(stem).chain(self.without_variant(stem)))
            .filter_map(|stem| Token::at_end(stem, Alphabet::Hex).or(Token::at_end(stem, alphabet)))
            .map(|token| {
                (
                    self.grade(&token),
                    (token.alphabet, token.separator.filter(|_| self.framework.is_none())),
                )
            })
            .filter(|(confidence, _)| *confidence > Confidence::Unhashed)
            .max_by_key(|(confidence, _)| *confidence)
    }

    /// Removes the suffix after a hash: Astro's image transform, `-s` of Next.js fonts, or `_bg` of wasm-bindgen.
    fn without_variant(&self, stem: &'a str) -> Option<&'a str> {
        if self.is_in("_astro") {
            return stem.rsplit_once('_').map(|(source, _)| source);
        }
        stem.strip_suffix("-s").or(stem.strip_suffix("_bg"))
    }

    fn grade(&self, token: &Token<'_>) -> Confidence {
        let is_in_framework = self.framework.is_some();
        let is_code = self.has_extension(&CODE_EXTENSIONS);
        // Angular puts fonts into `media`, which other sites use for uploads.
        let is_generated =
            is_code || self.is_in_output_folder || is_font(self.file) && self.is_in("media");
        let is_in_usual_place = match (token.alphabet, token.separator) {
            (Alphabet::Hex, _) | (_, Some(b'.' | b'-')) => true,
            (Alphabet::Base64, None) => is_in_framework && is_code,
            (Alphabet::Base36, None) => self.is_in("_next"),
            _ => false,
        };
        let is_dotted_hex = token.alphabet == Alphabet::Hex && token.separator == Some(b'.');
        match token.legibility() {
            _ if !is_in_usual_place => Confidence::Unhashed,
            // Vite copies `public/assets` into its own folder, so there a word is likelier than such a hash. But a missing
            // script costs more than a kept one, unless the words are in lowercase.
            Legibility::Plain if !is_in_framework && (!is_code || token.is_lowercase_text()) => {
                Confidence::Unhashed
            }
            Legibility::Mixed if is_dotted_hex && is_code => Confidence::Likely,
            Legibility::Plain | Legibility::Mixed => Confidence::Possible,
            Legibility::Random if is_in_framework || is_dotted_hex => Confidence::Certain,
            Legibility::Random if is_generated && token.separator.is_some() => Confidence::Certain,
            Legibility::Random if is_generated || !token.may_be_id() => Confidence::Likely,
            Legibility::Random => Confidence::Possible,
        }
    }

    /// Matches `static/CONTENT_HASH/OPTIONS_HASH/NAME`.
    fn is_gatsby_image(&self) -> bool {
        let mut folders = self.folder.rsplit('/').skip(1);
        let mut has_hash =
            |length| folders.next().is_some_and(|it| it.len() == length && token::is_hex(it));
        has_hash(5) && has_hash(32) && folders.next() == Some("static")
    }

    /// Matches the files that Next.js and Nuxt name by the build's ID, and the index of Pagefind.
    fn is_special_output(&self) -> bool {
        let is_next_manifest = self.is_in("_next/static") && self.file.contains("Manifest.");
        let pagefind_hash = self.file.split_once(".pf_").and_then(|it| it.0.rsplit_once('_'));
        is_next_manifest
            || self.is_in("_nuxt/builds/meta")
            || pagefind_hash.is_some_and(|(_, hash)| token::is_hex(hash))
    }

    /// Matches the files that have the hash of their script, which a new comment does not change.
    fn has_borrowed_hash(&self) -> bool {
        self.has_extension(&["map", "LICENSE"])
    }
}

/// Returns the start of `folders` that ends with the whole segments of `name` and a slash.
fn up_to<'a>(folders: &'a str, name: &str) -> Option<&'a str> {
    folders.match_indices(name).find_map(|(start, _)| {
        let is_whole = start == 0 || folders.as_bytes()[start - 1] == b'/';
        folders.get(..=start + name.len()).filter(|found| is_whole && found.ends_with('/'))
    })
}

#[cfg(test)]
pub(crate) mod tests;
