//! The configuration of each target, as somebody who knows it would write it for hot hits.

use std::path::Path;

use crate::target::{NGINX_TEMP_PATHS, Ports, Surroundings};

/// All defaults; TLS 1.3 alone is what the client insists on, see [`super::certificate`].
pub(super) fn edge(ports: Ports, around: &Surroundings<'_>) -> String {
    let Ports { plain, tls, admin, .. } = ports;
    format!(
        "[listen]\nedge = \"127.0.0.1:{plain}\"\ntls = \"127.0.0.1:{tls}\"\n\
         admin = \"127.0.0.1:{admin}\"\n\
         [tls]\ncertificate = \"{}\"\nkey = \"{}\"\n\
         [[origin]]\nname = \"bench\"\nurl = \"http://127.0.0.1:{}\"\n",
        around.certificate.chain().display(),
        around.certificate.key().display(),
        around.origin
    )
}

/// `tcp_nopush` is off, because it stalls 100 KiB bodies over loopback. Ranges are forced, because nginx otherwise
/// requires `Accept-Ranges` from the origin. `ssl_buffer_size` defaults to the largest TLS record.
pub(super) fn nginx(home: &Path, ports: Ports, around: &Surroundings<'_>) -> String {
    let Ports { plain, http2, tls, .. } = ports;
    format!(
        "user root; worker_processes 1; daemon off; pid {home}/pid; error_log /dev/null;\n\
         events {{ worker_connections 4096; }}\n\
         http {{\n access_log off; sendfile on; tcp_nopush off; tcp_nodelay on;\n\
         keepalive_requests 1000000000; keepalive_timeout 300s; open_file_cache max=12000 inactive=1h;\n\
         proxy_cache_path {home}/cache keys_zone=z:32m max_size=2g inactive=1h use_temp_path=off;\n\
         {NGINX_TEMP_PATHS}\n\
         upstream o {{ server 127.0.0.1:{origin}; keepalive 16; }}\n\
         server {{ listen 127.0.0.1:{plain} backlog=4096;\n\
         listen 127.0.0.1:{http2} http2 backlog=4096; listen 127.0.0.1:{tls} ssl http2 backlog=4096;\n\
         ssl_certificate {chain}; ssl_certificate_key {key}; ssl_protocols TLSv1.3;\n\
         location / {{ proxy_pass http://o; proxy_http_version 1.1; proxy_set_header Connection \"\";\n\
         proxy_cache z; proxy_cache_valid 200 1h; proxy_cache_lock on; proxy_force_ranges on; }}\n\
         location /medium-buffers/ {{ proxy_pass http://o/; output_buffers 1 128k; http2_chunk_size 16k;\n\
         proxy_cache z; proxy_cache_valid 200 1h; }}\n\
         location /large-buffers/ {{ proxy_pass http://o/; output_buffers 2 1m;\n\
         proxy_cache z; proxy_cache_valid 200 1h; }} }}\n}}\n",
        home = home.display(),
        origin = around.origin,
        chain = around.certificate.chain().display(),
        key = around.certificate.key().display(),
    )
}

/// One pool of threads, enough of them for all connections, and the store in memory.
pub(super) const VARNISH: [&str; 11] = [
    "-F",
    "-j",
    "none",
    "-s",
    "malloc,1g",
    "-p",
    "thread_pools=1",
    "-p",
    "thread_pool_min=100",
    "-p",
    "feature=+http2",
];

pub(super) fn varnish(around: &Surroundings<'_>) -> String {
    format!(
        "vcl 4.1;\nbackend default {{ .host = \"127.0.0.1\"; .port = \"{}\"; }}\n\
         sub vcl_backend_response {{ set beresp.ttl = 1h; }}\n",
        around.origin
    )
}

pub(super) fn haproxy(ports: Ports, around: &Surroundings<'_>, buffer: u32) -> String {
    let Ports { plain, http2, tls, .. } = ports;
    format!(
        "global\n maxconn 4096\n nbthread 1\n tune.bufsize {buffer}\n\
         defaults\n mode http\n timeout connect 5s\n timeout client 300s\n timeout server 60s\n\
         cache c\n total-max-size 512\n max-object-size 20000000\n max-age 3600\n\
         frontend f\n bind 127.0.0.1:{plain} backlog 4096\n\
         bind 127.0.0.1:{http2} proto h2 backlog 4096\n\
         bind 127.0.0.1:{tls} ssl crt {both} ssl-min-ver TLSv1.3 alpn h2,http/1.1 backlog 4096\n\
         http-request cache-use c\n\
         http-response cache-store c\n default_backend b\n\
         backend b\n server s 127.0.0.1:{origin}\n",
        both = around.certificate.both().display(),
        origin = around.origin
    )
}
