//! The spool's side of S3 multipart uploads: writing parts, limiting their space and deleting abandoned ones.

use bytes::Bytes;
use futures_util::{Stream, StreamExt as _};
use tokio::time::timeout;
use wcdn_store::{now_ms, s3::multipart::PartLimits};

use super::{UploadPipeline, spool::SpoolError, spool_writer::SpoolWriter};
use crate::refusal::Refusal;

impl UploadPipeline {
    /// Returns the space available to the parts of an object that may have `max_upload_bytes`.
    pub(crate) async fn part_limits(
        &self,
        max_upload_bytes: u64,
    ) -> Result<PartLimits, SpoolError> {
        Ok(PartLimits {
            free_bytes: self.0.spool.available_bytes().await?,
            max_bytes_per_key: self.0.config.max_spool.bytes() / 2,
            max_upload_bytes,
            idle_cutoff_ms: self.idle_cutoff_ms(),
        })
    }

    /// Writes a stream to the new spool entry `name`, and waits until it is durable.
    ///
    /// # Errors
    /// The error of the stream or the spool, or `stalled()` if no data arrives before the stall timeout.
    pub(crate) async fn spool_part<E: From<SpoolError> + From<Refusal>>(
        &self,
        name: &str,
        bytes: &mut (impl Stream<Item = Result<Bytes, E>> + Unpin),
        stalled: fn() -> E,
    ) -> Result<(), E> {
        let mut writer =
            SpoolWriter::new(&self.0.spool, name, None, 0).sealed(self.sealer_of(name)?, 0);
        loop {
            let next = timeout(self.0.stall_timeout, bytes.next()).await.map_err(|_| stalled())?;
            let Some(chunk) = next.transpose()? else { break };
            writer.append_to_buffer(&chunk);
            writer.flush_if_full().await?;
        }
        writer.flush().await?;
        Ok(self.0.spool.sync(name).await?)
    }

    /// Runs [`Self::expire_multipart_uploads`] in the background. After a failure, the periodic sweep removes the uploads.
    pub(crate) fn spawn_multipart_sweep(&self) {
        let pipeline = self.clone();
        self.0
            .lifecycle
            .tasks
            .spawn(async move { drop(pipeline.expire_multipart_uploads().await) });
    }

    /// Deletes the multipart uploads that have expired or whose vault was deleted.
    pub(crate) async fn expire_multipart_uploads(&self) -> Result<(), SpoolError> {
        let (store, now_ms) = (&self.0.store, now_ms());
        loop {
            let expired = store.in_time(store.expired_multipart_uploads(now_ms)).await?;
            if expired.is_empty() {
                return Ok(());
            }
            for id in expired {
                for name in store.expire_multipart_upload(&id, now_ms).await? {
                    self.remove_spooled(&name).await;
                }
            }
        }
    }
}
