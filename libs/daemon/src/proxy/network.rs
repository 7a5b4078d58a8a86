//! Parsing of IP networks in settings and requests.

use ipnet::{AddrParseError, IpNet};
use serde::{Deserialize, Deserializer, de::Error as _};

/// Parses a network such as `10.0.0.0/8`. Numbers with leading zeros, which `ipnet` rejects, are decimal.
///
/// # Errors
/// If the text is not a network.
pub fn parse_network(text: &str) -> Result<IpNet, AddrParseError> {
    let without_zeros = |mut number: &str| {
        while let Some(rest) = number.strip_prefix('0')
            && rest.starts_with(|next: char| next.is_ascii_digit())
        {
            number = rest;
        }
        number.to_owned()
    };
    text.split_inclusive(['.', '/']).map(without_zeros).collect::<String>().parse()
}

pub(super) fn deserialize_list<'de, D: Deserializer<'de>>(list: D) -> Result<Vec<IpNet>, D::Error> {
    Ok(Vec::<Network>::deserialize(list)?.into_iter().map(|network| network.0).collect())
}

/// One entry of a list, so that an error has the entry's position.
struct Network(IpNet);

impl<'de> Deserialize<'de> for Network {
    fn deserialize<D: Deserializer<'de>>(entry: D) -> Result<Self, D::Error> {
        parse_network(&String::deserialize(entry)?).map(Self).map_err(D::Error::custom)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn leading_zeros_are_ignored() {
        for (text, expected) in [
            ("192.168.010.000/24", Some("192.168.10.0/24")),
            ("0.0.0.0/0", Some("0.0.0.0/0")),
            ("2001:0db8::/032", Some("2001:db8::/32")),
            ("10.0.0/8", None),
        ] {
            let parsed = parse_network(text).ok().map(|network| network.to_string());
            assert_eq!(parsed.as_deref(), expected, "{text}");
        }
    }
}
