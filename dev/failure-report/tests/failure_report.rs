//! The output of a test that fails, read from a child process.

use std::{env, fs, process::Command, thread};

use wcdn_failure_report::{add_log, waiting_for};

const CHILD: &str = "WCDN_FAILURE_REPORT_CHILD";

#[test]
fn a_failure_shows_conditions_and_log_tails_and_shortens_bodies() {
    if env::var_os(CHILD).is_some() {
        let directory = tempfile::tempdir().unwrap();
        let log = directory.path().join("edge.log");
        let lines: String = (1..=20_000).map(|n| format!("line {n}\n")).collect();
        fs::write(&log, lines).unwrap();
        add_log(&log);
        add_log(&log);
        add_log(&directory.path().join("missing.log"));
        let crashed = directory.path().join("crashed.log");
        fs::write(&crashed, format!("main panicked at a.rs:1:\nthe cause\n{}", "f\n".repeat(99)))
            .unwrap();
        add_log(&crashed);
        drop(waiting_for("a finished step"));
        let _other = thread::spawn(|| waiting_for("another test")).join().unwrap();
        let _waiting = waiting_for("the edge is ready");
        panic!("body:{}, complete: false", "é".repeat(1_000_000));
    }

    let mut child = Command::new(env::current_exe().unwrap());
    child.arg("--nocapture").env(CHILD, "1").env("RUST_LIB_BACKTRACE", "0");
    let output = child.output().unwrap();
    assert!(!output.status.success());
    let report = String::from_utf8(output.stderr).unwrap();
    assert!(report.len() < 5_000, "{} bytes", report.len());
    for expected in [
        "tests/failure_report.rs:",
        "body:éé",
        "é [1997024 bytes omitted] é",
        "éé, complete: false\nstill waiting for: the edge is ready\n--- last lines of ",
        "edge.log ---\nline 19971\n",
        "line 20000\n",
        "missing.log ---\ncannot read it",
        "crashed.log ---\nmain panicked at a.rs:1:\nthe cause\n",
    ] {
        assert_eq!(report.matches(expected).count(), 1, "{expected} in {report}");
    }
}
