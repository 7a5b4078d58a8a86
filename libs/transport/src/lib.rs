//! An HTTP server for downloads: listeners, the PROXY protocol, TLS, HTTP/1.1, HTTP/2, timeouts and `sendfile`.
//!
//! An application implements four statically dispatched traits and calls [`serve`]:
//!
//! - [`Server`] admits connections and creates a handler for each.
//! - [`Handler`] turns a request head into a response. Request bodies are discarded.
//! - [`Response`] provides its head as HTTP/1.1 text or as a header map.
//! - [`Body`] yields chunks, and can offer a file for `sendfile`.
//!
//! A connection passes through `accept`, `connection` (PROXY header, TLS and protocol detection), and then [`http1`] or
//! `http2`. Both run under `session`, which applies timeouts, revocations and shutdown.
//!
//! The traits mention neither sockets nor hyper. Another multiplexed protocol, such as HTTP/3, needs its own listener and
//! a module like `http2`, which tracks requests in [`streams::Streams`], calls [`Response::into_http`], and orders the
//! bodies with `streams::scheduler`.

mod accept;
mod connection;
mod handler;
pub mod http1;
mod http2;
mod limits;
pub mod linger;
mod log_target;
mod peek;
mod progress;
mod protocol;
mod reject;
mod scheduled_body;
mod session;
mod signals;
mod socket;
pub mod streams;
#[cfg(test)]
mod tests;
mod timeouts;
mod tls_writer;

pub use self::{
    accept::serve,
    connection::{Endpoint, Transport},
    handler::{
        Answer, Body, ConnectionInfo, Event, Handler, ParseError, PolledChunk, Response, Server,
    },
    limits::{Limits, MAX_HEADERS},
    protocol::Protocol,
    reject::RejectionLimit,
};
