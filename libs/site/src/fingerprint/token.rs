//! The parts of a file name that have the shape of a hash, and how much they resemble text.

use self::Alphabet::{Base36, Base64, Hex};

/// Pairs of consonants that are common in English words.
const CONSONANT_PAIRS: &str = "bl br ch ck cl cr ct dg dr ds ff fl fr ft gg gh gl gn gr gs ht ks \
    ld ll lp ls lt mb mm mp ms nc nd nf ng nk nl nn ns nt nv ph pl pp pr ps pt rc rd rg rk rl rm \
    rn rr rs rt rv sc sh sk sl sm sp ss st sw tc th tl tr ts tt wh wn ws xp xt";

/// The characters of a hash.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Alphabet {
    /// webpack, Parcel, Hugo, Unity and most other tools.
    Hex,
    /// Vite and Rollup. It includes the Base32 of esbuild and Angular.
    Base64,
    /// Blazor, and Turbopack, which adds three symbols.
    Base36,
}

/// How much of a token a person can read.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Legibility {
    /// Words or a date, such as `DarkMode` or `20240101`. Few hashes look like this.
    Plain,
    /// Partly a word or a number, such as `NavBarV2`.
    Mixed,
    Random,
}

/// Text with the length and the alphabet of a hash.
pub(super) struct Token<'a> {
    text: &'a [u8],
    pub(super) alphabet: Alphabet,
    /// The character in front of it, or `None` at the start of the name.
    pub(super) separator: Option<u8>,
}

impl Alphabet {
    /// Returns the lengths of hashes. Hexadecimal ones omit those of UUID groups, database IDs and Git commits.
    fn lengths(self) -> &'static [usize] {
        match self {
            Hex => &[8, 10, 16, 20, 32, 64, 96, 128],
            Base64 => &[8],
            Base36 => &[13, 10],
        }
    }

    fn has(self, byte: u8) -> bool {
        match self {
            Hex => matches!(byte, b'0'..=b'9' | b'a'..=b'f'),
            Base64 => byte.is_ascii_alphanumeric() || b"-_".contains(&byte),
            Base36 => matches!(byte, b'0'..=b'9' | b'a'..=b'z' | b'-' | b'_' | b'~'),
        }
    }
}

impl<'a> Token<'a> {
    /// Returns the token with which a file's stem ends.
    pub(super) fn at_end(stem: &'a str, alphabet: Alphabet) -> Option<Self> {
        alphabet.lengths().iter().find_map(|length| {
            let (prefix, text) = stem.as_bytes().split_at(stem.len().checked_sub(*length)?);
            let separator = prefix.last().copied();
            let is_token = separator.is_none_or(|it| b".-_".contains(&it))
                && text.iter().all(|byte| alphabet.has(*byte));
            is_token.then_some(Self { text, alphabet, separator })
        })
    }

    pub(super) fn legibility(&self) -> Legibility {
        if self.alphabet == Hex { self.hex_legibility() } else { self.text_legibility() }
    }

    /// Returns whether the token could identify a user or a record, as in `avatars/MD5.png`. Only webpack uses 20 digits.
    pub(super) fn may_be_id(&self) -> bool {
        if self.separator.is_some() { self.text.len() >= 32 } else { self.text.len() != 20 }
    }

    /// Returns whether a Base64 token has neither capitals nor digits. One in 3,000 of Rollup's hashes does, and few of those are words.
    pub(super) fn is_lowercase_text(&self) -> bool {
        self.alphabet == Base64
            && !self.text.iter().any(|byte| byte.is_ascii_uppercase() || byte.is_ascii_digit())
    }

    fn hex_legibility(&self) -> Legibility {
        let runs = self.text.chunk_by(|a, b| a.is_ascii_digit() == b.is_ascii_digit());
        let is_year = |run: &[u8]| {
            matches!(run, [b'1', b'9', b'7'..=b'9', _, ..] | [b'2', b'0', b'0'..=b'4', _, ..])
        };
        let has_year = self.text.len() <= 10 && runs.clone().any(is_year);
        if has_year || !self.text.iter().any(u8::is_ascii_digit) {
            Legibility::Plain
        } else if runs.count() <= 2 {
            Legibility::Mixed
        } else {
            Legibility::Random
        }
    }

    fn text_legibility(&self) -> Legibility {
        let text = self.text;
        let has_lowercase = text.iter().any(u8::is_ascii_lowercase);
        let has_uppercase = text.iter().any(u8::is_ascii_uppercase);
        let continues = |a: &u8, b: &u8| match b {
            b'0'..=b'9' => a.is_ascii_digit(),
            b'a'..=b'z' => a.is_ascii_alphabetic(),
            b'A'..=b'Z' => a.is_ascii_uppercase() && !has_lowercase,
            _ => false,
        };
        let parts = text.chunk_by(continues);
        let readable: usize = parts.clone().filter(|it| is_readable(it)).map(<[u8]>::len).sum();
        let has_number = parts.clone().any(|it| it.len() >= 4 && it[0].is_ascii_digit());
        let symbols = text.iter().filter(|byte| !byte.is_ascii_alphanumeric()).count();
        let unreadable = text.len() - readable - symbols;
        let is_base32 = text.iter().all(|byte| matches!(byte, b'A'..=b'Z' | b'2'..=b'7'));
        let is_base64 = self.alphabet == Base64;
        let lacks_case = is_base64 && !is_base32 && !(has_lowercase && has_uppercase);
        // Too many hashes in capitals can be pronounced.
        if unreadable <= 1 && !is_base32 || has_number && is_base64 {
            Legibility::Plain
        } else if unreadable <= 2 || symbols >= 2 || lacks_case {
            Legibility::Mixed
        } else {
            Legibility::Random
        }
    }
}

/// Returns whether text is not empty, and has only lowercase hexadecimal digits.
pub(super) fn is_hex(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| Hex.has(byte))
}

/// Returns whether a run of digits or letters is a number, or a word that one can pronounce.
fn is_readable(part: &[u8]) -> bool {
    let is_vowel = |byte: &u8| b"aeiouy".contains(&byte.to_ascii_lowercase());
    if part.iter().all(u8::is_ascii_digit) {
        return part.len() >= 2;
    }
    let is_rare = |pair: &&[u8]| {
        let is_listed = |it: &str| it.as_bytes().eq_ignore_ascii_case(pair);
        !pair.iter().any(is_vowel) && !CONSONANT_PAIRS.split(' ').any(is_listed)
    };
    // A long word can be a compound, whose parts meet in any pair.
    let allowed = usize::from(part.len() >= 6);
    part.len() >= 3
        && part.iter().any(is_vowel)
        && part.windows(2).filter(is_rare).count() <= allowed
}
