//! The three clients of the API server, and its estimated clock.

mod connection;
mod estimate;
mod retry_after;
mod server_clock;
mod skew;
mod throttling;

use std::{future::Future, sync::Arc, time::Duration};

use http::header::{HeaderValue, USER_AGENT};
use kube::{Client, Config};
use mainstay_net::Transport;
use tower::util::{MapFutureLayer, MapResponseLayer};

pub use connection::client_builder;
pub use estimate::RESOLUTION as CLOCK_RESOLUTION;
pub use server_clock::ServerClock;
pub use skew::Skew;
pub use throttling::repeat_throttled;

use mainstay_core::signal::Mono;

/// Reads this process's monotonic clock.
pub type MonoClock = Arc<dyn Fn() -> Mono + Send + Sync>;

/// The time limit of a call that is not a watch.
pub const DEADLINE: Duration = Duration::from_secs(10);

/// Silence after which the connection of such a call is closed. The calls have shorter deadlines; this only removes dead
/// connections from the pool.
const SILENCE: Duration = Duration::from_secs(30);

/// The clients, and the state that they share.
#[derive(Clone)]
pub struct Clients {
    /// For reads. Retries 429, 503 and 504 within the deadline.
    pub reader: Client,
    /// For changes, and for the reads right before them. Repeats only a request that was throttled for a moment: kube's
    /// default would repeat an eviction for minutes after the evidence for it was collected.
    pub actuator: Client,
    /// For watches. Has no read timeout, because `watch` measures silence itself, and never retries, so that a 504 "too
    /// large resource version" reaches the loop that handles it.
    pub watcher: Client,
    /// The API server's clock.
    pub server: ServerClock,
}

#[derive(Debug, thiserror::Error)]
#[error("failed to set up a client of the API server: {0}")]
pub struct ConnectError(#[from] kube::Error);

/// Why a call to the API server failed.
#[derive(Debug, thiserror::Error)]
pub enum CallError {
    /// No answer in time. The request may have been applied.
    #[error("no answer from the API server within {} s", .0.as_secs())]
    Deadline(Duration),
    /// An error answer, or a broken connection.
    #[error("failed to call the API server: {0}")]
    Kube(#[from] kube::Error),
}

impl Clients {
    /// Creates the clients without sending anything. Each renews its own credentials: kube reads a mounted token, and
    /// the certificate authority of the cluster, again within a minute (kube-client 5.0, `ReloadingVerifier`).
    pub fn connect(mut config: Config, transport: &Transport, clock: &MonoClock) -> Result<Self, ConnectError> {
        let agent = HeaderValue::from_static(concat!("mainstay/", env!("CARGO_PKG_VERSION")));
        config.headers.push((USER_AGENT, agent));
        let mut watcher = config.clone();
        (watcher.default_retry, watcher.read_timeout) = (false, None);
        let mut reader = config;
        (reader.default_retry, reader.read_timeout) = (true, Some(SILENCE));
        // Otherwise the idle time before a request counts against its answer.
        reader.reset_reader_on_write = true;
        let mut actuator = reader.clone();
        actuator.default_retry = false;
        let server = ServerClock::default();
        Ok(Self {
            reader: client(reader, transport, &server, clock)?,
            actuator: repeat_throttled(client(actuator, transport, &server, clock)?),
            watcher: client(watcher, transport, &server, clock)?,
            server,
        })
    }
}

fn client(
    config: Config,
    transport: &Transport,
    server: &ServerClock,
    clock: &MonoClock,
) -> Result<Client, kube::Error> {
    let hears = server.hears(clock);
    let builder = client_builder(config, transport)?;
    let builder = builder.with_layer(&MapResponseLayer::new(retry_after::explained));
    Ok(builder.with_layer(&MapFutureLayer::new(hears)).build())
}

/// Limits the duration of a call. Without it, a call that hangs would block its object for ever.
pub async fn deadline<T>(
    limit: Duration,
    call: impl Future<Output = Result<T, kube::Error>>,
) -> Result<T, CallError> {
    match tokio::time::timeout(limit, call).await {
        Ok(answer) => Ok(answer?),
        Err(_) => Err(CallError::Deadline(limit)),
    }
}

#[cfg(test)]
mod tests {
    use k8s_openapi::api::core::v1::ConfigMap;
    use kube::Api;
    use tokio::{
        io::{AsyncReadExt, AsyncWriteExt},
        net::TcpListener,
        sync::mpsc,
    };

    use super::*;
    use mainstay_core::signal::Server;

    /// An API server that gives every request the same answer, and the requests that it received.
    async fn server(answer: &'static str) -> (Config, mpsc::UnboundedReceiver<String>) {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let (asked, heard) = mpsc::unbounded_channel();
        tokio::spawn(async move {
            while let Ok((mut stream, _)) = listener.accept().await {
                let mut request = vec![0; 4096];
                let length = stream.read(&mut request).await.unwrap_or(0);
                let _ = asked.send(String::from_utf8_lossy(&request[..length]).to_lowercase());
                let _ = stream.write_all(answer.as_bytes()).await;
            }
        });
        (Config::new(format!("http://{address}").parse().unwrap()), heard)
    }

    fn clock() -> MonoClock {
        Arc::new(|| Mono(1_000))
    }

    const BUSY: &str = "HTTP/1.1 503 Service Unavailable\r\ndate: Sun, 06 Nov 1994 08:49:37 GMT\r\n\
                        content-length: 0\r\nconnection: close\r\n\r\n";

    #[tokio::test]
    async fn actuator_does_not_retry_and_reads_the_date() {
        let (config, mut heard) = server(BUSY).await;
        let clients = Clients::connect(config, &Transport::Sockets, &clock()).unwrap();
        assert_eq!(clients.server.now(Mono(1_000)), None);
        let maps: Api<ConfigMap> = Api::namespaced(clients.actuator.clone(), "default");
        let answer = deadline(DEADLINE, maps.get("a")).await;
        assert!(matches!(answer, Err(CallError::Kube(kube::Error::Api(status))) if status.code == 503));
        let request = heard.recv().await.unwrap();
        assert!(request.contains(concat!("user-agent: mainstay/", env!("CARGO_PKG_VERSION"))), "{request}");
        assert!(heard.try_recv().is_err(), "one attempt");
        assert_eq!(clients.server.now(Mono(1_500)), Some(Server(784_111_777_500)));
    }

    #[tokio::test]
    async fn wait_of_an_overloaded_api_server_is_kept() {
        let (config, _) = server(
            "HTTP/1.1 429 Too Many Requests\r\nretry-after: 8\r\ncontent-type: text/plain; charset=utf-8\r\n\
             content-length: 43\r\nconnection: close\r\n\r\nToo many requests, please try again later.\n",
        )
        .await;
        let clients = Clients::connect(config, &Transport::Sockets, &clock()).unwrap();
        let maps: Api<ConfigMap> = Api::namespaced(clients.actuator.clone(), "default");
        let error = deadline(DEADLINE, maps.get("a")).await.unwrap_err();
        let CallError::Kube(kube::Error::Api(status)) = error else { panic!("{error}") };
        assert_eq!((status.code, status.details.map(|of| of.retry_after_seconds)), (429, Some(8)));
    }

    #[tokio::test]
    async fn reader_retries_and_watcher_does_not() {
        let (config, mut heard) = server(BUSY).await;
        let clients = Clients::connect(config, &Transport::Sockets, &clock()).unwrap();
        let maps: Api<ConfigMap> = Api::namespaced(clients.reader.clone(), "default");
        let answer = deadline(Duration::from_millis(200), maps.get("a")).await;
        assert!(matches!(answer, Err(CallError::Deadline(_))));
        assert!(heard.recv().await.is_some() && heard.recv().await.is_some());
        // A separate server, because a late retry of the reader may still arrive at the first.
        let (config, mut heard) = server(BUSY).await;
        let clients = Clients::connect(config, &Transport::Sockets, &clock()).unwrap();
        let maps: Api<ConfigMap> = Api::namespaced(clients.watcher.clone(), "default");
        assert!(deadline(DEADLINE, maps.get("a")).await.is_err());
        assert!(heard.try_recv().is_ok() && heard.try_recv().is_err());
    }

    #[tokio::test(start_paused = true)]
    async fn hanging_call_ends_at_the_deadline() {
        let answer = deadline(DEADLINE, std::future::pending::<Result<(), kube::Error>>()).await;
        assert_eq!(answer.unwrap_err().to_string(), "no answer from the API server within 10 s");
    }
}
