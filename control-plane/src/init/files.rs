//! Atomic writes of key and configuration files.

use std::{
    fs::{self, File, Permissions},
    io::{self, Write as _},
    os::unix::fs::{MetadataExt as _, PermissionsExt as _, chown},
    path::Path,
};

use anyhow::{Context as _, Result};
use data_encoding::HEXLOWER;
use tempfile::NamedTempFile;

/// Creates a private key file, unless it exists.
pub(super) fn create_key(path: &Path, key: &[u8; 32]) -> Result<()> {
    create(path, &format!("{}\n", HEXLOWER.encode(key)), 0o600)
}

/// Creates a configuration file, unless it exists.
pub(super) fn create_config(path: &Path, text: &str) -> Result<()> {
    create(path, text, 0o644)
}

/// Replaces the content of a file. It keeps its owner and permissions, and a symbolic link keeps pointing to it.
pub(super) fn replace(path: &Path, text: &str) -> Result<()> {
    let write = || -> io::Result<()> {
        let target = fs::canonicalize(path)?;
        let old = target.metadata()?;
        let file = write_temporary(&target, text, old.permissions())?;
        chown(file.path(), Some(old.uid()), Some(old.gid()))?;
        file.persist(&target)?;
        File::open(directory_of(&target))?.sync_all()
    };
    write().with_context(|| format!("cannot update {}", path.display()))?;
    println!("updated {}", path.display());
    Ok(())
}

fn create(path: &Path, text: &str, mode: u32) -> Result<()> {
    if path.exists() {
        println!("kept    {}", path.display());
        return Ok(());
    }
    let write = || -> io::Result<()> {
        write_temporary(path, text, Permissions::from_mode(mode))?.persist_noclobber(path)?;
        File::open(directory_of(path))?.sync_all()
    };
    write().with_context(|| format!("cannot create {}", path.display()))?;
    println!("created {}", path.display());
    Ok(())
}

/// Writes and syncs a temporary file next to `path`.
fn write_temporary(path: &Path, text: &str, permissions: Permissions) -> io::Result<NamedTempFile> {
    let mut file = NamedTempFile::new_in(directory_of(path))?;
    file.write_all(text.as_bytes())?;
    file.as_file().set_permissions(permissions)?;
    file.as_file().sync_all()?;
    Ok(file)
}

fn directory_of(path: &Path) -> &Path {
    path.parent().unwrap_or(path)
}
