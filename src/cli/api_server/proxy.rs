//! The proxy in front of an API server, chosen as kubectl does (`httpproxy` of golang.org/x/net).
//!
//! kube 5.3.0 has features for that, but fails on a `NO_PROXY` that ends with a comma.

use std::net::IpAddr;

use http::Uri;
use http_body_util::BodyExt as _;
use hyper::{
    body::Incoming,
    rt::{Read, Write},
};
use hyper_util::{
    client::{
        legacy::{
            Client,
            connect::{
                Connection, HttpConnector,
                proxy::{SocksV5, Tunnel},
            },
        },
        proxy::matcher::{Intercept, Matcher},
    },
    rt::TokioExecutor,
};
use kube::{
    Config,
    client::{Body, ConfigExt as _, DynBody},
};
use tower::{BoxError, Service, ServiceBuilder, ServiceExt as _};

use super::requests::Stack;

const UNSUPPORTED: &str = "the proxy in proxy-url or HTTPS_PROXY is not supported: write http:// or socks5://";

/// `own`: the `proxy-url` of the kubeconfig. `variable` reads the environment.
pub(super) fn choose_proxy(
    server: &Uri,
    own: Option<&str>,
    variable: impl Fn(&str) -> Option<String>,
) -> Result<Option<Intercept>, kube::Error> {
    if let Some(own) = own {
        let proxy = Matcher::builder().all(own).build_lossy().intercept(server);
        return proxy.map(Some).ok_or_else(|| kube::Error::Service(UNSUPPORTED.into()));
    }
    let host = server.host().unwrap_or_default().trim_matches(['[', ']']);
    if host == "localhost" || host.parse::<IpAddr>().is_ok_and(|address| address.is_loopback()) {
        return Ok(None);
    }
    let read = |name: &str| {
        let values = [variable(name), variable(&name.to_lowercase())];
        values.into_iter().flatten().find(|value| !value.is_empty()).unwrap_or_default()
    };
    // The matcher knows neither `*.example.org` nor ports.
    let (direct, port) = (read("NO_PROXY"), format!(":{}", server.port_u16().unwrap_or(443)));
    let direct = direct.split(',').map(|entry| entry.trim().trim_start_matches("*.").trim_end_matches(&port));
    let direct: Vec<_> = direct.filter(|entry| !entry.is_empty()).collect();
    if direct.contains(&"*") {
        return Ok(None);
    }
    Ok(Matcher::builder().https(read("HTTPS_PROXY")).no(direct.join(",")).build_lossy().intercept(server))
}

/// Blocks while the credential plugin of the kubeconfig runs.
pub(super) fn connect_through(proxy: &Intercept, config: &Config) -> Result<Stack, kube::Error> {
    let (address, mut tcp) = (proxy.uri().clone(), HttpConnector::new());
    tcp.enforce_http(false);
    match proxy.uri().scheme_str() {
        Some("http") => {
            let tunnel =
                proxy.basic_auth().cloned().into_iter().fold(Tunnel::new(address, tcp), Tunnel::with_auth);
            build_stack(tunnel, config)
        }
        Some("socks5" | "socks5h") => {
            let log_in =
                |socks: SocksV5<_>, (user, password): (&str, &str)| socks.with_auth(user.into(), password.into());
            build_stack(proxy.raw_auth().into_iter().fold(SocksV5::new(address, tcp), log_in), config)
        }
        _ => Err(kube::Error::Service(UNSUPPORTED.into())),
    }
}

fn build_stack<C>(connector: C, config: &Config) -> Result<Stack, kube::Error>
where
    C: Service<Uri> + Clone + Send + Sync + 'static,
    C::Response: Connection + Read + Write + Send + Unpin + 'static,
    C::Future: Send + 'static,
    C::Error: Into<BoxError>,
{
    let connector = config.rustls_https_connector_with_connector(connector)?;
    let service = ServiceBuilder::new()
        .layer(config.base_uri_layer())
        .option_layer(config.auth_layer()?)
        .layer(config.extra_headers_layer()?)
        .map_err(BoxError::from)
        .service(Client::builder(TokioExecutor::new()).build::<_, Body>(connector));
    let boxed = |body: Incoming| Box::new(body.map_err(BoxError::from)) as Box<DynBody>;
    Ok(Stack::new(service.map_response(move |response: http::Response<Incoming>| response.map(boxed))))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn is_proxied(server: &str, own: Option<&str>, no_proxy: &str) -> bool {
        let variable = |name: &str| match name {
            "https_proxy" => Some("proxy.example.org:3128".to_owned()),
            "NO_PROXY" => Some(no_proxy.to_owned()),
            _ => None,
        };
        choose_proxy(&server.parse().unwrap(), own, variable).unwrap().is_some()
    }

    #[test]
    fn no_proxy_is_compared_with_the_server() {
        let (named, numbered) = ("https://api.k8s.test:6443", "https://10.1.2.3");
        for list in ["api.k8s.test", "a, .k8s.test,", "*.k8s.test", "k8s.test:6443", "*"] {
            assert!(!is_proxied(named, None, list), "{list}");
        }
        for list in ["", "proxy.example.org", "k8s.test:443", "8s.test,", "10.0.0.0/8"] {
            assert!(is_proxied(named, None, list), "{list}");
        }
        for list in ["10.0.0.0/8", "10.1.2.3:443", "*"] {
            assert!(!is_proxied(numbered, None, list), "{list}");
        }
    }

    #[test]
    fn only_the_kubeconfig_puts_a_proxy_in_front_of_loopback() {
        for server in ["https://localhost:6443", "https://127.0.0.1:6443", "https://[::1]:6443"] {
            assert!(!is_proxied(server, None, "") && is_proxied(server, Some("socks5://a:1080"), "*"), "{server}");
        }
    }
}
