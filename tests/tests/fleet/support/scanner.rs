//! A mock `clamd` that records the hash of every file.

use std::{io, sync::Arc};

use parking_lot::Mutex;
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::{TcpListener, TcpStream},
    task::JoinSet,
};

/// The only content that the scanner rejects.
pub(crate) const INFECTED: &str = "infected";

pub(crate) struct Scanner {
    pub(crate) url: String,
    scanned: Arc<Mutex<Vec<blake3::Hash>>>,
    _server: JoinSet<()>,
}

impl Scanner {
    pub(crate) async fn start() -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("tcp://{}", listener.local_addr().unwrap());
        let (scanned, mut server) = (Arc::new(Mutex::new(Vec::new())), JoinSet::new());
        let hashes = Arc::clone(&scanned);
        server.spawn(async move {
            while let Ok((mut stream, _)) = listener.accept().await {
                let Ok(hash) = receive(&mut stream).await else { continue };
                hashes.lock().push(hash);
                let is_infected = hash == blake3::hash(INFECTED.as_bytes());
                let reply = if is_infected { "stream: Test-Virus FOUND\0" } else { "stream: OK\0" };
                drop(stream.write_all(reply.as_bytes()).await);
            }
        });
        Self { url, scanned, _server: server }
    }

    pub(crate) fn has_scanned(&self, content: &[u8]) -> bool {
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
