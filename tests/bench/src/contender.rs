//! A server under test on processor 0: the edge configured for a scenario, or a peer.

use crate::{
    edge::{Edge, Setup},
    target::{Running, Surroundings, Target},
};

/// One of them, running with one thread.
#[derive(Debug)]
pub(crate) enum Contender {
    Edge(Edge),
    Other(Running),
}

impl Contender {
    /// Starts it. The tables are for the edge alone: beyond those that every scenario has.
    pub(crate) fn start(
        target: Target,
        around: &Surroundings<'_>,
        tables: &str,
    ) -> anyhow::Result<Self> {
        if target != Target::Edge {
            return Ok(Self::Other(target.start(around)?));
        }
        let setup = Setup { origins: vec![around.origin], tables, is_pinned: true };
        Ok(Self::Edge(Edge::start(&setup)?))
    }

    pub(crate) fn port(&self) -> u16 {
        match self {
            Self::Edge(edge) => edge.port,
            Self::Other(running) => running.port(),
        }
    }

    /// Where it has blobs, each below its id.
    pub(crate) const fn folder(&self) -> &'static str {
        match self {
            Self::Edge(_) => "/cdn/",
            Self::Other(_) => "/v1/blobs/",
        }
    }
}
