//! Log targets. They name the program instead of this crate, so that filters such as `wcdn_node=debug` match them.

pub(crate) const ACCEPT: &str = "wcdn_node::edge::accept";
pub(crate) const CONNECTION: &str = "wcdn_node::edge::connection";
pub(crate) const SOCKET: &str = "wcdn_node::edge::socket";
