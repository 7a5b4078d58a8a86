//! Validation of a completion request, and the ETag and checksum of the resulting object.

use data_encoding::{HEXLOWER, HEXLOWER_PERMISSIVE};
use md5::{Digest as _, Md5};
use wcdn_store::s3::{
    model::{ChecksumAlgorithm, ObjectChecksum, ObjectDetails, ObjectPart, WriteConditions},
    multipart::{ChecksumMode, Part, UploadSettings},
};

use crate::s3::{
    checksum,
    error::{S3Code, S3Result},
};

/// Minimum size of every part but the last.
const MIN_PART_BYTES: u64 = 5 << 20;

/// The contents of a CompleteMultipartUpload request.
#[derive(Debug, Clone, Default)]
pub struct CompleteRequest {
    pub parts: Vec<ListedPart>,
    /// The expected checksum of the object, unverified.
    pub checksum: Option<ObjectChecksum>,
    /// From `x-amz-checksum-type`.
    pub is_composite: Option<bool>,
    /// From `x-amz-mp-object-size`.
    pub size: Option<u64>,
    pub conditions: WriteConditions,
}

/// A part as the client lists it.
#[derive(Debug, Clone)]
pub struct ListedPart {
    pub number: u32,
    /// Without quotes.
    pub etag: String,
    pub checksums: Vec<ObjectChecksum>,
}

/// The object that a valid request describes.
#[derive(Debug)]
pub(super) struct Assembly {
    /// The spool entry and size of each part, in order.
    pub(super) sources: Vec<(String, u64)>,
    pub(super) size: u64,
    pub(super) details: ObjectDetails,
}

/// Combines a checksum algorithm with a checksum type, or with the algorithm's default type.
///
/// # Errors
/// `InvalidRequest` if the algorithm does not support the type.
pub fn checksum_mode(
    algorithm: ChecksumAlgorithm,
    is_composite: Option<bool>,
) -> S3Result<ChecksumMode> {
    let default = algorithm != ChecksumAlgorithm::Crc64Nvme;
    let mode = ChecksumMode { algorithm, is_composite: is_composite.unwrap_or(default) };
    let supports_both = matches!(algorithm, ChecksumAlgorithm::Crc32 | ChecksumAlgorithm::Crc32c);
    if mode.is_composite != default && !supports_both {
        let (name, checksum_type) = (algorithm.name(), mode.checksum_type());
        let message = format!("the checksum type {checksum_type} cannot be used with {name}");
        return Err(S3Code::InvalidRequest.error(message));
    }
    Ok(mode)
}

impl CompleteRequest {
    /// Returns the ETag that the listed parts give an object, or `None` if one of their ETags is not an MD5 digest.
    pub(super) fn etag(&self) -> Option<String> {
        let mut md5 = Md5::new();
        for part in &self.parts {
            let digest = HEXLOWER_PERMISSIVE.decode(part.etag.as_bytes()).ok();
            md5.update(digest.filter(|digest| digest.len() == 16)?);
        }
        Some(format!("{}-{}", HEXLOWER.encode(&md5.finalize()), self.parts.len()))
    }

    /// Checks the request against the upload's settings and its `stored` parts, which are sorted by number.
    pub(super) fn validate(
        &self,
        settings: &UploadSettings,
        stored: &[Part],
    ) -> S3Result<Assembly> {
        let parts = self.select_parts(stored)?;
        let size = parts.iter().map(|part| part.size).sum();
        if let Some(declared) = self.size.filter(|declared| *declared != size) {
            let message =
                format!("x-amz-mp-object-size is {declared}, but the parts have {size} bytes");
            return Err(S3Code::InvalidRequest.error(message));
        }
        let checksum = self.verify_checksum(settings.checksum, &parts)?;
        let to_object_part = |part: &&Part| ObjectPart {
            size: part.size,
            checksum: part.checksum.clone().filter(|_| checksum.is_some()),
        };
        let details = ObjectDetails {
            etag: self.etag().expect("each ETag equals that of a stored part"),
            attributes: settings.attributes.clone(),
            parts: parts.iter().map(to_object_part).collect(),
            checksum,
        };
        let sources = parts.iter().map(|part| (part.spool.clone(), part.size)).collect();
        Ok(Assembly { sources, size, details })
    }

    /// Returns the stored part for each listed one.
    fn select_parts<'a>(&self, stored: &'a [Part]) -> S3Result<Vec<&'a Part>> {
        if self.parts.is_empty() {
            return Err(S3Code::MalformedXML.error("the request must list at least one part"));
        }
        if let Some(pair) = self.parts.windows(2).find(|pair| pair[0].number >= pair[1].number) {
            return Err(S3Code::InvalidPartOrder.error(format!(
                "part {} follows part {}; list each part once, in ascending order",
                pair[1].number, pair[0].number
            )));
        }
        let parts: Vec<&Part> =
            self.parts.iter().map(|listed| listed.find_in(stored)).collect::<S3Result<_>>()?;
        let mut all_but_last = parts.iter().take(parts.len() - 1);
        if let Some(Part { number, size, .. }) = all_but_last.find(|it| it.size < MIN_PART_BYTES) {
            return Err(S3Code::EntityTooSmall.error(format!(
                "part {number} has {size} bytes; every part but the last needs at least {MIN_PART_BYTES}"
            )));
        }
        Ok(parts)
    }

    /// Computes the object's checksum, if the upload or the request asks for one, and compares it with the declared one.
    fn verify_checksum(
        &self,
        created_with: Option<ChecksumMode>,
        parts: &[&Part],
    ) -> S3Result<Option<ObjectChecksum>> {
        let mode = match (created_with, &self.checksum) {
            (Some(mode), _) => mode,
            (None, Some(declared)) => {
                let is_sha = matches!(
                    declared.algorithm,
                    ChecksumAlgorithm::Sha1 | ChecksumAlgorithm::Sha256
                );
                let is_composite =
                    self.is_composite.unwrap_or(is_sha || declared.value.contains('-'));
                checksum_mode(declared.algorithm, Some(is_composite))?
            }
            (None, None) => return Ok(None),
        };
        let (name, checksum_type) = (mode.algorithm.name(), mode.checksum_type());
        if self.is_composite.is_some_and(|is_composite| is_composite != mode.is_composite) {
            let message = format!(
                "x-amz-checksum-type must be {checksum_type}, as when the upload was created"
            );
            return Err(S3Code::BadDigest.error(message));
        }
        let actual = combine_checksums(mode, parts).ok_or_else(|| {
            S3Code::InvalidRequest.error(format!(
                "not every part has a {name} checksum; \
                 create the upload with x-amz-checksum-algorithm"
            ))
        })?;
        if let Some(declared) = &self.checksum {
            if declared.algorithm != mode.algorithm {
                let header = declared.algorithm.header();
                let message =
                    format!("the request has {header}, but the upload was created with {name}");
                return Err(S3Code::InvalidRequest.error(message));
            }
            // A client may omit the number of parts from a composite checksum.
            let digest = actual.value.split('-').next();
            if declared.value != actual.value && Some(declared.value.as_str()) != digest {
                let (value, header) = (&actual.value, mode.algorithm.header());
                let message =
                    format!("the object's checksum is {value}, which does not match {header}");
                return Err(S3Code::BadDigest.error(message));
            }
        }
        if created_with.is_some_and(|mode| mode.is_composite)
            && let Some(part) = self.parts.iter().find(|part| part.checksums.is_empty())
        {
            return Err(S3Code::InvalidRequest.error(format!(
                "part {} is listed without Checksum{name}, which a composite checksum requires",
                part.number
            )));
        }
        Ok(Some(actual))
    }
}

impl ListedPart {
    fn find_in<'a>(&self, stored: &'a [Part]) -> S3Result<&'a Part> {
        let invalid = |problem: &str| {
            S3Code::InvalidPart
                .error(format!("part {} {problem}; compare it with ListParts", self.number))
        };
        let index = stored.binary_search_by_key(&self.number, |part| part.number);
        let part = &stored[index.map_err(|_| invalid("was not uploaded"))?];
        if !self.etag.eq_ignore_ascii_case(&HEXLOWER.encode(&part.md5)) {
            return Err(invalid("has another ETag"));
        }
        if self.checksums.iter().any(|checksum| Some(checksum) != part.checksum.as_ref()) {
            return Err(invalid("has another checksum"));
        }
        Ok(part)
    }
}

/// Returns the object's checksum, or `None` unless every part has one of this algorithm.
fn combine_checksums(mode: ChecksumMode, parts: &[&Part]) -> Option<ObjectChecksum> {
    let mut values = Vec::with_capacity(parts.len());
    for part in parts {
        let checksum = part.checksum.as_ref().filter(|it| it.algorithm == mode.algorithm)?;
        values.push((checksum.value.as_str(), part.size));
    }
    match mode.is_composite {
        true => checksum::composite(mode.algorithm, values.into_iter().map(|(value, _)| value)),
        false => checksum::combine_crcs(mode.algorithm, values),
    }
}

#[cfg(test)]
mod tests;
