//! What the system promises, tried through the doors its users have.

#![allow(
    clippy::unwrap_used,
    clippy::cast_possible_truncation,
    clippy::string_slice,
    reason = "helpers of tests are tests, and a panic there is a failure with a place"
)]

// Declared first, because a macro is visible only to the modules that follow it.
#[macro_use]
#[path = "fleet/support.rs"]
mod support;

#[path = "fleet/acme.rs"]
mod acme;
#[path = "fleet/apart.rs"]
mod apart;
#[path = "fleet/backups.rs"]
mod backups;
#[path = "fleet/bad_input.rs"]
mod bad_input;
#[path = "fleet/block.rs"]
mod block;
#[path = "fleet/cli.rs"]
mod cli;
#[path = "fleet/cluster_model.rs"]
mod cluster_model;
#[path = "fleet/conformance.rs"]
mod conformance;
#[path = "fleet/control_planes.rs"]
mod control_planes;
#[path = "fleet/cors.rs"]
mod cors;
#[path = "fleet/delivery_rules.rs"]
mod delivery_rules;
#[path = "fleet/denylists.rs"]
mod denylists;
#[path = "fleet/disk.rs"]
mod disk;
#[path = "fleet/doctor.rs"]
mod doctor;
#[path = "fleet/domains.rs"]
mod domains;
#[path = "fleet/encryption.rs"]
mod encryption;
#[path = "fleet/fills.rs"]
mod fills;
#[path = "fleet/health.rs"]
mod health;
#[path = "fleet/images.rs"]
mod images;
#[path = "fleet/ipfs.rs"]
mod ipfs;
#[path = "fleet/keep_warm.rs"]
mod keep_warm;
#[path = "fleet/keys.rs"]
mod keys;
#[path = "fleet/large.rs"]
mod large;
#[path = "fleet/limits.rs"]
mod limits;
#[path = "fleet/manual.rs"]
mod manual;
#[path = "fleet/membership.rs"]
mod membership;
#[path = "fleet/monitoring.rs"]
mod monitoring;
#[path = "fleet/names.rs"]
mod names;
#[path = "fleet/operations.rs"]
mod operations;
#[path = "fleet/origins.rs"]
mod origins;
#[path = "fleet/ours.rs"]
mod ours;
#[path = "fleet/pins.rs"]
mod pins;
#[path = "fleet/preload.rs"]
mod preload;
#[path = "fleet/protocols.rs"]
mod protocols;
#[path = "fleet/purge.rs"]
mod purge;
#[path = "fleet/quilts.rs"]
mod quilts;
#[path = "fleet/read_through.rs"]
mod read_through;
#[path = "fleet/region.rs"]
mod region;
#[path = "fleet/region_fills/reads.rs"]
mod region_fills;
#[path = "fleet/renewal.rs"]
mod renewal;
#[path = "fleet/renewal_model.rs"]
mod renewal_model;
#[path = "fleet/replicas.rs"]
mod replicas;
#[path = "fleet/rotation.rs"]
mod rotation;
#[path = "fleet/serving.rs"]
mod serving;
#[path = "fleet/sites.rs"]
mod sites;
#[path = "fleet/smuggling.rs"]
mod smuggling;
#[path = "fleet/smuggling_elsewhere.rs"]
mod smuggling_elsewhere;
#[path = "fleet/sources.rs"]
mod sources;
#[path = "fleet/split_files.rs"]
mod split_files;
#[path = "fleet/standin.rs"]
mod standin;
#[path = "fleet/team.rs"]
mod team;
#[path = "fleet/tenants.rs"]
mod tenants;
#[path = "fleet/tusky.rs"]
mod tusky;
#[path = "fleet/uploads.rs"]
mod uploads;
#[path = "fleet/verification.rs"]
mod verification;
#[path = "fleet/versions.rs"]
mod versions;
#[path = "fleet/walrus_sites.rs"]
mod walrus_sites;
#[path = "fleet/weather_control_plane.rs"]
mod weather_control_plane;
#[path = "fleet/weather_dns.rs"]
mod weather_dns;
#[path = "fleet/weather_health.rs"]
mod weather_health;
#[path = "fleet/weather_herd.rs"]
mod weather_herd;
#[path = "fleet/weather_network.rs"]
mod weather_network;
#[path = "fleet/weather_origins.rs"]
mod weather_origins;
#[path = "fleet/weather_peers.rs"]
mod weather_peers;
#[path = "fleet/weather_pins.rs"]
mod weather_pins;
#[path = "fleet/weather_purge_processes.rs"]
mod weather_purge_processes;
#[path = "fleet/weather_purge_redis.rs"]
mod weather_purge_redis;
#[path = "fleet/weather_redis.rs"]
mod weather_redis;
#[path = "fleet/weather_strangers.rs"]
mod weather_strangers;
#[path = "fleet/weather_viewers.rs"]
mod weather_viewers;
#[path = "fleet/websites.rs"]
mod websites;
