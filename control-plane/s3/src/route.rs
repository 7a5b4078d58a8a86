//! The table of supported operations, and the selection of one for a request.

use axum::response::Response;
use futures_util::future::BoxFuture;
use http::request::Parts;
use wcdn_core::{
    auth::Operation,
    s3::error::{S3Code, S3Result},
};

use crate::{
    acl, attributes, buckets,
    copy::{self, COPY_SOURCE},
    cors, delete, download, encryption, lifecycle, listing, multipart, objects, policy,
    request::{Query, S3Request},
    tagging,
    target::Target,
};

/// An operation whose request is signed in a header or in the query.
pub(crate) struct Route {
    /// S3's name of the operation.
    pub(crate) name: &'static str,
    method: &'static str,
    resource: Resource,
    /// The query parameters that must be present.
    required: &'static [&'static str],
    /// The other query parameters that may be present.
    optional: &'static [&'static str],
    /// The operation that the caller must be allowed.
    pub(crate) operation: Operation,
    pub(crate) handler: fn(S3Request) -> BoxFuture<'static, S3Result<Response>>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Resource {
    Service,
    Bucket,
    Object,
    /// An object, in a request with `x-amz-copy-source`.
    Copy,
}

macro_rules! routes {
    ($($name:ident: $method:ident $resource:ident $required:tt $optional:expr, $operation:ident, $handler:path;)+) => {
        &[$(Route {
            name: stringify!($name),
            method: stringify!($method),
            resource: Resource::$resource,
            required: &$required,
            optional: &$optional,
            operation: Operation::$operation,
            handler: |request| Box::pin($handler(request)),
        }),+]
    };
}

const ROUTES: &[Route] = routes! {
    GetObject: GET Object [] READ, GetFile, download::get_object;
    HeadObject: HEAD Object [] READ, GetFile, download::get_object;
    PutObject: PUT Object [] [], UploadFile, objects::put;
    CopyObject: PUT Copy [] [], UploadFile, copy::copy_object;
    DeleteObject: DELETE Object [] ["versionId"], TrashFiles, delete::delete_object;
    DeleteObjects: POST Bucket ["delete"] [], TrashFiles, delete::delete_objects;
    GetObjectAttributes: GET Object ["attributes"] ["versionId"], GetFile, attributes::get;
    GetObjectAcl: GET Object ["acl"] ["versionId"], GetFile, acl::get_object;
    PutObjectAcl: PUT Object ["acl"] ["versionId"], UpdateFile, acl::put_object;
    GetObjectTagging: GET Object ["tagging"] ["versionId"], GetFile, tagging::get;
    PutObjectTagging: PUT Object ["tagging"] ["versionId"], UpdateFile, tagging::put;
    DeleteObjectTagging: DELETE Object ["tagging"] ["versionId"], UpdateFile, tagging::delete;
    ListObjectsV2: GET Bucket ["list-type"] LIST, ListFiles, listing::list_v2;
    ListObjects: GET Bucket [] LIST, ListFiles, listing::list_v1;
    ListObjectVersions: GET Bucket ["versions"] LIST, ListFiles, listing::list_versions;
    CreateMultipartUpload: POST Object ["uploads"] [], UploadFile, multipart::create;
    UploadPart: PUT Object ["uploadId", "partNumber"] [], UploadFile, multipart::upload_part;
    UploadPartCopy: PUT Copy ["uploadId", "partNumber"] [], UploadFile, multipart::upload_part_copy;
    CompleteMultipartUpload: POST Object ["uploadId"] [], UploadFile, multipart::complete;
    AbortMultipartUpload: DELETE Object ["uploadId"] [], UploadFile, multipart::abort;
    ListParts: GET Object ["uploadId"] ["max-parts", "part-number-marker", "encoding-type"], UploadFile, multipart::list_parts;
    ListMultipartUploads: GET Bucket ["uploads"] LIST, UploadFile, multipart::list_uploads;
    ListBuckets: GET Service [] ["prefix", "max-buckets", "continuation-token", "bucket-region"], ListVaults, buckets::list;
    CreateBucket: PUT Bucket [] [], CreateVault, buckets::create;
    HeadBucket: HEAD Bucket [] [], GetVault, buckets::head;
    DeleteBucket: DELETE Bucket [] [], DeleteVault, buckets::delete;
    GetBucketLocation: GET Bucket ["location"] [], GetVault, buckets::get_location;
    GetBucketVersioning: GET Bucket ["versioning"] [], GetVault, buckets::get_versioning;
    GetBucketCors: GET Bucket ["cors"] [], GetVault, cors::rules::get;
    PutBucketCors: PUT Bucket ["cors"] [], UpdateVault, cors::rules::put;
    DeleteBucketCors: DELETE Bucket ["cors"] [], UpdateVault, cors::rules::delete;
    GetBucketAcl: GET Bucket ["acl"] [], GetVault, acl::get_bucket;
    PutBucketAcl: PUT Bucket ["acl"] [], UpdateVault, acl::put_bucket;
    GetBucketPolicy: GET Bucket ["policy"] [], GetVault, policy::get;
    PutBucketPolicy: PUT Bucket ["policy"] [], UpdateVault, policy::put;
    DeleteBucketPolicy: DELETE Bucket ["policy"] [], UpdateVault, policy::delete;
    GetBucketPolicyStatus: GET Bucket ["policyStatus"] [], GetVault, policy::get_status;
    GetPublicAccessBlock: GET Bucket ["publicAccessBlock"] [], GetVault, policy::get_block;
    PutPublicAccessBlock: PUT Bucket ["publicAccessBlock"] [], UpdateVault, policy::put_block;
    DeletePublicAccessBlock: DELETE Bucket ["publicAccessBlock"] [], UpdateVault, policy::delete_block;
    GetBucketLifecycleConfiguration: GET Bucket ["lifecycle"] ["withUpdatedAt"], GetVault, lifecycle::get;
    PutBucketLifecycleConfiguration: PUT Bucket ["lifecycle"] [], UpdateVault, lifecycle::put;
    DeleteBucketLifecycle: DELETE Bucket ["lifecycle"] [], UpdateVault, lifecycle::delete;
    GetBucketEncryption: GET Bucket ["encryption"] [], GetVault, encryption::get;
    PutBucketEncryption: PUT Bucket ["encryption"] [], UpdateVault, encryption::put;
    DeleteBucketEncryption: DELETE Bucket ["encryption"] [], UpdateVault, encryption::delete;
};

const READ: [&str; 8] = [
    "versionId",
    "partNumber",
    "response-cache-control",
    "response-content-disposition",
    "response-content-encoding",
    "response-content-language",
    "response-content-type",
    "response-expires",
];

/// The parameters of all listings of a bucket. Each listing ignores those of the others, and MinIO's extension `metadata`.
const LIST: [&str; 13] = [
    "prefix",
    "delimiter",
    "encoding-type",
    "max-keys",
    "marker",
    "continuation-token",
    "start-after",
    "fetch-owner",
    "key-marker",
    "version-id-marker",
    "max-uploads",
    "upload-id-marker",
    "metadata",
];

/// The parameters of Signature Version 2. Authentication rejects them with advice.
const SIGNATURE_V2: [&str; 3] = ["AWSAccessKeyId", "Expires", "Signature"];

impl Route {
    /// Returns the route that accounts for every query parameter, so that an unknown subresource never selects another operation.
    pub(crate) fn select(parts: &Parts, target: &Target, query: &Query) -> S3Result<&'static Self> {
        let method = parts.method.as_str();
        if !["GET", "HEAD", "PUT", "POST", "DELETE"].contains(&method) {
            return Err(S3Code::MethodNotAllowed.error(format!("S3 has no {method} requests")));
        }
        let is_copy = parts.headers.contains_key(COPY_SOURCE);
        let resource = match (target.bucket.is_empty(), target.key.is_empty()) {
            (true, _) => Resource::Service,
            (_, true) => Resource::Bucket,
            (_, false) if is_copy && method == "PUT" => Resource::Copy,
            (_, false) => Resource::Object,
        };
        let names: Vec<&str> = routing_parameters(query).collect();
        let is_match = |route: &&Self| {
            (route.resource, route.method) == (resource, method)
                && route.required.iter().all(|name| names.contains(name))
                && names
                    .iter()
                    .all(|name| route.required.contains(name) || route.optional.contains(name))
        };
        ROUTES.iter().find(is_match).ok_or_else(|| {
            S3Code::NotImplemented.error(format!(
                "WCDN does not support the operation `{method} ?{}` on this resource; \
                 docs/guides/s3.md lists the supported operations",
                names.join("&")
            ))
        })
    }

    /// Returns whether the handler can hold a large request body in memory.
    pub(crate) fn buffers_body(&self) -> bool {
        self.method == "POST" || (self.method, self.resource) == ("PUT", Resource::Bucket)
    }

    /// Returns whether the operation only reads the database, so that `limits.call_timeout` applies.
    pub(crate) fn is_lookup(&self) -> bool {
        matches!(self.method, "GET" | "HEAD") && self.name != "GetObject"
    }
}

/// Returns the names of the parameters that can select an operation. S3 reserves `x-*` for signatures, headers and logging.
pub(crate) fn routing_parameters(query: &Query) -> impl Iterator<Item = &str> {
    let is_ignored = |name: &str| {
        name.starts_with("x-") || name.starts_with("X-") || SIGNATURE_V2.contains(&name)
    };
    query.iter().map(|(name, _)| name).filter(move |name| !is_ignored(name))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn select(request: &str) -> &'static str {
        let (method, uri) = request.split_once(' ').unwrap();
        let request = http::Request::builder().method(method).uri(uri).body(()).unwrap();
        let parts = request.into_parts().0;
        let query = Query::parse(parts.uri.query().unwrap_or_default()).unwrap();
        let route = Route::select(&parts, &Target::parse(&parts, None).unwrap(), &query);
        route.map_or_else(|error| error.code.name(), |route| route.name)
    }

    #[test]
    fn the_method_resource_and_query_select_the_operation() {
        for (request, name) in [
            ("GET /?max-buckets=1", "ListBuckets"),
            ("GET /b/?prefix=acl", "ListObjects"),
            ("GET /b?prefix=&list-type=2", "ListObjectsV2"),
            ("GET /b?list-type=2&metadata=true", "ListObjectsV2"),
            ("GET /b?versions&metadata=true", "ListObjectVersions"),
            ("GET /b/k?partNumber=1&X-Amz-Signature=0&x-id=GetObject", "GetObject"),
            ("GET /b/k?acl=", "GetObjectAcl"),
            ("PUT /b/k?uploadId=u&partNumber=1", "UploadPart"),
            ("PATCH /b/k", "MethodNotAllowed"),
        ] {
            assert_eq!(select(request), name, "{request}");
        }
    }

    #[test]
    fn an_unknown_subresource_never_selects_another_operation() {
        for method in ["GET", "HEAD", "PUT", "POST", "DELETE"] {
            for uri in ["/?usage", "/b?website", "/b?cors&acl", "/b/k?retention", "/b/k?future=1"] {
                assert_eq!(select(&format!("{method} {uri}")), "NotImplemented", "{method} {uri}");
            }
        }
        for request in [
            "DELETE /b/k?acl",
            "PUT /b/k?partNumber=1",
            "PUT /b/k?uploadId=u",
            "PUT /b?versioning",
            "DELETE /b?tagging",
            "DELETE /b/k?uploads",
            "DELETE /b?uploadId=u",
        ] {
            assert_eq!(select(request), "NotImplemented", "{request}");
        }
    }
}
