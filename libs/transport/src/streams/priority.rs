//! The priority of a response (RFC 9218).

/// How urgent a response is, and whether it shares the connection with responses that are equally urgent.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Priority {
    /// From 0, the most urgent, to 7.
    pub(crate) urgency: u8,
    /// Whether the client can use a part of the response.
    pub(crate) is_incremental: bool,
}

/// The urgency if a `Priority` header has none (RFC 9218 §4.1).
const DEFAULT_URGENCY: u8 = 3;

impl Priority {
    /// Parses a `Priority` request header. Unknown and invalid members are ignored.
    pub(crate) fn parse(header: &[u8]) -> Self {
        let mut priority = Self { urgency: DEFAULT_URGENCY, is_incremental: false };
        for member in header.split(|byte| *byte == b',') {
            match without_parameters(member) {
                [b'u', b'=', digit @ b'0'..=b'7'] => priority.urgency = digit - b'0',
                b"i" | b"i=?1" => priority.is_incremental = true,
                b"i=?0" => priority.is_incremental = false,
                _ => {}
            }
        }
        priority
    }

    /// Returns the priority for a request without the header. Content that blocks rendering goes first, and all other
    /// responses share the connection.
    pub(crate) fn of_content_type(content_type: &[u8]) -> Self {
        let urgency = match without_parameters(content_type) {
            b"text/html" => 1,
            b"text/css" | [b'f', b'o', b'n', b't', b'/', ..] => 2,
            // Browsers omit the header for a script with the default urgency, so it must not be higher.
            b"text/javascript" | b"application/javascript" => DEFAULT_URGENCY,
            _ => return Self { urgency: DEFAULT_URGENCY + 1, is_incremental: true },
        };
        Self { urgency, is_incremental: false }
    }
}

fn without_parameters(value: &[u8]) -> &[u8] {
    value.split(|byte| *byte == b';').next().unwrap_or_default().trim_ascii()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn headers_are_parsed_and_invalid_members_are_ignored() {
        for (header, urgency, is_incremental) in [
            ("", 3, false),
            ("u=0", 0, false),
            ("i", 3, true),
            ("u=5, i", 5, true),
            ("i=?1,u=7;x=1", 7, true),
            ("u=1, i, u=2, i=?0", 2, false),
            ("u=8, i=1", 3, false),
            ("u=-1, other=2, i", 3, true),
        ] {
            let expected = Priority { urgency, is_incremental };
            assert_eq!(Priority::parse(header.as_bytes()), expected, "{header}");
        }
    }

    #[test]
    fn content_that_blocks_rendering_goes_first() {
        let types = ["text/html; charset=utf-8", "text/css", "text/javascript", "image/png"];
        let priorities = types.map(|it| Priority::of_content_type(it.as_bytes()));
        assert!(priorities.is_sorted_by(|first, second| first.urgency < second.urgency));
        assert_eq!(priorities.map(|it| it.is_incremental), [false, false, false, true]);
        assert_eq!(Priority::of_content_type(b"font/woff2"), priorities[1]);
        assert_eq!(Priority::of_content_type(b""), priorities[3]);
    }

    proptest! {
        #[test]
        fn any_header_gives_a_valid_urgency(header in "[ui=?,; 0-9\\-]{0,24}") {
            prop_assert!(Priority::parse(header.as_bytes()).urgency <= 7);
        }
    }
}
