//! Server reflection, for the gRPC port and the HTTP port.

use std::{
    collections::BTreeSet,
    convert::Infallible,
    sync::{Arc, LazyLock},
    task::{Context, Poll},
};

use futures_util::future::BoxFuture;
use http::{Request, Response};
use tonic::{body::Body, codec::CompressionEncoding::Gzip, service::Routes};
use tonic_reflection::server::Builder;
use tower::{Service, ServiceExt as _};
use wcdn_proto::pb::{ADMIN_METHODS, DESCRIPTORS};

/// Maximum size of a request, which holds one name and needs no API key.
const MAX_REQUEST_BYTES: usize = 16 << 10;

/// Reflection that lists only the operator services. It indexes the descriptors on first use, to keep startup short.
#[derive(Clone)]
pub(super) struct OperatorReflection(Arc<LazyLock<Routes>>);

/// Returns the routes of reflection that lists every service.
pub(super) fn all_services() -> Routes {
    routes(&BTreeSet::new())
}

fn operator_services() -> Routes {
    let services = ADMIN_METHODS.iter().map(|(service, _)| *service).collect();
    routes(&services).prepare()
}

fn routes(listed: &BTreeSet<&str>) -> Routes {
    let v1 = builder(listed).build_v1().expect("the compiled descriptors are valid");
    let v1 = v1.accept_compressed(Gzip).max_decoding_message_size(MAX_REQUEST_BYTES);
    let v1alpha = builder(listed).build_v1alpha().expect("the compiled descriptors are valid");
    let v1alpha = v1alpha.accept_compressed(Gzip).max_decoding_message_size(MAX_REQUEST_BYTES);
    Routes::new(v1).add_service(v1alpha)
}

/// Registers the descriptors. If `listed` is empty, every service is listed.
fn builder(listed: &BTreeSet<&str>) -> Builder<'static> {
    let builder = Builder::configure()
        .register_encoded_file_descriptor_set(DESCRIPTORS)
        .register_encoded_file_descriptor_set(tonic_health::pb::FILE_DESCRIPTOR_SET)
        // Clients need `google.rpc` to decode error details, and no other file imports it.
        .register_encoded_file_descriptor_set(tonic_types::pb::FILE_DESCRIPTOR_SET);
    listed.iter().fold(builder, |builder, service| builder.with_service_name(*service))
}

impl Default for OperatorReflection {
    fn default() -> Self {
        let routes: LazyLock<Routes> = LazyLock::new(operator_services);
        Self(Arc::new(routes))
    }
}

impl Service<Request<Body>> for OperatorReflection {
    type Response = Response<Body>;
    type Error = Infallible;
    type Future = BoxFuture<'static, Result<Self::Response, Infallible>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), Infallible>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, request: Request<Body>) -> Self::Future {
        Box::pin(Routes::clone(&self.0).oneshot(request))
    }
}
