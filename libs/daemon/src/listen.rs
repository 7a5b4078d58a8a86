//! Opening a port.

use std::{io, net::SocketAddr, time::Duration};

use tokio::{
    net::{TcpListener, TcpSocket, TcpStream, UdpSocket},
    time::{Instant, sleep},
};

/// How many connections may wait to be accepted; the system cuts it to `net.core.somaxconn`, which
/// is 4,096 since Linux 5.4. std asks for 128, which a burst fills before a busy process looks.
const BACKLOG: u32 = 4096;

/// How long whoever starts waits for ports that are taken.
const LET_GO: Duration = Duration::from_secs(5);

/// A socket that could not be bound.
#[derive(Debug, thiserror::Error)]
#[error("cannot listen on {address} ({key}); is another process using it?")]
pub struct BindError {
    key: &'static str,
    address: SocketAddr,
    #[source]
    cause: io::Error,
}

impl BindError {
    /// Of the address that stands under this key of the configuration.
    pub fn new(key: &'static str, address: SocketAddr, cause: io::Error) -> Self {
        Self { key, address, cause }
    }

    fn is_taken(&self) -> bool {
        self.cause.kind() == io::ErrorKind::AddrInUse
    }
}

/// Binds, and does so again for a moment while a port is taken: one who was killed has its ports until it has ended, and may
/// be replaced before.
///
/// # Errors
/// What `bind` says in the end.
pub async fn when_free<T>(bind: impl Fn() -> Result<T, BindError>) -> Result<T, BindError> {
    const PAUSE: Duration = Duration::from_millis(50);
    let (end, mut is_told) = (Instant::now() + LET_GO, false);
    loop {
        match bind() {
            Err(error) if error.is_taken() && Instant::now() < end => {
                if !std::mem::replace(&mut is_told, true) {
                    let error: &dyn std::error::Error = &error;
                    tracing::warn!(error, "cannot bind the port; retrying for up to {LET_GO:?}");
                }
                sleep(PAUSE).await;
            }
            bound => return bound,
        }
    }
}

/// Listens at `address`.
///
/// With `reuse_port`, other processes of the same user that ask for it too may listen there at the
/// same time, and the system spreads new connections over them: a new version starts beside the
/// old one, which then drains. Connections that wait in the queue of a listener when it closes are
/// reset, unless `net.ipv4.tcp_migrate_req` is 1 (Linux 5.14).
///
/// # Errors
/// What the system says; the caller knows which key of the configuration the address came from.
pub fn bind(address: SocketAddr, reuse_port: bool) -> io::Result<TcpListener> {
    let socket = match address {
        SocketAddr::V4(_) => TcpSocket::new_v4()?,
        SocketAddr::V6(_) => TcpSocket::new_v6()?,
    };
    // As std does: without it a restart waits for connections of the last run to be forgotten.
    socket.set_reuseaddr(true)?;
    socket.set_reuseport(reuse_port)?;
    socket.bind(address)?;
    socket.listen(BACKLOG)
}

/// Closes a listener, and gives whoever waits in its queue to `admit` before: they would be reset
/// with it, though another process may listen on the same port. The system is asked, for the runtime
/// may not know of the latest yet.
pub fn close(listener: TcpListener, admit: impl Fn(TcpStream, SocketAddr)) {
    let Ok(listener) = listener.into_std() else { return };
    while let Ok((stream, peer)) = listener.accept() {
        if let Ok(stream) = stream.set_nonblocking(true).and_then(|()| TcpStream::from_std(stream))
        {
            admit(stream, peer);
        }
    }
}

/// Binds a UDP socket, in the context of a runtime.
///
/// # Errors
/// What the system says, such as that the address is taken.
pub fn bind_udp(address: SocketAddr) -> io::Result<UdpSocket> {
    let socket = std::net::UdpSocket::bind(address)?;
    socket.set_nonblocking(true)?;
    UdpSocket::from_std(socket)
}

#[cfg(test)]
mod tests {
    use std::net::{Ipv4Addr, Ipv6Addr};

    use tokio::io::{AsyncReadExt, AsyncWriteExt};

    use super::*;

    fn any_port() -> SocketAddr {
        (Ipv4Addr::LOCALHOST, 0).into()
    }

    #[tokio::test]
    async fn shared_port_keeps_accepting_after_one_listener_closes() {
        let old = bind(any_port(), true).unwrap();
        let address = old.local_addr().unwrap();
        let new = bind(address, true).unwrap();
        drop(old);
        let mut viewer = TcpStream::connect(address).await.unwrap();
        drop(new.accept().await.unwrap());
        assert_eq!(viewer.read(&mut [0]).await.unwrap(), 0);
    }

    #[tokio::test]
    async fn queued_connections_are_accepted_when_the_listener_closes() {
        let listener = bind(any_port(), false).unwrap();
        let address = listener.local_addr().unwrap();
        let mut viewers = Vec::new();
        for _ in 0..3 {
            viewers.push(TcpStream::connect(address).await.unwrap());
        }
        let admitted = std::sync::Mutex::new(Vec::new());
        close(listener, |stream, _| admitted.lock().unwrap().push(stream));
        assert!(TcpStream::connect(address).await.is_err());
        for (mut stream, mut viewer) in admitted.into_inner().unwrap().into_iter().zip(viewers) {
            stream.write_all(&[7]).await.unwrap();
            assert_eq!(viewer.read_u8().await.unwrap(), 7);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn bind_waits_for_a_released_port_and_reports_a_busy_one() {
        let old = bind(any_port(), false).unwrap();
        let address = old.local_addr().unwrap();
        let failed = |cause| BindError::new("listen.edge", address, cause);
        let again = || when_free(|| bind(address, false).map_err(failed));
        let refused = again().await.unwrap_err();
        assert!(refused.to_string().contains("(listen.edge)"), "{refused}");
        let leaving = async {
            sleep(LET_GO / 2).await;
            drop(old);
        };
        let (new, ()) = tokio::join!(again(), leaving);
        assert_eq!(new.unwrap().local_addr().unwrap(), address);
    }

    #[tokio::test]
    async fn a_port_is_shared_only_if_both_agree() {
        for (first, second) in [(false, false), (false, true), (true, false)] {
            let held = bind(any_port(), first).unwrap();
            let refused = bind(held.local_addr().unwrap(), second).unwrap_err();
            assert_eq!(refused.kind(), io::ErrorKind::AddrInUse, "{first} {second}");
        }
    }

    #[tokio::test]
    async fn listens_on_ipv6() {
        let listener = bind((Ipv6Addr::LOCALHOST, 0).into(), false).unwrap();
        assert!(listener.local_addr().unwrap().is_ipv6());
    }
}
