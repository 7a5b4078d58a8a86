//! Files before a virus scanner: one that finds, one that hangs, and one that is gone.

use std::{future::pending, net::SocketAddr};

use serde_json::json;
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::{TcpListener, TcpStream},
};
use tokio_util::task::{AbortOnDropHandle, TaskTracker};

use crate::uploads::{noise, send, until, with_vault};

/// Speaks as `clamd` does: finds something wherever a file has these words in it.
const VIRUS: &[u8] = b"X5O!P%@AP";

/// The most of one file, as `StreamMaxLength` says it.
const MOST: usize = 2 << 20;

async fn answer(mut asker: TcpStream) -> std::io::Result<()> {
    let mut command = [0; 10];
    asker.read_exact(&mut command).await?;
    assert_eq!(&command, b"zINSTREAM\0");
    let mut file = Vec::new();
    loop {
        let length = usize::try_from(asker.read_u32().await?).unwrap();
        if length == 0 {
            break;
        }
        if file.len() + length > MOST {
            return asker.write_all(b"INSTREAM size limit exceeded. ERROR\0").await;
        }
        let begin = file.len();
        file.resize(begin + length, 0);
        asker.read_exact(&mut file[begin..]).await?;
    }
    let is_found = file.windows(VIRUS.len()).any(|part| part == VIRUS);
    let word: &[u8] = if is_found { b"stream: Eicar-Signature FOUND\0" } else { b"stream: OK\0" };
    asker.write_all(word).await
}

/// One that answers, or says nothing for ever.
async fn scanner(answers: bool) -> (SocketAddr, AbortOnDropHandle<()>) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    let serving = TaskTracker::new().spawn(async move {
        while let Ok((asker, _)) = listener.accept().await {
            if !answers {
                pending::<()>().await;
            }
            drop(answer(asker).await);
        }
    });
    (address, AbortOnDropHandle::new(serving))
}

#[tokio::test]
async fn scanner_rejects_infected_files_and_accepts_clean_ones() {
    let (address, _serving) = scanner(true).await;
    let place = format!("tcp://{address}");
    let (stage, spool) =
        with_vault(|config| config.uploads.scanner = Some(place.parse().unwrap())).await;
    assert_eq!(send(&stage, "a.bin", &noise(700_000)).await.status, 201);
    assert_eq!(send(&stage, "empty", b"").await.status, 201);
    // Where two pieces meet, as elsewhere.
    let mut sick = noise(1_200_000);
    let at = (1 << 20) - 4;
    sick[at..at + VIRUS.len()].copy_from_slice(VIRUS);
    let refused = send(&stage, "b.bin", &sick).await;
    assert_eq!((refused.status.as_u16(), refused.code()), (422, "FILE_INFECTED".into()));
    assert!(refused.json()["detail"].as_str().unwrap().contains("Eicar-Signature"), "{refused:?}");
    // It has not looked at all of it, and never will.
    let large = send(&stage, "c.bin", &noise(MOST + 1)).await;
    assert_eq!((large.status.as_u16(), large.code()), (413, "FILE_TOO_LARGE".into()));
    assert!(
        large.json()["detail"].as_str().unwrap().ends_with("the maximum is 2 MiB"),
        "{large:?}"
    );
    until(&spool, |lengths| lengths == [700_000]).await;
}

#[tokio::test]
async fn upload_fails_when_the_scanner_hangs_or_is_down() {
    let (silent, serving) = scanner(false).await;
    let place = format!("tcp://{silent}");
    let (stage, spool) = with_vault(|config| {
        config.uploads.scanner = Some(place.parse().unwrap());
        config.uploads.scanner_timeout = "200ms".parse().unwrap();
    })
    .await;
    let hangs = send(&stage, "a.txt", b"a").await;
    assert_eq!((hangs.status.as_u16(), hangs.code()), (503, "SCANNER_FAILED".into()));
    drop(serving);
    let gone = send(&stage, "a.txt", b"a").await;
    assert_eq!((gone.status.as_u16(), gone.header("retry-after")), (503, "1"));
    until(&spool, <[u64]>::is_empty).await;
}

#[tokio::test]
async fn a_file_above_the_clamav_limit_is_rejected_before_it_is_sent() {
    const LIMIT: u64 = 2_147_483_645;
    let (address, _serving) = scanner(true).await;
    let (stage, _) = with_vault(|config| {
        config.uploads.scanner = Some(format!("tcp://{address}").parse().unwrap());
        config.uploads.max_file = "4 GiB".parse().unwrap();
    })
    .await;
    let options = stage.bare("OPTIONS", "/api/v1/uploads").send().await;
    assert_eq!(options.header("tus-max-size"), LIMIT.to_string());
    let large = json!({
        "name": "large", "scopes": ["files:write"], "maxFile": 3_u64 << 30, "allTenants": true,
    });
    let large = stage.ask("POST", "/keys").json(&large).send().await.json();
    for key in [stage.key.as_str(), large["key"].as_str().unwrap()] {
        let request = stage.ask("POST", "/uploads").header("x-api-key", key);
        let request = request.header("tus-resumable", "1.0.0");
        let request = request.header("upload-metadata", "vault YQ==,filename YQ==");
        let rejected = request.header("upload-length", &(LIMIT + 1).to_string()).send().await;
        assert_eq!((rejected.status.as_u16(), rejected.code()), (413, "FILE_TOO_LARGE".into()));
        assert!(rejected.json()["detail"].as_str().unwrap().contains("virus scanner"));
    }
}
