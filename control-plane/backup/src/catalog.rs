//! Storing and loading catalog segments.

use std::{
    fs::File,
    io::{BufRead as _, BufReader, Seek as _},
    path::PathBuf,
};

use age::x25519::{Identity, Recipient};
use anyhow::{Context as _, Result, ensure};
use flate2::Compression;
use tokio::io::AsyncWriteExt as _;
use wcdn_config::Config;
use wcdn_store::{
    Store,
    catalog::{
        record::{FORMAT, Header, Record},
        segment::SegmentId,
    },
};

use crate::{
    repository::Repository,
    transfer::{Unreadable, download, upload},
};

/// Stores the recorded changes as the segment `id`, and returns the size of its object.
pub(crate) async fn save(
    config: &Config,
    store: &Store,
    id: SegmentId,
    repository: &Repository,
    recipient: &Recipient,
) -> Result<u64> {
    // A local copy keeps the read transaction short, however slow the destination is.
    let mut file = tokio::fs::File::from_std(temporary_file(config)?);
    let mut reader = store.in_time(store.read_segment()).await?;
    let header = Header { format: FORMAT, created_at_ms: id.number, ..Header::default() };
    let mut page = Some(vec![Record::Catalog(header)]);
    while let Some(records) = page {
        let mut lines = Vec::new();
        for record in records {
            record.write_line(&mut lines);
        }
        file.write_all(&lines).await?;
        page = store.in_time(reader.next_page()).await?;
    }
    drop(reader);
    file.flush().await?;
    let mut file = file.into_std().await;
    file.rewind()?;
    upload(&repository.objects, &repository.segment_path(id), file, recipient, Compression::fast())
        .await
}

/// Downloads a segment into a temporary file.
pub(crate) async fn load(
    config: &Config,
    id: SegmentId,
    repository: &Repository,
    identity: &Identity,
) -> Result<Result<File, Unreadable>> {
    let mut file = temporary_file(config)?;
    let result =
        download(&repository.objects, &repository.segment_path(id), file.try_clone()?, identity)
            .await?;
    file.rewind()?;
    Ok(result.map(|()| file))
}

/// Parses a downloaded segment.
pub(crate) fn records(segment: File) -> impl Iterator<Item = Result<Record>> {
    const TOO_NEW: &str =
        "the catalog was written by a newer version of WCDN; recover with that version";
    BufReader::new(segment).lines().map(|line| {
        let record = serde_json::from_str(&line?).context(TOO_NEW)?;
        if let Record::Catalog(header) = &record {
            ensure!(header.format <= FORMAT, TOO_NEW);
        }
        Ok(record)
    })
}

/// Creates an unlinked file. With SQLite, the database's directory may be the only writable one.
pub(crate) fn temporary_file(config: &Config) -> Result<File> {
    let beside_store =
        config.store.path.parent().filter(|folder| config.store.url.is_none() && folder.is_dir());
    let folder = beside_store.map_or_else(std::env::temp_dir, PathBuf::from);
    tempfile::tempfile_in(&folder)
        .with_context(|| format!("cannot create a temporary file in {}", folder.display()))
}
