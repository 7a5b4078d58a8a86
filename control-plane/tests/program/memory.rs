//! Oversized requests and large pages, sent to a process that aborts if it passes its memory limit.

use std::convert::Infallible;

use bytes::Bytes;
use futures_util::{StreamExt as _, future::join_all, stream};
use http::{Request, Response};
use http_body_util::{BodyExt as _, Full, StreamBody, combinators::BoxBody};
use hyper::body::Frame;
use hyper_util::{client::legacy::Client, rt::TokioExecutor};
use serde_json::{Value, json};
use sqlx::{AnyConnection, Connection as _};
use tonic::{Code, codec::CompressionEncoding::Gzip};
use tonic_types::StatusExt as _;
use wcdn_proto::pb::admin::v1::{
    ExportAuditRequest, ListFilesRequest, TrashFilesRequest, UploadFileRequest, UploadHead,
    audit_service_client::AuditServiceClient, file_service_client::FileServiceClient,
    upload_file_request::Part,
};

use super::*;

/// `RLIMIT_DATA` of the control plane, in bytes.
const DATA_LIMIT: u64 = 256 << 20;

/// The documented size of a page, plus a margin for JSON field names.
const MAX_PAGE: usize = 3 << 20;

const FORM: &str = "multipart/form-data; boundary=part";

type Body = BoxBody<Bytes, Infallible>;

/// A control plane with the vault `a`, running under [`DATA_LIMIT`].
struct Capped {
    child: Child,
    home: TempDir,
    http: String,
    grpc: String,
    key: String,
}

impl Capped {
    async fn start() -> Self {
        let home = tempfile::tempdir().unwrap();
        let plain = program(home.path());
        let mut child = Command::new("sh")
            .args(["-c", &format!("ulimit -d {} && exec \"$@\"", DATA_LIMIT >> 10), "sh"])
            .arg(plain.as_std().get_program())
            .args(plain.as_std().get_args())
            .envs(plain.as_std().get_envs().map(|(name, value)| (name, value.unwrap())))
            // Thread stacks and reserved arenas count against the limit, and must not depend on the host.
            .env("TOKIO_WORKER_THREADS", "2")
            .env("MIMALLOC_ARENA_RESERVE", "0")
            .current_dir(home.path())
            .stdout(Stdio::null())
            .stderr(Stdio::piped())
            .kill_on_drop(true)
            .spawn()
            .unwrap();
        let mut log = Log::of(&mut child);
        let logged = log.until("control plane started").await;
        #[expect(clippy::disallowed_methods, reason = "the task ends with the process's log")]
        tokio::spawn(async move {
            while let Ok(Some(line)) = log.0.next_line().await {
                eprintln!("{line}");
            }
        });
        let url = |name: &str| {
            let rest = logged.rsplit_once(&format!("\"{name}\":\"")).unwrap().1;
            format!("http://{}", rest.split('"').next().unwrap())
        };
        let (_, key, _) = said(&home, &["create-key", "test"]).await;
        let key = key.trim().to_owned();
        let capped = Self { child, home, http: url("http"), grpc: url("grpc"), key };
        capped
            .json("POST", "/vaults", &json!({"name": "a", "access": "public", "batch": false}))
            .await;
        capped
    }

    async fn rest(&self, method: &str, path: &str, media: &str, body: Body) -> Response<Bytes> {
        let request = Request::builder().method(method).uri(format!("{}/api/v1{path}", self.http));
        self.send(request.header("content-type", media).header("if-match", "*"), body, false).await
    }

    async fn send(
        &self,
        request: http::request::Builder,
        body: Body,
        is_h2: bool,
    ) -> Response<Bytes> {
        let client = Client::builder(TokioExecutor::new()).http2_only(is_h2).build_http();
        let request = request.header("x-api-key", &self.key).body(body).unwrap();
        let response = timeout(3 * PATIENCE, client.request(request)).await.unwrap().unwrap();
        let (head, body) = response.into_parts();
        Response::from_parts(head, body.collect().await.unwrap().to_bytes())
    }

    /// Sends a request that must succeed, with a response no larger than a page.
    async fn json(&self, method: &str, path: &str, body: &Value) -> Value {
        let response = self.rest(method, path, "application/json", full(body.to_string())).await;
        assert!(response.status().is_success(), "{path}: {response:?}");
        assert!(response.body().len() <= MAX_PAGE, "{path}: {} bytes", response.body().len());
        serde_json::from_slice(response.body()).unwrap()
    }

    /// Follows a list to its end, or for `most` pages. Returns one field of each item, by page.
    async fn pages(&self, path: &str, field: &str, most: usize) -> Vec<Vec<Value>> {
        let (mut pages, mut cursor) = (Vec::new(), Some(String::new()));
        while let Some(after) = cursor.filter(|_| pages.len() < most) {
            let page =
                self.json("GET", &format!("{path}limit=1000&cursor={after}"), &json!({})).await;
            pages.push(
                page["items"].as_array().unwrap().iter().map(|it| it[field].clone()).collect(),
            );
            cursor = page["next"].as_str().map(str::to_owned);
        }
        pages
    }

    async fn channel(&self) -> Channel {
        Channel::from_shared(self.grpc.clone()).unwrap().connect().await.unwrap()
    }

    fn keyed<T>(&self, message: T) -> tonic::Request<T> {
        let mut request = tonic::Request::new(message);
        request.metadata_mut().insert("x-api-key", self.key.parse().unwrap());
        request
    }

    async fn assert_running(mut self) {
        self.json("GET", "/vaults", &json!({})).await;
        assert_eq!(self.child.try_wait().unwrap(), None);
    }
}

fn full(bytes: impl Into<Bytes>) -> Body {
    Full::new(bytes.into()).boxed()
}

fn field(name: &str, text: &str) -> String {
    format!("--part\r\ncontent-disposition: form-data; name={name}\r\n\r\n{text}\r\n")
}

fn assert_rejected(response: &Response<Bytes>, field: &str, problem: &str) {
    assert_eq!(response.status(), 400, "{response:?}");
    let body: Value = serde_json::from_slice(response.body()).unwrap();
    let violation = &body["error"]["fields"][0];
    assert_eq!(violation["field"], field);
    assert!(violation["problem"].as_str().unwrap().contains(problem), "{violation}");
}

#[tokio::test]
async fn an_endless_form_is_rejected_while_it_arrives() {
    let capped = Capped::start().await;
    for (name, text, rejected, problem) in [
        ("tag", "x".repeat(8_000), "tags", "has 51 entries"),
        ("epochs", "1".to_owned(), "epochs", "too many entries"),
        ("other", String::new(), "other", "is an unknown field"),
    ] {
        let chunk = Bytes::from(field(name, &text).repeat(100));
        let chunks = stream::iter([Bytes::from(field("vault", "a"))]).chain(stream::repeat(chunk));
        let body = BoxBody::new(StreamBody::new(chunks.map(|chunk| Ok(Frame::data(chunk)))));
        // HTTP/2 stops the upload after the response.
        let request = Request::post(format!("{}/api/v1/files", capped.http));
        let response = capped.send(request.header("content-type", FORM), body, true).await;
        assert_rejected(&response, rejected, problem);
    }
    capped.assert_running().await;
}

#[tokio::test]
async fn json_with_millions_of_entries_is_rejected_before_it_is_decoded() {
    let capped = Capped::start().await;
    let ids = Bytes::from(format!("{{\"ids\":[{}\"\"]}}", "\"\",".repeat(2_700_000)));
    let purge = || capped.rest("POST", "/invalidate", "application/json", full(ids.clone()));
    for response in join_all((0..4).map(|_| purge())).await {
        assert_rejected(&response, "ids", "too many entries");
    }
    let nested = format!("{{\"files\":[{{\"tags\":[{}\"\"]}}]}}", "\"\",".repeat(300_000));
    let response = capped.rest("POST", "/imports/files", "application/json", full(nested)).await;
    assert_rejected(&response, "files", "too many entries");
    capped.assert_running().await;
}

#[tokio::test]
async fn protobuf_with_millions_of_entries_is_rejected_before_it_is_decoded() {
    let capped = Capped::start().await;
    // Each pair of bytes is an empty entry of field 1 or 2.
    for (method, entry) in [("ImportService/ImportFiles", 0x12), ("AdminService/Purge", 0x0a)] {
        let message = [entry, 0].repeat(2_000_000);
        let length = u32::try_from(message.len()).unwrap().to_be_bytes();
        let frame = Bytes::from([&[0][..], &length, &message].concat());
        let call = || {
            let request = Request::post(format!("{}/wcdn.admin.v1.{method}", capped.grpc));
            capped.send(
                request.header("content-type", "application/grpc"),
                full(frame.clone()),
                true,
            )
        };
        for response in join_all((0..4).map(|_| call())).await {
            let status = tonic::Status::from_header_map(response.headers()).unwrap();
            assert!(status.message().contains("too many entries"), "{method}: {status}");
        }
    }
    let mut files = FileServiceClient::new(capped.channel().await).send_compressed(Gzip);
    let many = vec![String::new(); 200_000];
    let trash = capped.keyed(TrashFilesRequest { files: many.clone(), force: false });
    let head = UploadHead { tags: many, ..UploadHead::default() };
    let upload = capped.keyed(stream::iter([UploadFileRequest { part: Some(Part::Head(head)) }]));
    for (status, field) in [
        (files.trash_files(trash).await.unwrap_err(), "files"),
        (files.upload_file(upload).await.unwrap_err(), "tags"),
    ] {
        assert_eq!(status.code(), Code::InvalidArgument);
        let violation = &status.get_details_bad_request().unwrap().field_violations[0];
        assert_eq!(violation.field, field);
        assert!(violation.description.contains("too many entries"), "{status}");
    }
    capped.assert_running().await;
}

#[tokio::test]
async fn a_tus_concatenation_does_not_hold_the_metadata_of_its_parts() {
    let capped = Capped::start().await;
    let create = |concat: &str, metadata: &str| {
        let request = Request::post(format!("{}/api/v1/uploads", capped.http));
        let request = request.header("tus-resumable", "1.0.0").header("upload-length", "0");
        capped.send(
            request.header("upload-concat", concat).header("upload-metadata", metadata),
            full(""),
            false,
        )
    };
    // Base64 of "a,a,a,": 11,100 tags.
    let part = create("partial", &format!("tags {}", "YSxhLGEs".repeat(3_700))).await;
    let id = part.headers()["location"].to_str().unwrap().rsplit('/').next().unwrap();
    let parts = format!("final;{}", format!("{id} ").repeat(700));
    let joined = create(parts.trim(), "vault YQ==,filename YQ==").await;
    assert_eq!(joined.status(), 201, "{joined:?}");
    capped.assert_running().await;
}

/// Copies the only file until there are 1,000 files, and its version until it has 1,000 versions.
async fn multiply_file(home: &Path) {
    const NUMBERS: &str =
        "WITH RECURSIVE n (i) AS (SELECT 2 UNION ALL SELECT i + 1 FROM n WHERE i < 1000)";
    const VERSIONS: &str =
        "INSERT INTO versions (file, number, blob, media_type, created_at_ms, created_by)";
    sqlx::any::install_default_drivers();
    let url = format!("sqlite://{}", home.join("wcdn-data/control-plane.db").display());
    let mut store = AnyConnection::connect(&url).await.unwrap();
    let statements = format!(
        "{NUMBERS} INSERT INTO files (id, vault, name, folded, tags, metadata, current, latest, \
         created_at_ms, changed_at_ms, trashed_at_ms, revision) \
         SELECT SUBSTR(id, 1, LENGTH(id) - 8) || printf('%08d', i), vault, CAST(printf('f%04d', i) AS BLOB), \
         printf('f%04d', i), tags, metadata, 1, 1, 1, 1, 0, 1 FROM files, n; \
         {NUMBERS} {VERSIONS} SELECT file, i, blob, media_type, 1, created_by FROM versions, n; \
         {VERSIONS} SELECT f.id, 1, r.blob, r.media_type, 1, r.created_by FROM files f, versions r \
         WHERE r.number = 2 AND f.id <> r.file"
    );
    sqlx::raw_sql(sqlx::AssertSqlSafe(statements)).execute(&mut store).await.unwrap();
}

#[tokio::test]
async fn pages_of_large_rows_are_limited_in_bytes() {
    let capped = Capped::start().await;
    let form =
        [field("vault", "a"), field("file; filename=f0001", "x"), "--part--".into()].concat();
    assert_eq!(capped.rest("POST", "/files", FORM, full(form)).await.status(), 201);
    // 200 kB of metadata, which each update writes to the audit log twice.
    let metadata: Value = (0..50).map(|n| (format!("k{n}"), "\u{1f40b}".repeat(1_000))).collect();
    for _ in 0..12 {
        capped.json("PATCH", "/files/a%2Ff0001", &json!({"metadata": metadata})).await;
    }
    multiply_file(capped.home.path()).await;

    let names = capped.pages("/files?vault=a&", "name", 3).await.concat();
    let expected: Vec<_> = (1..=names.len()).map(|n| json!(format!("f{n:04}"))).collect();
    assert!(names.len() > 3 && names == expected, "{names:?}");
    let versions = capped.pages("/files/a%2Ff0001/versions?", "version", 9).await;
    assert_eq!(versions.iter().map(Vec::len).collect::<Vec<_>>(), [1_000]);
    let updates = capped.pages("/audit?action=file.update&", "seq", 12).await;
    assert!(updates.len() > 1 && updates.concat().len() == 12, "{updates:?}");

    // These clients have the default message limit of 4 MiB.
    let request = ListFilesRequest { page_size: 1_000, ..ListFilesRequest::default() };
    let mut files = FileServiceClient::new(capped.channel().await);
    let page = files.list_files(capped.keyed(request)).await.unwrap().into_inner();
    assert!(!page.files.is_empty() && !page.next_page_token.is_empty());
    let mut audit = AuditServiceClient::new(capped.channel().await);
    let export = audit.export_audit(capped.keyed(ExportAuditRequest::default())).await.unwrap();
    let lines = export.into_inner().map(|message| message.unwrap().lines).collect::<Vec<_>>().await;
    assert_eq!(String::from_utf8(lines.concat()).unwrap().matches("\"file.update\"").count(), 12);
    capped.assert_running().await;
}
