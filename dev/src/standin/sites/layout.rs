//! BCS encoding and IDs of the objects of Walrus Sites and SuiNS.
//!
//! This code shares nothing with the client in `wcdn_walrus`, so that one mistake cannot hide in both.

use wcdn_proto::{BlobId, ObjectId};

use super::{PACKAGE, SiteDefinition, SiteFile, SiteRedirect};
use crate::standin::{
    chain::{
        blob_object::BlobObject,
        field::{FieldKey, hash_id},
        layout::BcsWriter,
        ledger::{ChainObject, NameRecord, Owner},
    },
    store::Term,
};

/// Version 2 of the mainnet package, which added the `redirects` module.
const REDIRECTS_PACKAGE: &str =
    "0x5a0c509a659ba982f91ff1189872b8d528f8c02b5f6285a3931fc4c2869ccc9c";

const SUINS_PACKAGE: &str = "0xd22b24490e0bae52676651b4f56660a5ff8022a2576e0089f79b3c88d44e08f0";
const SUINS_REGISTRY: &str = "0xe64cd9db9f829c6cc405d9790bd71567ae07259855f4fba6f02c84f52298c106";

/// The key in a SuiNS record's data whose value is the ID of the site.
pub(in crate::standin) const SITE_ID_KEY: &str = "walrus_site_id";

/// The purchase of a blob.
#[derive(Debug, Clone, Copy)]
pub(super) struct Purchase {
    pub(super) blob: BlobId,
    pub(super) size: u64,
    pub(super) start_epoch: u32,
    pub(super) end_epoch: u32,
}

impl FieldKey {
    pub(super) fn resource(site: ObjectId, path: &str) -> Self {
        let mut key = BcsWriter::default();
        key.string(path);
        Self::of_struct(site, (PACKAGE, "site", "ResourcePath"), key)
    }

    pub(super) fn routes(site: ObjectId) -> Self {
        Self::of_bytes(site, "routes")
    }

    pub(super) fn redirects(site: ObjectId) -> Self {
        Self::of_bytes(site, "redirects")
    }

    /// Returns the registry key of a name such as `docs.sui`, which lists its labels in reverse order.
    pub(super) fn suins_name(name: &str) -> Self {
        let mut key = BcsWriter::default();
        key.put_length(name.split('.').count());
        for label in name.rsplit('.') {
            key.string(label);
        }
        let [registry, package] =
            [SUINS_REGISTRY, SUINS_PACKAGE].map(|id| id.parse().expect("the constant is an ID"));
        Self::of_struct(registry, (package, "domain", "Domain"), key)
    }
}

/// Encodes a `site::Site` without optional metadata.
pub(super) fn site(id: ObjectId, site: &SiteDefinition) -> ChainObject {
    let mut out = BcsWriter::default();
    out.put(id.as_bytes()).string(&site.name).put([0; 5]);
    let object_type = format!("{PACKAGE}::site::Site");
    let object = ChainObject::new(id, object_type, Owner::Address(site.owner), out.0);
    ChainObject { display: [("name".to_owned(), site.name.clone())].into(), ..object }
}

/// Encodes the `site::Resource` field of a file. `columns` locates the file if `blob` is a quilt.
pub(super) fn resource(
    site: ObjectId,
    file: &SiteFile,
    blob: BlobId,
    columns: Option<(u16, u16)>,
) -> ChainObject {
    let mut headers = file.headers.clone();
    if let Some((start, end)) = columns {
        let (start, end) = (start.swap_bytes(), end.swap_bytes());
        let patch = format!("0x01{start:04x}{end:04x}");
        headers.push(("x-wal-quilt-patch-internal-id".to_owned(), patch));
    }
    let mut out = BcsWriter::default();
    out.string(&file.path).string_map(&headers).put(blob.as_bytes()).put(file.on_chain_hash());
    out.u8(file.range.is_some().into());
    for bound in file.range.into_iter().flat_map(<[_; 2]>::from) {
        match bound {
            Some(offset) => out.u8(1).u64(offset),
            None => out.u8(0),
        };
    }
    FieldKey::resource(site, &file.path).into_field(format!("{PACKAGE}::site::Resource"), out)
}

/// Encodes the `site::Routes` field.
pub(super) fn routes(site: ObjectId, routes: &[(String, String)]) -> ChainObject {
    let mut out = BcsWriter::default();
    out.string_map(routes);
    FieldKey::routes(site).into_field(format!("{PACKAGE}::site::Routes"), out)
}

/// Encodes the `redirects::Redirects` field.
pub(super) fn redirects(site: ObjectId, redirects: &[SiteRedirect]) -> ChainObject {
    let mut out = BcsWriter::default();
    out.put_length(redirects.len());
    for redirect in redirects {
        out.string(&redirect.pattern).string(&redirect.location).u16(redirect.status);
    }
    FieldKey::redirects(site).into_field(format!("{REDIRECTS_PACKAGE}::redirects::Redirects"), out)
}

/// Encodes the registry's `name_record::NameRecord` field, without a target address.
pub(super) fn name_record(name: &str, record: &NameRecord) -> ChainObject {
    let data = Vec::from_iter(record.site.map(|site| (SITE_ID_KEY.to_owned(), site.to_string())));
    let mut out = BcsWriter::default();
    out.put(record.nft.as_bytes()).u64(record.expires_at_ms).u8(0).string_map(&data);
    FieldKey::suins_name(name).into_field(format!("{SUINS_PACKAGE}::name_record::NameRecord"), out)
}

/// Encodes a certified, deletable `blob::Blob`. Its ID depends only on the site and the blob.
pub(super) fn blob(site: ObjectId, owner: ObjectId, purchase: &Purchase) -> ChainObject {
    let Purchase { blob, size, start_epoch, end_epoch } = *purchase;
    let id = hash_id(&[b"blob", site.as_bytes(), blob.as_bytes()]);
    // The reserved size differs from the blob's, so that a reader that confuses the two is caught.
    let storage_size = size * 5 + (64 << 20);
    let term = Term { start_epoch, end_epoch, is_permanent: false };
    BlobObject::new(id, owner, blob, size, storage_size, term).encode()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::standin::sites::examples::{self, APP, PAGES};

    fn hex(bytes: &[u8]) -> String {
        bytes.iter().map(|byte| format!("{byte:02x}")).collect()
    }

    #[test]
    fn field_ids_match_the_known_vectors() {
        for (key, id) in [
            (
                FieldKey::resource(PAGES, "/index.html"),
                "0x51f251be8e86cd070d3828b52d1fa189d8ec3adf222048fc552ea1afab89e6e0",
            ),
            (
                FieldKey::resource(PAGES, "/about.html"),
                "0xbb50a1c1eb7840fd2561c00d53d3a52762877d737004cd3dc8b353de02e39580",
            ),
            (
                FieldKey::resource(PAGES, "/docs/index.html"),
                "0x9ee3d3fd1860708825583ce4ae6bbc85cbfc32d1d32025e6330ddc4c02b783a2",
            ),
            (
                FieldKey::resource(PAGES, "/a b/ü.txt"),
                "0x38b22a661d0680464049dd7eb8e4d90fdbf7303a637820df9e0387909e49e21f",
            ),
            (
                FieldKey::resource(PAGES, "/404.html"),
                "0x4daf96f0573cd5ee1693d1f12dc906613f0d8abd05a0674ca3049d80525a182f",
            ),
            (
                FieldKey::redirects(PAGES),
                "0x11cfcaa25167600c9286567a393f4938de8f13aaa8e9672f5e5711fe9c96884b",
            ),
            (
                FieldKey::routes(APP),
                "0x66fe00084297ee541b042b8d652a9c3a299ca55554ac40f2aa42eceaa3d74e79",
            ),
            (
                FieldKey::suins_name("docs.sui"),
                "0xb1c30a046f12b00e3a806bd7e328db24181a6af093104859e82a16d5fc40ec70",
            ),
        ] {
            assert_eq!(key.id().to_string(), id, "{key:?}");
        }
    }

    #[test]
    fn a_resource_matches_the_known_vector() {
        let expected = concat!(
            "51f251be8e86cd070d3828b52d1fa189d8ec3adf222048fc552ea1afab89e6e0",
            "0b2f696e6465782e68746d6c0b2f696e6465782e68746d6c04",
            "0d63616368652d636f6e74726f6c0a6d61782d6167653d3630",
            "10636f6e74656e742d656e636f64696e67086964656e74697479",
            "0c636f6e74656e742d7479706509746578742f68746d6c",
            "1d782d77616c2d7175696c742d70617463682d696e7465726e616c2d69640c307830313031303030323030",
            "1111111111111111111111111111111111111111111111111111111111111111",
            "f9bef723008d153bc838a592fbe10d247f845176faaaa78b3a88f8f4a81491c100",
        );
        let home = &examples::pages().files[0];
        let field = resource(PAGES, home, BlobId::from_bytes([0x11; 32]), Some((1, 2)));
        assert_eq!((field.contents.len(), hex(&field.contents).as_str()), (239, expected));
    }

    #[test]
    fn a_range_is_two_optional_offsets() {
        let file = SiteFile::new("/a", "0123456789").with_range(Some(4), None);
        let field = resource(APP, &file, BlobId::from_bytes([0x11; 32]), None);
        let hash = SiteFile::new("/a", "456789").on_chain_hash();
        assert!(hex(&field.contents).ends_with(&format!("{}0101040000000000000000", hex(&hash))));
    }
}
