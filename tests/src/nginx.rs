//! A real nginx in front of an aggregator, with the cache settings of the Walrus operator guide.

use std::{
    fs,
    net::TcpListener,
    os::fd::OwnedFd,
    process::{Child, Command, Stdio},
};

use tempfile::TempDir;

use crate::{Fleet, client::Client, eventually};

/// A caching proxy for one aggregator. It is stopped on drop.
///
/// It removes `Range` from requests, caches a 404 for a minute, and bypasses its cache for requests
/// that have a `Cache-Control` header.
#[derive(Debug)]
pub struct Nginx {
    /// The proxy's base URL.
    pub url: String,
    child: Child,
    _home: TempDir,
}

impl Nginx {
    /// Starts nginx on a free port, with `upstream` as its backend.
    ///
    /// # Panics
    /// If nginx is not installed or does not start.
    pub async fn start(upstream: &str) -> Self {
        let home = tempfile::tempdir().expect("a temporary folder");
        let listener = TcpListener::bind("127.0.0.1:0").expect("a free port");
        listener.set_nonblocking(true).expect("a socket option");
        let address = listener.local_addr().expect("a bound socket has an address");
        let config = format!(
            "daemon off;
            # Lets workers write to the private folder when tests run as root; ignored otherwise.
            user root;
            pid nginx.pid;
            error_log stderr crit;
            events {{}}
            http {{
                access_log off;
                client_body_temp_path body;
                proxy_temp_path proxy;
                fastcgi_temp_path fastcgi;
                uwsgi_temp_path uwsgi;
                scgi_temp_path scgi;
                proxy_cache_path cache levels=1:2 keys_zone=blobs:10m max_size=16g inactive=1h
                    use_temp_path=off;
                server {{
                    listen {address};
                    location / {{
                        proxy_pass {upstream};
                        proxy_set_header Host $host;
                        proxy_cache blobs;
                        proxy_cache_bypass $http_cache_control;
                        proxy_cache_valid 200 302 10m;
                        proxy_cache_valid 404 1m;
                        proxy_cache_use_stale error timeout invalid_header updating
                            http_500 http_502 http_503 http_504;
                        add_header X-Cache-Status $upstream_cache_status;
                    }}
                }}
            }}"
        );
        fs::write(home.path().join("nginx.conf"), config).expect("the folder is writable");
        let path = format!("{}:/usr/sbin", std::env::var("PATH").unwrap_or_default());
        let mut command = Command::new("nginx");
        command.arg("-p").arg(home.path()).args(["-c", "nginx.conf", "-e", "stderr"]);
        // nginx cannot listen on port 0, but it adopts the listening sockets that `NGINX` lists.
        command.env("PATH", path).env("NGINX", "0;");
        command.stdin(OwnedFd::from(listener)).stdout(Stdio::null());
        let child = command.spawn().expect("nginx is installed; run `scripts/install fleet`");
        // Closes our copy of the socket, so that the request below fails if nginx exits.
        drop(command);
        let nginx = Self { url: format!("http://{address}"), child, _home: home };
        let status = Client::default().get(&format!("{}/status", nginx.url)).await;
        assert!(status.status.is_success(), "{status:?}");
        nginx
    }
}

impl Drop for Nginx {
    fn drop(&mut self) {
        // After SIGKILL, its worker processes would keep running.
        let _ended =
            Command::new("kill").args(["-TERM", &self.child.id().to_string()]).status().is_err();
        let _reaped = self.child.wait().is_err();
    }
}

impl Fleet {
    /// Starts an nginx for each aggregator, and waits until the control plane and all edges use them.
    ///
    /// # Panics
    /// If the fleet has no control plane.
    pub async fn put_nginx_before_aggregators(&self) -> Vec<Nginx> {
        let mut proxies = Vec::new();
        for (n, origin) in self.origins().iter().enumerate() {
            let nginx = Nginx::start(&self.aggregator(n)).await;
            let (operator, name) = (self.operator(), origin.name.as_str());
            operator.change_origin(name, |origin| origin.url.clone_from(&nginx.url)).await;
            for edge in self.cluster.edges() {
                let url = format!("{}/debug/origins", edge.admin_url);
                eventually("the edge uses nginx", || async {
                    let pool = self.client.get(&url).await.json();
                    pool.to_string().contains(&format!("\"{}\"", nginx.url))
                })
                .await;
            }
            proxies.push(nginx);
        }
        proxies
    }
}
