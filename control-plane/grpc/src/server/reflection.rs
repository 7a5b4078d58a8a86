//! Server reflection, for the gRPC port and the HTTP port.

use std::{
    collections::BTreeSet,
    convert::Infallible,
    sync::{Arc, LazyLock},
    task::{Context, Poll},
};

use futures_util::future::BoxFuture;
use http::{Request, Response};
use tonic::{body::Body, codec::CompressionEncoding::Gzip, server::NamedService, service::Routes};
use tonic_reflection::{
    pb::{v1, v1alpha},
    server::Builder,
};
use tower::{Service, ServiceExt as _};
use wcdn_proto::pb::{ADMIN_METHODS, DESCRIPTORS};

/// Maximum size of a request, which holds one name and needs no API key.
const MAX_REQUEST_BYTES: usize = 16 << 10;

/// Both versions of the reflection service. It indexes the descriptors on first use, to keep startup short.
///
/// A router finds a service by its name, so `IS_ALPHA` selects the version whose name this type reports.
#[derive(Clone)]
pub(super) struct Reflection<const IS_ALPHA: bool = false>(Arc<LazyLock<Routes>>);

/// Returns the routes of reflection that lists every service.
pub(super) fn all_services() -> Routes {
    let routes: Arc<LazyLock<Routes>> = Arc::new(LazyLock::new(|| routes(&BTreeSet::new())));
    Routes::new(Reflection::<false>(Arc::clone(&routes))).add_service(Reflection::<true>(routes))
}

/// Returns reflection that lists only the operator services.
pub(super) fn operator_services() -> Reflection {
    let routes: LazyLock<Routes> =
        LazyLock::new(|| routes(&ADMIN_METHODS.iter().map(|(service, _)| *service).collect()));
    Reflection(Arc::new(routes))
}

fn routes(listed: &BTreeSet<&str>) -> Routes {
    let v1 = builder(listed).build_v1().expect("the compiled descriptors are valid");
    let v1 = v1.accept_compressed(Gzip).max_decoding_message_size(MAX_REQUEST_BYTES);
    let v1alpha = builder(listed).build_v1alpha().expect("the compiled descriptors are valid");
    let v1alpha = v1alpha.accept_compressed(Gzip).max_decoding_message_size(MAX_REQUEST_BYTES);
    Routes::new(v1).add_service(v1alpha).prepare()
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

impl<const IS_ALPHA: bool> NamedService for Reflection<IS_ALPHA> {
    const NAME: &'static str = match IS_ALPHA {
        true => v1alpha::server_reflection_server::SERVICE_NAME,
        false => v1::server_reflection_server::SERVICE_NAME,
    };
}

impl<const IS_ALPHA: bool> Service<Request<Body>> for Reflection<IS_ALPHA> {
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
