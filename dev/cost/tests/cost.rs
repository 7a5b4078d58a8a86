//! The program, run as cargo and `scripts/phase` run it.

#![allow(clippy::unwrap_used, reason = "helpers of tests are tests")]

use std::{
    fs,
    path::Path,
    process::{Command, Output},
};

fn cost(directory: &Path, arguments: &[&str]) -> Output {
    let mut command = Command::new(env!("CARGO_BIN_EXE_wcdn-cost"));
    command.args(arguments).current_dir(directory).env("COST_RECORDS", "records.tsv");
    command.env("CARGO_PKG_NAME", "shop").env("CARGO_CRATE_NAME", "cart").output().unwrap()
}

fn records(directory: &Path) -> Vec<Vec<String>> {
    let text = fs::read_to_string(directory.join("records.tsv")).unwrap();
    text.lines().map(|line| line.split('\t').map(str::to_owned).collect()).collect()
}

#[test]
fn the_output_and_status_of_a_command_pass_through() {
    let directory = tempfile::tempdir().unwrap();
    let run = |script| cost(directory.path(), &["--phase", "lint", "sh", "-c", script]);
    let failed = run("echo text; exit 3");
    assert_eq!((failed.status.code(), &failed.stdout[..]), (Some(3), &b"text\n"[..]));
    let killed = run("kill -KILL $$");
    assert_eq!(killed.status.code(), Some(137));
    assert_eq!(killed.stderr, b"sh was terminated by SIGKILL\n");
    assert!(!cost(directory.path(), &["--phase", "lint", "./missing"]).status.success());
}

#[test]
#[cfg(target_os = "linux")]
fn an_orphaned_process_counts_for_the_command_that_started_it() {
    let directory = tempfile::tempdir().unwrap();
    // The orphan reads its CPU time, in hundredths of a second, from the clock that is measured. `ulimit -t` would not do: the kernel
    // enforces it by sampling ticks, and on a busy host it ends a process that has run for much less.
    let orphan = "until read -r stat < /proc/$$/stat; set -- $stat; [ $((${14} + ${15})) -gt 100 ]; do :; done";
    fs::write(directory.path().join("orphan.sh"), orphan).unwrap();
    // The subshell exits at once.
    let script =
        "(sh orphan.sh & echo $! > pid); while kill -0 $(cat pid) 2>/dev/null; do sleep 0.1; done";
    assert!(cost(directory.path(), &["--phase", "lint", "sh", "-c", script]).status.success());
    let cpu_seconds: f64 = records(directory.path())[0][3].parse().unwrap();
    assert!(cpu_seconds >= 1.0, "{cpu_seconds}");
}

#[test]
fn compilations_and_tests_are_recorded_but_queries_are_not() {
    let directory = tempfile::tempdir().unwrap();
    for arguments in [
        &["true", "-vV"][..],
        &["true", "--crate-type", "lib"],
        &["true", "--test"],
        &["--test", "true", "--list"],
        &["--test", "true", "--exact", "sums::add"],
    ] {
        assert!(cost(directory.path(), arguments).status.success());
    }
    let subjects: Vec<_> = records(directory.path()).iter().map(|it| it[..3].join("|")).collect();
    let expected =
        ["crate|shop|cart (lib)", "crate|shop|cart (tests)", "test|shop::true|sums::add"];
    assert_eq!(subjects, expected);
}

#[test]
fn the_report_ranks_by_cpu_time_and_starts_a_new_run() {
    let directory = tempfile::tempdir().unwrap();
    let lines = "phase\tbuild\t\t9\t5\ntest\tshop\tquick\t1\t7\ntest\tshop\tslow\t2\t3\n";
    fs::write(directory.path().join("records.tsv"), lines).unwrap();
    let report = String::from_utf8(cost(directory.path(), &["--report"]).stdout).unwrap();
    let expected = "
 CPU (s) Wall (s)  Phases
     9.0      5.0  build
     9.0           total of all 1

 CPU (s) Wall (s)  Test programs
     3.0     10.0  shop
     3.0           total of all 1

 CPU (s) Wall (s)  Tests
     2.0      3.0  shop slow
     1.0      7.0  shop quick
     3.0           total of all 2

Every crate and test is listed in last-run.tsv
";
    assert_eq!(report, expected);
    assert!(!directory.path().join("records.tsv").exists());
}
