//! Ports for local servers that restart at the same address, such as PostgreSQL and control planes.

use std::{
    cell::RefCell,
    hash::{BuildHasher as _, RandomState},
    net::{Ipv4Addr, TcpListener, UdpSocket},
};

use anyhow::Context;

const FIRST_PORT: u16 = 12_000;

/// Number of ports to choose from. A UDP socket this far above a port claims it. Both lie below the ephemeral range.
const PORT_COUNT: u16 = 10_000;

const MAX_ATTEMPTS: usize = 1_000;

thread_local! {
    static CLAIMS: RefCell<Vec<UdpSocket>> = const { RefCell::new(Vec::new()) };
}

/// Returns a port that is free for TCP and UDP. The kernel does not assign it to sockets that bind port 0, and this
/// function does not return it again, in any process, until the calling thread exits.
///
/// # Errors
/// If no port is free.
pub fn quiet() -> anyhow::Result<u16> {
    let random = RandomState::new();
    (0..MAX_ATTEMPTS)
        .filter_map(|attempt| u16::try_from(random.hash_one(attempt) % u64::from(PORT_COUNT)).ok())
        .find_map(|offset| claim(FIRST_PORT + offset))
        .context("cannot find a free port")
}

fn claim(port: u16) -> Option<u16> {
    let claim = UdpSocket::bind((Ipv4Addr::LOCALHOST, port + PORT_COUNT)).ok()?;
    TcpListener::bind((Ipv4Addr::LOCALHOST, port)).ok()?;
    UdpSocket::bind((Ipv4Addr::LOCALHOST, port)).ok()?;
    CLAIMS.with_borrow_mut(|claims| claims.push(claim));
    Some(port)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn port_stays_claimed_while_its_server_is_down() {
        let port = quiet().unwrap();
        drop(TcpListener::bind((Ipv4Addr::LOCALHOST, port)).unwrap());
        assert_eq!(std::thread::spawn(move || claim(port)).join().unwrap(), None);
    }
}
