//! Recognition of secrets in the content of a file.

/// Bytes at the start of a file that are searched.
pub(crate) const INSPECTED_BYTES: u64 = 64 << 10;

const PRIVATE_KEY_REASON: &str = "private key";
const CREDENTIALS_REASON: &str = "credentials";

/// Markers of secrets, each with the number of letters and digits that must follow it.
const SECRET_MARKERS: [(&str, usize, &str); 7] = [
    ("AGE-SECRET-KEY-1", 40, PRIVATE_KEY_REASON),
    ("suiprivkey1", 40, PRIVATE_KEY_REASON),
    ("PuTTY-User-Key-File-", 1, PRIVATE_KEY_REASON),
    ("aws_secret_access_key", 8, CREDENTIALS_REASON),
    ("AWS_SECRET_ACCESS_KEY", 8, CREDENTIALS_REASON),
    ("WCDN_API_KEY=wcdn_", 10, CREDENTIALS_REASON),
    ("sk_live_", 20, CREDENTIALS_REASON),
];

/// Returns the reason if the first bytes of a file contain a secret. Code that only mentions a marker does not count.
pub(crate) fn detect_by_content(head: &[u8]) -> Option<&'static str> {
    // Without its zero bytes, UTF-16 reads as ASCII.
    let text = String::from_utf8_lossy(head).replace('\0', "");
    let mut bodies = ["PRIVATE KEY-----", "PRIVATE KEY BLOCK-----"].into_iter().flat_map(|end| {
        let ends = text.match_indices(end);
        ends.filter_map(|(at, end)| Some((text.get(..at)?, text.get(at + end.len()..)?)))
    });
    let is_pem = bodies.any(|(before, after)| {
        let is_begin = before.rsplit("-----").next().is_some_and(|it| it.starts_with("BEGIN"));
        // In JSON, line ends are escaped.
        let body = after.trim_start_matches("\\r").trim_start_matches("\\n").trim_start();
        is_begin && body.starts_with(|c: char| c.is_ascii_alphanumeric())
    });
    let has_value = |rest: &str, length: usize| {
        let value = rest.trim_start_matches([' ', '=', ':', '"', '\'']);
        let is_digit = |c: &char| c.is_ascii_alphanumeric() || "/+".contains(*c);
        // Documentation quotes AWS's example key.
        let value: String = value.chars().take(64).take_while(is_digit).collect();
        value.len() >= length && !value.ends_with("EXAMPLEKEY")
    };
    let marked = SECRET_MARKERS.into_iter().find(|(marker, length, _)| {
        text.split(marker).skip(1).any(|rest| has_value(rest, *length))
    });
    if is_pem { Some(PRIVATE_KEY_REASON) } else { marked.map(|(.., reason)| reason) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn secrets_are_recognized_by_content() {
        let begin = |kind: &str| format!("-----BEGIN {kind}-----");
        let pem = format!("{}\r\nb3BlbnNzaA", begin("OPENSSH PRIVATE KEY"));
        let utf16: Vec<u8> = pem.encode_utf16().flat_map(u16::to_le_bytes).collect();
        assert_eq!(detect_by_content(&utf16), Some(PRIVATE_KEY_REASON));
        for text in [
            pem,
            format!("{{\"private_key\": \"{}\\nMIIE\"}}", begin("PRIVATE KEY")),
            format!("{}\n\nlQOYBF", begin("PGP PRIVATE KEY BLOCK")),
            format!("AGE-SECRET-KEY-1{}", "Q".repeat(58)),
            format!("aws_secret_access_key = {}", "a".repeat(40)),
        ] {
            assert!(detect_by_content(text.as_bytes()).is_some(), "{text}");
        }
        for text in [
            format!("const header = \"{}\\n\" + body;", begin("RSA PRIVATE KEY")),
            format!("{}\nMIIB", begin("PUBLIC KEY")),
            "key.startsWith('suiprivkey1')".to_owned(),
            "aws_secret_access_key = abc/defEXAMPLEKEY".to_owned(),
        ] {
            assert_eq!(detect_by_content(text.as_bytes()), None, "{text}");
        }
    }
}
