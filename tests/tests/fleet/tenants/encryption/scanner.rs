//! A mock `clamd` that accepts every file and records its hash.

use std::{io, sync::Arc};

use parking_lot::Mutex;
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::{TcpListener, TcpStream},
    task::JoinSet,
};

pub(super) struct Scanner {
    pub(super) url: String,
    scanned: Arc<Mutex<Vec<blake3::Hash>>>,
    _server: JoinSet<()>,
}

impl Scanner {
    pub(super) async fn start() -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("tcp://{}", listener.local_addr().unwrap());
        let (scanned, mut server) = (Arc::new(Mutex::new(Vec::new())), JoinSet::new());
        let hashes = Arc::clone(&scanned);
        server.spawn(async move {
            while let Ok((mut stream, _)) = listener.accept().await {
                let Ok(hash) = receive(&mut stream).await else { continue };
                hashes.lock().push(hash);
                drop(stream.write_all(b"stream: OK\0").await);
            }
        });
        Self { url, scanned, _server: server }
    }

    pub(super) fn has_scanned(&self, content: &[u8]) -> bool {
        self.scanned.lock().contains(&blake3::hash(content))
    }
}

async fn receive(stream: &mut TcpStream) -> io::Result<blake3::Hash> {
    stream.read_exact(&mut [0; b"zINSTREAM\0".len()]).await?;
    let mut hasher = blake3::Hasher::new();
    loop {
        let mut chunk = vec![0; stream.read_u32().await? as usize];
        if chunk.is_empty() {
            return Ok(hasher.finalize());
        }
        stream.read_exact(&mut chunk).await?;
        hasher.update(&chunk);
    }
}
