//! The estimated cost of an upload or a deploy, and the limits that it exceeds, for `--dry-run` and `--max-cost`.

use wcdn_proto::{
    ByteSize,
    pb::admin::v1::{EstimateCostRequest, EstimateCostResponse, PlannedFile},
};

use super::{PreparedUpload, samples::SampleSource};
use crate::{
    client::{Admin, Client},
    encryption::FileEncryptor,
    failure::{FILE_LIMIT_HINT, Failure, UploadError},
    output::{Output, complain, print_warning},
    progress::Progress,
    text::{bytes, count, wal},
};

/// Files per request. With the longest names, they still fit into one message.
pub(super) const FILES_PER_REQUEST: usize = 6_000;
const SAMPLES_PER_REQUEST: usize = 500;

/// Requests the estimate for files in the order of their upload.
pub(crate) async fn request(
    client: &mut Client,
    vault: &str,
    epochs: u32,
    files: &[PlannedFile],
) -> Result<EstimateCostResponse, Failure> {
    let mut total = EstimateCostResponse { cost_frost: Some(0), ..EstimateCostResponse::default() };
    let rpc = async |admin: &mut Admin, request| admin.files.estimate_cost(request).await;
    let has_names = files.iter().any(|file| !file.name.is_empty());
    let mut first_position = 0_u32;
    for files in files.chunks(if has_names { FILES_PER_REQUEST } else { usize::MAX }) {
        let request =
            EstimateCostRequest { vault: vault.to_owned(), files: files.to_vec(), epochs };
        let part = client.call("the cost estimate", request, rpc).await?;
        total.cost_frost =
            total.cost_frost.zip(part.cost_frost).map(|(sum, cost)| sum.saturating_add(cost));
        total.blobs += part.blobs;
        total.files += part.files;
        total.bytes += part.bytes;
        total.warnings.extend(part.warnings);
        total.max_file_bytes = part.max_file_bytes;
        total.restricts_types = part.restricts_types;
        let positions = part.oversized_files.iter().map(|it| it.saturating_add(first_position));
        total.oversized_files.extend(positions);
        first_position =
            first_position.saturating_add(u32::try_from(files.len()).unwrap_or(u32::MAX));
    }
    Ok(total)
}

/// Returns the excluded media type of each file, or an empty string. `sources` are in the order of `files`.
pub(crate) async fn rejected_types(
    client: &mut Client,
    vault: &str,
    files: &[PlannedFile],
    sources: &[SampleSource<'_>],
) -> Result<Vec<String>, Failure> {
    let rpc = async |admin: &mut Admin, request| admin.files.estimate_cost(request).await;
    let groups = files.chunks(SAMPLES_PER_REQUEST).zip(sources.chunks(SAMPLES_PER_REQUEST));
    let mut rejected = Vec::new();
    for (files, sources) in groups {
        let mut files = files.to_vec();
        for (file, source) in files.iter_mut().zip(sources) {
            file.sample = Some(source.read().await?);
        }
        let request = EstimateCostRequest { vault: vault.to_owned(), files, epochs: 0 };
        let response = client.call("the cost estimate", request, rpc).await?;
        rejected.extend(response.rejected_types);
    }
    Ok(rejected)
}

/// Reports the files that exceed a limit, and fails if the real command would. `names` are in the order of the request.
pub(crate) fn check_limits(estimate: &EstimateCostResponse, names: &[&str]) -> Result<(), Failure> {
    for warning in &estimate.warnings {
        print_warning(warning);
    }
    let limit = ByteSize::new(estimate.max_file_bytes);
    for name in estimate.oversized_files.iter().filter_map(|it| names.get(*it as usize)) {
        complain(&format!(
            "{name}: the file is too large; the maximum is {limit} (FILE_TOO_LARGE); {FILE_LIMIT_HINT}"
        ));
    }
    let mut rejected = estimate.oversized_files.len();
    for (name, media) in names.iter().zip(&estimate.rejected_types).filter(|it| !it.1.is_empty()) {
        rejected += 1;
        complain(&format!("{name}: the file type {media} is not allowed (MEDIA_TYPE_REFUSED)"));
    }
    match rejected {
        0 => Ok(()),
        failed => Err(Failure::NotAll { failed, of: names.len(), what: "files would be rejected" }),
    }
}

/// Fails unless the cost is known to be within `max_cost`, if that is set.
pub(crate) fn check(
    estimate: &EstimateCostResponse,
    max_cost: Option<u64>,
) -> Result<(), UploadError> {
    match (estimate.cost_frost, max_cost) {
        (None, Some(_)) => Err(UploadError::UnknownCost),
        (Some(cost), Some(limit)) if cost > limit => {
            Err(UploadError::TooExpensive { estimate: wal(cost), limit: wal(limit) })
        }
        _ => Ok(()),
    }
}

pub(crate) fn describe(estimate: &EstimateCostResponse) -> String {
    let Some(cost) = estimate.cost_frost else { return "estimated cost: unknown".to_owned() };
    format!(
        "estimated cost: {} for {} ({}) in {}",
        wal(cost),
        count(estimate.files, "new file"),
        bytes(estimate.bytes),
        count(estimate.blobs, "blob")
    )
}

impl PreparedUpload {
    /// Hashes the files and requests their estimate. The cost of standard input is unknown.
    pub(super) async fn estimate(
        &self,
        client: &mut Client,
        output: &Output,
        is_encrypted: bool,
    ) -> Result<EstimateCostResponse, Failure> {
        let work = Box::pin(async {
            let declared = self.args.headers.iter().rfind(|(name, _)| name == "content-type");
            let declared_type = declared.map_or("", |(_, value)| value.as_str());
            let mut files = Vec::new();
            let mut sources = Vec::new();
            for file in self.inspection.assets.iter().chain(&self.inspection.pages) {
                let (size, digest) = match file.stamp {
                    None => return Ok(EstimateCostResponse::default()),
                    Some(_) if is_encrypted => {
                        (FileEncryptor::ciphertext_len(file.size()), Vec::new())
                    }
                    Some(_) => (file.size(), file.hash().await?.as_bytes().to_vec()),
                };
                files.push(PlannedFile {
                    name: file.name.clone(),
                    size,
                    digest: digest.into(),
                    sample: None,
                });
                sources.push(match is_encrypted {
                    true => SampleSource::Ciphertext,
                    false => SampleSource::Plain { file, declared_type },
                });
            }
            let vault = &self.args.vault;
            let mut estimate = request(client, vault, self.args.epochs, &files).await?;
            if self.args.dry_run && estimate.restricts_types {
                estimate.rejected_types =
                    Box::pin(rejected_types(client, vault, &files, &sources)).await?;
            }
            Ok::<_, Failure>(estimate)
        });
        Progress::new(output.is_quiet()).during("estimating the cost", work).await
    }
}
