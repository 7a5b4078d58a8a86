//! Edges that join or leave the network, and regions that are drained.

#[path = "membership/departures.rs"]
mod departures;
#[path = "membership/draining.rs"]
mod draining;
#[path = "membership/warmup.rs"]
mod warmup;
