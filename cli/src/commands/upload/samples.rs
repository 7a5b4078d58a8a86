//! The first bytes of files, from which the control plane detects their media types in a dry run.

use std::{
    fs::File,
    io::{self, Read as _},
};

use bytes::Bytes;
use tokio::task::spawn_blocking;
use wcdn_proto::pb::admin::v1::FileSample;

use super::local_file::LocalFile;
use crate::failure::UploadError;

const PREFIX_BYTES: u64 = 4 << 10;

/// Binary data with the first line of every encrypted file.
const CIPHERTEXT_PREFIX: &[u8] = b"age-encryption.org/v1\n-> \0";

/// The content that an upload would send.
#[derive(Debug, Clone, Copy)]
pub(crate) enum SampleSource<'a> {
    Plain {
        file: &'a LocalFile,
        declared_type: &'a str,
    },
    /// A file with end-to-end encryption, whose plain text must not leave this host.
    Ciphertext,
}

impl SampleSource<'_> {
    pub(super) async fn read(self) -> Result<FileSample, UploadError> {
        let Self::Plain { file, declared_type } = self else {
            let prefix = Bytes::from_static(CIPHERTEXT_PREFIX);
            return Ok(FileSample { prefix, ..FileSample::default() });
        };
        let path = file.path.clone();
        let reading = spawn_blocking(move || {
            let mut prefix = Vec::new();
            File::open(path)?.take(PREFIX_BYTES).read_to_end(&mut prefix)?;
            Ok::<_, io::Error>(Bytes::from(prefix))
        });
        let prefix = reading.await.expect("reading a file does not panic, and is not aborted");
        let prefix = prefix.map_err(|cause| file.to_upload_read_error(cause))?;
        Ok(FileSample { name: file.name.clone(), declared: declared_type.to_owned(), prefix })
    }
}
