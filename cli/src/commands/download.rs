//! `wcdn download`: saves a file from a vault to the local disk.

use std::{
    env,
    fs::{self, OpenOptions},
    io::{self, IsTerminal as _},
    path::{Path, PathBuf},
    sync::atomic::Ordering,
};

use serde::Serialize;
use wcdn_proto::pb::admin::v1::{File, GetFileRequest};

use crate::{
    args::DownloadArgs,
    client::{Admin, Client},
    failure::{Failure, FetchError},
    fetching::{DownloadRange, FileDownloader, SigningScope},
    files,
    outcome::CommandOutcome,
    output::{self, Output},
    progress::Progress,
    text,
};

const FILE_LABEL: &str = "the file";

#[derive(Debug, Serialize)]
struct DownloadJson {
    id: String,
    path: PathBuf,
    bytes: u64,
}

/// Downloads a file to a temporary name, and renames it once it is complete.
pub(super) async fn run(
    client: &mut Client,
    output: &Output,
    args: DownloadArgs,
) -> Result<CommandOutcome, Failure> {
    let rpc = async |admin: &mut Admin, request| admin.files.get_file(request).await;
    let response = client.call(FILE_LABEL, GetFileRequest { file: args.file }, rpc).await?;
    let file = client.present(FILE_LABEL, response.file, "no file")?;
    let range =
        args.range.map_or(DownloadRange::All, |(from, to)| DownloadRange::Part { from, to });
    if args.output.as_deref().is_some_and(|path| path.as_os_str() == "-") {
        let mut fetcher = FileDownloader::new(env::temp_dir(), SigningScope::File);
        // Progress would overwrite content that goes to the terminal.
        let progress = Progress::new(output.is_quiet() || io::stdout().is_terminal());
        let status = describe_progress(&fetcher, &file);
        progress
            .during_with(status, Box::pin(fetcher.fetch(client, &file, range, output::data())))
            .await?;
        return Ok(CommandOutcome::Done);
    }
    let path = destination_path(args.output, &file.name)?;
    let partial_path =
        files::temp_path_with_suffix(&path, &format!(".part-{:08x}", rand::random::<u32>()));
    let mut fetcher = FileDownloader::new(
        Path::new(".").join(path.parent().unwrap_or(&path)),
        SigningScope::File,
    );
    let status = describe_progress(&fetcher, &file);
    let download = Box::pin(write_download(&mut fetcher, client, &file, range, &partial_path));
    let bytes = Progress::new(output.is_quiet()).during_with(status, download).await;
    let unwritable = |cause| FetchError::Unwritable { path: path.clone(), cause };
    let result = bytes.and_then(|bytes| {
        fs::rename(&partial_path, &path).map_err(unwritable)?;
        Ok(bytes)
    });
    let bytes = match result {
        Ok(bytes) => bytes,
        Err(failure) => {
            // A partial download could be mistaken for the file.
            drop(fs::remove_file(&partial_path));
            return Err(failure);
        }
    };
    if output.is_json() {
        output.document(&DownloadJson { id: file.id, path, bytes })?;
    } else {
        output.remark(&format!("downloaded {}/{} to {}", file.vault, file.name, path.display()))?;
    }
    Ok(CommandOutcome::Done)
}

fn describe_progress(fetcher: &FileDownloader, file: &File) -> impl Fn() -> String + use<> {
    let (received, size) = (fetcher.received(), file.current.as_ref().map_or(0, |it| it.size));
    move || {
        // A retry, or the rest of a quilt, can exceed the file's size.
        let received = received.load(Ordering::Relaxed).min(size);
        format!("downloading: {} of {}", text::bytes(received), text::bytes(size))
    }
}

/// Returns the path to save a file to. Without `output`, or if that is a folder, the file keeps the last part of its name.
fn destination_path(output: Option<PathBuf>, name: &str) -> Result<PathBuf, FetchError> {
    let folder = match output {
        Some(path) if !path.is_dir() => {
            let is_folder = path.as_os_str().as_encoded_bytes().ends_with(b"/");
            let folder = if is_folder { &path } else { path.parent().unwrap_or(&path) };
            return match Path::new(".").join(folder).is_dir() {
                true => Ok(path),
                false => Err(FetchError::NoFolder { path: folder.to_owned() }),
            };
        }
        folder => folder.unwrap_or_default(),
    };
    let path = folder.join(Path::new(name).file_name().unwrap_or("download".as_ref()));
    // The uploader chose this name, so it must not overwrite a local file.
    if path.symlink_metadata().is_ok() { Err(FetchError::AlreadyExists { path }) } else { Ok(path) }
}

async fn write_download(
    fetcher: &mut FileDownloader,
    client: &mut Client,
    file: &File,
    range: DownloadRange,
    path: &Path,
) -> Result<u64, Failure> {
    let unwritable = |cause| FetchError::Unwritable { path: path.to_owned(), cause };
    let writer = OpenOptions::new().write(true).create_new(true).open(path).map_err(unwritable)?;
    let writer =
        fetcher.fetch(client, file, range, writer).await.map_err(|failure| match failure {
            Failure::Output(cause) => unwritable(cause).into(),
            failure => failure,
        })?;
    writer.sync_all().map_err(unwritable)?;
    Ok(writer.metadata().map_err(unwritable)?.len())
}
