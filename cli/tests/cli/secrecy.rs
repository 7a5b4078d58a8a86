//! Encrypted vaults: what leaves this machine, who opens what comes back, and what becomes of a lost key.

use std::{fs, path::PathBuf, sync::Arc};

use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::TcpListener,
};
use tokio_util::task::TaskTracker;
use wcdn_proto::pb::admin::v1::VersionState;

use super::{
    control_plane::{ControlPlane, READER},
    program::Shell,
};

/// A control plane with an encrypted vault, who made it, and the file with the recovery code.
async fn safe() -> (ControlPlane, Shell, PathBuf) {
    let control_plane = ControlPlane::start().await;
    let shell = Shell::of(&control_plane);
    let line = "vaults create safe --encrypted --recovery-file code -q";
    assert_eq!(shell.run(line).await.done(), "vlt_1\n");
    let home = shell.file("film.mp4", &"film".repeat(800_000));
    (control_plane, shell, home.with_file_name("code"))
}

/// Serves what came under this name, as an edge does, and has its file say so.
async fn serve(control_plane: &ControlPlane, place: &str) {
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
    let address = listener.local_addr().expect("a bound socket has an address");
    {
        let mut state = control_plane.state();
        let current = state.shelf.files[0].current.as_mut().expect("there is a version");
        current.urls = [("eu".to_owned(), format!("http://{address}/cdn/a"))].into();
    }
    let bytes: Arc<[u8]> = control_plane.state().shelf.bytes[place].clone().into();
    TaskTracker::new().spawn(async move {
        while let Ok((mut stream, _)) = listener.accept().await {
            let mut head = Vec::new();
            while !head.ends_with(b"\r\n\r\n") {
                match stream.read_u8().await {
                    Ok(byte) => head.push(byte),
                    // It was only looked whether somebody is here.
                    Err(_) => break,
                }
            }
            let head = String::from_utf8_lossy(&head).to_lowercase();
            let from = head.split_once("range: bytes=").and_then(|(_, rest)| rest.split_once('-'));
            let from = from.map(|(from, _)| from.parse::<usize>().expect("a number"));
            let status = if from.is_some() { "206 Partial Content" } else { "200 OK" };
            let body = &bytes[from.unwrap_or(0)..];
            let length = body.len();
            let head = format!(
                "HTTP/1.1 {status}\r\ncontent-length: {length}\r\nconnection: close\r\n\r\n"
            );
            // Whoever wants a part leaves before the end.
            let _gone = stream.write_all(&[head.as_bytes(), body].concat()).await.is_err();
        }
    });
}

/// Uploads the film, which breaks off once; and has it served.
async fn upload(control_plane: &ControlPlane, shell: &Shell) {
    control_plane.state().shelf.breaks_at = Some(1 << 20);
    shell.run("upload film.mp4 --vault safe -q").await.done();
    let token = control_plane.state().shelf.heads[0].token.clone();
    serve(control_plane, &token).await;
}

async fn public(shell: &Shell) -> String {
    shell.run("identity -q").await.done().trim().to_owned()
}

#[tokio::test]
async fn encrypted_upload_resumes_and_round_trips() {
    let (control_plane, shell, code) = safe().await;
    upload(&control_plane, &shell).await;
    {
        let state = control_plane.state();
        let offsets: Vec<u64> = state.shelf.heads.iter().map(|head| head.offset).collect();
        assert_eq!(offsets, [0, 1 << 20]);
        let sent = &state.shelf.bytes[&state.shelf.heads[0].token];
        assert!(sent.starts_with(b"age-encryption.org/v1\n"));
        assert!(!sent.windows(8).any(|part| part == b"filmfilm"));
        assert_eq!(state.shelf.heads[0].size, Some(sent.len() as u64));
    }
    shell.run("download safe/film.mp4 -o back -q").await.done();
    let film = fs::read(code.with_file_name("film.mp4")).expect("it was written");
    assert!(fs::read(code.with_file_name("back")).expect("it came back") == film);
    let part = shell.run("download safe/film.mp4 --range 70001-70008 -o -").await.done();
    assert_eq!(part, "ilmfilmf");
    let told = shell.run("download safe/film.mp4").await.failed(1);
    assert_eq!(told, "film.mp4 already exists; choose another path with --output");
}

#[tokio::test]
async fn a_download_to_a_folder_keeps_the_file_name_and_overwrites_nothing() {
    let (control_plane, shell, _) = safe().await;
    upload(&control_plane, &shell).await;
    let saved = shell.file("out/other", "").with_file_name("film.mp4");

    let printed = shell.run("download safe/film.mp4 -o out").await.done();

    assert_eq!(printed, "downloaded safe/film.mp4 to out/film.mp4\n");
    assert_eq!(fs::read(saved).expect("it was saved").len(), 3_200_000);
    for (output, expected) in [
        ("out/", "out/film.mp4 already exists;"),
        ("new/", "the folder new/ does not exist;"),
        ("new/a.mp4", "the folder new does not exist;"),
    ] {
        let error = shell.run(&format!("download safe/film.mp4 -o {output}")).await.failed(1);
        assert!(error.starts_with(expected), "{error}");
    }
}

#[tokio::test]
async fn an_encrypted_download_must_match_the_digest_too() {
    let (control_plane, shell, code) = safe().await;
    upload(&control_plane, &shell).await;
    let token = control_plane.state().shelf.heads[0].token.clone();
    let right = blake3::hash(&control_plane.state().shelf.bytes[&token]);
    for (digest, is_saved) in [(blake3::hash(b"another file"), false), (right, true)] {
        {
            let mut state = control_plane.state();
            let current = state.shelf.files[0].current.as_mut().expect("there is a version");
            current.digest = digest.as_bytes().to_vec().into();
        }
        let ran = shell.run("download safe/film.mp4 -o back -q").await;
        assert_eq!(
            (ran.code == Some(0), code.with_file_name("back").exists()),
            (is_saved, is_saved)
        );
    }
}

#[tokio::test]
async fn download_before_certification_reports_the_pending_state() {
    let (control_plane, shell, _) = safe().await;
    shell.run("upload film.mp4 --vault safe -q").await.done();
    let edge = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
    let url = format!("http://{}/cdn/a", edge.local_addr().expect("it is bound"));
    TaskTracker::new().spawn(async move { while edge.accept().await.is_ok() {} });
    let fetch = async |state: VersionState| {
        let mut files = control_plane.state().shelf.files.clone();
        let current = files[0].current.as_mut().expect("there is a version");
        current.urls = [("eu".to_owned(), url.clone())].into();
        current.state = state.into();
        control_plane.state().shelf.files = files;
        shell.run("download safe/film.mp4 -o back").await.failed(1)
    };
    let told = fetch(VersionState::Storing).await;
    assert!(
        told.starts_with("safe/film.mp4 is not available yet: the file is not stored"),
        "{told}"
    );
    let told = fetch(VersionState::Certified).await;
    assert!(told.starts_with("cannot download safe/film.mp4: "), "{told}");
}

#[tokio::test]
async fn the_same_content_is_paid_for_once_whenever_it_was_written() {
    let (control_plane, shell, _) = safe().await;
    let mut sent = Vec::new();
    for _ in 0..2 {
        shell.file("note.txt", "for members alone");
        shell.run("upload note.txt --vault safe -q").await.done();
        sent.push(control_plane.state().shelf.bytes["note.txt"].clone());
        // The larger one is not even sent again.
        shell.file("film.mp4", &"film".repeat(800_000));
        shell.run("upload film.mp4 --vault safe -q").await.done();
    }
    assert!(sent[0] == sent[1]);
    assert_eq!(control_plane.state().shelf.heads.len(), 3);
    shell.run("upload film.mp4 --vault safe --tag new -q").await.done();
    assert_eq!(control_plane.state().shelf.heads.len(), 4, "it has another tag");
}

#[tokio::test]
async fn vault_keys_are_fetched_again_for_each_uploaded_file() {
    let (control_plane, shell, _) = safe().await;
    for name in ["in/a", "in/b", "in/c"] {
        shell.file(name, name);
    }
    control_plane.state().safe.looks = 0;
    shell.run("upload in --vault safe --jobs 1 -q").await.done();
    assert_eq!(control_plane.state().safe.looks, 1 + 3);
}

#[tokio::test]
async fn upload_requiring_encryption_rejects_unencrypted_vaults() {
    let (control_plane, shell, _) = safe().await;
    shell.create_public_vault("open").await;
    let told = shell.run("upload film.mp4 --vault open --encrypt").await.failed(2);
    assert!(
        told.starts_with("the control plane reports that vault \"open\" is not encrypted"),
        "{told}"
    );
    shell.run("upload film.mp4 --vault nowhere --encrypt").await.failed(1);
    assert!(control_plane.state().shelf.heads.is_empty());
    shell.run("upload film.mp4 --vault safe --encrypt -q").await.done();
}

#[tokio::test]
async fn lost_key_is_reported_and_the_recovery_code_restores_access() {
    let (control_plane, shell, code) = safe().await;
    upload(&control_plane, &shell).await;
    let identity = code.with_file_name(".config/wcdn/identity");
    fs::remove_file(&identity).expect("it was made at first use");
    let told = shell.run("download safe/film.mp4 -o back").await.failed(1);
    assert!(told.contains("wcdn vaults recover vlt_1"), "{told}");
    assert!(!code.with_file_name("back").exists());
    let wrong = shell.pipe("AGE-SECRET-KEY-1WRONG\n", "vaults recover safe").await.failed(2);
    assert!(wrong.starts_with("invalid recovery code"), "{wrong}");
    let code = fs::read_to_string(code).expect("it was written");
    shell.pipe(&code.to_lowercase(), "vaults recover safe -q").await.done();
    shell.run("download safe/film.mp4 -o back -q").await.done();
}

#[tokio::test]
async fn non_owner_recovers_access_for_their_registered_key() {
    let (control_plane, shell, code) = safe().await;
    let bob = Shell::of(&control_plane).set("WCDN_API_KEY", READER);
    let key = public(&bob).await;
    shell.run(&format!("members safe add bob --recipient {key} -q")).await.done();
    // As if they had come by an invitation of before the vault got its keys.
    control_plane.state().safe.copies.retain(|copy| copy.recipient != key);
    let code = fs::read_to_string(code).expect("it was written");
    bob.pipe(&code, "vaults recover safe -q").await.done();
    assert!(control_plane.state().safe.sealed_to(1).contains(&key));
    let stranger = Shell::of(&control_plane).set("WCDN_API_KEY", READER);
    let told = stranger.pipe(&code, "vaults recover safe").await.failed(1);
    assert!(
        told.contains("wcdn vaults members create KEY --vault safe --recipient age1"),
        "{told}"
    );
}

#[tokio::test]
async fn typed_recipient_key_overrides_the_one_from_the_control_plane() {
    let (control_plane, shell, _) = safe().await;
    let [bob, eve] = [(); 2].map(|()| Shell::of(&control_plane));
    let (key, other) = (public(&bob).await, public(&eve).await);
    control_plane.state().safe.lie = Some(other.clone());
    shell.run(&format!("members safe add bob --recipient {key} -q")).await.done();
    let sealed_to = control_plane.state().safe.sealed_to(1);
    assert!(sealed_to.contains(&key) && !sealed_to.contains(&other));
    let told = shell.run("vaults rotate safe").await.done();
    assert!(
        told.starts_with(
            "rotated the encryption keys of vault \"safe\" and shared them with 2 members:\n"
        ),
        "{told}"
    );
    assert!(told.contains(&format!("\n{key}  bob\n")), "{told}");
}

#[tokio::test]
async fn encrypted_vault_requires_delivering_the_recovery_code() {
    let control_plane = ControlPlane::start().await;
    let told = Shell::of(&control_plane).run("vaults create safe --encrypted").await.failed(2);
    assert!(told.contains("--recovery-file"), "{told}");
    assert!(control_plane.state().vaults.is_empty());
}

#[tokio::test]
async fn member_can_decrypt_and_gets_no_new_keys_after_removal() {
    let (control_plane, shell, _) = safe().await;
    upload(&control_plane, &shell).await;
    let bob = Shell::of(&control_plane);
    bob.run("download safe/film.mp4 -o film").await.failed(1);
    let key = public(&bob).await;
    shell.run(&format!("members safe add bob --recipient {key} -q")).await.done();
    bob.run("download safe/film.mp4 -o film -q").await.done();
    let list = shell.run("members safe --json").await.json();
    let opens: Vec<_> =
        list["members"].as_array().into_iter().flatten().map(|it| &it["opens"]).collect();
    assert_eq!(opens, [true, true]);
    shell.run("members safe rm bob -q").await.done();
    let state = control_plane.state();
    assert_eq!((state.safe.secrets.len(), state.safe.sealed_to(2).len()), (2, 2));
    assert!(!state.safe.sealed_to(2).contains(&key));
}

#[tokio::test]
async fn invitation_shares_vault_keys_without_revealing_them_to_the_server() {
    let (control_plane, shell, _) = safe().await;
    upload(&control_plane, &shell).await;
    let code = shell.run("members safe invite -q").await.done();
    let guest = Shell::of(&control_plane);
    let told = guest.run(&format!("join {code}")).await.done();
    assert_eq!(told, "joined vault \"safe\" as viewer\n");
    guest.run("download safe/film.mp4 -o film -q").await.done();
    let (_, secret) = code.trim().split_once('.').expect("it has two parts");
    let asked = control_plane.state().asked.join("\n").to_lowercase();
    assert!(!asked.contains(secret), "the control plane was told what opens the vault");
}
