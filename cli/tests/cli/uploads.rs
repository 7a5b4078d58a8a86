//! Files and folders that are uploaded, whatever happens on the way.

use std::{os::unix::fs::symlink, path::PathBuf, process::Stdio, time::Duration};

use rustix::process::{Pid, Signal, kill_process};
use serde_json::json;
use tokio::{io::AsyncWriteExt as _, time::sleep};
use wcdn_proto::pb::admin::v1::VersionState;

use super::{
    control_plane::{ControlPlane, file},
    program::{Shell, id},
};

/// What files were called, in the order of their names.
pub(crate) fn names(control_plane: &ControlPlane) -> Vec<String> {
    let heads = std::mem::take(&mut control_plane.state().shelf.heads);
    let mut names: Vec<String> = heads.into_iter().map(|head| head.name).collect();
    names.sort();
    names
}

/// Where uploads began.
fn offsets(control_plane: &ControlPlane) -> Vec<u64> {
    control_plane.state().shelf.heads.iter().map(|head| head.offset).collect()
}

/// A file of a little over 3 MiB.
fn film(shell: &Shell) -> PathBuf {
    shell.file("film.mp4", &"film".repeat(800_000))
}

#[tokio::test]
async fn upload_prints_the_file_id_and_urls() {
    let control_plane = ControlPlane::start().await;
    let shell = Shell::of(&control_plane);
    shell.file("cat.png", "cat");
    let line = "upload cat.png --vault photos --tag new --epochs 7 -q";
    let expected = format!(
        "photos/cat.png  3 B  received  {0}  https://eu.example/cdn/{0}  \
         https://eu.example/cdn/n/photos/cat.png\n",
        id(1)
    );
    assert_eq!(shell.run(line).await.done(), expected);
    let head = control_plane.state().shelf.heads[0].clone();
    assert_eq!(
        (head.size, head.epochs, head.tags.as_slice()),
        (Some(3), 7, &["new".to_owned()][..])
    );
}

#[tokio::test]
async fn one_file_prints_its_name_size_and_url_and_its_blob_id_only_with_verbose() {
    let control_plane = ControlPlane::start().await;
    let shell = Shell::of(&control_plane);
    shell.file("cat.png", "cat");
    let ran = shell.run("upload cat.png --vault photos").await;
    let expected = "Uploaded photos/cat.png (3 B)\nURL: https://eu.example/cdn/n/photos/cat.png";
    assert!(ran.stdout.starts_with(expected) && !ran.stdout.contains(&id(1)), "{ran:?}");
    assert!(ran.stderr.contains("cost: ") && !ran.stderr.contains("https://"), "{ran:?}");
    let ran = shell.run("upload cat.png --vault photos --verbose").await;
    assert!(ran.stdout.contains("BLOB ID"), "{ran:?}");
}

#[tokio::test]
async fn a_folder_is_sent_with_all_that_is_in_it() {
    let control_plane = ControlPlane::start().await;
    let shell = Shell::of(&control_plane);
    for name in ["dist/app.js", "dist/css/main.css", "dist/.well-known/a.txt"] {
        shell.file(name, name);
    }
    shell.run("upload dist --vault site -q").await.done();
    let expected = ["dist/.well-known/a.txt", "dist/app.js", "dist/css/main.css"];
    assert_eq!(names(&control_plane), expected);
    shell.run("upload dist/ --vault site --prefix 2026/ -q").await.done();
    let expected = ["2026/.well-known/a.txt", "2026/app.js", "2026/css/main.css"];
    assert_eq!(names(&control_plane), expected);
    shell.run("upload dist/app.js dist/css --vault site --jobs 1 -q").await.done();
    assert_eq!(names(&control_plane), ["app.js", "css/main.css"]);
}

#[tokio::test]
async fn links_to_files_are_followed_and_links_to_folders_are_not() {
    let control_plane = ControlPlane::start().await;
    let shell = Shell::of(&control_plane);
    let real = shell.file("real.txt", "real");
    let inside = shell.file("dist/a.txt", "a");
    symlink(&real, inside.with_file_name("link.txt")).expect("a link");
    let folder = inside.parent().expect("it is in a folder");
    symlink(folder, inside.with_file_name("loop")).expect("a link");
    let ran = shell.run("upload dist --vault site -q").await;
    let lines: Vec<_> = ran.stderr.lines().collect();
    assert_eq!((ran.code, lines.len()), (Some(2), 3), "{ran:?}");
    assert_eq!(lines[0], "wcdn: skipped dist/loop: not a regular file or a symbolic link to one");
    assert!(lines[1].starts_with("wcdn: warning: dist/link.txt links to "), "{ran:?}");
    assert_eq!(shell.run("upload dist --vault site --allow dist/link.txt").await.code, Some(0));
    assert_eq!(names(&control_plane), ["dist/a.txt", "dist/link.txt"]);
    assert_eq!(control_plane.state().shelf.bytes["dist/link.txt"], b"real");
}

#[tokio::test]
async fn small_files_are_uploaded_32_at_a_time() {
    let control_plane = ControlPlane::start().await;
    let shell = Shell::of(&control_plane);
    for n in 0..40 {
        shell.file(&format!("dist/{n}.txt"), "text");
    }
    control_plane.state().shelf.holds_uploads = true;
    let running = shell.start("upload dist/ --vault photos -q");
    let all_started = async {
        while offsets(&control_plane).len() < 32 {
            sleep(Duration::from_millis(10)).await;
        }
    };
    tokio::time::timeout(Duration::from_secs(60), all_started).await.expect("32 uploads start");
    running.interrupt();
    running.end().await;
    assert_eq!(offsets(&control_plane).len(), 32);
}

#[tokio::test]
async fn large_files_do_not_share_connections() {
    let control_plane = ControlPlane::start().await;
    let shell = Shell::of(&control_plane);
    for n in 0..20 {
        shell.file(&format!("dist/{n}.txt"), &"text".repeat(20_000));
    }
    control_plane.state().shelf.holds_uploads = true;
    let running = shell.start("upload dist/ --vault photos -q");
    let all_started = async {
        while offsets(&control_plane).len() < 8 {
            sleep(Duration::from_millis(10)).await;
        }
    };
    tokio::time::timeout(Duration::from_secs(60), all_started).await.expect("8 uploads start");
    running.interrupt();
    running.end().await;
    let mut ports = control_plane.state().shelf.ports.clone();
    ports.sort_unstable();
    ports.dedup();
    assert_eq!(ports.len(), 8);
    assert_eq!(offsets(&control_plane).len(), 8);
}

#[tokio::test]
async fn interrupted_upload_resumes_from_its_offset() {
    let control_plane = ControlPlane::start().await;
    let shell = Shell::of(&control_plane);
    let film = std::fs::read(film(&shell)).expect("it was written");
    control_plane.state().shelf.breaks_at = Some(1 << 20);
    shell.run("upload film.mp4 --vault photos -q").await.done();
    assert_eq!(offsets(&control_plane), [0, 1 << 20]);
    let state = control_plane.state();
    let shelf = &state.shelf;
    assert!(shelf.bytes[&shelf.heads[0].token] == film, "every byte came once, in its place");
}

#[tokio::test]
async fn an_interrupted_piped_upload_creates_no_file() {
    for writer_exits in [false, true] {
        let control_plane = ControlPlane::start().await;
        let shell = Shell::of(&control_plane);
        let mut command = shell.command("upload - --name cut.bin --vault photos -q");
        let mut child = command.stdin(Stdio::piped()).stderr(Stdio::null()).spawn().unwrap();
        let mut pipe = child.stdin.take().unwrap();
        while control_plane.state().shelf.bytes.values().all(Vec::is_empty) {
            pipe.write_all(&[b'x'; 8192]).await.unwrap();
        }

        let id = i32::try_from(child.id().unwrap()).unwrap();
        kill_process(Pid::from_raw(id).unwrap(), Signal::INT).unwrap();
        if writer_exits {
            drop(pipe);
        }

        assert_eq!(child.wait().await.unwrap().code(), Some(130));
        shell.pipe("whole", "upload - --name whole.bin --vault photos -q").await.done();
        let state = control_plane.state();
        let stored: Vec<&str> = state.shelf.files.iter().map(|file| file.name.as_str()).collect();
        assert_eq!(stored, ["whole.bin"], "writer exits: {writer_exits}");
    }
}

#[tokio::test]
async fn rerun_resumes_a_cancelled_upload() {
    let control_plane = ControlPlane::start().await;
    let shell = Shell::of(&control_plane);
    film(&shell);
    {
        let mut state = control_plane.state();
        (state.shelf.breaks_at, state.shelf.stalls) = (Some(1 << 20), true);
    }
    let running = shell.start("upload film.mp4 --vault photos -q");
    while control_plane.state().shelf.breaks_at.is_some() {
        sleep(Duration::from_millis(10)).await;
    }
    running.interrupt();
    let ran = running.end().await;
    let told = "wcdn: interrupted; run the same command again to resume\n";
    assert_eq!((ran.code, ran.stdout.as_str(), ran.stderr.as_str()), (Some(130), "", told));
    shell.run("upload film.mp4 --vault photos -q").await.done();
    assert_eq!(offsets(&control_plane), [0, 1 << 20]);
}

#[tokio::test]
async fn unchanged_files_are_not_uploaded_again() {
    let control_plane = ControlPlane::start().await;
    let shell = Shell::of(&control_plane);
    film(&shell);
    let first = shell.run("upload film.mp4 --vault photos -q").await.done();
    assert_eq!(shell.run("upload film.mp4 --vault photos -q").await.done(), first);
    assert_eq!(offsets(&control_plane), [0]);
    shell.file("film.mp4", &"more".repeat(800_000));
    let printed = shell.run("upload film.mp4 --vault photos --json -q").await.json();
    assert_eq!(printed["files"][0]["version"], 2);
    assert_eq!(offsets(&control_plane), [0, 0]);
}

#[tokio::test]
async fn piped_upload_requires_a_name() {
    let control_plane = ControlPlane::start().await;
    let shell = Shell::of(&control_plane);
    let told = shell.pipe("dump", "upload - --vault backups").await.failed(2);
    assert_eq!(told, "uploading standard input requires a file name; set one with --name");
    let told = shell.pipe("", "upload - --vault backups --name db.sql").await.failed(2);
    assert!(told.starts_with("standard input is empty, "), "{told}");
    shell.pipe("dump", "upload - --vault backups --name db.sql -q").await.done();
    let state = control_plane.state();
    let shelf = &state.shelf;
    assert_eq!((shelf.heads[0].size, shelf.bytes["db.sql"].as_slice()), (None, &b"dump"[..]));
}

#[tokio::test]
async fn invalid_sources_are_reported_before_any_upload() {
    let shell = Shell::bare();
    shell.file("a/x", "a");
    shell.file("b/x", "b");
    shell.file("zip/img\\a.png", "a");
    std::fs::create_dir(shell.file("c", "c").with_file_name("empty")).expect("a folder");
    for (line, expected) in [
        ("upload gone --vault v", "cannot read gone: No such file or directory (os error 2)"),
        (
            "upload zip/ --vault v",
            "zip/img\\a.png would be named img\\a.png, but a backslash does not separate folders, \
             so the file would not be found at its URL; rename it, or extract the archive with a \
             tool that converts Windows paths",
        ),
        ("upload empty --vault v", "no files found in the given paths"),
        (
            "upload a/x b/x --vault v",
            "a/x and b/x would both be named \"x\"; upload them separately, each with its own --prefix",
        ),
        (
            "upload a b --vault v --name c",
            "--name applies only to a single file; for several files or a folder, use --prefix",
        ),
        (
            "upload a/ --vault v --prefix= --delete",
            "--prefix is empty, so --delete could trash files anywhere in the vault; name a \
             folder, or pass --prefix / for the vault's root",
        ),
    ] {
        assert_eq!(shell.run(line).await.failed(2), expected, "{line}");
    }
}

#[tokio::test]
async fn rejected_file_does_not_block_other_uploads() {
    let control_plane = ControlPlane::start().await;
    let shell = Shell::of(&control_plane);
    shell.file("a.exe", "a");
    shell.file("b.txt", "b");
    let ran = shell.run("upload a.exe b.txt --vault v --json -q").await;
    assert_eq!(ran.code, Some(1));
    let told: Vec<&str> = ran.stderr.lines().collect();
    assert!(
        told[0].starts_with("wcdn: a.exe: MEDIA_TYPE_REFUSED (MEDIA_TYPE_REFUSED)"),
        "{told:?}"
    );
    assert_eq!(told[1..], ["wcdn: 1 of 2 files were not uploaded"]);
    let printed: serde_json::Value = serde_json::from_str(&ran.stdout).expect("it prints JSON");
    assert_eq!(
        (&printed["files"][0]["name"], &printed["failed"][0]["name"]),
        (&json!("b.txt"), &json!("a.exe"))
    );
    let problem = printed["failed"][0]["problem"].as_str().expect("it is text");
    assert!(problem.starts_with("MEDIA_TYPE_REFUSED (FAILED_PRECONDITION); "), "{problem}");
}

#[tokio::test]
async fn progress_shows_the_total_size_and_omits_an_unknown_one() {
    for (source, expected) in
        [("film.mp4", "uploading 1 file (3.1 MiB)"), ("empty", "uploading 1 file")]
    {
        let control_plane = ControlPlane::start().await;
        let shell = Shell::of(&control_plane);
        film(&shell);
        shell.file("empty", "");
        control_plane.state().shelf.holds_uploads = true;

        let mut running = shell.start(&format!("upload {source} --vault photos"));

        let line = running.error_line().await;
        assert_eq!(line.split(':').next(), Some(expected), "{line}");
        running.interrupt();
        running.end().await;
    }
}

#[tokio::test]
async fn waiting_ends_when_the_file_is_served() {
    let control_plane = ControlPlane::start().await;
    let shell = Shell::of(&control_plane);
    shell.file("cat.png", "cat");
    control_plane.state().shelf.fate = VersionState::Certified;
    control_plane.state().breaks = 1;
    let printed = shell.run("upload cat.png --vault photos --wait --json -q").await.json();
    let file = &printed["files"][0];
    assert_eq!((&file["status"], &file["served"]), (&json!("certified"), &json!(["eu"])));
    assert_eq!(printed["failed"], json!([]));
}

#[tokio::test]
async fn a_file_that_walrus_never_gets_is_named_and_exits_with_5() {
    let control_plane = ControlPlane::start().await;
    let shell = Shell::of(&control_plane);
    shell.file("cat.png", "cat");
    control_plane.state().shelf.fate = VersionState::Failed;
    let ran = shell.run("upload cat.png --vault photos --wait -q").await;
    assert_eq!(ran.code, Some(5));
    let expected = "wcdn: photos/cat.png was not stored on Walrus: the wallet is empty; to try again, run: \
                    wcdn files retry photos/cat.png\n";
    assert_eq!(ran.stderr, expected);
    assert!(ran.stdout.starts_with("photos/cat.png  3 B  failed "), "{}", ran.stdout);
}

#[tokio::test]
async fn waiting_for_many_files_takes_one_call() {
    let control_plane = ControlPlane::start().await;
    let shell = Shell::of(&control_plane);
    for n in 0..30 {
        shell.file(&format!("dist/{n}.txt"), "text");
    }
    {
        let shelf = &mut control_plane.state().shelf;
        shelf.fate = VersionState::Certified;
        shelf.files.push(file(99, "site", "other.txt", 1));
    }
    let table = shell.run("upload dist/ --vault site --wait -q").await.done();
    assert_eq!(table.matches(" certified ").count(), 30, "{table}");
    // The vault, its keys and the review precede the uploads.
    assert!(control_plane.state().calls <= 3 + 30 + 1);
}

#[tokio::test]
async fn every_call_is_retried_after_the_rate_limit() {
    let control_plane = ControlPlane::start().await;
    let shell = Shell::of(&control_plane);
    shell.create_public_vault("site").await;
    shell.file("dist/index.html", "page");
    {
        let mut state = control_plane.state();
        (state.is_throttling, state.shelf.fate) = (true, VersionState::Certified);
        state.shelf.files.push(file(99, "site", "old.js", 1));
    }
    shell.file("dist/app.js", "code");
    let printed = shell.run("upload dist/ --vault site --delete --jobs 1 --json -q").await.json();
    assert_eq!(printed["deleted"][0]["name"], "old.js");
    let dump = "dump".repeat(800_000);
    shell.pipe(&dump, "upload - --vault site --name db.sql -q").await.done();
    assert!(control_plane.state().shelf.bytes["db.sql"] == dump.as_bytes());
    assert_eq!(shell.run("export --vault site -q").await.done().lines().count(), 4);
}
