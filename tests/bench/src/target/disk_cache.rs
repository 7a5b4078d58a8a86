//! nginx and Traffic Server with a disk cache and an access log.

use std::{ffi::OsString, fs, path::Path, process::Command};

use anyhow::bail;
use tempfile::TempDir;

use crate::{
    process::{Process, wait_until_it_listens},
    target::{Ports, Running, Surroundings, Target},
};

/// The sizes of a peer's caches.
#[derive(Debug, Clone, Copy)]
pub(crate) struct CacheSizes {
    pub(crate) disk_mib: usize,
    /// Ignored by nginx, which relies on the page cache.
    pub(crate) ram_cache_mib: usize,
}

/// Starts `target` on CPU 0 under the `wrapper` command, with its files in `home`.
pub(crate) fn start(
    target: Target,
    home: TempDir,
    wrapper: &[OsString],
    around: &Surroundings<'_>,
    sizes: CacheSizes,
) -> anyhow::Result<Running> {
    let ports = target.ports()?;
    let mut command = Command::new("taskset");
    command.args(["-c", "0"]).args(wrapper);
    target.say(&mut command, home.path(), ports, around)?;
    match target {
        Target::Nginx => configure_nginx(home.path(), ports, around, sizes)?,
        Target::TrafficServer => configure_traffic_server(home.path(), sizes)?,
        _ => bail!("{} has no disk cache configuration", target.name()),
    }
    let process = Process::start(&mut command)?;
    let running = Running { process, ports, target, _home: home };
    wait_until_it_listens(ports.plain, target.name())?;
    Ok(running)
}

fn configure_nginx(
    home: &Path,
    ports: Ports,
    around: &Surroundings<'_>,
    sizes: CacheSizes,
) -> anyhow::Result<()> {
    let text = include_str!("disk_cache/nginx.conf")
        .replace("{home}", &home.to_string_lossy())
        .replace("{chain}", &around.certificate.chain().to_string_lossy())
        .replace("{key}", &around.certificate.key().to_string_lossy())
        .replace("{disk_mib}", &sizes.disk_mib.to_string())
        .replace("{origin}", &around.origin.to_string())
        .replace("{plain}", &ports.plain.to_string())
        .replace("{tls}", &ports.tls.to_string());
    Ok(fs::write(home.join("nginx.conf"), text)?)
}

fn configure_traffic_server(home: &Path, sizes: CacheSizes) -> anyhow::Result<()> {
    let etc = home.join("etc");
    // The last value of a setting applies.
    let mut records = fs::read_to_string(etc.join("records.config"))?;
    records += &include_str!("disk_cache/records.config")
        .replace("{ram_cache_mib}", &sizes.ram_cache_mib.to_string());
    fs::write(etc.join("records.config"), records)?;
    fs::write(etc.join("logging.yaml"), include_str!("disk_cache/logging.yaml"))?;
    let storage = format!("{}/cache {}M\n", home.display(), sizes.disk_mib);
    Ok(fs::write(etc.join("storage.config"), storage)?)
}
