//! What differs on a terminal: colour, width, and progress in one line.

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
    control_plane::{ControlPlane, file},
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
    let (mut shows, written) = terminal();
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
        text.contains("\r\x1b[Kchg_1: applied on 0 of 1 node; waiting for eu-1\r\x1b[KNODE"),
        "{text:?}"
    );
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
    for (answer, flag, sent) in [("n\n", "", 0), ("y\n", "", 2), ("n\n", "--yes", 4)] {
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
    shell.run("vaults create photos -q").await.done();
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
    assert!(shown(&shell, "files -q").await.0.contains(" 15366132 B"));
}

#[tokio::test]
async fn an_upload_summary_fits_100_columns_and_has_the_site_url() {
    let control_plane = ControlPlane::start().await;
    let shell = Shell::of(&control_plane).set("NO_COLOR", "1");
    shell.run("vaults create www --site -q").await.done();
    control_plane.state().shelf.fate = VersionState::Certified;
    shell.file("dist/index.html", "page");
    shell.file(&format!("dist/{}.js", "a".repeat(120)), &"x".repeat(247_000));
    for n in 0..23 {
        shell.file(&format!("dist/img/{n}.png"), "image");
    }

    let (text, code) = shown(&shell, "upload dist/ --vault www --wait").await;

    assert_eq!(code, Some(0), "{text}");
    let lines: Vec<&str> = text.lines().filter_map(|line| line.rsplit("\x1b[K").next()).collect();
    assert!(lines.len() < 30 && lines.iter().all(|line| line.chars().count() <= 100), "{text}");
    assert!(text.contains("aaa.js  241 KiB  certified"), "{text}");
    for line in ["and 5 more", "wcdn: site URL: https://eu.example/cdn/n/www/"] {
        assert!(lines.contains(&line), "{text}");
    }
}
