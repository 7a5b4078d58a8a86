//! Every upload route yields plain text for authorized viewers, and leaves none at rest.

use std::{fs, slice};

use bytes::Bytes;
use http::Method;
use serde_json::{Value, json};
use wcdn_proto::ContentId;
use wcdn_tests::{eventually, signal::Signal, uploader::fault};
use wcdn_walrus::{Encoding, quilt};

use super::{
    CHUNK, MARKER, VAULT,
    deployment::{Deployment, SHARDS, assert_body},
    marked,
    routes::{self, Multipart, Tus},
    secret,
};
use crate::{
    serving::compression::{compressed, get},
    support::{
        account::{Account, success, text},
        network::Database,
        scanner::Scanner,
    },
};

/// The marker and the name of an unencrypted file. They prove that a search finds plain text in each place.
const CONTROL: &str = "unencrypted-5d81be";
const CONTROL_NAME: &str = "control-92c4e7";

const SSE_HEADER: Option<(&str, &str)> = Some(("x-amz-server-side-encryption", "AES256"));

const AGE_HEADER: &[u8] = b"age-encryption.org/v1\n";

/// `VAULT/NAME` and the plain text.
type File = (String, Bytes);

on_both_databases!(every_upload_route_serves_plain_text_and_stores_none);

async fn every_upload_route_serves_plain_text_and_stores_none(database: Database) {
    let scanner = Scanner::start().await;
    let start = Deployment::start(database, |it| it.uploads.scanner = scanner.url.parse().ok());
    let mut net = Box::new(Box::pin(start).await);
    let (spool, store) = match database {
        Database::Sqlite => ("control-plane/control-plane.db.spool", "control-plane"),
        Database::Postgres => ("dump", "postgres/"),
    };

    fault(&net.publisher(), json!({"status": 503})).await;
    let control = (format!("open/{CONTROL_NAME}"), marked(CONTROL, 1, 10_000));
    net.ann.rest.upload_to("open", CONTROL_NAME, &control.1).await;
    let mut files = Box::pin(upload_in_one_request(&net.ann)).await;
    files.extend(Box::pin(upload_in_parts(&net)).await);
    assert_ne!(net.search(spool, CONTROL).await, "");
    for (file, content) in &files {
        assert!(content.is_empty() || scanner.has_scanned(content), "{file} was not scanned");
    }
    for (from, to) in [("safe/put", "safe/copy"), ("safe/put", "open/copy")] {
        routes::copy(&net.ann, from, to).await;
        files.push((to.to_owned(), files.iter().find(|it| it.0 == from).unwrap().1.clone()));
    }
    routes::copy(&net.ann, &control.0, "safe/imported").await;
    files.push(("safe/imported".to_owned(), control.1.clone()));
    Box::pin(assert_all_served(&net, &files)).await;
    assert_eq!(net.search(".", MARKER).await, "", "plain text of pending files");

    Box::pin(certify_all(&net)).await;
    Box::pin(assert_all_served(&net, &files)).await;
    for (file, content) in &files {
        Box::pin(assert_only_ciphertext_is_public(&net, file, content)).await;
    }
    net.assert_served(&control.0, &control.1).await;
    Box::pin(resume_after_a_crash(&mut net)).await;

    for place in ["walrus", "disks"] {
        eventually(place, async || !net.search(place, CONTROL).await.is_empty()).await;
    }
    net.dump().await;
    for (place, string) in [
        ("redis", CONTROL),
        (store, CONTROL_NAME),
        ("dump", CONTROL_NAME),
        ("access.log", CONTROL_NAME),
        ("processes", "control plane started"),
    ] {
        assert_ne!(net.search(place, string).await, "", "the search of {place} finds nothing");
    }
    assert_eq!(net.search(".", MARKER).await, "", "plain text of certified files");
    Box::pin(net.stop()).await;
}

async fn upload_in_one_request(ann: &Account) -> Vec<File> {
    let mut files = Vec::new();
    for size in [0, 1, CHUNK - 1, CHUNK, CHUNK + 1] {
        let (name, content) = (format!("form-{size}"), secret(2, size));
        ann.rest.upload_to(VAULT, &name, &content).await;
        files.push((format!("{VAULT}/{name}"), content));
    }
    for (file, header, seed) in [("safe/put", None, 3), ("open/put", SSE_HEADER, 4)] {
        let content = secret(seed, 2 * CHUNK);
        let reply = ann.s3_with(Method::PUT, &format!("/{file}"), header, content.clone()).await;
        assert_eq!(success(reply).header("x-amz-server-side-encryption"), "AES256");
        files.push((file.to_owned(), content));
    }
    let vault = json!({
        "name": "batched", "access": "public", "serverSideEncryption": true, "batch": true, "compress": true,
    });
    ann.rest.has_vault(vault).await;
    ann.cli.write("payroll.css", stylesheet());
    ann.run("upload payroll.css --vault batched --tag payroll").await;
    files.push(("batched/payroll.css".to_owned(), stylesheet().into()));
    files
}

fn stylesheet() -> String {
    (0..100).map(|n| format!(".{MARKER}-{n} {{ display: block }}\n")).collect()
}

/// Uploads through tus and S3 multipart, and searches for plain text before the uploads are complete.
async fn upload_in_parts(net: &Deployment) -> Vec<File> {
    let ann = &net.ann;
    let url = ann.presign(&Method::PUT, "/safe/stalled").await;
    let _stalled = routes::stall("PUT", &url, "", &secret(5, 3 << 19)).await;

    let [resumed, joined, small] = [6, 7, 8].map(|seed| secret(seed, 200_000));
    let tus = Tus::create(ann, "tus", resumed.len()).await;
    success(tus.patch(ann, 0, resumed.slice(..70_000)).send().await);
    let corrupt = tus.patch(ann, 70_000, secret(9, 100_000));
    assert_eq!(
        corrupt.header("upload-checksum", &routes::wrong_checksum()).send().await.status,
        460
    );
    success(tus.patch(ann, 70_000, resumed.slice(70_000..80_000)).send().await);

    let first = Tus::partial(ann, joined.slice(..70_000)).await;
    let second = Tus::partial(ann, joined.slice(70_000..)).await;

    let large = secret(10, (5 << 20) + 70_000);
    let mut multipart = Multipart::create(ann, "safe/multipart", None).await;
    multipart.add(ann, 2, secret(11, 90_000)).await;
    multipart.add(ann, 2, large.slice((5 << 20) + 1..)).await;
    let mut by_header = Multipart::create(ann, "open/multipart", SSE_HEADER).await;
    by_header.add(ann, 1, small.clone()).await;

    net.dump().await;
    assert_eq!(net.search(".", MARKER).await, "", "plain text of unfinished uploads");

    success(tus.patch(ann, 80_000, resumed.slice(80_000..)).send().await);
    Tus::concatenate(ann, "joined", [first, second]).await;
    multipart.add(ann, 1, large.slice(..=5 << 20)).await;
    multipart.complete(ann).await;
    by_header.complete(ann).await;
    let names = ["safe/tus", "safe/joined", "safe/multipart", "open/multipart"];
    names.into_iter().map(str::to_owned).zip([resumed, joined, large, small]).collect()
}

/// Kills the control plane during a tus request, and then writes other bytes at that request's offset.
async fn resume_after_a_crash(net: &mut Deployment) {
    let content = secret(12, 3 << 19);
    let (tus, rest) =
        (Tus::create(&net.ann, "crash", content.len()).await, content.slice(70_000..));
    success(tus.patch(&net.ann, 0, content.slice(..70_000)).send().await);
    let _stalled = tus.stall(&net.ann, 70_000, &secret(13, rest.len())).await;
    assert_eq!(net.search(".", MARKER).await, "", "plain text of a stalled request");
    net.stop_control_plane(Signal::Kill).await;
    net.start_control_plane(|_| {}).await;
    let net = &*net;
    eventually("the killed request's lease has expired", async || {
        let reply = tus.patch(&net.ann, 70_000, rest.slice(..1_000)).send().await;
        reply.status != 423 && success(reply).status == 204
    })
    .await;
    success(tus.patch(&net.ann, 71_000, rest.slice(1_000..)).send().await);
    net.assert_served("safe/crash", &content).await;
}

/// Restores the publisher, waits until every file is on Walrus, and empties the edges' caches.
async fn certify_all(net: &Deployment) {
    fault(&net.publisher(), json!({})).await;
    let page = net.ann.get("/files?limit=100").await;
    let ids: Vec<_> = page["items"].as_array().unwrap().iter().map(|it| text(&it["id"])).collect();
    for id in &ids {
        // This skips the backoff. It can fail for a file that is already being published.
        net.ann.send(Method::POST, &format!("/files/{id}/retry"), Value::Null).await;
    }
    for id in &ids {
        net.ann.rest.sees(id, "certified", 0).await;
    }
    net.operator.sites.operator.purge_all().await;
}

async fn assert_all_served(net: &Deployment, files: &[File]) {
    net.settle().await;
    for (file, content) in files {
        let document = net.file(file).await;
        assert_eq!(document["size"], content.len(), "{document}");
        assert_eq!(document["serverSideEncryption"], true, "{document}");
        let [url, _] = net.signed_urls(file).await;
        // Ranges come first, so that they are cache misses.
        assert_ranges(net, &url, content).await;
        assert_ranges(net, &net.ann.presign(&Method::GET, &format!("/{file}")).await, content)
            .await;
        net.assert_served(file, content).await;
        assert_conditions(net, &url, content).await;

        let [_, named] = net.urls(&format!("/cdn/n/{file}"));
        let reply = net.viewer.get(&named).await;
        if file.starts_with(VAULT) {
            assert!(matches!(reply.status.as_u16(), 401 | 403), "{named}: {}", reply.status);
        } else {
            assert_body(&named, &reply, 200, content);
        }
    }
    for (url, coding) in net.urls("/cdn/n/batched/payroll.css").iter().zip(["br", "gzip"]) {
        let accept = [("accept-encoding", coding)];
        let reply = compressed(&net.viewer, url, &accept, (coding, &stylesheet())).await;
        assert!(reply.header("content-type").starts_with("text/css"), "{reply:?}");
    }
    net.ann.run("download safe/tus -o download").await;
    let download = fs::read(net.ann.cli.home.path().join("download")).unwrap();
    assert!(files.contains(&("safe/tus".to_owned(), download.into())));
}

async fn assert_ranges(net: &Deployment, url: &str, content: &[u8]) {
    let size = content.len();
    let Some(end) = size.checked_sub(1) else { return };
    let ranges = [
        ("-1".to_owned(), end, end),
        (format!("{}-{CHUNK}", CHUNK - 1), CHUNK - 1, end.min(CHUNK)),
        // In the largest file, this range crosses two slice boundaries.
        (format!("{}-", size * 3 / 4), size * 3 / 4, end),
    ];
    for (range, first, last) in ranges {
        let reply = net.viewer.range(url, &format!("bytes={range}")).await;
        if first > end {
            assert_eq!(reply.status, 416, "{url} {range}");
        } else {
            assert_body(&format!("{url} {range}"), &reply, 206, &content[first..=last]);
            assert_eq!(reply.header("content-range"), format!("bytes {first}-{last}/{size}"));
        }
    }
}

async fn assert_conditions(net: &Deployment, url: &str, content: &[u8]) {
    let head = success(net.viewer.head(url).await);
    assert_eq!(head.header("content-length"), content.len().to_string(), "{url}");
    let (etag, other) = (head.header("etag"), "\"other\"");
    assert_body(url, &get(&net.viewer, url, &[("if-none-match", etag)]).await, 304, &[]);
    assert_eq!(get(&net.viewer, url, &[("if-match", other)]).await.status, 412, "{url}");
    if content.len() == CHUNK {
        for (validator, status, body) in [(etag, 206, &content[1..]), (other, 200, content)] {
            let headers = [("range", "bytes=1-"), ("if-range", validator)];
            assert_body(url, &get(&net.viewer, url, &headers).await, status, body);
        }
    }
}

/// Asserts that Walrus and blob URLs have only an age file, without the file's name, type or tags.
async fn assert_only_ciphertext_is_public(net: &Deployment, file: &str, content: &[u8]) {
    let id = text(&net.file(file).await["blobId"]);
    if content.is_empty() {
        let empty_blob = wcdn_walrus::empty_blob_id(Encoding::new(SHARDS).unwrap());
        assert_eq!(id, empty_blob.to_string(), "an empty file buys no storage");
        return;
    }
    let ciphertext = if let ContentId::Patch(id) = id.parse::<ContentId>().unwrap() {
        // A quilt interleaves its files, so a search of its bytes is not enough.
        let (blob, encoding) = (net.blob(&id.quilt().to_string()).await, Encoding::new(SHARDS));
        let patch =
            quilt::read_patch(encoding.unwrap(), slice::from_ref(&blob), id.start(), id.end());
        let patch = patch.unwrap();
        let labels = format!("{} {:?}", patch.identifier, patch.tags);
        for word in ["payroll", "text/", "batched"] {
            assert!(!labels.contains(word), "{file}: {labels}");
        }
        patch.data
    } else {
        assert!(!file.starts_with("batched/"), "{file} is not in a quilt");
        net.blob(&id).await
    };
    assert!(ciphertext.starts_with(AGE_HEADER) && ciphertext.len() > content.len(), "{file}");
    for url in net.urls(&format!("/cdn/{id}")) {
        let reply = get(&net.viewer, &url, &[("accept-encoding", "br, gzip")]).await;
        assert_body(&url, &reply, 200, &ciphertext);
        assert!(!reply.header("content-type").contains("css"), "{file}");
    }
}
