//! `pods/portforward` over a WebSocket, as a kubelet serves it to clients of the protocol `v4.channel.k8s.io`.

use std::net::{IpAddr, SocketAddr};

use axum::body::Body;
use futures::{SinkExt as _, StreamExt as _};
use http::{HeaderValue, Request, Response, header};
use hyper::upgrade::{OnUpgrade, Upgraded};
use hyper_util::rt::TokioIo;
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::TcpStream,
};
use tokio_tungstenite::{
    WebSocketStream,
    tungstenite::{Message, handshake::derive_accept_key, protocol::Role},
};

use super::{ApiServer, Refusal};

/// Every message begins with the number of its channel.
const DATA: u8 = 0;
const ERRORS: u8 = 1;

type Socket = WebSocketStream<TokioIo<Upgraded>>;

/// Accepts the upgrade, and forwards in a task of its own. Only pods on loopback have sockets.
pub(super) fn accept(server: &ApiServer, request: &mut Request<Body>) -> Result<Response<Body>, Refusal> {
    let parts: Vec<_> = request.uri().path().split('/').collect();
    let ["", "api", "v1", "namespaces", namespace, "pods", name, _] = parts[..] else {
        return Err(Refusal::no_such_path());
    };
    let pods = server.list("", "v1", "pods");
    let pod = pods.iter().find(|pod| pod["metadata"]["namespace"] == namespace && pod["metadata"]["name"] == name);
    let ip = pod.and_then(|pod| pod["status"]["podIP"].as_str()?.parse().ok()).filter(IpAddr::is_loopback);
    let ip = ip.ok_or_else(|| Refusal::bad_request(format!("pod {name} does not run on this machine")))?;
    let query = request.uri().query().unwrap_or_default();
    let port = query.split('&').find_map(|pair| pair.strip_prefix("ports=")?.parse().ok());
    // A web page could otherwise reach every port of this machine.
    let key = request
        .headers()
        .get(header::SEC_WEBSOCKET_KEY)
        .filter(|_| !request.headers().contains_key(header::ORIGIN));
    let (port, key) =
        port.zip(key).ok_or_else(|| Refusal::bad_request("only one port over a WebSocket".to_owned()))?;
    let accepted =
        HeaderValue::try_from(derive_accept_key(key.as_bytes())).map_err(|_| Refusal::no_such_path())?;
    tokio::spawn(forward(hyper::upgrade::on(request), SocketAddr::new(ip, port)));
    let mut answer = Response::new(Body::empty());
    *answer.status_mut() = http::StatusCode::SWITCHING_PROTOCOLS;
    answer.headers_mut().extend([
        (header::UPGRADE, HeaderValue::from_static("websocket")),
        (header::CONNECTION, HeaderValue::from_static("Upgrade")),
        (header::SEC_WEBSOCKET_PROTOCOL, HeaderValue::from_static("v4.channel.k8s.io")),
        (header::SEC_WEBSOCKET_ACCEPT, accepted),
    ]);
    Ok(answer)
}

/// Ends when either side does.
async fn forward(upgrade: OnUpgrade, address: SocketAddr) -> Option<()> {
    let mut socket = Socket::from_raw_socket(TokioIo::new(upgrade.await.ok()?), Role::Server, None).await;
    for channel in [DATA, ERRORS] {
        send(&mut socket, channel, &address.port().to_le_bytes()).await?;
    }
    let mut pod = match TcpStream::connect(address).await {
        Ok(pod) => pod,
        Err(error) => {
            send(&mut socket, ERRORS, error.to_string().to_lowercase().as_bytes()).await?;
            return socket.close(None).await.ok();
        }
    };
    let mut buffer = vec![0; 16 << 10];
    loop {
        tokio::select! {
            message = socket.next() => {
                if let Some((&DATA, data)) = message?.ok()?.into_data().split_first() {
                    pod.write_all(data).await.ok()?;
                }
            }
            read = pod.read(&mut buffer) => match read {
                Ok(size @ 1..) => send(&mut socket, DATA, &buffer[..size]).await?,
                _ => return socket.close(None).await.ok(),
            },
        }
    }
}

async fn send(socket: &mut Socket, channel: u8, data: &[u8]) -> Option<()> {
    socket.send(Message::binary([&[channel], data].concat())).await.ok()
}
