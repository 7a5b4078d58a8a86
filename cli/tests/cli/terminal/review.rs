//! The review of an upload, in a script and on a terminal.

use std::{
    io::{Read as _, Write as _},
    os::unix::fs::symlink,
    process::Stdio,
    time::Duration,
};

use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _, copy_bidirectional},
    net::{TcpListener, TcpStream},
    task::spawn_blocking,
    time::timeout,
};

use super::terminal;
use crate::cli::{control_plane::ControlPlane, program::Shell, uploads::names};

/// Creates a folder with a sensitive file and a link that leaves it.
fn write_risky_folder(shell: &Shell) {
    shell.file("dist/.env", "A=1");
    symlink(shell.file("notes.txt", "private"), shell.path("dist/link")).expect("a link");
}

#[tokio::test]
async fn a_script_is_stopped_until_every_risk_is_accepted() {
    let control_plane = ControlPlane::start().await;
    let shell = Shell::of(&control_plane);
    shell.create_public_vault("www").await;
    write_risky_folder(&shell);
    let line = "upload dist/ --vault www -q";
    let plan = shell.run(&format!("{line} --dry-run --json")).await;
    let document: serde_json::Value = serde_json::from_str(&plan.stdout).unwrap();
    assert_eq!(document["risks"][0]["subject"], "link");
    assert_eq!(document["risks"][1]["kind"], "sensitive-file");
    assert!(plan.stderr.ends_with("add: --allow .env --allow link\n"), "{plan:?}");
    assert_eq!(shell.run(line).await.stderr, plan.stderr);
    for flags in ["", "--dry-run", "--yes", "--strict", "--allow link"] {
        assert_eq!(shell.run(&format!("{line} {flags}")).await.code, Some(2), "{flags}");
    }
    assert_eq!(names(&control_plane), [""; 0]);
    shell.run(&format!("{line} --allow link --allow ./dist/.env")).await.done();
    assert_eq!(names(&control_plane), [".env", "link"]);

    shell.create_public_vault("web --website").await;
    shell.file("site/_redirects", "/staff/* /staff/:splat 200! Role=staff");
    for (flags, code) in [("", 2), ("--allow _redirects", 0), ("--allow site/_redirects", 0)] {
        let result = shell.run(&format!("upload site/ --vault web -q {flags}")).await;
        assert_eq!(result.code, Some(code), "{flags}: {result:?}");
    }
}

#[tokio::test]
async fn a_control_plane_without_the_review_gets_only_files_that_cannot_have_a_risk() {
    let control_plane = ControlPlane::start().await;
    let shell = Shell::of(&control_plane);
    shell.create_public_vault("www").await;
    write_risky_folder(&shell);
    control_plane.state().shelf.lacks_review = true;
    assert!(shell.run("upload dist/ --vault www").await.failed(1).contains("cannot review"));
    assert_eq!(shell.run("upload dist/ --vault www --exclude .env").await.code, Some(2));
    shell.run("upload notes.txt --vault www -q").await.done();
    assert_eq!(names(&control_plane), ["notes.txt"]);
}

#[tokio::test]
async fn the_connection_answers_pings_while_the_question_is_open() {
    const HTTP2_PING: &[u8] = b"\0\0\x08\x06\0\0\0\0\0still up";
    let control_plane = ControlPlane::start().await;
    let proxy = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let endpoint = format!("http://{}", proxy.local_addr().unwrap());
    let shell = Shell::of(&control_plane).set("WCDN_ENDPOINT", endpoint);
    write_risky_folder(&shell);
    let (mut screen, device) = terminal();
    let mut command = shell.command("upload dist/ --vault www -q");
    command.stdin(device.try_clone().unwrap()).stdout(Stdio::null()).stderr(device);
    let mut child = command.spawn().unwrap();
    drop(command);
    let question = spawn_blocking(move || {
        let mut text = Vec::new();
        while !text.ends_with(b"[y/N]") {
            let mut byte = [0];
            screen.read_exact(&mut byte).unwrap();
            text.extend(byte);
        }
        (screen, String::from_utf8(text).unwrap())
    });

    let (mut cli, _) = proxy.accept().await.unwrap();
    let url = control_plane.url();
    let mut server = TcpStream::connect(url.trim_start_matches("http://")).await.unwrap();
    let (mut screen, text) = tokio::select! {
        asked = question => asked.unwrap(),
        closed = copy_bidirectional(&mut cli, &mut server) => panic!("{closed:?}"),
    };
    assert!(text.contains("sensitive: .env") && text.contains("dist/link"), "{text}");
    cli.write_all(HTTP2_PING).await.unwrap();
    let mut received = Vec::new();
    while !received.ends_with(b"still up") {
        let byte = timeout(Duration::from_secs(60), cli.read_u8()).await;
        received.push(byte.expect("the ping is acknowledged").unwrap());
    }
    screen.write_all(b"n\n").unwrap();
    assert_eq!(child.wait().await.unwrap().code(), Some(1));
}
