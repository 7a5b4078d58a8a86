//! What version 0.1 offers is still found under the names that it has there. That this compiles is the test.
#![allow(unused_imports, reason = "they are only looked for")]
#![allow(deprecated, reason = "the old names are the subject of this test")]

mod root {
    use wcdn_node::{BindError, Doors, Following, Node, Reloaded, Secrets, StartError, start};
}

mod access_log {
    use wcdn_node::access_log::{AccessLog, Format, Record, Settings, Target};
}

mod acme_challenges {
    use wcdn_node::acme::challenges::Challenges;
}

mod cache {
    use wcdn_node::cache::{Cache, Lookup, Pinning};
}

mod cache_budget {
    use wcdn_node::cache::budget::{Budget, Reservation};
}

mod cache_entry {
    use wcdn_node::cache::entry::{Entry, Key, Level, OVERHEAD, Part, Record, SLICE, cost};
}

mod cache_fill {
    use wcdn_node::cache::fill::{Fills, Had, Head, Joined, Means, Reader, Ready, Want};
}

mod cache_fill_ahead {
    use wcdn_node::cache::fill::ahead::{Ahead, Fetched};
}

mod cache_fill_error {
    use wcdn_node::cache::fill::error::{Exhaustion, FillError, Tried};
}

mod cache_indexes {
    use wcdn_node::cache::indexes::Indexes;
}

mod cache_length {
    use wcdn_node::cache::length::{known, note};
}

mod cache_memory {
    use wcdn_node::cache::memory::Memory;
}

mod cache_negative {
    use wcdn_node::cache::negative::{Absence, Negative, Refusal};
}

mod cache_pinned {
    use wcdn_node::cache::pinned::{Offered, Pinned};
}

mod cache_redis {
    use wcdn_node::cache::redis::{FIND_COST, Found, Redis, Settings};
}

mod cache_redis_keep {
    use wcdn_node::cache::redis::keep::Stay;
}

mod cache_redis_record {
    use wcdn_node::cache::redis::record::{Attested, Attestor, InvalidRecord, Place};
}

mod cache_redis_rewarm {
    use wcdn_node::cache::redis::rewarm::run;
}

mod cache_scrub {
    use wcdn_node::cache::scrub::run;
}

mod config {
    use wcdn_node::config::{
        AccessLog, Acme, Cache, Cluster, Config, Content, Control, Cors, Dns, Fetch, Gossip, Hsts,
        Identity, Limits, Listen, LogFormat, Mode, Only, OriginSpec, Peer, Redis, Tls, Verify,
        Walrus,
    };
}

mod control {
    use wcdn_node::control::Client;
}

mod control_catchup {
    use wcdn_node::control::catchup::ControlCatchup;
}

mod control_committee {
    use wcdn_node::control::committee::Committees;
}

mod control_endpoint {
    use wcdn_node::control::endpoint::{Endpoint, Token};
}

mod control_gathered {
    use wcdn_node::control::gathered::Gathered;
}

mod control_holding {
    use wcdn_node::control::holding::Shelf;
}

mod control_line {
    use wcdn_node::control::line::Line;
}

mod control_origins {
    use wcdn_node::control::origins::Choice;
}

mod control_report {
    use wcdn_node::control::report::Sources;
}

mod control_session {
    use wcdn_node::control::session::Means;
}

mod control_sessions {
    use wcdn_node::control::sessions::Sessions;
}

mod edge {
    use wcdn_node::edge::{Edge, Viewers};
}

mod edge_body {
    use wcdn_node::edge::body::{Body, Piece};
}

mod edge_error {
    use wcdn_node::edge::error::{Code, ServeError};
}

mod edge_http1_request {
    use wcdn_node::edge::http1::request::{Heads, MAX_FIELDS, Refusal, Request, Stays};
}

mod edge_media {
    use wcdn_node::edge::media::{MARKUP, MediaType, SNIFFED, of_file, of_packed_file, sniff};
}

mod edge_path {
    use wcdn_node::edge::path::{Family, PathError, QueryError, Target, byte_range_query, parse};
}

mod edge_range {
    use wcdn_node::edge::range::{Ranges, Resolved, content_range, of, unsatisfied};
}

mod edge_response {
    use wcdn_node::edge::response::{About, CacheResult, Described, Facts, Source, validators};
}

mod edge_told {
    use wcdn_node::edge::told::Told;
}

mod edge_validator {
    use wcdn_node::edge::validator::{
        Match, NONE, etag, if_match_holds, if_none_match, if_range_holds, marked,
    };
}

mod events {
    use wcdn_node::events::{Confirmation, Follows, Lease, Log};
}

mod events_apply {
    use wcdn_node::events::apply::{Applier, Snapshot};
}

mod events_blocked {
    use wcdn_node::events::blocked::Blocked;
}

mod events_disk {
    use wcdn_node::events::disk::{Disk, Kept, Origins};
}

mod events_keys {
    use wcdn_node::events::keys::{ApiKeys, KnownKey};
}

mod events_outcome {
    use wcdn_node::events::outcome::{Did, Outcomes, Removal, Told};
}

mod events_pins {
    use wcdn_node::events::pins::{Look, Pins};
}

mod events_positions {
    use wcdn_node::events::positions::{Positions, since_boot};
}

mod events_redis {
    use wcdn_node::events::redis::RedisRemovals;
}

mod events_removed {
    use wcdn_node::events::removed::{Removals, Removed};
}

mod events_words {
    use wcdn_node::events::words::{Word, Words};
}

mod metrics {
    use wcdn_node::metrics::{Checked, FillResult, Metrics, Shed, ShedReason, register_cache};
}

mod metrics_certificate {
    use wcdn_node::metrics::certificate::{Orders, register_certificate};
}

mod metrics_events {
    use wcdn_node::metrics::events::{EventMetrics, Tier, register_log};
}

mod metrics_histogram {
    use wcdn_node::metrics::histogram::Histogram;
}

mod metrics_origin {
    use wcdn_node::metrics::origin::{
        HedgeResult, OriginMetrics, OriginOutcome, Outcome, register_pool,
    };
}

mod metrics_peer {
    use wcdn_node::metrics::peer::PeerMetrics;
}

mod metrics_pins {
    use wcdn_node::metrics::pins::{PinMetrics, register_pins};
}

mod metrics_proof {
    use wcdn_node::metrics::proof::ProofMetrics;
}

mod metrics_redis {
    use wcdn_node::metrics::redis::{Operation, RedisMetrics, Result};
}

mod object {
    use wcdn_node::object::{Held, Objects, Said};
}

mod origin {
    use wcdn_node::origin::{Need, Origin, Permit, Unready};
}

mod origin_attempt {
    use wcdn_node::origin::attempt::{AttemptError, Download, in_time};
}

mod origin_choice {
    use wcdn_node::origin::choice::{Candidate, order};
}

mod origin_hedge {
    use wcdn_node::origin::hedge::Hedging;
}

mod origin_latency {
    use wcdn_node::origin::latency::Latency;
}

mod origin_lies {
    use wcdn_node::origin::lies::Lies;
}

mod origin_meter {
    use wcdn_node::origin::meter::{Meter, Trickle};
}

mod origin_pace {
    use wcdn_node::origin::pace::Pace;
}

mod origin_pool {
    use wcdn_node::origin::pool::{Pool, Report};
}

mod origin_quantile {
    use wcdn_node::origin::quantile::Quantile;
}

mod origin_standing {
    use wcdn_node::origin::standing::{Availability, LONGEST_EJECTION, Standing, Verdict};
}

mod origin_traffic {
    use wcdn_node::origin::traffic::Traffic;
}

mod origin_witness {
    use wcdn_node::origin::witness::{Witnesses, needed};
}

mod peer {
    use wcdn_node::peer::Peers;
}

mod peer_attestation {
    use wcdn_node::peer::attestation::{Attestation, InvalidAttestation, LENGTH, Voucher};
}

mod peer_client {
    use wcdn_node::peer::client::{Download, Peer};
}

mod peer_error {
    use wcdn_node::peer::error::PeerError;
}

mod peer_notes {
    use wcdn_node::peer::notes::Notes;
}

mod peer_ring {
    use wcdn_node::peer::ring::{Ring, RingNode, Rings};
}

mod peer_view {
    use wcdn_node::peer::view::View;
}

mod peer_wire {
    use wcdn_node::peer::wire::{Ask, Found, Odd, Refusal, answer, attestation, trailers};
}

mod pins_keeper {
    use wcdn_node::pins::keeper::{Keeper, Means};
}

mod pins_told {
    use wcdn_node::pins::told::{Chunk, Mark, Told, name};
}

mod pins_work {
    use wcdn_node::pins::work::{Attempt, jittered, keeping, pause};
}

mod preload {
    use wcdn_node::preload::{PreloadMetrics, Preloads};
}

mod proof {
    use wcdn_node::proof::{Coming, Members, Node, Nodes, Proofs};
}

mod quilt {
    use wcdn_node::quilt::{File, Indexed, LargeFile, Means, QuiltServeError, Quilts, key};
}

mod rendezvous {
    use wcdn_node::rendezvous::{affinity, share};
}

mod verify {
    use wcdn_node::verify::{Verdict, Verifier};
}
