//! Extra headers for full node calls, such as a provider's token.

use std::fmt;

use tonic::metadata::{Ascii, MetadataKey, MetadataMap, MetadataValue};

/// Headers sent with each call. `Debug` output omits the values, which are secret.
#[derive(Clone, Default)]
pub struct Headers(Vec<(MetadataKey<Ascii>, MetadataValue<Ascii>)>);

/// An error for an invalid header line. It omits the line's content.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("line {line} is not a valid header; use a form such as `x-token: …`")]
pub struct InvalidHeaders {
    line: usize,
}

impl Headers {
    /// Parses one `name: value` header per line, ignoring empty lines.
    ///
    /// # Errors
    /// [`InvalidHeaders`] for the first invalid line.
    pub fn parse(text: &str) -> Result<Self, InvalidHeaders> {
        let lines = (1..).zip(text.lines()).filter(|(_, line)| !line.trim().is_empty());
        lines
            .map(|(n, line)| parse_header_line(line).ok_or(InvalidHeaders { line: n }))
            .collect::<Result<_, _>>()
            .map(Self)
    }

    pub(super) fn insert_into(&self, metadata: &mut MetadataMap) {
        for (name, value) in &self.0 {
            metadata.insert(name.clone(), value.clone());
        }
    }
}

fn parse_header_line(line: &str) -> Option<(MetadataKey<Ascii>, MetadataValue<Ascii>)> {
    let (name, value) = line.split_once(':')?;
    let name = name.trim();
    let mut value = MetadataValue::<Ascii>::try_from(value.trim().as_bytes()).ok()?;
    value.set_sensitive(true);
    // Headers reserved by gRPC cannot be overridden.
    let is_allowed = !value.is_empty() && !name.starts_with("grpc-") && name != "te";
    MetadataKey::from_bytes(name.to_ascii_lowercase().as_bytes())
        .ok()
        .zip(is_allowed.then_some(value))
}

impl fmt::Debug for Headers {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.0.iter().map(|(name, _)| name)).finish()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_line_is_a_header_and_values_are_redacted() {
        let headers = Headers::parse("X-Token: se:cret \n\nx-api-key:other\r\n").unwrap();
        let mut sent = MetadataMap::new();
        headers.insert_into(&mut sent);
        let value = |name: &str| sent.get(name).unwrap().to_str().unwrap();
        assert_eq!((value("x-token"), value("x-api-key")), ("se:cret", "other"));
        assert!(!format!("{headers:?} {sent:?}").contains("cret"), "{headers:?} {sent:?}");
    }

    #[test]
    fn invalid_header_is_reported_by_line_number_only() {
        for wrong in [
            "secret",
            ": secret",
            "a b: secret",
            "x: \u{7}",
            "x:",
            "x-bin: secret",
            "grpc-timeout: 1S",
        ] {
            let error = Headers::parse(&format!("a: b\n{wrong}")).unwrap_err();
            assert_eq!(
                error.to_string(),
                "line 2 is not a valid header; use a form such as `x-token: …`",
                "{wrong}"
            );
        }
    }
}
