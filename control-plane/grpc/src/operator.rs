//! The services of `wcdn.admin.v1`.

mod codec;
mod handler;

use http::{Request, Response};
use tonic::{
    Status,
    body::Body,
    codec::{Codec, CompressionEncoding::Gzip},
    server::Grpc,
};
use tower::service_fn;
use wcdn_core::{
    auth::Operation,
    services::{Services, table},
    uploads,
};
use wcdn_proto::pb::{self, ADMIN_METHODS};

use self::{codec::BytesCodec, handler::Handler};
use crate::server::{admit, response::to_grpc_response};

/// Returns whether a fully qualified service name belongs to this package. Its calls need an API key.
pub(crate) fn has_service(service: &str) -> bool {
    ADMIN_METHODS.iter().any(|method| method.0 == service)
}

/// Runs a call that the gate has authenticated.
pub(crate) async fn call(services: &Services, request: Request<Body>) -> Response<Body> {
    let path = request.uri().path().strip_prefix('/').and_then(|path| path.split_once('/'));
    let method = ADMIN_METHODS.iter().find(|method| Some(**method) == path);
    let Some((service, operation)) =
        method.and_then(|(service, name)| Some((*service, Operation::of_method(name)?)))
    else {
        return Status::unimplemented("").into_http();
    };
    let Some(Handler(handler)) = table::visit(operation) else {
        let upload = service_fn(|request| async {
            let Services { records, intake, publishing, file_view, metrics, .. } = services;
            let (caller, messages) = admit::operator(request)?;
            let upload = uploads::ops::upload_stream(
                records, intake, publishing, file_view, &caller, messages,
            );
            to_grpc_response(metrics, upload.await)
        });
        let mut transport = transport(services, service, pb::Codec::default());
        return transport.client_streaming(upload, request).await;
    };
    let run = service_fn(|request| async {
        let (caller, request) = admit::operator(request)?;
        handler(services, &caller, request).await.map(tonic::Response::new)
    });
    // On the wire, a unary response is a stream of one message.
    transport(services, service, BytesCodec).server_streaming(run, request).await
}

/// Applies a service's compression and message size limits.
fn transport<C: Codec>(services: &Services, service: &str, codec: C) -> Grpc<C> {
    let name = service.trim_start_matches("wcdn.admin.v1.");
    let max_message = usize::try_from(services.limits.max_message.bytes()).unwrap_or(usize::MAX);
    // Some clients compress requests by default. The limit applies to the decompressed message.
    let transport = Grpc::new(codec).accept_compressed(Gzip).apply_max_message_size_config(
        matches!(name, "AdminService" | "FileService" | "SiteService").then_some(max_message),
        matches!(name, "AdminService" | "FileService").then_some(max_message),
    );
    match name {
        "DoctorService" | "DomainService" | "HookService" | "KeyService" | "LinkService"
        | "SignInService" | "UploadUrlService" => transport,
        _ => transport.send_compressed(Gzip),
    }
}
