//! Variants in released formats load from the disk cache. Never regenerate the bytes; add others when the format changes.

use std::{fs::File, num::NonZeroU32, os::unix::fs::FileExt as _, path::Path, sync::Arc};

use wcdn_daemon::fair::OwnerKey;
use wcdn_types::{
    BlobId, ByteSize, ContentId, NamedFile, Position, QuiltPatchId, Span, image::ImageOptions,
};

use super::{
    store::{FileVariant, VariantStore},
    variant::Variant,
};
use crate::{
    cache::{Cache, disk::DiskTier},
    config::Config,
    event_log::{Log, LogFollowMode, disk::Kept},
    names::FileVersion,
};

const FILE_SIZE: ByteSize = ByteSize::mib(16);

/// The offsets and contents of a cache file in the format of commit ad9f32b5: its superblock, a variant of a blob, and a variant
/// of a quilt file. All other bytes are zero.
const FILE_OF_AD9F32B5: [(u64, &[u8]); 3] = [
    (
        0,
        b"WCDNDISK\x01\0\0\0\x81\x2d\x8f\xc5\xc7\x58\x4c\x0e\x32\x08\x1a\x04\x67\xfc\xf2\x51\xb1\
          \x6b\x75\xa7\xed\xd8\x35\x5c\xce\x9c\x16\xcd\xc2\x3f\x4c\x74\0\0\0\x01\0\0\0\0\x07\x07\
          \x07\x07\x07\x07\x07\x07\x07\x07\x07\x07\x07\x07\x07\x07\x07\x07\x07\x07\x07\x07\x07\
          \x07\x07\x07\x07\x07\x07\x07\x07\x07\x01\0\0\0\0\0\0\0\x05",
    ),
    (
        8_192,
        b"\x54\x49\x0c\x34\x18\x2f\x67\xb6\x3b\x58\xec\x4a\x9f\xa4\x21\x5d\xf5\x46\x84\xca\x67\
          \x79\xc1\x38\x71\0\0\0\x08\0\0\0\x01\x01\x01\x01\x01\x01\x01\x01\x01\x01\x01\x01\x01\
          \x01\x01\x01\x01\x01\x01\x01\x01\x01\x01\x01\x01\x01\x01\x01\x01\x01\x01\x01\x20\0\x80\
          \0\0\0\0\0\0\0\0\0\x01\0\0\0\0\0\0\0\x04\0\0\0\0\0\0\0\xaa\xff\x15\x35\xa9\x9c\xdd\x3d\
          \x3e\x41\xe2\x5e\xa6\xef\x55\xc7\xb5\x37\x37\x22\xea\x58\x88\x67\xf0\x2f\xea\x01\x06\
          \x7f\xf8\xa8\x10\x08\x18\x08\x22\x09image/png2\x20\xaa\xff\x15\x35\xa9\x9c\xdd\x3d\x3e\
          \x41\xe2\x5e\xa6\xef\x55\xc7\xb5\x37\x37\x22\xea\x58\x88\x67\xf0\x2f\xea\x01\x06\x7f\
          \xf8\xa8\x38\x80\xa8\xaf\xf4\xac4B7W/\"AQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQE~w64\
          f2v1\"\x89\x50\x4e\x47\x0d\x0a\x1a\x0a",
    ),
    (
        8_448,
        b"\x05\xb5\xa6\xf7\x93\x37\xd0\x0a\xf2\x21\x7b\x62\x84\xfb\x59\xd5\xf5\x46\x84\xca\x67\
          \x79\xc1\x38\x7a\0\0\0\x04\0\0\0\x01\x01\x01\x01\x01\x01\x01\x01\x01\x01\x01\x01\x01\
          \x01\x01\x01\x01\x01\x01\x01\x01\x01\x01\x01\x01\x01\x01\x01\x01\x01\x01\x01\x11\x04\
          \x80\0\0\0\0\0\0\0\0\0\x01\0\0\0\0\0\0\0\x04\0\0\0\0\0\0\0\x4c\x1a\xae\x2a\xc7\xbe\xdc\
          \xc0\x44\x9a\x6d\x5d\xb0\x9b\xe9\x96\x88\x9d\x91\x63\xf4\x81\x42\xa9\xf3\xa3\xa4\x96\
          \x02\x44\x7d\xfe\x10\x04\x18\x04\x22\x0aimage/jpeg2\x20\x4c\x1a\xae\x2a\xc7\xbe\xdc\
          \xc0\x44\x9a\x6d\x5d\xb0\x9b\xe9\x96\x88\x9d\x91\x63\xf4\x81\x42\xa9\xf3\xa3\xa4\x96\
          \x02\x44\x7d\xfe\x38\x80\xa8\xaf\xf4\xac\x34\x42\x3fW/\"AQEBAQEBAQEBAQEBAQEBAQEBAQEBAQ\
          EBAQEBAQEBAQEBAwAFAA~w256f1v1\"\xff\xd8\xff\xe0",
    ),
];

async fn open(dir: &Path, contents: &[(u64, &[u8])]) -> Arc<Cache> {
    let file = File::create(dir.join("cache.bin")).unwrap();
    file.set_len(FILE_SIZE.bytes()).unwrap();
    for (offset, bytes) in contents {
        file.write_all_at(bytes, *offset).unwrap();
    }
    let mut config = Config::default().cache;
    config.disk.path = dir.to_owned();
    config.disk.size = FILE_SIZE;
    config.disk.timeout = Span::secs(60);
    let kept = Kept { position: Position { epoch: 1, seq: 5 }, ..Kept::default() };
    let log = Arc::new(Log::new(LogFollowMode::None, Some(&kept), Arc::default()));
    let disk = DiskTier::open(&config, &log).unwrap().unwrap();
    disk.loaded().await;
    Arc::new(Cache::new(&config, true, log).with_disk(Some(disk)))
}

/// A new `PIPELINE_VERSION` discards stored variants on purpose, and changes this test's result.
#[tokio::test]
async fn the_format_of_ad9f32b5_opens() {
    let dir = tempfile::tempdir().unwrap();
    let cache = open(dir.path(), &FILE_OF_AD9F32B5).await;
    let store = VariantStore::new(Arc::clone(&cache));
    let id = BlobId::from_bytes([1; 32]);
    let patch = QuiltPatchId::new(id, 3, 5).unwrap();
    for (content, width, format, media_type, body) in [
        (ContentId::Blob(id), 64, 2, "image/png", b"\x89PNG\r\n\x1a\n".as_slice()),
        (ContentId::Patch(patch), 256, 1, "image/jpeg", b"\xff\xd8\xff\xe0".as_slice()),
    ] {
        let file =
            NamedFile { content, file: "fil_1".into(), version: 1, media_type: "image/png".into() };
        let options = ImageOptions { width: NonZeroU32::new(width), ..ImageOptions::default() };
        let image = FileVariant {
            file: Arc::new(FileVersion::from(&file)),
            key: None,
            owner: OwnerKey::NONE,
            variant: Variant::new(&[64, 256], &options, format).unwrap(),
        };
        let entry = store.load(&image).await.expect(media_type);
        assert_eq!(entry.slices().concat(), body);
        assert_eq!(entry.record().media.as_str(), media_type);
        assert_eq!(entry.record().digest, blake3::hash(body));
        // A read advances the stored token to the file's checkpoint.
        assert_eq!(entry.record().token, Position { epoch: 1, seq: 5 });
    }
    cache.disk().unwrap().close().await;
}
