//! The listening socket, with limits on the number of connections and on idle ones.

use std::{
    collections::BTreeMap,
    future::Future,
    io,
    net::{Ipv4Addr, Ipv6Addr, SocketAddr},
    pin::Pin,
    sync::Arc,
    task::{Context, Poll},
    time::Duration,
};

use axum::serve::Listener;
use parking_lot::Mutex;
use tokio::{
    io::{AsyncRead, AsyncWrite, ReadBuf},
    net::{TcpListener, TcpSocket, TcpStream},
    time::{Instant, Sleep, sleep},
};
use tokio_util::sync::{CancellationToken, WaitForCancellationFutureOwned};

/// Connections that wait in the kernel's queue; `TcpListener::bind` of tokio 1 has the same number.
const BACKLOG: u32 = 1_024;
const MAX_CONNECTIONS: usize = 256;
/// Longer than a scrape interval, so that a scraper keeps its connection.
const SILENCE: Duration = Duration::from_secs(90);

/// Listens on `address`; `:8080` means that port on every address, IPv6 and IPv4.
pub(super) async fn bind(address: &str) -> io::Result<TcpListener> {
    match address.strip_prefix(':').and_then(|port| port.parse().ok()) {
        Some(port) => or_ipv4(both(port), port).await,
        None => TcpListener::bind(address).await,
    }
}

/// One socket for both families, whatever `net.ipv6.bindv6only` says.
fn both(port: u16) -> io::Result<TcpListener> {
    let socket = TcpSocket::new_v6()?;
    rustix::net::sockopt::set_ipv6_v6only(&socket, false)?;
    // As `TcpListener::bind` does: a restarted process gets its port although old connections are still closing.
    socket.set_reuseaddr(true)?;
    socket.bind((Ipv6Addr::UNSPECIFIED, port).into())?;
    socket.listen(BACKLOG)
}

/// IPv4 alone where the kernel has no IPv6. A port that is taken is taken for both.
async fn or_ipv4(both: io::Result<TcpListener>, port: u16) -> io::Result<TcpListener> {
    match both {
        Err(error) if error.kind() != io::ErrorKind::AddrInUse => {
            TcpListener::bind((Ipv4Addr::UNSPECIFIED, port)).await
        }
        both => both,
    }
}

/// A TCP listener with both limits. When all connections are in use, the one that has been idle longest is closed, so that
/// idle peers cannot keep the kubelet's probes out.
pub(super) struct Bounded {
    inner: TcpListener,
    open: Arc<Mutex<BTreeMap<u64, Arc<Activity>>>>,
    accepted: u64,
}

/// A connection in the list of open ones.
struct Activity {
    heard_at: Mutex<Instant>,
    closed: CancellationToken,
}

/// A connection that is closed when its peer is idle for too long.
pub(super) struct Connection {
    stream: TcpStream,
    silence: Pin<Box<Sleep>>,
    closed: Pin<Box<WaitForCancellationFutureOwned>>,
    activity: Arc<Activity>,
    number: u64,
    open: Arc<Mutex<BTreeMap<u64, Arc<Activity>>>>,
}

impl Bounded {
    pub(super) fn new(inner: TcpListener) -> Self {
        Self { inner, open: Arc::default(), accepted: 0 }
    }

    fn admit(&mut self, stream: TcpStream) -> Connection {
        let activity =
            Arc::new(Activity { heard_at: Mutex::new(Instant::now()), closed: CancellationToken::new() });
        let mut open = self.open.lock();
        if open.len() >= MAX_CONNECTIONS
            && let Some(number) =
                open.iter().min_by_key(|(_, activity)| *activity.heard_at.lock()).map(|(number, _)| *number)
            && let Some(idle) = open.remove(&number)
        {
            idle.closed.cancel();
        }
        self.accepted += 1;
        open.insert(self.accepted, Arc::clone(&activity));
        Connection {
            stream,
            silence: Box::pin(sleep(SILENCE)),
            closed: Box::pin(activity.closed.clone().cancelled_owned()),
            activity,
            number: self.accepted,
            open: Arc::clone(&self.open),
        }
    }
}

impl Drop for Connection {
    fn drop(&mut self) {
        self.open.lock().remove(&self.number);
    }
}

impl Listener for Bounded {
    type Io = Connection;
    type Addr = SocketAddr;

    async fn accept(&mut self) -> (Self::Io, Self::Addr) {
        let (stream, peer) = Listener::accept(&mut self.inner).await;
        (self.admit(stream), peer)
    }

    fn local_addr(&self) -> io::Result<Self::Addr> {
        self.inner.local_addr()
    }
}

impl AsyncRead for Connection {
    fn poll_read(self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        let this = self.get_mut();
        if let Poll::Ready(read) = Pin::new(&mut this.stream).poll_read(cx, buf) {
            let now = Instant::now();
            this.silence.as_mut().reset(now + SILENCE);
            *this.activity.heard_at.lock() = now;
            return Poll::Ready(read);
        }
        if this.closed.as_mut().poll(cx).is_ready() {
            return Poll::Ready(Err(io::ErrorKind::ConnectionAborted.into()));
        }
        this.silence.as_mut().poll(cx).map(|()| Err(io::ErrorKind::TimedOut.into()))
    }
}

impl AsyncWrite for Connection {
    fn poll_write(self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &[u8]) -> Poll<io::Result<usize>> {
        let this = self.get_mut();
        // A peer that reads no answers keeps its connection here.
        if this.closed.as_mut().poll(cx).is_ready() {
            return Poll::Ready(Err(io::ErrorKind::ConnectionAborted.into()));
        }
        Pin::new(&mut this.stream).poll_write(cx, buf)
    }

    fn poll_flush(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.get_mut().stream).poll_flush(cx)
    }

    fn poll_shutdown(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.get_mut().stream).poll_shutdown(cx)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    async fn reaches(address: &str, port: u16) -> bool {
        TcpStream::connect(format!("{address}:{port}")).await.is_ok()
    }

    /// A pod of an IPv6-only cluster is probed by its IPv6 address.
    #[tokio::test]
    async fn port_without_address_is_reachable_over_ipv6_and_ipv4() {
        let listener = crate::listen(":0").await.unwrap();
        let port = listener.local_addr().unwrap().port();
        assert!(reaches("127.0.0.1", port).await, "IPv4");
        assert!(reaches("[::1]", port).await, "IPv6");
    }

    #[tokio::test]
    async fn listener_falls_back_to_ipv4_without_ipv6() {
        // The error of Linux for an unsupported address family.
        let off = io::Error::from_raw_os_error(rustix::io::Errno::AFNOSUPPORT.raw_os_error());
        let listener = or_ipv4(Err(off), 0).await.unwrap();
        assert!(reaches("127.0.0.1", listener.local_addr().unwrap().port()).await);
        let taken = or_ipv4(Err(io::ErrorKind::AddrInUse.into()), 0).await;
        assert_eq!(taken.unwrap_err().kind(), io::ErrorKind::AddrInUse);
    }

    #[tokio::test]
    async fn idle_connections_do_not_keep_a_probe_out() {
        let listener = crate::listen("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let router = axum::Router::new().route("/livez", axum::routing::get(async || "ok"));
        tokio::spawn(crate::serve(listener, router, std::future::pending()));
        let mut idle = Vec::new();
        for _ in 0..2 * MAX_CONNECTIONS {
            idle.push(TcpStream::connect(address).await.unwrap());
        }
        let answer = tokio::time::timeout(Duration::from_secs(3), reqwest::get(format!("http://{address}/livez")));
        answer.await.expect("within the kubelet's timeout").expect("an answer");
    }

    #[tokio::test]
    async fn explicit_address_is_used_as_given() {
        for address in ["127.0.0.1:0", "0.0.0.0:0", "[::1]:0"] {
            let listener = crate::listen(address).await.unwrap();
            let given: SocketAddr = address.parse().unwrap();
            assert_eq!(listener.local_addr().unwrap().ip(), given.ip());
        }
    }
}
