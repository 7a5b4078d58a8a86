//! Apache Traffic Server, which wants a tree of folders for itself.

use std::{
    fs::{self, Permissions},
    os::unix::fs::PermissionsExt as _,
    path::Path,
    process::Command,
};

use anyhow::Context;
use rustix::process::geteuid;

use crate::{
    process::program,
    target::{Ports, Surroundings},
};

/// One thread for events, all answers from memory, no headers beyond those of the origin, and no logs.
///
/// An origin's `Cache-Control` is reason enough to keep an answer (`required_headers`). Objects are kept
/// in memory up to 32 MiB, beyond which none is asked for here.
///
/// Event threads set their own CPU affinity, which overrides `taskset`. Mode 4 binds the first one to CPU 0.
const RECORDS: &str = "CONFIG proxy.config.exec_thread.autoconfig INT 0\n\
    CONFIG proxy.config.exec_thread.limit INT 1\n\
    CONFIG proxy.config.exec_thread.affinity INT 4\n\
    CONFIG proxy.config.accept_threads INT 0\n\
    CONFIG proxy.config.task_threads INT 1\n\
    CONFIG proxy.config.cache.ram_cache.size INT 1073741824\n\
    CONFIG proxy.config.cache.ram_cache_cutoff INT 33554432\n\
    CONFIG proxy.config.http.cache.required_headers INT 0\n\
    CONFIG proxy.config.http.insert_response_via_str INT 0\n\
    CONFIG proxy.config.http.response_server_enabled INT 0\n\
    CONFIG proxy.config.http.keep_alive_no_activity_timeout_in INT 300\n\
    CONFIG proxy.config.log.logging_enabled INT 0\n\
    CONFIG proxy.config.crash_log_helper STRING NULL\n\
    CONFIG proxy.config.ssl.TLSv1 INT 0\n\
    CONFIG proxy.config.ssl.TLSv1_1 INT 0\n\
    CONFIG proxy.config.ssl.TLSv1_2 INT 0\n\
    CONFIG proxy.config.ssl.TLSv1_3 INT 1\n";

/// Without this file it refuses everybody.
const ALLOWED: &str = "ip_allow:\n  - apply: in\n    ip_addrs: 127.0.0.1\n    action: allow\n\
    \x20   methods: ALL\n";

/// Folders that it writes to.
const WRITABLE: [&str; 3] = ["run", "log", "cache"];

/// Writes its configuration, and says in the command what it is called with.
pub(super) fn say(
    command: &mut Command,
    home: &Path,
    ports: Ports,
    around: &Surroundings<'_>,
) -> anyhow::Result<()> {
    let program = program("traffic_server")?;
    let etc = home.join("etc");
    for folder in WRITABLE.iter().map(|name| home.join(name)).chain([etc.clone()]) {
        fs::create_dir(&folder)?;
        fs::set_permissions(&folder, Permissions::from_mode(0o777))?;
    }
    // Started by root it becomes somebody else, who has to come in.
    fs::set_permissions(home, Permissions::from_mode(0o755))?;
    let write = |name: &str, text: &str| {
        fs::write(etc.join(name), text).with_context(|| format!("cannot write {name}"))
    };
    write("records.config", &records(ports))?;
    write("remap.config", &format!("map / http://127.0.0.1:{}/\n", around.origin))?;
    write("storage.config", &format!("{}/cache 1G\n", home.display()))?;
    write("ip_allow.yaml", ALLOWED)?;
    let (chain, key) = (around.certificate.chain(), around.certificate.key());
    let pair =
        format!("dest_ip=* ssl_cert_name={} ssl_key_name={}\n", chain.display(), key.display());
    write("ssl_multicert.config", &pair)?;
    let tree = home.join("runroot.yaml");
    fs::write(
        &tree,
        folders(home, program.parent().context("the program path has no parent directory")?),
    )?;
    command.arg(program).arg(format!("--run-root={}", tree.display()));
    Ok(())
}

fn records(ports: Ports) -> String {
    let Ports { plain, http2, tls, .. } = ports;
    // It refuses to serve as root.
    let user =
        if geteuid().is_root() { "CONFIG proxy.config.admin.user_id STRING nobody\n" } else { "" };
    // With an address, or it listens to the world.
    format!(
        "{RECORDS}{user}\
         CONFIG proxy.config.http.server_ports STRING {plain}:ip-in=127.0.0.1 \
         {http2}:proto=http2:ip-in=127.0.0.1 {tls}:ssl:ip-in=127.0.0.1\n"
    )
}

/// Where it looks for things: all below its home but its programs.
fn folders(home: &Path, programs: &Path) -> String {
    let (home, programs) = (home.display(), programs.display());
    let mut text = format!("prefix: {home}\nexec_prefix: {home}\n");
    for (what, folder) in [
        ("sysconfdir", "etc"),
        ("datadir", "etc"),
        ("includedir", "etc"),
        ("libdir", "etc"),
        ("libexecdir", "etc"),
        ("localstatedir", "run"),
        ("runtimedir", "run"),
        ("logdir", "log"),
        ("cachedir", "cache"),
    ] {
        text.push_str(&format!("{what}: {home}/{folder}\n"));
    }
    text + &format!("bindir: {programs}\nsbindir: {programs}\n")
}
