//! A number of bytes, as people write it.

use std::{fmt, str::FromStr};

use crate::amount::{self, serde_as_amount};

/// A number of bytes. Text: a number and a unit, such as `64 MiB`, `0.5 GiB`, `64MB` or `1g`.
///
/// K, M, G and T are powers of 1,024 with or without `i` and `B`, as in nginx, PostgreSQL and Docker. Printed in
/// the largest unit that loses nothing, so that printing and parsing are inverses.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct ByteSize(u64);

/// A text that is no [`ByteSize`].
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{text:?} {problem}, such as \"64 MiB\" or \"0.5 GiB\" (units: B, KiB, MiB, GiB, TiB)")]
pub struct InvalidByteSize {
    text: String,
    problem: &'static str,
}

const UNITS: [(&str, u64); 5] =
    [("TiB", 1 << 40), ("GiB", 1 << 30), ("MiB", 1 << 20), ("KiB", 1 << 10), ("B", 1)];

impl ByteSize {
    /// This many bytes.
    pub const fn new(bytes: u64) -> Self {
        Self(bytes)
    }

    /// This many mebibytes.
    pub const fn mib(count: u64) -> Self {
        Self(count << 20)
    }

    /// The number of bytes.
    pub const fn bytes(self) -> u64 {
        self.0
    }
}

impl FromStr for ByteSize {
    type Err = InvalidByteSize;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let (number, unit) = amount::split_number(text.trim());
        let bytes = match unit.to_ascii_lowercase().as_str() {
            "" if number == "0" => Some(1),
            "b" | "byte" | "bytes" => Some(1),
            "k" | "kb" | "ki" | "kib" => Some(1 << 10),
            "m" | "mb" | "mi" | "mib" => Some(1 << 20),
            "g" | "gb" | "gi" | "gib" => Some(1 << 30),
            "t" | "tb" | "ti" | "tib" => Some(1 << 40),
            _ => None,
        };
        let size = bytes.and_then(|bytes| amount::scale_decimal(number, bytes)).map(Self);
        size.ok_or_else(|| InvalidByteSize {
            text: text.chars().take(80).collect(),
            problem: match amount::lacks_unit(text) {
                true => "has no unit; use a number and a unit",
                false => "is not a valid size; use a number and a unit",
            },
        })
    }
}

impl fmt::Display for ByteSize {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (name, unit) = UNITS
            .into_iter()
            .find(|(_, unit)| self.0 >= *unit && self.0.is_multiple_of(*unit))
            .unwrap_or(("B", 1));
        write!(f, "{} {name}", self.0 / unit)
    }
}

serde_as_amount!(ByteSize);

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn print_then_parse_gives_the_same_size(bytes: u64) {
            let size = ByteSize::new(bytes);
            prop_assert_eq!(size.to_string().parse::<ByteSize>(), Ok(size));
        }
    }

    #[test]
    fn a_size_is_read_as_people_write_it() {
        let written = [
            ("64MiB", 64 << 20),
            ("64 MB", 64 << 20),
            ("64M", 64 << 20),
            ("64mi", 64 << 20),
            (" 1g ", 1 << 30),
            ("0.5 GiB", 512 << 20),
            ("1.5kb", 1_536),
            ("0", 0),
            ("100 bytes", 100),
        ];
        for (text, bytes) in written {
            assert_eq!(text.parse(), Ok(ByteSize::new(bytes)), "{text}");
        }
    }

    #[test]
    fn sizes_without_unit_with_sign_or_too_large_are_refused() {
        for text in ["", "5", "-1 B", "+1 B", "1,5 MiB", "1.MiB", ".5 MiB", "MiB", "99999999 TiB"] {
            assert!(text.parse::<ByteSize>().is_err(), "{text}");
        }
        let told = "64".parse::<ByteSize>().unwrap_err().to_string();
        assert!(told.starts_with("\"64\" has no unit; ") && told.contains("64 MiB"), "{told}");
    }

    #[test]
    fn bare_number_error_asks_for_a_unit() {
        let read =
            |text: &str| toml::from_str::<std::collections::BTreeMap<String, ByteSize>>(text);
        assert_eq!(read("a = 0").unwrap()["a"], ByteSize::new(0));
        let told = read("a = 64").unwrap_err().to_string();
        assert!(told.contains("\"64\" has no unit"), "{told}");
    }
}
