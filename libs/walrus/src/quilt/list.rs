//! Parses an aggregator's list of a quilt's files, which has the same information as the quilt index.
//!
//! ```text
//! [{"identifier": "a.txt", "patch_id": "…", "tags": {"content-type": "text/plain"}}, …]
//! ```

use serde::Deserialize;
use wcdn_types::{BlobId, QuiltPatchId};

use super::{QuiltError, QuiltIndex, QuiltPatch, Tags, build};
use crate::Encoding;

#[derive(Debug, Deserialize)]
struct ListedPatch {
    identifier: String,
    patch_id: String,
    #[serde(default)]
    tags: Tags,
}

impl QuiltIndex {
    /// Parses the file list of `quilt`. The list is unverified; [`Self::to_columns`] converts it to a verifiable form.
    ///
    /// # Errors
    /// [`QuiltError::Malformed`] if the list cannot describe a valid quilt.
    pub fn from_list(encoding: Encoding, quilt: &BlobId, json: &[u8]) -> Result<Self, QuiltError> {
        const MALFORMED: QuiltError = QuiltError::Malformed { what: "list of files" };
        let listed: Vec<ListedPatch> = serde_json::from_slice(json).map_err(|_| MALFORMED)?;
        let mut patches: Vec<QuiltPatch> = Vec::with_capacity(listed.len());
        for ListedPatch { identifier, patch_id, tags } in listed {
            let id: QuiltPatchId = patch_id.parse().map_err(|_| MALFORMED)?;
            let is_contiguous = patches.last().is_none_or(|last| last.end == id.start());
            if id.quilt() != *quilt || id.end() > encoding.columns() || !is_contiguous {
                return Err(MALFORMED);
            }
            patches.push(QuiltPatch { identifier, start: id.start(), end: id.end(), tags });
        }
        if patches.is_empty() { Err(MALFORMED) } else { Ok(Self { patches }) }
    }

    /// Encodes the index as quilt columns. Returns the number of columns and their leading bytes; the rest is zero.
    pub fn to_columns(&self) -> (u16, Vec<u8>) {
        let first = self.patches.first().map_or(1, |patch| patch.start);
        (first, build::whole_index(self))
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use proptest::prelude::*;
    use serde_json::{Value, json};
    use wcdn_encoding::SliverHashes;

    use super::*;
    use crate::quilt::{NewPatch, Shape, columns_of_index, measure, read_columns};

    fn code() -> Encoding {
        Encoding::new(10).unwrap()
    }

    fn listed(index: &QuiltIndex, quilt: BlobId) -> Value {
        let files = index.patches().iter().map(|patch| {
            let id = patch.id(quilt).to_string();
            json!({"identifier": patch.identifier, "patch_id": id, "tags": patch.tags})
        });
        files.collect()
    }

    fn built() -> (Bytes, QuiltIndex, SliverHashes) {
        let file = |name: &str, tags: &[(&str, &str)], length| NewPatch {
            identifier: name.into(),
            tags: tags.iter().map(|(key, value)| ((*key).into(), (*value).into())).collect(),
            data: vec![7; length].into(),
        };
        let tags = [("content-type", "text/css"), ("b", "1"), ("aa", "")];
        let long = "b".repeat(600);
        let files = vec![file("a.css", &tags, 900), file(&long, &[], 10), file("c", &tags[..1], 0)];
        let built = build::build(code(), files).unwrap();
        let hashes = SliverHashes::compute(code(), std::slice::from_ref(&built.blob)).unwrap();
        (built.blob, built.index, hashes)
    }

    /// Columns as storage nodes give them.
    fn columns(blob: &Bytes, shape: Shape, start: u16, end: u16) -> Vec<Bytes> {
        let columns = super::super::Columns::of(code(), std::slice::from_ref(blob)).unwrap();
        let column = |n| {
            let mut bytes = vec![0; shape.column_len()];
            columns.read(usize::from(n) * shape.column_len(), &mut bytes);
            bytes.into()
        };
        (start..end).map(column).collect()
    }

    #[test]
    fn columns_can_be_rebuilt_from_the_listing_and_file_contents() {
        let (blob, index, hashes) = built();
        let id = hashes.blob_id();
        let list = listed(&index, id).to_string();
        let read = QuiltIndex::from_list(code(), &id, list.as_bytes()).unwrap();
        assert_eq!(read, index);
        let (count, bytes) = read.to_columns();
        assert_eq!(hashes.check_columns(0..count, &[bytes.into()]), Ok(()));
        for patch in index.patches() {
            let file = super::super::read_patch(
                code(),
                std::slice::from_ref(&blob),
                patch.start,
                patch.end,
            );
            let data = file.unwrap().data;
            let head = Bytes::from(patch.head(data.len() as u64).unwrap());
            assert_eq!(hashes.check_columns(patch.start..patch.end, &[head, data]), Ok(()));
        }
    }

    #[test]
    fn columns_that_came_alone_are_read_as_within_the_quilt() {
        let (blob, index, _) = built();
        let shape = Shape::of(code(), blob.len() as u64).unwrap();
        let first = columns(&blob, shape, 0, 1);
        let count = columns_of_index(shape, &first[0]).unwrap();
        assert_eq!(count, index.patches()[0].start);
        let found = QuiltIndex::read_columns(code(), shape, &columns(&blob, shape, 0, count));
        assert_eq!(found.as_ref(), Ok(&index));
        for patch in index.patches() {
            let (start, end) = (patch.start, patch.end);
            let expected =
                super::super::read_patch(code(), std::slice::from_ref(&blob), start, end);
            let own = columns(&blob, shape, start, end);
            let file = expected.as_ref().unwrap();
            let length = file.data.len() as u64;
            let head = patch.head(length).unwrap();
            // One name is longer than a column.
            let measured = (head.len() <= own[0].len()).then_some((head.len(), length));
            assert_eq!(measure(&own[0]), measured);
            assert_eq!(read_columns(shape, &own, end - start), expected);
        }
    }

    #[test]
    fn invalid_quilt_listing_is_rejected() {
        let (_, index, hashes) = built();
        let id = hashes.blob_id();
        let read = |list: &Value| QuiltIndex::from_list(code(), &id, list.to_string().as_bytes());
        let list = listed(&index, id);
        assert!(read(&list).is_ok());
        let mut gap = list.clone();
        gap.as_array_mut().unwrap().remove(1);
        let other = listed(&index, BlobId::from_bytes([1; 32]));
        let far = json!([{"identifier": "a", "patch_id": QuiltPatchId::new(id, 1, 9).unwrap().to_string()}]);
        for wrong in [gap, other, far, json!([]), json!({}), json!([{"identifier": "a"}])] {
            assert!(read(&wrong).is_err(), "{wrong}");
        }
    }

    proptest! {
        #[test]
        fn no_bytes_make_the_list_panic(bytes: Vec<u8>) {
            let _is_file = measure(&bytes).is_some();
            let id = BlobId::from_bytes([1; 32]);
            prop_assert!(QuiltIndex::from_list(code(), &id, &bytes).is_err());
        }
    }
}
