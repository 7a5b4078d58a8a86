//! Doubt: what fleet tests stand on.
//!
//! - [`Fleet`]: the whole system on free ports, with the doors users have
//! - [`operator`]: an operator, with a key to the control plane
//! - [`uploader`]: a REST client that uploads files
//! - [`sites`]: a gRPC client that deploys sites, and requests for a site's host
//! - [`walrus_sites`]: a fleet that serves Walrus Sites, and a client of their API
//! - [`origins`]: how origins do, as an operator sees it
//! - [`forged`]: a node that says whatever a test makes it say
//! - [`program`]: our programs as processes, to be stopped and killed
//! - [`signal`]: how they are stopped
//! - [`client`]: requests, and what came back, even if it was cut
//! - [`dns`]: a name server that says whatever a test makes it say
//! - [`redis`]: real servers and clusters, and what may befall them
//! - [`region`]: nodes that read through each other
//! - [`frames`]: HTTP/2 by hand, for what no client does
//! - [`wire`]: HTTP/1.1 by hand, likewise
//! - [`nghttp2`]: the HTTP/2 of others
//! - [`nginx`]: a caching proxy in front of an aggregator
//! - [`garage`]: an S3-compatible store
//! - [`redbot`]: a linter of HTTP
//! - [`browser`]: a browser at the dashboard
//! - [`buf`]: a linter of `.proto` files
//! - [`grpc_peer`]: a program in Python that purges
//! - [`slowhttptest`]: viewers who hold connections
//! - [`tls`]: certificates for edges
//! - [`acme`]: an authority that edges order them from
//! - [`receiver`]: somebody to whom others post
//! - [`slack`]: a webhook of Slack
//! - [`script`]: an origin that says whatever a test makes it say
//! - [`control_plane`]: the control plane as a process, which can be killed, and live in another time
//! - [`database`]: a migrated PostgreSQL database
//! - [`backups`]: a control plane process with automatic backups
//! - [`storm`]: purges without a pause, whatever befalls the control plane
//! - [`relay`]: a way over TCP that can be cut
//! - [`far`]: a system whose nodes are far from each other, and may be cut off
//! - [`lab`]: processes in network namespaces, and regions that are cut off
//! - [`deploy`]: what lies in the folder `deploy`, as others read it
//! - [`helm`]: the chart, as Helm and Kubernetes read it
//! - [`images`]: images, built without an engine
//! - [`monitoring`]: what operators watch a network with, made of what programs tell
//! - [`ipfs`]: the IPFS gateways behind the edges of a fleet
//! - [`wan`]: a network that takes time, loses and cuts
//! - [`timed`]: time limits and full sizes, for `make test-timed`
//! - [`eventually`]: the only waiting there is

pub mod acme;
pub mod backups;
pub mod browser;
pub mod buf;
pub mod client;
pub mod control_plane;
pub mod database;
mod decimal;
pub mod deploy;
mod eventually;
pub mod far;
mod fleet;
pub mod forged;
pub mod frames;
pub mod garage;
pub mod grpc_peer;
pub mod helm;
pub mod images;
pub mod ipfs;
pub mod lab;
pub mod monitoring;
pub mod nghttp2;
pub mod nginx;
pub mod openapi;
pub mod operator;
pub mod origins;
pub mod program;
pub mod receiver;
pub mod redbot;
pub mod redis;
pub mod region;
pub mod relay;
pub mod script;
pub mod signal;
pub mod sites;
pub mod slack;
pub mod slowhttptest;
pub mod storm;
pub mod timed;
pub mod tls;
pub mod tools;
pub mod uploader;
pub mod walrus_sites;
pub mod wan;
pub mod wire;

pub use decimal::decimal_id;
pub use eventually::eventually;
pub use fleet::{Fleet, bytes};
pub use wcdn_dev::dns;
