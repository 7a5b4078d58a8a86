//! Saves the name cache for the next start, in the owner-only file `names` in the node's data directory.
//!
//! ```text
//! names  = "wcdn names 1\n" | control plane's clock offset in milliseconds | signed URL secret (32)
//!        | records | BLAKE3 of all preceding bytes (32)
//! record = epoch | seq | length u16, vault name or ID | length u32, message wcdn.edge.v1.NamedVault
//!        | epoch | seq | 0 u16                        | length u32, message wcdn.event.v1.Name
//! ```
//!
//! Numbers are little-endian, and 64 bits unless stated. A corrupt file is ignored entirely.
//!
//! **Freshness after a restart.** A node resumes the log where `events.state` ends (`event_log/disk.rs`), and receives
//! every later event again. An entry that is valid up to that position or later is current. An entry with an earlier
//! position is stale, because an event in between may have changed it. Every entry that is current when this file is
//! written is saved with at least the applied position, however old its last update.
//!
//! The two files are written independently. A graceful shutdown writes this one last, so its entries stay current.
//! After a crash it lags, so its entries are looked up again before use, and served only if no control plane responds.
//! The same applies if `events.state` is lost and the node starts from a snapshot. Even current entries are trusted
//! only once the node has caught up with the log, because it may have confirmed more events than either file records.

use std::{
    fs::{self, File},
    io::{self, BufWriter, Write},
    os::unix::fs::OpenOptionsExt as _,
    path::{Path, PathBuf},
    process,
    sync::{Arc, atomic::Ordering::Relaxed},
    time::Duration,
};

use prost::Message as _;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;
use wcdn_types::{
    Name, NameTarget, Position,
    pb::{edge::v1::NamedVault, event::v1 as event},
};

use super::{CachedVault, NameCache, NameEntry, VaultSettings, files, vault_invalidation_keys};

const FILE: &str = "names";
const MAGIC: &[u8] = b"wcdn names 1\n";
const DIGEST_BYTES: usize = 32;

/// Minimum interval between saves. A large file is saved less often, to stay within [`MAX_SAVE_BYTES_PER_SECOND`].
const MIN_SAVE_INTERVAL: Duration = Duration::from_secs(10);
const MAX_SAVE_BYTES_PER_SECOND: u64 = 512 << 10;

/// A file writer that computes a checksum.
struct ChecksumWriter {
    file: BufWriter<File>,
    hasher: blake3::Hasher,
    length: u64,
}

impl ChecksumWriter {
    fn write_hashed(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.hasher.update(bytes);
        self.length += bytes.len() as u64;
        self.file.write_all(bytes)
    }

    fn write_record(&mut self, at: Position, vault_name: &str, message: &[u8]) -> io::Result<()> {
        // Both come from protobuf messages, whose size limit is far lower.
        let (Ok(name_len), Ok(length)) =
            (u16::try_from(vault_name.len()), u32::try_from(message.len()))
        else {
            return Ok(());
        };
        self.write_hashed(&at.epoch.to_le_bytes())?;
        self.write_hashed(&at.seq.to_le_bytes())?;
        self.write_hashed(&name_len.to_le_bytes())?;
        self.write_hashed(vault_name.as_bytes())?;
        self.write_hashed(&length.to_le_bytes())?;
        self.write_hashed(message)
    }
}

impl NameCache {
    /// Loads the cache that the previous run saved in `dir`. Blocks on disk I/O.
    pub(crate) fn restore(&self, dir: &Path) {
        let bytes = match fs::read(dir.join(FILE)) {
            Ok(bytes) => bytes,
            Err(error) if error.kind() == io::ErrorKind::NotFound => return,
            Err(error) => {
                tracing::warn!(%error, dir = %dir.display(), "cannot read the file name cache; names will be resolved through the control plane again");
                return;
            }
        };
        if self.decode_snapshot(&bytes).is_none() {
            tracing::warn!(dir = %dir.display(), "the file name cache is corrupt; names will be resolved through the control plane again");
        }
    }

    /// Saves the cache periodically until `shutdown`.
    pub(crate) async fn save_periodically(
        self: &Arc<Self>,
        dir: &Path,
        shutdown: &CancellationToken,
    ) {
        let (mut interval, mut saved_position) = (MIN_SAVE_INTERVAL, Position::ORIGIN);
        while shutdown.run_until_cancelled(sleep(interval)).await.is_some() {
            let applied = self.log.positions.applied();
            // Skip the save if nothing changed.
            if self.is_dirty.swap(false, Relaxed) || applied != saved_position {
                saved_position = applied;
                interval = MIN_SAVE_INTERVAL
                    .max(Duration::from_secs(self.save(dir).await / MAX_SAVE_BYTES_PER_SECOND));
            }
        }
    }

    /// Saves the cache, and returns the number of bytes written.
    pub(crate) async fn save(self: &Arc<Self>, dir: &Path) -> u64 {
        let (names, to) = (Arc::clone(self), dir.to_owned());
        let saving = tokio::task::spawn_blocking(move || names.write_snapshot(&to));
        let written = saving.await.unwrap_or_else(|error| Err(io::Error::other(error)));
        written.unwrap_or_else(|error| {
            tracing::warn!(%error, dir = %dir.display(), "cannot save the file name cache to disk");
            0
        })
    }

    fn write_snapshot(&self, dir: &Path) -> io::Result<u64> {
        // Read the position first: entries read afterwards are valid at least up to it.
        let applied = self.log.positions.applied();
        let Some(pepper) = self.log.keys.pepper() else { return Ok(0) };
        let temp_path: PathBuf = dir.join(format!("{FILE}.{}.new", process::id()));
        // A leftover file may have wider permissions, and the mode applies only to new files.
        match fs::remove_file(&temp_path) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
            _ => {}
        }
        let file = File::options().write(true).create_new(true).mode(0o600).open(&temp_path)?;
        let hasher = blake3::Hasher::new();
        let mut writer = ChecksumWriter { file: BufWriter::new(file), hasher, length: 0 };
        writer.write_hashed(MAGIC)?;
        writer.write_hashed(&self.clock.offset_ms().to_le_bytes())?;
        writer.write_hashed(&pepper)?;
        let from = self.fresh_from();
        let up_to = |at: Position| if at >= from { at.max(applied) } else { at };
        for (vault_name, CachedVault { at, vault, .. }) in self.vaults.snapshot_entries() {
            writer.write_record(up_to(at), &vault_name, &vault.as_wire().encode_to_vec())?;
        }
        for (key, at, file) in self.files.resolved_entries() {
            writer.write_record(up_to(at), "", &file.to_wire(key).encode_to_vec())?;
        }
        let ChecksumWriter { mut file, hasher, length } = writer;
        file.write_all(hasher.finalize().as_bytes())?;
        file.into_inner()?.sync_all()?;
        fs::rename(temp_path, dir.join(FILE))?;
        File::open(dir)?.sync_all()?;
        Ok(length)
    }

    fn decode_snapshot(&self, bytes: &[u8]) -> Option<()> {
        let (contents, digest) = bytes.split_at_checked(bytes.len().checked_sub(DIGEST_BYTES)?)?;
        if blake3::hash(contents).as_bytes() != digest {
            return None;
        }
        let mut rest = contents.strip_prefix(MAGIC)?;
        self.clock.restore_offset(i64::from_le_bytes(take_array(&mut rest)?));
        self.log.keys.begin(take_array(&mut rest)?);
        while !rest.is_empty() {
            let epoch = u64::from_le_bytes(take_array(&mut rest)?);
            let seq = u64::from_le_bytes(take_array(&mut rest)?);
            let length = u16::from_le_bytes(take_array(&mut rest)?);
            let vault_name = std::str::from_utf8(rest.split_off(..usize::from(length))?).ok()?;
            let length = u32::from_le_bytes(take_array(&mut rest)?);
            let message = rest.split_off(..usize::try_from(length).ok()?)?;
            self.restore_record(Position { epoch, seq }, vault_name, message)?;
        }
        Some(())
    }

    fn restore_record(&self, at: Position, vault_name: &str, message: &[u8]) -> Option<()> {
        // Without a log position to resume from, every entry is stale.
        let at =
            if self.log.positions.applied() == Position::ORIGIN { Position::ORIGIN } else { at };
        if vault_name.is_empty() {
            let Name { key, leads_to } =
                Name::from_wire(&event::Name::decode(message).ok()?).ok()?;
            if let Some(NameTarget::File(file)) = leads_to {
                let leads_to = Some(Arc::new(files::FileVersion::from(&file)));
                self.files.insert_if_current(key, NameEntry { at, leads_to });
            }
            return Some(());
        }
        let vault = Arc::new(VaultSettings::new(NamedVault::decode(message).ok()?)?);
        let cached = CachedVault { at, keys: vault_invalidation_keys(vault_name, &vault), vault };
        self.vaults.insert_if(vault_name.into(), cached, |existing| existing.is_none());
        Some(())
    }
}

/// Consumes the next `N` bytes.
fn take_array<const N: usize>(rest: &mut &[u8]) -> Option<[u8; N]> {
    rest.split_off(..N)?.try_into().ok()
}
