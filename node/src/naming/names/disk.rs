//! Checkpoints of the name cache in the state directory. Every function blocks on disk I/O.
//!
//! ```text
//! names    = "wcdn names 1\n" | control plane's clock offset in milliseconds | signed URL secret (32)
//!          | records | BLAKE3 of all preceding bytes (32)
//! routes   = "wcdn routes 1\n" | position at which all sites were loaded | records | BLAKE3 (32)
//! vaults   = "wcdn vaults 1\n" | message wcdn.edge.v1.ReplicaCheckpoint | BLAKE3 (32)
//! ids      = "wcdn ids 1\n" | checkpoint of the ID index | BLAKE3 (32)
//! overlay  = "wcdn warm overlay 1\n" | position | message `SavedOverlay` of the warm index | BLAKE3 (32)
//! record   = position | length u16, vault name or ID | length u32, message wcdn.edge.v1.NamedVault
//!          | position | 0 u16                        | length u32, message wcdn.event.v1.Name
//! position = epoch | seq
//! ```
//!
//! Numbers are little-endian, and 64 bits unless stated. A corrupt file is ignored entirely.
//!
//! Each record has the position up to which it is valid. At startup, the journal's events are replayed over the records.
//! A record from before the journal's start is dropped, so an outdated or lost checkpoint can only cause lookups.

pub(super) mod transfer;

use std::{
    io,
    path::Path,
    sync::{Arc, atomic::Ordering::Relaxed},
};

use prost::Message;
use wcdn_types::{
    Change, Name, Position,
    pb::{
        edge::v1::{NamedVault, ReplicaCheckpoint},
        event::v1 as event,
    },
};

use super::{FileVersion, NameCache, NameEntry, VaultSettings, VaultSource};
use crate::{
    event_log::disk::{Disk, History},
    state_file,
    warm_index::SavedOverlay,
};

const NAMES_FILE: &str = "names";
const NAMES_MAGIC: &[u8] = b"wcdn names 1\n";
const ROUTES_FILE: &str = "routes";
const ROUTES_MAGIC: &[u8] = b"wcdn routes 1\n";
const VAULTS_FILE: &str = "vaults";
const VAULTS_MAGIC: &[u8] = b"wcdn vaults 1\n";
const IDS_FILE: &str = "ids";
const IDS_MAGIC: &[u8] = b"wcdn ids 1\n";
const OVERLAY_FILE: &str = "warm-overlay";
const OVERLAY_MAGIC: &[u8] = b"wcdn warm overlay 1\n";

impl NameCache {
    /// Loads the checkpoints in `dir`, and applies the journaled events.
    pub(crate) fn restore(&self, dir: &Path, history: &History) {
        if history.start > Position::ORIGIN {
            self.min_fresh_position.store(Arc::new(history.start));
        }
        load(dir, NAMES_FILE, NAMES_MAGIC, |mut rest| {
            self.clock.restore_offset(i64::from_le_bytes(take_array(&mut rest)?));
            self.log.keys.begin(take_array(&mut rest)?);
            self.restore_records(rest, VaultSource::Request, None)
        });
        load(dir, ROUTES_FILE, ROUTES_MAGIC, |mut rest| {
            let loaded_at = take_position(&mut rest)?;
            if self.is_restorable(loaded_at) {
                self.mark_sites_loaded(loaded_at);
            }
            self.restore_records(rest, VaultSource::Replication, None)
        });
        load(dir, VAULTS_FILE, VAULTS_MAGIC, |rest| {
            let checkpoint = ReplicaCheckpoint::decode(rest).ok()?;
            self.load_checkpoint(checkpoint, |at| self.is_restorable(at).then_some(at));
            Some(())
        });
        self.ids.start_at(self.fresh_from());
        load(dir, IDS_FILE, IDS_MAGIC, |rest| self.ids.restore(rest, self.fresh_from()));
        self.restore_warm_overlay(dir);
        for (at, change) in &history.changes {
            self.log.positions.hear(*at);
            match change {
                Change::Names(names) => self.apply_event(names, *at),
                Change::Key(key) => {
                    self.log.keys.hear(key, *at);
                    self.apply_key_event(&key.id, *at);
                }
                Change::Ids(entries) => self.ids.apply_event(entries, *at),
                Change::Unknown { is_ignorable: false } => self.mark_stale_before(*at),
                // An older release journals a change to the ID index without its entries.
                Change::Unknown { is_ignorable: true } => self.ids.mark_stale_before(*at),
                _ => {}
            }
        }
    }

    /// Schedules a save after a session has sent the API keys and the signed URL secret, which also identifies the log's lineage.
    pub(crate) fn request_save(&self) {
        self.replica.is_dirty.store(true, Relaxed);
        self.is_dirty.store(true, Relaxed);
    }

    /// Saves the files that may have entries which the journal lacks. Returns the number of bytes written.
    pub(crate) fn save_lookups(&self, dir: &Path) -> io::Result<u64> {
        let mut bytes = 0;
        if self.routes.is_dirty.swap(false, Relaxed) {
            bytes +=
                self.save_routes(dir).inspect_err(|_| self.routes.is_dirty.store(true, Relaxed))?;
        }
        if self.is_dirty.swap(false, Relaxed) {
            bytes += self.save_names(dir).inspect_err(|_| self.is_dirty.store(true, Relaxed))?;
        }
        if self.replica.is_dirty.swap(false, Relaxed) {
            bytes += self
                .save_vaults(dir)
                .inspect_err(|_| self.replica.is_dirty.store(true, Relaxed))?;
        }
        if self.ids.is_dirty.swap(false, Relaxed) {
            bytes += self.save_ids(dir).inspect_err(|_| self.ids.is_dirty.store(true, Relaxed))?;
        }
        Ok(bytes)
    }

    /// Saves all files. Returns the number of bytes written.
    pub(crate) fn save_all(&self, dir: &Path) -> io::Result<u64> {
        let bytes = self.save_routes(dir)? + self.save_names(dir)? + self.save_vaults(dir)?;
        Ok(bytes + self.save_ids(dir)? + self.save_warm_overlay(dir)?)
    }

    /// Like [`Self::save_all`], and then drops the journal's events that the files include.
    pub(crate) fn save_and_compact(&self, dir: &Path, disk: &Disk) -> io::Result<u64> {
        let applied = self.log.positions.applied();
        let bytes = self.save_all(dir)?;
        disk.compact(&self.log, applied).map(|()| bytes)
    }

    fn save_names(&self, dir: &Path) -> io::Result<u64> {
        self.encode_names(usize::MAX).map_or(Ok(0), |file| file.save(dir, NAMES_FILE))
    }

    fn encode_names(&self, max_bytes: usize) -> Option<Encoder> {
        let pepper = self.log.keys.pepper()?;
        let mut file = Encoder::new(self, NAMES_MAGIC);
        file.bytes.extend(self.clock.offset_ms().to_le_bytes());
        file.bytes.extend(pepper);
        for (name, cached) in self.vaults.snapshot_entries() {
            file.put_record(cached.at, &name, cached.vault.as_wire());
        }
        for (key, at, version) in self.files.resolved_entries() {
            if file.bytes.len() >= max_bytes {
                break;
            }
            file.put_record(at, "", &version.to_wire(key));
        }
        Some(file)
    }

    fn save_routes(&self, dir: &Path) -> io::Result<u64> {
        self.encode_routes().save(dir, ROUTES_FILE)
    }

    fn encode_routes(&self) -> Encoder {
        let mut file = Encoder::new(self, ROUTES_MAGIC);
        file.put_position(*self.routes.loaded_at.lock());
        for (name, cached) in self.routes.snapshot_entries() {
            file.put_record(cached.at, &name, cached.vault.as_wire());
        }
        file
    }

    fn save_vaults(&self, dir: &Path) -> io::Result<u64> {
        let checkpoint = self.export_vaults();
        if checkpoint.is_empty() {
            return Ok(0);
        }
        let mut file = Encoder::new(self, VAULTS_MAGIC);
        file.bytes.extend(checkpoint);
        file.save(dir, VAULTS_FILE)
    }

    fn save_ids(&self, dir: &Path) -> io::Result<u64> {
        let mut file = Encoder::new(self, IDS_MAGIC);
        if self.ids.encode(&mut file.bytes) { file.save(dir, IDS_FILE) } else { Ok(0) }
    }

    fn save_warm_overlay(&self, dir: &Path) -> io::Result<u64> {
        let mut file = Encoder::new(self, OVERLAY_MAGIC);
        let Some(overlay) = self.warm_index().and_then(|index| index.save_overlay()) else {
            return Ok(0);
        };
        file.put_position(file.applied);
        file.bytes.extend(overlay.encode_to_vec());
        file.save(dir, OVERLAY_FILE)
    }

    fn restore_warm_overlay(&self, dir: &Path) {
        let Some(index) = self.warm_index() else { return };
        let mut saved = None;
        load(dir, OVERLAY_FILE, OVERLAY_MAGIC, |mut rest| {
            if self.is_restorable(take_position(&mut rest)?) {
                saved = Some(SavedOverlay::decode(rest).ok()?);
            }
            Some(())
        });
        index.restore_overlay(saved, self.fresh_from());
    }

    /// Returns whether the journal has every confirmed event after `at`.
    fn is_restorable(&self, at: Position) -> bool {
        at >= self.fresh_from() && at.epoch == self.fresh_from().epoch
    }

    fn restore_records(
        &self,
        mut rest: &[u8],
        source: VaultSource,
        cap: Option<Position>,
    ) -> Option<()> {
        while !rest.is_empty() {
            let at = take_position(&mut rest)?;
            let at = cap.map_or(at, |cap| at.min(cap));
            let length = u16::from_le_bytes(take_array(&mut rest)?);
            let name = std::str::from_utf8(rest.split_off(..usize::from(length))?).ok()?;
            let length = u32::from_le_bytes(take_array(&mut rest)?);
            let message = rest.split_off(..usize::try_from(length).ok()?)?;
            if !self.is_restorable(at) {
                continue;
            }
            if !name.is_empty() {
                let vault = VaultSettings::new(NamedVault::decode(message).ok()?)?;
                self.insert_vault(name, vault.into(), at, source);
            } else if let Name { key, leads_to: Some(target) } =
                Name::from_wire(&event::Name::decode(message).ok()?).ok()?
            {
                let leads_to = FileVersion::from_target(&target).map(Arc::new);
                self.insert_file(key, NameEntry { at, leads_to });
            }
        }
        Some(())
    }
}

/// A checkpoint that is being built.
struct Encoder {
    bytes: Vec<u8>,
    applied: Position,
    fresh_from: Position,
}

impl Encoder {
    /// Starts a checkpoint. Entries that are read afterwards are valid at least up to the applied position, or stale.
    fn new(names: &NameCache, magic: &[u8]) -> Self {
        let applied = names.log.positions.applied();
        Self { bytes: magic.to_vec(), applied, fresh_from: names.fresh_from() }
    }

    fn put_position(&mut self, at: Position) {
        let at = if at >= self.fresh_from { at.max(self.applied) } else { Position::ORIGIN };
        self.bytes.extend([at.epoch, at.seq].map(u64::to_le_bytes).as_flattened());
    }

    fn put_record(&mut self, at: Position, name: &str, message: &impl Message) {
        let message = message.encode_to_vec();
        // Both come from protobuf messages, whose size limit is far lower.
        if let (Ok(name_length), Ok(length)) =
            (u16::try_from(name.len()), u32::try_from(message.len()))
            && at >= self.fresh_from
        {
            self.put_position(at);
            self.bytes.extend(name_length.to_le_bytes());
            self.bytes.extend(name.as_bytes());
            self.bytes.extend(length.to_le_bytes());
            self.bytes.extend(message);
        }
    }

    fn save(self, dir: &Path, name: &str) -> io::Result<u64> {
        let bytes = state_file::with_checksum(self.bytes);
        state_file::replace(dir, name, &bytes).map(|()| bytes.len() as u64)
    }
}

/// Passes a file's contents after `magic` to `decode`, and logs a failure.
fn load(dir: &Path, name: &str, magic: &[u8], decode: impl FnOnce(&[u8]) -> Option<()>) {
    let path = dir.join(name);
    let result = state_file::read_checked(&path).and_then(|bytes| {
        bytes.strip_prefix(magic).and_then(decode).ok_or(io::ErrorKind::InvalidData.into())
    });
    if let Err(error) = result
        && error.kind() != io::ErrorKind::NotFound
    {
        tracing::warn!(%error, path = %path.display(), "cannot read saved names; they will be resolved through the control plane again");
    }
}

fn take_position(rest: &mut &[u8]) -> Option<Position> {
    let mut number = || take_array(rest).map(u64::from_le_bytes);
    Some(Position { epoch: number()?, seq: number()? })
}

/// Consumes the next `N` bytes.
fn take_array<const N: usize>(rest: &mut &[u8]) -> Option<[u8; N]> {
    rest.split_off(..N)?.try_into().ok()
}
