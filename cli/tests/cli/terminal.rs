//! What differs on a terminal: colour, width, and progress in one line.

mod review;

use std::{
    fs::File,
    io::{Read as _, Write as _},
    os::fd::OwnedFd,
    process::Stdio,
};

use rustix::{
    fs::{Mode, OFlags},
    pty::{OpenptFlags, grantpt, openpt, ptsname, unlockpt},
    termios::{Winsize, tcsetwinsize},
};
use wcdn_proto::pb::{
    admin::v1::{BlockedId, NodeState, VersionState},
    edge::v1::RedisOutcome,
};

use super::{
    changes::{applied, other},
    control_plane::{ControlPlane, KEY, file},
    program::{Shell, id},
};

/// A terminal of 60 columns: the end that shows, and the end that programs write to.
fn terminal() -> (File, OwnedFd) {
    let shows = openpt(OpenptFlags::RDWR | OpenptFlags::NOCTTY).expect("a terminal");
    grantpt(&shows).expect("it is ours");
    unlockpt(&shows).expect("it is ours");
    let name = ptsname(&shows, Vec::new()).expect("it has a name");
    let flags = OFlags::RDWR | OFlags::NOCTTY;
    let written = rustix::fs::open(name, flags, Mode::empty()).expect("it opens");
    let size = Winsize { ws_row: 24, ws_col: 60, ws_xpixel: 0, ws_ypixel: 0 };
    tcsetwinsize(&written, size).expect("it has a size");
    (File::from(shows), written)
}

/// Runs the line on a terminal; what it shows, and the exit code.
async fn shown(shell: &Shell, line: &str) -> (String, Option<i32>) {
    shown_on(terminal(), shell, line).await
}

async fn shown_on(
    (mut shows, written): (File, OwnedFd),
    shell: &Shell,
    line: &str,
) -> (String, Option<i32>) {
    let mut command = shell.command(line);
    command.stdout(Stdio::from(written.try_clone().expect("it is open"))).stderr(written);
    let mut child = command.spawn().expect("it runs");
    // The writing end is now the program's alone, so that reading ends with it.
    drop(command);
    let reading = tokio::task::spawn_blocking(move || {
        let (mut text, mut part) = (Vec::new(), [0; 1024]);
        while let Ok(length @ 1..) = shows.read(&mut part) {
            text.extend_from_slice(&part[..length]);
        }
        String::from_utf8(text).expect("it prints text")
    });
    let status = child.wait().await.expect("it ends");
    (reading.await.expect("it is read"), status.code())
}

#[tokio::test]
async fn a_purge_of_everything_is_asked_about_where_somebody_can_answer() {
    let control_plane = ControlPlane::start().await;
    let shell = Shell::of(&control_plane);
    for (answer, purges) in [("n\n", 0), ("\n", 0), ("y\n", 1)] {
        let (mut shows, written) = terminal();
        let mut command = shell.command("purge --all");
        command.stdin(Stdio::from(written.try_clone().expect("it is open")));
        command.stdout(Stdio::from(written.try_clone().expect("it is open"))).stderr(written);
        // It is read once it is asked for.
        shows.write_all(answer.as_bytes()).expect("somebody types");
        let status = command.status().await.expect("it ends");
        assert_eq!(
            (status.success(), control_plane.state().asked.len()),
            (purges > 0, purges),
            "{answer:?}"
        );
    }
}

#[tokio::test]
async fn a_terminal_gets_colour_unless_somebody_asked_for_none() {
    let control_plane = ControlPlane::start().await;
    control_plane
        .tell(vec![applied("eu-1", 4_000, RedisOutcome::None), other("us-1", NodeState::Lost)]);
    let shell = Shell::of(&control_plane);
    let (text, code) = shown(&shell, "barrier --wait").await;
    assert_eq!(code, Some(5));
    assert!(text.contains("\x1b[32mapplied\x1b[0m"), "{text:?}");
    assert!(text.contains("\x1b[31mlost\x1b[0m"), "{text:?}");
    let (text, _) = shown(&shell.set("NO_COLOR", "1"), "receipt chg_1").await;
    assert!(text.contains("applied") && !text.contains('\x1b'), "{text:?}");
}

#[tokio::test]
async fn progress_is_one_line_that_is_rewritten_and_then_gone() {
    let control_plane = ControlPlane::start().await;
    control_plane.tell(vec![other("eu-1", NodeState::Pending)]);
    let shell = Shell::of(&control_plane).set("NO_COLOR", "1");
    let (text, code) = shown(&shell, "barrier --wait --timeout 2s").await;
    assert_eq!(code, Some(5));
    assert!(
        text.contains("\r\x1b[Kapplied on 0 of 1 edge; waiting for eu-1\r\x1b[KEDGE"),
        "{text:?}"
    );
}

#[tokio::test]
async fn help_fits_a_terminal_even_if_it_reports_no_height() {
    let control_plane = ControlPlane::start().await;
    let shell = Shell::of(&control_plane).set("NO_COLOR", "1");
    for line in ["--help", "alerts silences create --help", "alerts channels create --help"] {
        let (shows, written) = terminal();
        let size = Winsize { ws_row: 0, ws_col: 80, ws_xpixel: 0, ws_ypixel: 0 };
        tcsetwinsize(&written, size).expect("it has a size");
        let (text, code) = shown_on((shows, written), &shell, line).await;
        assert_eq!(code, Some(0));
        assert!(text.lines().all(|line| line.chars().count() <= 80), "{text}");
    }
}

#[tokio::test]
async fn a_table_is_not_wider_than_the_terminal() {
    let control_plane = ControlPlane::start().await;
    let reason = "a reason that goes on for longer than anybody would care to read".to_owned();
    let block = BlockedId { id: id(1), reason, by: "o".into(), ..BlockedId::default() };
    control_plane.state().blocks = vec![block];
    let (text, code) = shown(&Shell::of(&control_plane), "blocks --quiet").await;
    assert_eq!(code, Some(0));
    assert!(text.contains("a reaso…\r\n"), "{text:?}");
}

#[tokio::test]
async fn sensitive_files_need_consent_before_anything_is_sent() {
    let control_plane = ControlPlane::start().await;
    let shell = Shell::of(&control_plane);
    shell.file("dist/a.js", "code");
    shell.file("dist/.env", "A=1");
    for (answer, flag, sent) in
        [("n\n", "", 0), ("y\n", "--yes", 0), ("y\n", "", 2), ("n\n", "--allow .env", 4)]
    {
        let (mut shows, written) = terminal();
        let mut command = shell.command(&format!("upload dist/ --vault www -q {flag}"));
        command.stdin(Stdio::from(written.try_clone().expect("it is open")));
        command.stdout(Stdio::null()).stderr(written);
        shows.write_all(answer.as_bytes()).expect("the user types");
        let status = command.status().await.expect("it ends");
        assert_eq!((status.success(), control_plane.state().shelf.heads.len()), (sent > 0, sent));
    }
}

#[tokio::test]
async fn an_export_is_escaped_on_a_terminal_and_exact_in_a_pipe() {
    let control_plane = ControlPlane::start().await;
    let shell = Shell::of(&control_plane);
    shell.create_public_vault("photos").await;
    let note = "\u{9b}2J\u{202e}";
    let mut cat = file(1, "photos", "cat\u{202e}.png", 1);
    cat.metadata.insert("note".to_owned(), note.to_owned());
    control_plane.state().shelf.files = vec![cat];
    for line in ["export --vault photos -q", "export --vault photos -q --json"] {
        let (text, _) = shown(&shell, line).await;
        assert!(text.is_ascii() && text.contains("\\u009b2J\\u202e"), "{text:?}");
    }
    assert!(shell.run("export --vault photos -q").await.done().contains(note));
    let json = shell.run("export --vault photos -q --json").await.done();
    let list: serde_json::Value = serde_json::from_str(&json).expect("it prints JSON");
    assert!(json.is_ascii() && list["versions"][0]["name"] == "cat\u{202e}.png", "{json}");
}

#[tokio::test]
async fn sizes_are_rounded_on_a_terminal_and_exact_for_scripts() {
    let control_plane = ControlPlane::start().await;
    control_plane.state().shelf.files = vec![file(1, "photos", "cat.png", 15_366_132)];
    let shell = Shell::of(&control_plane);

    for line in ["files", "files show fil_1", "files versions fil_1"] {
        let (text, _) = shown(&shell, line).await;
        assert!(text.contains(" 14.7 MiB"), "{text}");
        assert!(shell.run(line).await.done().contains(" 15366132 B"), "{line}");
    }
    assert!(!shown(&shell, "files").await.0.contains(".250Z"));
    assert!(shown(&shell, "files -q").await.0.contains(" 15366132 B"));
}

#[tokio::test]
async fn an_upload_summary_fits_the_terminal_and_has_the_site_url() {
    let control_plane = ControlPlane::start().await;
    let shell = Shell::of(&control_plane).set("NO_COLOR", "1");
    shell.create_public_vault("www --site").await;
    control_plane.state().shelf.fate = VersionState::Certified;
    shell.file("dist/index.html", "page");
    shell.file(&format!("dist/{}.js", "a".repeat(120)), &"x".repeat(247_000));
    for n in 0..23 {
        shell.file(&format!("dist/img/{n}.png"), "image");
    }

    let (text, code) = shown(&shell, "upload dist/ --vault www --wait").await;

    assert_eq!(code, Some(0), "{text}");
    let lines: Vec<&str> = text.lines().filter_map(|line| line.rsplit("\x1b[K").next()).collect();
    assert!(lines.len() < 35 && lines.iter().all(|line| line.chars().count() <= 60), "{text}");
    assert!(text.contains("aaa.js  241 KiB  certified"), "{text}");
    for line in ["and 5 more", "wcdn: site URL: https://eu.example/cdn/n/www/"] {
        assert!(lines.contains(&line), "{text}");
    }
}

#[tokio::test]
async fn a_wide_table_keeps_all_its_text_on_a_terminal_and_its_rows_in_a_pipe() {
    let control_plane = ControlPlane::start().await;
    let reason = "a reason that goes on for longer than anybody would care to read";
    let block = BlockedId { id: id(1), reason: reason.to_owned(), ..BlockedId::default() };
    control_plane.state().blocks = vec![block];
    let shell = Shell::of(&control_plane).set("NO_COLOR", "1");

    let (text, _) = shown(&shell, "blocks list").await;

    assert!(text.lines().all(|line| line.chars().count() <= 60), "{text}");
    let words = text.split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(words.contains(&format!("ID {}", id(1))) && words.contains(reason), "{text}");
    let piped = shell.run("blocks list").await.done();
    assert!(piped.lines().any(|row| row.starts_with(&id(1)) && row.ends_with(reason)), "{piped}");
}

#[tokio::test]
async fn messages_and_progress_fit_but_suggested_commands_stay_whole() {
    let control_plane = ControlPlane::start().await;
    let pending = |number: u8| other(&format!("asia-pacific-{number}"), NodeState::Pending);
    control_plane.tell((1..5).map(pending).collect());
    let shell = Shell::of(&control_plane).set("NO_COLOR", "1");

    let (text, _) = shown(&shell, "edges ping --wait --timeout 2s").await;

    let text = text.replace("\x1b[K", "");
    assert!(text.split(['\r', '\n']).all(|line| line.chars().count() <= 60), "{text}");
    assert!(text.contains("wcdn edges receipt chg_1 --wait\r\n"), "{text}");
}

#[tokio::test]
async fn the_doctor_shows_progress_while_it_waits() {
    const PROGRESS: &[u8] = b"\r\x1b[Kchecking the network (";
    let silent = tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("a free port");
    let url = format!("http://{}", silent.local_addr().expect("it is bound"));
    let shell = Shell::bare().set("WCDN_API_KEY", KEY).set("WCDN_ENDPOINT", url);
    let (mut shows, written) = terminal();

    let _doctor = shell.command("doctor").stderr(written).spawn().expect("it runs");

    let mut start = [0; PROGRESS.len()];
    shows.read_exact(&mut start).expect("it prints progress");
    assert_eq!(start, PROGRESS);
}

#[tokio::test]
async fn a_slow_download_shows_progress() {
    const PROGRESS: &[u8] = b"\r\x1b[Kdownloading: 4 B of 9 B (";
    let control_plane = ControlPlane::start().await;
    let shell = Shell::of(&control_plane);
    shell.create_public_vault("photos").await;
    let edge = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let mut cat = file(1, "photos", "cat.png", 9);
    let version = cat.current.as_mut().unwrap();
    version.set_state(VersionState::Certified);
    version.urls = [("eu".to_owned(), format!("http://{}/", edge.local_addr().unwrap()))].into();
    control_plane.state().shelf.files = vec![cat];
    let (mut shows, written) = terminal();
    std::thread::spawn(move || {
        // The first connection only measures the latency.
        let mut stream = edge.incoming().nth(1).unwrap().unwrap();
        stream.read_exact(&mut [0]).unwrap();
        stream.write_all(b"HTTP/1.1 200 OK\r\ncontent-length: 9\r\n\r\npart").unwrap();
        stream.read_to_end(&mut Vec::new())
    });

    let _download = shell.command("download photos/cat.png").stderr(written).spawn().unwrap();

    let reading = tokio::task::spawn_blocking(move || {
        let (mut text, mut byte) = (Vec::new(), [0]);
        while !text.ends_with(PROGRESS) {
            assert!(shows.read_exact(&mut byte).is_ok(), "{}", text.escape_ascii());
            text.extend(byte);
        }
    });
    reading.await.unwrap();
}
