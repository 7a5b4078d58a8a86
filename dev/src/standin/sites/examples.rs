//! The example sites that `wcdn-dev` publishes at startup.

use wcdn_proto::{BlobId, ObjectId};
use wcdn_walrus::Encoding;

use super::{SiteDefinition, SiteFile, Sites, definition::sha256};

/// The ID of the site [`pages`], which `docs.sui` points to.
pub const PAGES: ObjectId = ObjectId::from_bytes([0xa1; 32]);

/// The ID of the site [`app`], which `app.docs.sui` points to.
pub const APP: ObjectId = ObjectId::from_bytes([0xb2; 32]);

/// The ID of an NFT that points to [`PAGES`].
pub const POINTER: ObjectId = ObjectId::from_bytes([0xc3; 32]);

/// The SHA-256 digest and the ID of each example blob, with 1,000 shards. Computing the IDs would delay every startup.
const PRECOMPUTED_IDS: [(&str, &str); 5] = [
    (
        "9a46c031f56d8ea70e9cc71da53f00fa7921c7574e20f0571aa6e7f5bf7e3b20",
        "4QEikJxglkFTNa8xQkKB20cXz4iRgUnnSCmgsPh6SqM",
    ),
    (
        "6d6e9a7eaa0d979e184ab78a1ab9fde003760a8f166226e69e3936fe524d19d7",
        "eNy8NDRlr5ILvMBQy9ejMtT82RytaGK_EPs9tB8SX58",
    ),
    (
        "84d89877f0d4041efb6bf91a16f0248f2fd573e6af05c19f96bedb9f882f7882",
        "ze5iKWh3bSQlrtJpZIT3LnDi_jQHpvsar-GsY7sIdB8",
    ),
    (
        "3f98d48b0034c574e514786bbe6d88d084a5cea34da8d23e609dc12fbf31cc17",
        "BC1byF1_yvTlRK9E_XxJdW-IxjZYZ5rszZWcJbCD6IE",
    ),
    (
        "0f528da70d5fcf75a6a631c0e059b5945ae4ebc1590972109cb9bd839f261838",
        "rtivjZ-u4nbR_2dDd6U7dXzU_PyUTOyzvhzQc1aiEV0",
    ),
];

/// Returns a site with pages, redirects and a 404 page, stored in one quilt.
pub fn pages() -> SiteDefinition {
    let home = SiteFile::new("/index.html", "A home\n").with_header("cache-control", "max-age=60");
    SiteDefinition::new("pages")
        .with_file(home)
        .with_file(SiteFile::new("/about.html", "A about\n"))
        .with_file(SiteFile::new("/docs/index.html", "A docs\n"))
        .with_file(SiteFile::new("/a b/ü.txt", "A umlaut\n"))
        .with_file(SiteFile::new("/404.html", "A lost\n"))
        .with_redirect("/old", "/about.html", 301)
        .with_redirect("/ext/**/*", "https://example.com/x", 302)
        .with_redirect("/loop", "/loop", 308)
        .with_redirect("/about.html", "/index.html", 301)
        .with_redirect("/docs/", "/about.html", 301)
}

/// Returns a single-page application with routes, stored in plain blobs. One blob is missing, and one hash is wrong.
pub fn app() -> SiteDefinition {
    SiteDefinition::new("app")
        .with_plain_blobs()
        .with_file(SiteFile::new("/index.html", "B app\n"))
        .with_file(SiteFile::new("/app.js", "let b=1\n"))
        .with_file(SiteFile::new("/part.txt", "0123456789").with_range(Some(4), Some(9)))
        .with_file(SiteFile::new("/gone.txt", "B gone\n").with_missing_blob())
        .with_file(SiteFile::new("/bad.txt", "B bad\n").with_wrong_hash())
        .with_route("/*", "/index.html")
        .with_route("/api/*", "/app.js")
        .with_route("/x/*/y", "/part.txt")
        .with_route("/void/*", "/missing.html")
}

impl Sites {
    /// Publishes [`pages`], [`app`] and [`POINTER`], and registers `docs.sui`, its leaf subname `app.docs.sui` and
    /// the expired name `expired.sui`.
    ///
    /// # Errors
    /// Fails if a blob cannot be written to disk.
    pub async fn publish_examples(&self) -> anyhow::Result<()> {
        self.publish(PAGES, &pages()).await?;
        self.publish(APP, &app()).await?;
        self.create_pointer(POINTER, PAGES);
        for (name, site) in [("docs.sui", PAGES), ("app.docs.sui", APP), ("expired.sui", PAGES)] {
            self.register_name(name, Some(site));
        }
        self.expire_name("expired.sui");
        Ok(())
    }
}

/// Returns the ID of `blob` if it is one of the example blobs.
pub(super) fn precomputed_id(encoding: Encoding, blob: &[u8]) -> Option<BlobId> {
    if encoding != Encoding::PUBLIC {
        return None;
    }
    let digest = sha256_hex(blob);
    let (_, id) = PRECOMPUTED_IDS.iter().find(|(known, _)| *known == digest)?;
    id.parse().ok()
}

fn sha256_hex(bytes: &[u8]) -> String {
    sha256(bytes).iter().map(|byte| format!("{byte:02x}")).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::standin::sites::blobs::build_quilt;

    #[test]
    fn the_precomputed_ids_are_the_true_ids_of_all_example_blobs() {
        let pages = pages();
        let quilt = build_quilt(Encoding::PUBLIC, &Vec::from_iter(&pages.files)).unwrap();
        let plain = app().files.into_iter().filter(|file| !file.is_blob_missing);
        let computed = plain.map(|file| file.body).chain([quilt.blob]).map(|blob| {
            let id = wcdn_walrus::blob_id(Encoding::PUBLIC, std::slice::from_ref(&blob)).unwrap();
            (sha256_hex(&blob), id.to_string())
        });
        let expected = PRECOMPUTED_IDS.map(|(digest, id)| (digest.to_owned(), id.to_owned()));
        assert_eq!(Vec::from_iter(computed), expected);
        assert!(precomputed_id(Encoding::PUBLIC, b"B app\n").is_some());
        assert_eq!(precomputed_id(Encoding::new(100).unwrap(), b"B app\n"), None);
    }
}
