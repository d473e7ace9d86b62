//! A plain HTTP/1.1 connection to one address, as to a pod. It has no pool and no task of its own: it runs while its request
//! is awaited, and is closed when it is dropped.

use std::{
    future::poll_fn,
    net::SocketAddr,
    pin::{Pin, pin},
    sync::Arc,
};

use bytes::Bytes;
use http::{
    HeaderValue, Uri,
    header::{ACCEPT, HOST, USER_AGENT},
    response::Parts,
    uri::Scheme,
};
use http_body_util::{BodyExt, Full};
use hyper::{body::Incoming, client::conn::http1};
use hyper_util::rt::TokioIo;
use parking_lot::Mutex;
use tokio::net::TcpStream;

use super::{client::AGENT, connection::note_connection, transport::SendError};

/// The most that is read at once, and the largest head of an answer (bytes).
const BUFFER: usize = 64 * 1024;

type Io = http1::Connection<TokioIo<TcpStream>, Full<Bytes>>;

struct Connection {
    address: SocketAddr,
    sender: http1::SendRequest<Full<Bytes>>,
    /// `None` once it has ended.
    io: Option<Pin<Box<Io>>>,
}

/// Holds a connection between the requests of one poll. Clones share it.
#[derive(Clone, Default)]
pub(super) struct Idle(Arc<Mutex<Option<Connection>>>);

/// The rest of an answer.
pub(super) struct Body {
    incoming: Incoming,
    connection: Option<Connection>,
    /// Gets the connection at the end of the answer.
    idle: Option<Idle>,
}

/// The address of a URI that needs neither TLS nor a name server.
pub(super) fn address_of(uri: &Uri) -> Option<SocketAddr> {
    uri.authority().filter(|_| uri.scheme() == Some(&Scheme::HTTP))?.as_str().parse().ok()
}

/// Sends a request, which must only read: it is repeated if the server has closed the idle connection meanwhile.
pub(super) async fn send(
    address: SocketAddr,
    mut request: http::Request<Full<Bytes>>,
    idle: Option<&Idle>,
) -> Result<(Parts, Body), SendError> {
    let uri = std::mem::take(request.uri_mut());
    *request.uri_mut() = uri.path_and_query().cloned().map_or_default(Uri::from);
    let headers = request.headers_mut();
    headers.extend(uri.authority().and_then(|host| Some((HOST, HeaderValue::from_str(host.as_str()).ok()?))));
    headers.entry(USER_AGENT).or_insert(HeaderValue::from_static(AGENT));
    headers.entry(ACCEPT).or_insert(HeaderValue::from_static("*/*"));
    if let Some(open) = idle.and_then(|idle| idle.replace(None)).filter(|open| open.address == address)
        && let Ok(answer) = open.send(request.clone(), idle).await
    {
        return Ok(answer);
    }
    Connection::open(address).await?.send(request, idle).await
}

impl Idle {
    fn replace(&self, connection: Option<Connection>) -> Option<Connection> {
        std::mem::replace(&mut self.0.lock(), connection)
    }
}

impl Connection {
    async fn open(address: SocketAddr) -> Result<Self, SendError> {
        let stream = TcpStream::connect(address).await.map_err(SendError::Connect)?;
        let (sender, io) = http1::Builder::new().max_buf_size(BUFFER).handshake(TokioIo::new(stream)).await?;
        Ok(Self { address, sender, io: Some(Box::pin(io)) })
    }

    async fn send(
        mut self,
        request: http::Request<Full<Bytes>>,
        idle: Option<&Idle>,
    ) -> Result<(Parts, Body), SendError> {
        note_connection();
        let (head, incoming) = drive(&mut self.io, self.sender.send_request(request)).await?.into_parts();
        Ok((head, Body { incoming, connection: Some(self), idle: idle.cloned() }))
    }
}

impl Body {
    /// The next part; `None` at the end.
    pub async fn chunk(&mut self) -> Result<Option<Bytes>, hyper::Error> {
        while let Some(connection) = &mut self.connection {
            if let Some(frame) = drive(&mut connection.io, self.incoming.frame()).await {
                if let Ok(data) = frame?.into_data() {
                    return Ok(Some(data));
                }
            } else {
                let open = self.connection.take().filter(|connection| connection.sender.is_ready());
                drop(self.idle.as_ref().map(|idle| idle.replace(open)));
            }
        }
        Ok(None)
    }
}

/// Runs a connection until `work` is done. Its errors reach `work` through hyper.
async fn drive<T>(io: &mut Option<Pin<Box<Io>>>, work: impl Future<Output = T>) -> T {
    let mut work = pin!(work);
    poll_fn(|context| {
        io.take_if(|io| io.as_mut().poll(context).is_ready());
        work.as_mut().poll(context)
    })
    .await
}
