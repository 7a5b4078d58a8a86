//! Sample content: a file and a small website.

use bytes::Bytes;
use wcdn_ipfs::Cid;

use super::blocks::BlockStore;

/// The CIDs of the content that is added at startup.
#[derive(Debug, Clone)]
pub struct Sample {
    /// A text file.
    pub file: Cid,
    /// A website.
    pub folder: Cid,
}

const SAMPLE_TEXT: &str =
    "Hello from IPFS.\nAn edge fetched this file from a gateway and verified it against its CID.\n";

const SAMPLE_SITE_FILES: [(&str, &str); 4] = [
    (
        "index.html",
        "<!doctype html><title>Hello from IPFS</title><link rel=\"stylesheet\" href=\"look/page.css\">\n\
         <h1>Hello from IPFS</h1><p><img src=\"look/ice.svg\" alt=\"A floe\">\n\
         <p><a href=\"notes/\">Notes</a>, a folder without a page of its own.\n",
    ),
    ("look/page.css", "body { font: 18px/1.5 sans-serif; max-width: 40rem; margin: 3rem auto }\n"),
    (
        "look/ice.svg",
        "<svg xmlns=\"http://www.w3.org/2000/svg\" width=\"240\" height=\"80\" viewBox=\"0 0 120 40\">\
         <rect width=\"120\" height=\"40\" fill=\"#0b7285\"/><path d=\"M8 28l18-14 30 2 22-8 34 18z\" fill=\"#fff\"/></svg>\n",
    ),
    ("notes/first.txt", "Nobody can change this without changing its CID.\n"),
];

pub(super) fn add_samples(blocks: &BlockStore) -> Sample {
    let site = SAMPLE_SITE_FILES.map(|(name, text)| (name, Bytes::from_static(text.as_bytes())));
    Sample {
        file: blocks.insert_file(SAMPLE_TEXT.as_bytes()).cid,
        folder: blocks.insert_folder(&site).cid,
    }
}
