//! What passes through to Tusky takes no more room than other requests, and no more time.

use std::{fs::Permissions, os::unix::fs::PermissionsExt as _};

use tempfile::TempDir;
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::{TcpListener, TcpStream},
    time::timeout,
};
use wcdn_control_plane::Config;

use crate::stage::{PATIENCE, Stage};

/// A control plane with an endpoint that answers nothing.
async fn scene(change: impl FnOnce(&mut Config)) -> (Stage, TcpListener, TempDir) {
    let silent = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let home = tempfile::tempdir().unwrap();
    let key = home.path().join("tusky.key");
    std::fs::write(&key, "991f70ab-1bde-4427-9484-000000000001").unwrap();
    std::fs::set_permissions(&key, Permissions::from_mode(0o600)).unwrap();
    let url = format!("http://{}", silent.local_addr().unwrap());
    let publisher = format!("name = 'old'\ndialect = 'tusky-v1'\nurl = '{url}'\ncdn = '{url}'");
    let token = format!("publisher = 'old'\nfile = '{}'", key.display());
    let stage = Stage::with(|config| {
        config.publishers = vec![toml::from_str(&publisher).unwrap()];
        config.storing.tokens = vec![toml::from_str(&token).unwrap()];
        change(config);
    });
    (stage.await, silent, home)
}

/// Sends so many bytes of a body whose length is not said, and not its end.
async fn begin(stage: &Stage, length: usize) -> TcpStream {
    let mut sender = TcpStream::connect(stage.plane.http_addr()).await.unwrap();
    let head = format!(
        "POST /tusky/old/vaults HTTP/1.1\r\nhost: a\r\napi-key: {}\r\n\
         transfer-encoding: chunked\r\n\r\n{length:x}\r\n",
        stage.key
    );
    sender.write_all(head.as_bytes()).await.unwrap();
    sender.write_all(&vec![b' '; length]).await.unwrap();
    sender
}

/// How an answer begins.
async fn status(sender: &mut TcpStream) -> String {
    let mut answer = vec![0; 12];
    timeout(PATIENCE, sender.read_exact(&mut answer)).await.unwrap().unwrap();
    String::from_utf8(answer).unwrap()
}

#[tokio::test]
async fn disabled_uploads_are_not_forwarded() {
    let (stage, _silent, _home) = scene(|config| config.uploads.enabled = false).await;
    for (method, path) in [("POST", "/tusky/old/uploads"), ("PATCH", "/tusky/old/uploads/u1")] {
        let reply = stage.bare(method, path).header("api-key", &stage.key).send().await;
        assert_eq!(reply.code(), "UPLOADS_DISABLED", "{method}");
    }
}

#[tokio::test]
async fn a_body_that_does_not_end_is_not_waited_for() {
    let hasty = |config: &mut Config| config.limits.call_timeout = "1s".parse().unwrap();
    let (stage, _silent, _home) = scene(hasty).await;
    assert_eq!(status(&mut begin(&stage, 5).await).await, "HTTP/1.1 504");
}

#[tokio::test]
async fn bodies_that_are_held_have_room_together_with_all_others() {
    let small = |config: &mut Config| config.limits.max_bodies = "8 MiB".parse().unwrap();
    let (stage, _silent, _home) = scene(small).await;
    let (mut one, mut other) = tokio::join!(begin(&stage, 5 << 20), begin(&stage, 5 << 20));
    let refused = tokio::select! {
        status = status(&mut one) => status,
        status = status(&mut other) => status,
    };
    assert_eq!(refused, "HTTP/1.1 503");
}
