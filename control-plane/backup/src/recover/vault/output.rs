//! The encrypted catalog file. It appears only when it is complete, and never replaces another file.

use std::{
    fs::File,
    io::{self, Seek as _, Write as _},
    path::{self, Path, PathBuf},
};

use age::{Encryptor, stream::StreamWriter, x25519::Recipient};
use anyhow::{Context as _, Result, ensure};
use tempfile::{NamedTempFile, TempPath};
use wcdn_config::Config;

use crate::catalog::temporary_file;

pub(super) struct CatalogOutput {
    writer: StreamWriter<File>,
    /// The temporary and the final name, or `None` for standard output.
    names: Option<(TempPath, PathBuf)>,
}

impl CatalogOutput {
    /// Creates a temporary file that only its owner can read. Without a path, the catalog goes to standard output.
    pub(super) fn create(
        config: &Config,
        path: Option<&Path>,
        recipients: &[Recipient],
    ) -> Result<Self> {
        let (file, names) = match path {
            Some(path) => {
                let created = create_beside(path).with_context(|| describe_failure(path))?;
                let (file, temporary) = created.into_parts();
                (file, Some((temporary, path.to_owned())))
            }
            None => (temporary_file(config)?, None),
        };
        let recipients = recipients.iter().map(|key| key as &dyn age::Recipient);
        let writer = Encryptor::with_recipients(recipients)?.wrap_output(file)?;
        Ok(Self { writer, names })
    }

    pub(super) fn write(&mut self, lines: &[u8]) -> Result<()> {
        self.writer.write_all(lines).context("cannot write the catalog")
    }

    pub(super) fn finish(self) -> Result<()> {
        let mut file = self.writer.finish().context("cannot write the catalog")?;
        let Some((temporary, path)) = self.names else {
            file.rewind()?;
            io::copy(&mut file, &mut io::stdout()).context("cannot write to standard output")?;
            return Ok(io::stdout().flush()?);
        };
        file.sync_all()?;
        temporary.persist_noclobber(&path).with_context(|| describe_failure(&path))
    }
}

fn create_beside(path: &Path) -> Result<NamedTempFile> {
    ensure!(path.symlink_metadata().is_err(), "it already exists; choose another --output");
    Ok(NamedTempFile::new_in(path::absolute(path)?.with_file_name(""))?)
}

fn describe_failure(path: &Path) -> String {
    format!("cannot create the catalog {}", path.display())
}
