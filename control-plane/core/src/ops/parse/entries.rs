//! The limit on list entries in a request, for JSON and for gRPC.
//!
//! Short entries take far more memory once decoded than on the wire, so they are counted before anything is allocated. For gRPC,
//! [`wcdn_proto::codec`] does the counting.

use std::error::Error as _;

use tonic::Status;
use wcdn_proto::codec::{MAX_ENTRIES, TooManyEntries};

use crate::refusal::Refusal;

/// Rejects a JSON document whose arrays and objects have more than [`MAX_ENTRIES`] entries in total. It counts separators, and
/// leaves syntax errors to the parser.
pub fn check_json(json: &[u8]) -> Result<(), Refusal> {
    let (mut entries, mut depth) = (0, 0_usize);
    let (mut string, mut field): (&[u8], &[u8]) = (b"", b"body");
    let mut rest = json;
    while let Some(byte) = rest.split_off_first() {
        match byte {
            b'"' => string = consume_json_string(&mut rest),
            b':' if depth == 1 => field = string,
            b'[' | b'{' => depth += 1,
            b']' | b'}' => depth = depth.saturating_sub(1),
            b',' => entries += 1,
            _ => {}
        }
        if entries > MAX_ENTRIES {
            return Err(too_many_entries(&String::from_utf8_lossy(
                field.get(..80).unwrap_or(field),
            )));
        }
    }
    Ok(())
}

/// Returns the refusal for a gRPC message that the codec rejected because of its entries.
pub fn refusal_from_status(status: &Status) -> Option<Refusal> {
    status.source()?.downcast_ref::<TooManyEntries>().map(|error| too_many_entries(error.field))
}

/// Returns the refusal for a request that passed the limit in `field`.
pub fn too_many_entries(field: &str) -> Refusal {
    let problem = format!(
        "has too many entries; a request may have at most {MAX_ENTRIES} in total, so split it"
    );
    Refusal::invalid(field, problem)
}

/// Consumes the rest of a string and its closing quote.
fn consume_json_string<'a>(rest: &mut &'a [u8]) -> &'a [u8] {
    let mut is_escaped = false;
    let end = rest.iter().position(|byte| {
        let is_end = *byte == b'"' && !is_escaped;
        is_escaped = *byte == b'\\' && !is_escaped;
        is_end
    });
    let (string, after) = rest.split_at(end.unwrap_or(rest.len()));
    *rest = after.get(1..).unwrap_or_default();
    string
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use serde_json::json;

    use super::*;

    fn rejected_field(json: &serde_json::Value) -> Option<String> {
        let refusal = check_json(json.to_string().as_bytes()).err()?;
        Some(refusal.violations()[0].field.clone())
    }

    #[test]
    fn entries_of_all_lists_are_added_up() {
        assert_eq!(rejected_field(&json!({"ids": vec![""; 100_000], "force": true})), None);
        let files = vec![json!({"name": "\\", "tags": vec![""; 2_000]}); 100];
        assert_eq!(rejected_field(&json!({"a": "\"", "files": files})).unwrap(), "files");
    }

    #[test]
    fn commas_in_strings_are_not_entries() {
        assert_eq!(rejected_field(&json!({"note": "\",".repeat(2 * MAX_ENTRIES)})), None);
    }

    proptest! {
        #[test]
        fn malformed_json_is_left_to_the_parser(text in r#"["\\\[\]{}:,a]{0,40}"#) {
            prop_assert!(check_json(text.as_bytes()).is_ok());
        }
    }
}
