//! Size limits and timeouts of a connection.

use std::time::Duration;

/// Upper bound for [`Limits::max_headers`]. The parser keeps this many slots on the stack.
pub const MAX_HEADERS: usize = 256;

/// Limits of one connection. Sizes are fixed when it opens; timeouts are reloaded at every check.
#[derive(Debug, Clone, Copy)]
pub struct Limits {
    /// Maximum concurrent requests on a multiplexed connection.
    pub max_streams: u32,
    /// Maximum size of a request head, in bytes.
    pub max_head: usize,
    /// Maximum number of headers in an HTTP/1.1 request.
    pub max_headers: usize,
    /// Timeout for the TLS handshake.
    pub handshake_timeout: Duration,
    /// Timeout for the first byte of the first request.
    pub first_byte_timeout: Duration,
    /// Timeout from the first to the last byte of a request head or frame.
    pub head_timeout: Duration,
    /// Timeout between requests.
    pub idle_timeout: Duration,
    /// The window over which `min_send_rate` is measured.
    pub send_timeout: Duration,
    /// Minimum rate at which a client must read waiting data, in bytes per second.
    pub min_send_rate: u64,
}

#[cfg(test)]
impl Default for Limits {
    fn default() -> Self {
        Self {
            max_streams: 100,
            max_head: 32 << 10,
            max_headers: 100,
            handshake_timeout: Duration::from_secs(10),
            first_byte_timeout: Duration::from_secs(10),
            head_timeout: Duration::from_secs(10),
            idle_timeout: Duration::from_secs(75),
            send_timeout: Duration::from_secs(60),
            min_send_rate: 4 << 10,
        }
    }
}
