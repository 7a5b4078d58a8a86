//! How positions, times and amounts are written.

use std::time::Duration;

use jiff::Timestamp;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use wcdn_proto::{
    ContentId, InvalidLine, InvalidMoment, Position, RemovalTarget, Span, VaultUrl, parse_time_ms,
    written::is_invisible,
};

/// What stands where there is nothing.
pub(crate) const NOTHING: &str = "-";

/// The expiry of an imported file for which Walrus reports none.
pub(crate) const UNKNOWN_EXPIRY: &str = "unknown; to learn it for a deletable blob, import its Sui object ID, \
                                         or follow its owner with `wcdn vaults follow`";

/// Parses an argument that identifies one blob, and returns the text to send.
pub(crate) fn parse_id(text: &str) -> Result<String, InvalidLine> {
    if let Some(url) = VaultUrl::with_host(text).filter(|_| named_url(text).is_none()) {
        return Ok(url.expose().to_owned());
    }
    match VaultUrl::parse(text) {
        Some(url) => Ok(url.expose().to_owned()),
        None => match RemovalTarget::named(text) {
            Ok(id) => Ok(id.to_string()),
            Err(problem) => named_url(text).ok_or(problem),
        },
    }
}

/// Returns the URL to send, if `text` is one HTTP URL. Any path can be valid, because the host may belong to a site.
pub(crate) fn http_url(text: &str) -> Option<String> {
    let url = VaultUrl::with_host(text).filter(|url| url.expose().contains("://"))?;
    Some(url.expose().to_owned()).filter(|url| !url.contains(char::is_whitespace))
}

/// Converts a `VAULT/NAME` argument to the file's named URL. Returns `None` for a folder, and for text that looks like an ID or
/// a URL, so that a mistake in it is still reported as such.
pub(crate) fn named_url(text: &str) -> Option<String> {
    const ENCODED: &AsciiSet =
        &NON_ALPHANUMERIC.remove(b'/').remove(b'.').remove(b'-').remove(b'_');
    let (vault, name) = text.split_once('/')?;
    let is_file = !matches!(vault, "" | "." | "..") && !name.is_empty() && !name.ends_with('/');
    // A name may contain the characters that separate IDs.
    let word = text.replace(|c: char| c.is_whitespace() || ",;|".contains(c), "_");
    let is_other = text.contains("://")
        || text.contains("/cdn/")
        || RemovalTarget::named(vault).is_ok()
        || !matches!(RemovalTarget::named(&word), Err(InvalidLine::Unknown));
    (is_file && !is_other).then(|| format!("/cdn/n/{}", utf8_percent_encode(text, ENCODED)))
}

/// Formats the date of a Unix time in milliseconds, where 0 means none.
pub(crate) fn date(unix_ms: u64) -> Option<String> {
    Some(time(unix_ms).filter(|_| unix_ms > 0)?.split_once('T')?.0.to_owned())
}

/// A text that is no position.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
#[error("invalid log position {text:?}: expected EPOCH:SEQ, such as 1:42")]
pub(crate) struct InvalidPosition {
    text: String,
}

/// `EPOCH:SEQ`.
pub(crate) fn parse_position(text: &str) -> Result<Position, InvalidPosition> {
    let number = |digits: &str| {
        let is_number = digits.bytes().all(|digit| digit.is_ascii_digit());
        if is_number { digits.parse().ok() } else { None }
    };
    text.split_once(':')
        .and_then(|(epoch, seq)| Some(Position { epoch: number(epoch)?, seq: number(seq)? }))
        .ok_or_else(|| InvalidPosition { text: text.chars().take(80).collect() })
}

/// `EPOCH:SEQ`, which [`parse_position`] reads.
pub(crate) fn position(position: Position) -> String {
    format!("{}:{}", position.epoch, position.seq)
}

/// Replaces the REST API's name for an unrecognized enum value with the CLI's.
pub(crate) fn rename_unspecified(name: &mut String) {
    if name == "unspecified" {
        "unknown".clone_into(name);
    }
}

/// A time in RFC 3339, in UTC; none of one beyond all calendars.
pub(crate) fn time(unix_ms: u64) -> Option<String> {
    let time = Timestamp::from_millisecond(i64::try_from(unix_ms).ok()?).ok()?;
    Some(format!("{time:.3}"))
}

/// A moment, by this machine's clock where it is counted from now.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Moment(u64);

impl Moment {
    /// This one.
    pub(crate) fn now() -> Self {
        Self(u64::try_from(Timestamp::now().as_millisecond()).unwrap_or(0))
    }

    /// Unix time in milliseconds; 0 for never.
    pub(crate) fn unix_ms(self) -> u64 {
        self.0
    }
}

/// A time, or a date, which begins it.
pub(crate) fn parse_moment(text: &str) -> Result<Moment, InvalidMoment> {
    parse_time_ms(text).map(Moment)
}

/// A time, a span from now, or never.
pub(crate) fn parse_end(text: &str) -> Result<Moment, String> {
    match text.parse::<Span>() {
        _ if text == "never" => Ok(Moment(0)),
        Ok(span) => Ok(Moment(Moment::now().0.saturating_add(millis(span.duration())))),
        Err(_) => parse_moment(text).map_err(|told| {
            format!("{told}; a duration such as 90d, or \"never\", is also accepted")
        }),
    }
}

/// A time, or a span back from now.
pub(crate) fn parse_past(text: &str) -> Result<Moment, String> {
    match text.parse::<Span>() {
        Ok(span) => Ok(Moment(Moment::now().0.saturating_sub(millis(span.duration())))),
        Err(_) => parse_moment(text)
            .map_err(|told| format!("{told}; a duration such as 24h is also accepted")),
    }
}

/// A reason or a note, in which no id is lost that was meant to be acted upon.
pub(crate) fn parse_words(text: &str) -> Result<String, String> {
    match ContentId::within(text).flatten().next() {
        Some(id) => Err(format!(
            "this text contains the ID {id}, which would be ignored; pass IDs as separate arguments before \
                this option"
        )),
        None => Ok(text.to_owned()),
    }
}

/// A span in milliseconds.
pub(crate) fn millis(span: Duration) -> u64 {
    u64::try_from(span.as_millis()).unwrap_or(u64::MAX)
}

/// A span as people read it, rounded up, since it is an upper bound.
pub(crate) fn after(micros: u64) -> String {
    match micros {
        0..10_000 => {
            let tenths = micros.div_ceil(100);
            format!("{}.{} ms", tenths / 10, tenths % 10)
        }
        10_000..10_000_000 => format!("{} ms", micros.div_ceil(1_000)),
        _ => format!("{} s", micros.div_ceil(1_000_000)),
    }
}

/// Formats a size in binary units, rounded.
pub(crate) fn bytes(count: u64) -> String {
    const UNITS: [&str; 5] = ["B", "KiB", "MiB", "GiB", "TiB"];
    let (mut unit, mut tenths) = (0, u128::from(count) * 10);
    while tenths >= 10_240 && unit + 1 < UNITS.len() {
        (unit, tenths) = (unit + 1, (tenths + 512) / 1_024);
    }
    match unit {
        0 => format!("{count} B"),
        _ if tenths < 1_000 => format!("{}.{} {}", tenths / 10, tenths % 10, UNITS[unit]),
        _ => format!("{} {}", tenths / 10, UNITS[unit]),
    }
}

/// `1 node`, `2 nodes`.
pub(crate) fn count(number: u64, thing: &str) -> String {
    if number == 1 { format!("1 {thing}") } else { format!("{number} {thing}s") }
}

/// A text from outside without what would command a terminal, or make it show another text than it is.
pub(crate) fn plain(text: &str) -> String {
    let visible = text.chars().filter(|c| !is_invisible(*c));
    visible.map(|c| if c.is_control() { ' ' } else { c }).collect()
}

/// Quotes an argument of a suggested command for a POSIX shell, if it needs that.
pub(crate) fn quoted(argument: &str) -> String {
    match argument.chars().all(|c| c.is_alphanumeric() || "/._-".contains(c)) {
        true => argument.to_owned(),
        false => format!("'{}'", argument.replace('\'', "'\\''")),
    }
}

/// Formats an amount of FROST (10⁻⁹ WAL) in WAL.
pub(crate) fn wal(frost: u64) -> String {
    coins(frost, "WAL")
}

/// Formats an amount of MIST (10⁻⁹ SUI) in SUI.
pub(crate) fn sui(mist: u64) -> String {
    coins(mist, "SUI")
}

/// Formats billionths of a coin, rounded down to four decimals as in the dashboard.
fn coins(units: u64, symbol: &str) -> String {
    format!("{}.{:04} {symbol}", units / 1_000_000_000, units % 1_000_000_000 / 100_000)
}

/// Formats a cost in FROST, and the part of it that is an estimate.
pub(crate) fn cost(frost: u64, estimated: u64) -> String {
    match estimated {
        0 => wal(frost),
        _ if estimated == frost => format!("{} (estimated)", wal(frost)),
        _ => format!("{} ({} estimated)", wal(frost), wal(estimated)),
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn print_then_parse_gives_the_same_position(epoch: u64, seq: u64) {
            let there = Position { epoch, seq };
            prop_assert_eq!(parse_position(&position(there)), Ok(there));
        }

        #[test]
        fn any_text_is_a_position_or_refused(text in "[0-9+: -]{0,12}") {
            if let Ok(there) = parse_position(&text) {
                prop_assert_eq!(parse_position(&position(there)), Ok(there));
            }
        }

        #[test]
        fn any_time_is_written_or_left_out(unix_ms: u64) {
            prop_assert!(time(unix_ms).is_none_or(|text| text.ends_with('Z')));
        }
    }

    #[test]
    fn what_has_no_number_on_each_side_is_no_position() {
        for text in ["", ":", "1", "1:", ":1", "+1:2", "1:2:3", "1:99999999999999999999"] {
            assert!(parse_position(text).is_err(), "{text}");
        }
    }

    #[test]
    fn what_is_shown_is_what_was_said() {
        assert_eq!(plain("a\u{202e}b\u{200b}c\u{2066}d\u{feff}"), "abcd");
        assert_eq!(plain("\u{1b}[2Jé 日本"), " [2Jé 日本");
    }

    #[test]
    fn a_cost_is_told_in_the_coin_that_people_buy() {
        assert_eq!([0, 1_234_567_890, 99_999].map(wal), ["0.0000 WAL", "1.2345 WAL", "0.0000 WAL"]);
    }

    #[test]
    fn an_estimated_cost_is_marked() {
        assert_eq!(cost(180_100_000, 0), "0.1801 WAL");
        assert_eq!(cost(180_100_000, 180_100_000), "0.1801 WAL (estimated)");
        assert_eq!(cost(360_200_000, 180_100_000), "0.3602 WAL (0.1801 WAL estimated)");
    }

    #[test]
    fn spans_are_rounded_up() {
        let written = [0, 1, 9_900, 9_901, 38_001, 9_999_999, 12_000_001].map(after);
        assert_eq!(written, ["0.0 ms", "0.1 ms", "9.9 ms", "10.0 ms", "39 ms", "10000 ms", "13 s"]);
    }

    #[test]
    fn times_have_milliseconds_and_a_zone() {
        assert_eq!(time(1_764_114_253_007).as_deref(), Some("2025-11-25T23:44:13.007Z"));
    }
}
