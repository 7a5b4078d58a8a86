//! Startup: opens or formats the file, and builds the index from the segment tables.

use std::io;

use tokio::time::Instant;

use super::{Writer, save};
use crate::{
    MIN_SIZE, State,
    catalog::erasure,
    device::Device,
    format::{BLOCK, Geometry, MAX_SIZE, SUPERBLOCKS, Superblock},
    index::{Entry, Index},
    segment::Volume,
    store::Shared,
};

/// Number of segment tables that are read twice, first to size the index. It bounds the extra I/O.
const MAX_COUNTED_TABLES: usize = 1024;

/// Loads the file. Returns `None` if another process has locked it.
pub(crate) fn load(shared: &Shared) -> io::Result<Option<Writer<'_>>> {
    let (config, started) = (&shared.config, Instant::now());
    if !(MIN_SIZE..=MAX_SIZE).contains(&config.size) {
        let message = format!("the size is {} bytes, but must be 16 MiB to 64 TiB", config.size);
        return Err(io::Error::new(io::ErrorKind::InvalidInput, message));
    }
    let Some(device) = Device::open(&config.directory, &shared.health)? else { return Ok(None) };
    if shared.health.state() == State::Locked {
        shared.health.set(State::Loading, None);
    }
    let mut root = open_or_format(&device, config.size)?;
    let loaded_at = Instant::now();
    let direct_io = device.enable_direct_io()?;
    let volume = Volume { device, geometry: Geometry::new(config.size), key: root.key };

    let max_records = Index::max_records(config.index_memory);
    let mut index = Index::new(max_records);
    let (head_table, end) = volume.scan(root.head)?;
    let newest = (root.tail..root.head).rev().take(MAX_COUNTED_TABLES);
    let tables = newest.filter_map(|generation| volume.read_table(generation)).flatten().flatten();
    index.reserve(head_table.iter().copied().chain(tables).take(max_records as usize));
    head_table.iter().rev().for_each(|entry| index.push_unsorted(*entry));
    for generation in (root.tail..root.head).rev() {
        if index.records() >= max_records {
            // The memory limit was lowered, so the older segments are retired.
            root.tail = generation + 1;
            break;
        }
        let table = read_or_rebuild_table(&volume, generation)?;
        table.into_iter().rev().for_each(|entry| index.push_unsorted(entry));
    }
    let mut erasures = Vec::new();
    index.sort(|entry| erasures.push(erasure(volume.geometry, root.head, entry)));
    // The copies may differ after a crash, and the one that was not used must never be used later.
    save(&volume, &root)?;

    let (records, elapsed) = (index.records(), started.elapsed());
    tracing::info!(records, direct_io, ?elapsed, "loaded the disk cache index");
    shared.catalog.lock().install(index, erasures, &root);
    let volume = shared.volume.get_or_init(|| volume);
    let mut writer = Writer::new(shared, volume, root, loaded_at, head_table, end);
    // Lookups must not see the content of a replaced event log, even briefly.
    writer.check_log();
    Ok(Some(writer))
}

fn open_or_format(device: &Device, size: u64) -> io::Result<Superblock> {
    let len = device.len()?;
    if len > 0 {
        let root = if len == size {
            read_superblock(device)?
        } else {
            Err(format!("the size changed from {len} to {size} bytes"))
        };
        match root {
            Ok(root) if root.size == size => return device.allocate(size).map(|()| root),
            Ok(_) => tracing::warn!(reason = "the file was resized", "discarding the disk cache"),
            Err(reason) => tracing::warn!(reason, "discarding the disk cache"),
        }
        device.truncate()?;
    }
    if let Err(error) = device.allocate(size) {
        device.truncate()?;
        return Err(error);
    }
    Ok(Superblock::new(size))
}

/// Returns the first valid copy, or the reason why there is none. Fails if neither can be read.
fn read_superblock(device: &Device) -> io::Result<Result<Superblock, String>> {
    let read = |at: u64| device.read(at..at + BLOCK).map(|block| Superblock::decode(&block));
    match SUPERBLOCKS.map(read) {
        [Ok(Ok(root)), _] | [_, Ok(Ok(root))] => Ok(Ok(root)),
        [Ok(Err(reason)), _] | [_, Ok(Err(reason))] => Ok(Err(reason)),
        [Err(error), Err(_)] => Err(error),
    }
}

fn read_or_rebuild_table(volume: &Volume, generation: u64) -> io::Result<Vec<Entry>> {
    if let Some(pages) = volume.read_table(generation) {
        return Ok(pages.concat());
    }
    tracing::warn!(generation, "scanning a disk cache segment whose table is damaged");
    let (entries, _) = volume.scan(generation)?;
    volume.write_table(generation, &entries)?;
    Ok(entries)
}
