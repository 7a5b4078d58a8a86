//! Formats alerts as a 7-bit e-mail message. `mail-builder` encodes the subject and the body, so alert text cannot add headers.

use lettre::Address;
use mail_builder::{MessageBuilder, headers::raw::Raw};

use super::AlertNotification;

/// Maximum characters in a subject.
const MAX_SUBJECT_CHARS: usize = 200;

pub(super) fn compose_email(
    message: &AlertNotification,
    from: &Address,
    to: &[Address],
) -> Vec<u8> {
    let texts: Vec<String> = message.items.iter().map(|item| item.full_text()).collect();
    let mut mail = Vec::new();
    MessageBuilder::new()
        .from(("WCDN".to_owned(), from.to_string()))
        .to(to.iter().map(ToString::to_string).collect::<Vec<_>>())
        .subject(message.title().chars().take(MAX_SUBJECT_CHARS).collect::<String>())
        // The default would reveal the host name.
        .message_id(format!("{:032x}@{}", rand::random::<u128>(), from.domain()))
        .header("Auto-Submitted", Raw::new("auto-generated"))
        .text_body(texts.join("\n\n"))
        .serialize(&mut mail);
    mail
}

#[cfg(test)]
mod tests {
    use std::{
        io::Write as _,
        process::{Command, Stdio},
    };

    use serde_json::{Value, json};

    use super::*;
    use crate::alerts::message::samples;

    /// Composes a message for one alert, and parses it with Python's `email` package.
    fn round_trip(summary: &str, note: &str) -> Value {
        const PARSE: &str = "
import email, email.policy, json, sys
mail = email.message_from_binary_file(sys.stdin.buffer, policy=email.policy.strict)
json.dump({'names': sorted(mail.keys()), 'to': mail['to'], 'subject': mail['subject'], 'body': mail.get_content()}, sys.stdout)";
        let [from, to] = ["wcdn@example.com", "ann@example.com"].map(|it| it.parse().unwrap());
        let mut message = samples::message(summary);
        message.items.truncate(1);
        message.items[0].note = note.to_owned();
        let mail = String::from_utf8(compose_email(&message, &from, &[to])).unwrap();
        let is_valid = |line: &str| line.len() <= 998 && !line.contains(['\r', '\n', '\0']);
        assert!(mail.is_ascii() && mail.split("\r\n").all(is_valid), "{mail:?}");
        let mut python = Command::new("python3");
        python.args(["-c", PARSE]).stdin(Stdio::piped()).stdout(Stdio::piped());
        let mut python = python.spawn().unwrap();
        python.stdin.take().unwrap().write_all(mail.as_bytes()).unwrap();
        serde_json::from_slice(&python.wait_with_output().unwrap().stdout).unwrap()
    }

    #[test]
    #[ignore = "needs Python"]
    fn alert_text_cannot_inject_headers() {
        let names = json!([
            "Auto-Submitted",
            "Content-Transfer-Encoding",
            "Content-Type",
            "Date",
            "From",
            "MIME-Version",
            "Message-ID",
            "Subject",
            "To",
        ]);
        let long = "x".repeat(2_000);
        for text in [samples::HOSTILE, "a\nBcc: eve@a\n\nb", "a\r.\rBcc: eve@a\0", &long] {
            let mail = round_trip(text, text);
            assert_eq!((&mail["names"], &mail["to"]), (&names, &json!("ann@example.com")));
        }
    }

    #[test]
    #[ignore = "needs Python"]
    fn non_ascii_text_is_read_as_it_was_written() {
        let summary = "über 5 % in eu-west, seit zwölf Minuten, und es hört nicht auf — 日本";
        let mail = round_trip(summary, "Prüfen.");
        assert_eq!(mail["subject"], format!("critical: {summary}"));
        let body: Vec<&str> = mail["body"].as_str().unwrap().lines().collect();
        assert_eq!(body, [format!("critical: {summary}").as_str(), "Rule: errors", "Prüfen."]);
    }
}
