//! Connects a client of the API server to its transport.

use std::sync::Arc;

use http::{Request, Response};
use http_body_util::BodyExt;
use kube::{
    Config,
    client::{Body, ClientBuilder, ConfigExt, DynBody, retry::RetryPolicy},
};
use mainstay_net::Transport;
use tower::{BoxError, ServiceBuilder, ServiceExt, retry::RetryLayer, util::BoxService};

type Service = BoxService<Request<Body>, Response<Box<DynBody>>, BoxError>;

/// In memory, a client has the address, headers and retries of `config`, and neither credentials nor socket timeouts.
pub fn client_builder(config: Config, transport: &Transport) -> Result<ClientBuilder<Service>, kube::Error> {
    let Transport::InMemory(servers) = transport else { return ClientBuilder::try_from(config) };
    let servers = Arc::clone(servers);
    let send = move |request: Request<Body>| {
        let servers = Arc::clone(&servers);
        async move {
            let (head, body) = request.into_parts();
            let answer = servers.answer(Request::from_parts(head, body.collect_bytes().await?)).await?;
            Ok::<_, BoxError>(answer.map(|body| Box::new(body.map_err(BoxError::from)) as Box<DynBody>))
        }
    };
    let service = ServiceBuilder::new()
        .layer(config.base_uri_layer())
        .layer(config.extra_headers_layer()?)
        .option_layer(config.default_retry.then(|| RetryLayer::new(RetryPolicy::server_retry())))
        .service_fn(send);
    Ok(ClientBuilder::new(service.boxed(), config.default_namespace))
}
