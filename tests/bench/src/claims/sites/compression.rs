//! Compressed hits: CPU time compared with nginx's `gzip_static`, and size compared with Caddy's `encode`.

use std::{fs, path::Path, process::Command};

use anyhow::{Context as _, ensure};
use bytes::Bytes;

use super::{Hosting, Workload};
use crate::{
    figures::{Figures, Unit},
    process::{Process, free_port, program, wait_until, wait_until_it_listens},
    target::NGINX_TEMP_PATHS,
};

/// Where Debian's `libjs-bootstrap5` has the files that are served.
const BOOTSTRAP: &str = "/usr/share/javascript/bootstrap5";

const HOST: (&str, &str) = ("Host", "bootstrap.localhost");
const GZIP: (&str, &str) = ("Accept-Encoding", "gzip");
const BROWSER: (&str, &str) = ("Accept-Encoding", "gzip, deflate, br, zstd");

pub(super) fn measure(hosting: &Hosting<'_>) -> anyhow::Result<[Figures; 2]> {
    let read = |name: &str| {
        let path = format!("{BOOTSTRAP}/{name}");
        fs::read_to_string(&path)
            .with_context(|| format!("cannot read {path}; `make bench` installs it"))
    };
    let (css, script) = (read("css/bootstrap.min.css")?, read("js/bootstrap.bundle.min.js")?);
    let files = [("index.html", "<h1>Bootstrap</h1>"), ("a.css", &css), ("a.js", &script)];
    hosting.deploy("bootstrap", &files);
    let root = tempfile::tempdir()?;
    files.iter().try_for_each(|(name, content)| fs::write(root.path().join(name), content))?;
    Ok([sizes(hosting, root.path())?, cpu_time(hosting, root.path())?])
}

fn sizes(hosting: &Hosting<'_>, root: &Path) -> anyhow::Result<Figures> {
    let (_caddy, caddy_url) = start_caddy(root)?;
    let mut figures = Figures::new("sites: bytes sent to a browser for hot Bootstrap files");
    for (name, kind) in [("a.css", "CSS"), ("a.js", "JavaScript")] {
        let url = format!("{}/{name}", hosting.edge_url);
        let first = encoded(hosting, &url, BROWSER, "br")?.len();
        let mut hot = first;
        wait_until("the edge recompresses the file", || {
            hot = encoded(hosting, &url, BROWSER, "br").map_or(first, |body| body.len());
            hot < first
        })?;
        let caddy = encoded(hosting, &format!("{caddy_url}/{name}"), BROWSER, "zstd")?.len() as f64;
        figures.note(format!("{kind}: Caddy"), caddy, Unit::Count);
        figures.note(format!("{kind}: edge, before the file is hot"), first as f64, Unit::Count);
        let (what, ratio) = (format!("{kind}: edge, relative to Caddy"), hot as f64 / caddy);
        figures.at_most(what, ratio, 0.75, Unit::Times);
    }
    Ok(figures)
}

fn cpu_time(hosting: &Hosting<'_>, root: &Path) -> anyhow::Result<Figures> {
    let (pid, url) = (hosting.edge_pid, format!("{}/a.css", hosting.edge_url));
    // Both servers send the same bytes.
    let gzipped = encoded(hosting, &url, GZIP, "gzip")?;
    fs::write(root.join("a.css.gz"), &gzipped)?;
    let (nginx, nginx_url) = start_nginx(root)?;
    let nginx_url = format!("{nginx_url}/a.css");
    ensure!(encoded(hosting, &nginx_url, GZIP, "gzip")? == gzipped, "nginx sent other bytes");
    let [nginx, gzip, brotli] = hosting.cpu_millis([
        Workload { pid: nginx.pid(), url: &nginx_url, headers: &[HOST, GZIP] },
        Workload { pid, url: &url, headers: &[HOST, GZIP] },
        Workload { pid, url: &url, headers: &[HOST, BROWSER] },
    ])?;
    let mut figures = Figures::new("sites: CPU time per 1000 compressed hits of Bootstrap's CSS");
    figures.context("nginx gzip_static", nginx, Unit::Millis);
    figures.context("edge with gzip, relative to nginx", gzip / nginx, Unit::Times);
    figures.context("edge with Brotli, relative to nginx", brotli / nginx, Unit::Times);
    Ok(figures)
}

/// Repeats a request until the response has the content coding, and returns its body.
fn encoded(
    hosting: &Hosting<'_>,
    url: &str,
    accept: (&str, &str),
    coding: &str,
) -> anyhow::Result<Bytes> {
    let mut body = None;
    wait_until(&format!("{url} is sent as {coding}"), || {
        let reply = hosting.runtime.block_on(hosting.get(url, &[HOST, accept])).ok();
        body = reply.filter(|it| it.header("content-encoding") == coding).map(|it| it.body);
        body.is_some()
    })?;
    body.context("there is no response")
}

/// Starts Caddy with its default encoders and levels. Older versions need the encoders listed.
fn start_caddy(root: &Path) -> anyhow::Result<(Process, String)> {
    let (port, config) = (free_port()?, root.join("Caddyfile"));
    let text = format!(
        "{{\nadmin off\nauto_https off\n}}\n\
         :{port} {{\nbind 127.0.0.1\nroot * {}\nencode zstd gzip\nfile_server\n}}\n",
        root.display()
    );
    fs::write(&config, text)?;
    let mut command = Command::new(program("caddy")?);
    command.envs([("XDG_CONFIG_HOME", root), ("XDG_DATA_HOME", root)]);
    start(command.args(["run", "--config"]).arg(config), port, "Caddy")
}

/// Starts nginx with one worker on CPU 0.
fn start_nginx(root: &Path) -> anyhow::Result<(Process, String)> {
    let (port, config) = (free_port()?, root.join("nginx.conf"));
    let text = format!(
        "user root; worker_processes 1; daemon off; pid {root}/pid; error_log /dev/null;\n\
         events {{ worker_connections 4096; }}\n\
         http {{\n access_log off; sendfile on; tcp_nopush off; tcp_nodelay on; default_type text/css;\n\
         keepalive_requests 1000000000; open_file_cache max=100 inactive=1h; gzip_static on; gzip_vary on;\n\
         {NGINX_TEMP_PATHS}\n\
         server {{ listen 127.0.0.1:{port} backlog=4096; root {root}; }}\n}}\n",
        root = root.display()
    );
    fs::write(&config, text)?;
    let mut command = Command::new("taskset");
    command.args(["-c", "0"]).arg(program("nginx")?).arg("-p").arg(root);
    start(command.arg("-c").arg(config), port, "nginx")
}

fn start(command: &mut Command, port: u16, name: &str) -> anyhow::Result<(Process, String)> {
    let process = Process::start(command)?;
    wait_until_it_listens(port, name)?;
    Ok((process, format!("http://127.0.0.1:{port}")))
}
