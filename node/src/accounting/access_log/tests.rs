use proptest::prelude::*;

use super::*;

fn record(path: &str, user_agent: &str, status: u16) -> Record {
    Record {
        site: None,
        vault: None,
        referrer: None,
        time: SystemTime::UNIX_EPOCH + Duration::from_micros(1_795_521_600_123_456),
        client: [127, 0, 0, 1].into(),
        method: "GET".into(),
        path: path.into(),
        protocol: "HTTP/1.1".into(),
        status,
        bytes: 42,
        micros: 1_500,
        cache: "HIT".into(),
        source: "memory".into(),
        request_id: "r-1".into(),
        user_agent: user_agent.into(),
        completed: true,
    }
}

fn formatted(format: Format, record: &Record) -> String {
    String::from_utf8(RecordRef::from(record).line(format)).unwrap()
}

fn settings(path: PathBuf, format: Format, sample: f64) -> Settings {
    Settings { target: Target::File(path), format, sample }
}

fn started(settings: Settings) -> io::Result<AccessLog> {
    AccessLog::start(settings, Counter::default())
}

#[test]
fn the_combined_format_is_what_log_tools_read() {
    assert_eq!(
        formatted(Format::Clf, &record("/cdn/x", "curl/8", 200)),
        "127.0.0.1 - - [24/Nov/2026:12:00:00 +0000] \"GET /cdn/x HTTP/1.1\" 200 42 \"-\" \
         \"curl/8\" 1.5ms HIT memory r-1\n"
    );
}

proptest! {
    #[test]
    fn clf_addresses_times_and_numbers_match_the_standard_formatters(
        client in any::<IpAddr>(),
        seconds in 0..5_000_000_000_u64,
        bytes in any::<u64>(),
    ) {
        let time = SystemTime::UNIX_EPOCH + Duration::from_secs(seconds);
        let base = record("/\"ü", "a\\", 200);
        let record = Record { client, time, bytes, micros: 9_960, completed: false, ..base };
        let time = jiff::Timestamp::try_from(time).unwrap().strftime("%d/%b/%Y:%H:%M:%S +0000");
        let request = r#""GET /\"\xc3\xbc HTTP/1.1""#;
        let end = r#""-" "a\\" 10.0ms HIT memory r-1 cut"#;
        let expected = format!("{client} - - [{time}] {request} 200 {bytes} {end}\n");
        prop_assert_eq!(formatted(Format::Clf, &record), expected);
    }

    #[test]
    fn a_record_is_one_line_whatever_the_viewer_sent(path in any::<String>(), agent in any::<String>()) {
        let record = record(&path, &agent, 200);
        let json = formatted(Format::Json, &record);
        prop_assert_eq!(json.lines().count(), 1);
        prop_assert_eq!(serde_json::from_str::<Record>(&json).unwrap(), record.clone());
        let clf = formatted(Format::Clf, &record);
        let text = clf.strip_suffix('\n').unwrap();
        prop_assert!(text.bytes().all(|byte| (b' '..=b'~').contains(&byte)));
    }

    #[test]
    fn what_is_cut_stays_text(text in any::<String>(), most in 0usize..20) {
        let cut = line::bounded(&text, most);
        prop_assert!(cut.len() <= most && text.starts_with(cut));
    }
}

#[test]
fn nobody_is_let_in_by_a_link_that_was_logged() {
    for (path, logged) in [
        (
            "/cdn/l/1798761600~1~f~2C5Gaz/photos/cat.jpg?a=b",
            "/cdn/l/1798761600~1~*/photos/cat.jpg?a=b",
        ),
        ("/cdn/l/1798761600%7E1%7Ef%7E2C5Gaz/photos/", "/cdn/l/1798761600*/photos/"),
        ("/cdn/l/2C5Gaz", "/cdn/l/2*"),
        ("/cdn/l/", "/cdn/l/*"),
        ("/cdn/n/l/cdn/l/a", "/cdn/n/l/cdn/l/a"),
        ("", ""),
    ] {
        assert_eq!(without_link(path), logged);
    }
}

#[test]
fn only_the_origin_of_a_referrer_is_logged() {
    for (url, logged) in [
        ("https://a.example/cdn/l/1~1~f~secret/b", "https://a.example/"),
        ("http://user:secret@a.example:8080?secret", "http://a.example:8080/"),
        ("/cdn/l/1~1~f~secret/b?next=https://a.example", "-"),
        ("https://a.example%2Fsecret", "-"),
    ] {
        let record = Record { referrer: line::referrer_origin(url), ..record("/", "curl/8", 200) };
        assert!(formatted(Format::Clf, &record).contains(&format!(" 42 \"{logged}\" ")), "{url}");
    }
}

#[test]
fn closing_writes_what_waits() {
    let home = tempfile::tempdir().unwrap();
    let path = home.path().join("access.log");
    let log = started(settings(path.clone(), Format::Json, 1.0)).unwrap();
    for _ in 0..500 {
        log.write(record("/", "", 200));
    }
    log.close();
    assert_eq!(std::fs::read_to_string(path).unwrap().lines().count(), 500);
}

#[test]
fn errors_are_logged_even_if_nothing_else_is() {
    let home = tempfile::tempdir().unwrap();
    let path = home.path().join("access.log");
    let log = started(settings(path.clone(), Format::Json, 0.0)).unwrap();
    for status in [200, 404, 502, 200, 503] {
        log.write(record("/", "", status));
    }
    log.close();
    assert_eq!(std::fs::read_to_string(path).unwrap().lines().count(), 2);
}

#[test]
fn a_full_disk_drops_lines_and_counts_them() {
    let dropped = Counter::default();
    let settings = settings("/dev/full".into(), Format::Json, 1.0);
    let log = AccessLog::start(settings, dropped.clone()).unwrap();
    for _ in 0..2_000 {
        log.write(record(&"x".repeat(1_000), "", 200));
    }
    log.close();
    assert!(dropped.get() > 0);
}

#[test]
fn a_file_that_cannot_be_opened_is_an_error_at_start() {
    let refused = started(settings("/no/such/folder/log".into(), Format::Json, 1.0));
    assert_eq!(refused.unwrap_err().kind(), io::ErrorKind::NotFound);
}

#[tokio::test]
async fn a_log_that_was_rotated_goes_on_in_the_new_file() {
    let home = tempfile::tempdir().unwrap();
    let path = home.path().join("access.log");
    let log = started(settings(path.clone(), Format::Json, 1.0)).unwrap();
    std::fs::rename(&path, home.path().join("access.log.1")).unwrap();
    let end = tokio::time::Instant::now() + Duration::from_secs(10);
    while !path.exists() {
        assert!(tokio::time::Instant::now() < end, "the file was not opened again");
        // There is never a quiet moment.
        log.write(record("/old", "", 200));
        tokio::time::sleep(Duration::from_millis(5)).await;
    }
    log.write(record("/new", "", 200));
    log.close();
    assert!(std::fs::read_to_string(path).unwrap().contains("/new"));
}

#[tokio::test]
async fn deleting_the_log_on_a_full_disk_resumes_logging() {
    let home = tempfile::tempdir().unwrap();
    let path = home.path().join("access.log");
    std::os::unix::fs::symlink("/dev/full", &path).unwrap();
    let log = started(settings(path.clone(), Format::Json, 1.0)).unwrap();
    log.write(record("/old", "", 200));
    std::fs::remove_file(&path).unwrap();
    let deadline = tokio::time::Instant::now() + Duration::from_secs(10);
    while !path.exists() {
        assert!(tokio::time::Instant::now() < deadline, "the file was not reopened");
        tokio::time::sleep(Duration::from_millis(5)).await;
    }
    log.write(record("/new", "", 200));
    log.close();
    assert!(std::fs::read_to_string(path).unwrap().contains("/new"));
}

#[test]
fn json_has_no_character_that_a_terminal_obeys() {
    let agent = "a\u{9b}31m\u{202e}b\u{200b}\u{7f}\u{feff}\u{e0001}ü";
    let line = formatted(Format::Json, &record("/", agent, 200));
    assert!(line.contains("a\\u009b31m\\u202eb\\u200b\\u007f\\ufeff\\udb40\\udc01ü"), "{line}");
    let read: serde_json::Value = serde_json::from_str(&line).unwrap();
    assert!(read.to_string().contains(agent), "nothing is lost");
}

#[test]
fn a_json_line_is_the_serialized_record() {
    for text in [None, Some("text".to_owned())] {
        let base = record("/", "curl/8", 200);
        let record = Record { site: text.clone(), vault: text.clone(), referrer: text, ..base };
        let expected = serde_json::to_string(&record).unwrap();
        assert_eq!(formatted(Format::Json, &record), format!("{expected}\n"));
    }
}

#[test]
fn a_full_or_closed_queue_rejects_lines() {
    let lines = LineQueue::default();
    let mut batch = Vec::new();
    assert!(lines.try_push(&vec![b'\n'; queue::MAX_QUEUED_BYTES]));
    assert!(!lines.try_push(b"full\n"));
    assert!(lines.drain_into(&mut batch, Duration::ZERO).is_continue());
    assert!(lines.try_push(b"last\n"));
    lines.close();
    assert!(!lines.try_push(b"closed\n"));
    assert!(lines.drain_into(&mut batch, Duration::ZERO).is_break());
    assert_eq!(&batch[queue::MAX_QUEUED_BYTES..], b"last\n");
}

#[test]
fn a_partly_written_line_is_kept_for_the_next_write() {
    let dropped = Counter::default();
    let mut batch = b"one\ntwo\nthree\nfour\n".to_vec();
    let mut disk = io::Cursor::new([0_u8; 5]);
    let write = |lines: &[u8]| io::Write::write(&mut disk, lines);
    assert!(writer::write_batch(&mut batch, write, &dropped).is_err());
    assert_eq!(disk.get_ref(), b"one\nt");
    assert_eq!(batch, b"wo\n");
    assert_eq!(dropped.get(), 2);
}
