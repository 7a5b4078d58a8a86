//! Parsing of configuration values that consist of a number and a unit.

use std::{fmt, marker::PhantomData, str::FromStr};

use serde::de::{Error, Visitor};

/// Multiplies a decimal such as `64` or `0.5` by `unit`, rounding down. Returns `None` if it is invalid or overflows.
pub(crate) fn scale_decimal(number: &str, unit: u64) -> Option<u64> {
    /// Maximum fractional digits. More would exceed the precision of a `u64`.
    const MAX_FRACTION_DIGITS: usize = 18;
    let (whole, fraction) = match number.split_once('.') {
        Some((whole, fraction)) if !fraction.is_empty() => (whole, fraction),
        Some(_) => return None,
        None => (number, ""),
    };
    let is_number = |digits: &str| digits.bytes().all(|digit| digit.is_ascii_digit());
    if whole.is_empty()
        || !is_number(whole)
        || !is_number(fraction)
        || fraction.len() > MAX_FRACTION_DIGITS
    {
        return None;
    }
    let whole = u128::from(whole.parse::<u64>().ok()?).checked_mul(unit.into())?;
    let denominator = 10_u128.pow(u32::try_from(fraction.len()).ok()?);
    let fraction = fraction.parse::<u128>().unwrap_or(0) * u128::from(unit) / denominator;
    u64::try_from(whole.checked_add(fraction)?).ok()
}

/// Splits a text into its leading number and the rest.
pub(crate) fn split_number(text: &str) -> (&str, &str) {
    let end = text.find(|c: char| !c.is_ascii_digit() && c != '.').unwrap_or(text.len());
    let (number, rest) = text.split_at(end);
    (number, rest.trim_start())
}

/// Returns whether a text is a number without a unit.
pub(crate) fn lacks_unit(text: &str) -> bool {
    let text = text.trim();
    !text.is_empty() && split_number(text) == (text, "")
}

/// A serde visitor for a number with a unit. A bare number is parsed as text, so that the error names the missing unit.
pub(crate) struct AmountVisitor<T>(pub(crate) PhantomData<T>);

impl<T: FromStr<Err: fmt::Display>> Visitor<'_> for AmountVisitor<T> {
    type Value = T;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a quoted string with a number and a unit")
    }

    fn visit_str<E: Error>(self, text: &str) -> Result<T, E> {
        text.parse().map_err(E::custom)
    }

    fn visit_u64<E: Error>(self, number: u64) -> Result<T, E> {
        self.visit_str(&number.to_string())
    }

    fn visit_i64<E: Error>(self, number: i64) -> Result<T, E> {
        self.visit_str(&number.to_string())
    }

    fn visit_f64<E: Error>(self, number: f64) -> Result<T, E> {
        self.visit_str(&number.to_string())
    }
}

/// Serialises a type as its `Display`, and reads it back by its `FromStr`.
macro_rules! serde_as_amount {
    ($name:ident) => {
        impl serde::Serialize for $name {
            fn serialize<S: serde::Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
                to.collect_str(self)
            }
        }

        impl<'de> serde::Deserialize<'de> for $name {
            fn deserialize<D: serde::Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
                from.deserialize_any(crate::amount::AmountVisitor(std::marker::PhantomData))
            }
        }
    };
}

pub(crate) use serde_as_amount;
