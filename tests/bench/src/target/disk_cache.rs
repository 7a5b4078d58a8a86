//! nginx and Traffic Server with a disk cache and an access log.

use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
};

use anyhow::bail;
use data_encoding::HEXLOWER;
use md5::{Digest as _, Md5};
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

/// A running peer.
#[derive(Debug)]
pub(crate) struct DiskPeer {
    pub(crate) running: Running,
    home: PathBuf,
}

impl DiskPeer {
    /// Starts `target` on CPU 0, with its files in `home`.
    pub(crate) fn start(
        target: Target,
        home: TempDir,
        around: &Surroundings<'_>,
        sizes: CacheSizes,
    ) -> anyhow::Result<Self> {
        let ports = target.ports()?;
        let path = home.path().to_owned();
        let mut command = Command::new("taskset");
        command.args(["-c", "0"]);
        target.say(&mut command, &path, ports, around)?;
        match target {
            Target::Nginx => configure_nginx(&path, ports, around, sizes)?,
            Target::TrafficServer => configure_traffic_server(&path, sizes)?,
            _ => bail!("{} has no disk cache configuration", target.name()),
        }
        let process = Process::start(&mut command)?;
        let running = Running { process, ports, target, _home: home };
        wait_until_it_listens(ports.plain, target.name())?;
        Ok(Self { running, home: path })
    }

    /// Returns the TLS port on which nginx reads files in a thread pool.
    pub(crate) fn nginx_threaded_port(&self) -> u16 {
        self.running.ports.http2
    }

    /// Returns the file in which nginx caches the response for `url_path`.
    pub(crate) fn nginx_cache_file(&self, url_path: &str) -> PathBuf {
        let digest = Md5::digest(url_path.as_bytes());
        let folder = self.home.join("cache").join(HEXLOWER.encode(&digest[15..]));
        folder.join(HEXLOWER.encode(&digest[..]))
    }

    pub(crate) fn traffic_server_log(&self) -> PathBuf {
        self.home.join("log/access.log")
    }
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
        .replace("{tls}", &ports.tls.to_string())
        .replace("{threaded}", &ports.http2.to_string());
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
