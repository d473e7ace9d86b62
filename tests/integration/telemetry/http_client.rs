//! The HTTP client: how it classifies failures, how much it reads, and what it never sends.

use std::{net::SocketAddr, process::Command, sync::atomic::Ordering::SeqCst, time::Duration};

use mainstay_net::{BODY_CAP, Client, Deadline, Failure, address::Reach};
use mainstay_test_support::{own_process::run_in_own_process, wait::PATIENCE};
use tokio::net::{TcpListener, TcpSocket};

use crate::telemetry::{
    client,
    fake_node::{Reaction, Server, answer, ok},
    with_growing_timeout,
};

type Outcome = (Result<mainstay_net::Answer, Failure>, Server);

async fn get(reaction: Reaction) -> Outcome {
    get_within(reaction, PATIENCE).await
}

async fn get_within(reaction: Reaction, timeout: Duration) -> Outcome {
    let server = Server::start(move |_| reaction.clone()).await;
    (client().get(&server.url("/x"), Deadline::within(timeout), BODY_CAP).await, server)
}

/// A request that arrives at the server, and times out.
async fn get_until_timeout(reaction: Reaction) -> Outcome {
    with_growing_timeout(async |timeout| {
        let (result, server) = get_within(reaction.clone(), timeout).await;
        let arrived = !server.requests.lock().unwrap().is_empty();
        if arrived { Ok((result, server)) } else { Err("the request has not arrived".into()) }
    })
    .await
}

#[tokio::test]
async fn closed_port_is_refused() {
    // Bound, so that no other test gets the port.
    let socket = TcpSocket::new_v4().unwrap();
    socket.bind("127.0.0.1:0".parse().unwrap()).unwrap();
    let url = format!("http://{}/", socket.local_addr().unwrap());
    let failed = client().get(&url, Deadline::within(PATIENCE), BODY_CAP).await;
    assert!(matches!(failed, Err(Failure::Refused)), "{failed:?}");
}

#[tokio::test]
async fn reset_of_an_accepted_connection_is_no_silence() {
    let (failed, _) = get(Reaction::SendAndReset(Vec::new())).await;
    assert!(matches!(&failed, Err(Failure::OurSide(why)) if why.contains("strict mTLS")), "{failed:?}");
}

#[tokio::test]
async fn unresolvable_name_is_an_error_on_our_side() {
    // A label of more than 63 characters fails without a query to a name server.
    let url = format!("http://{}.invalid/", "x".repeat(64));
    let failed = client().get(&url, Deadline::within(PATIENCE), BODY_CAP).await;
    assert!(matches!(failed, Err(Failure::OurSide(_))), "{failed:?}");
}

#[tokio::test]
async fn hung_process_is_silent_and_its_connection_is_closed() {
    let (failed, server) = get_until_timeout(Reaction::Hang).await;
    assert!(matches!(failed, Err(Failure::Silent { connected: true })), "{failed:?}");
    server.abandoned().await;
}

/// The process is stopped, and its kernel completes handshakes until the backlog is full.
#[tokio::test]
async fn port_without_accept_is_silent() {
    let socket = TcpSocket::new_v4().unwrap();
    socket.bind("127.0.0.1:0".parse::<SocketAddr>().unwrap()).unwrap();
    let listener = socket.listen(1).unwrap();
    let url = format!("http://{}/", listener.local_addr().unwrap());
    let client = client();
    let deadline = Deadline::within(Duration::from_secs(1));
    let all = futures::future::join_all((0..6).map(|_| client.get(&url, deadline, BODY_CAP))).await;
    let count = |wanted| {
        all.iter().filter(|of| matches!(of, Err(Failure::Silent { connected }) if *connected == wanted)).count()
    };
    assert!(count(true) > 0 && count(false) > 0 && count(true) + count(false) == all.len(), "{all:?}");
}

#[tokio::test]
async fn slow_body_ends_at_the_total_deadline() {
    let server = with_growing_timeout(async |timeout| {
        let (failed, server) =
            get_within(Reaction::Drip(b"HTTP/1.1 200 OK\r\nContent-Length: 1000\r\n\r\n".to_vec()), timeout).await;
        let error = failed.unwrap_err().to_string();
        if error == format!("answer not complete within {} s", timeout.as_secs()) {
            Ok(server)
        } else {
            Err(error)
        }
    })
    .await;
    server.abandoned().await;
}

#[tokio::test]
async fn slow_head_ends_at_the_total_deadline() {
    let (failed, server) = get_until_timeout(Reaction::Drip(b"HTTP/1.1 200 OK\r\nX:".to_vec())).await;
    assert!(matches!(failed, Err(Failure::Silent { connected: true })), "{failed:?}");
    server.abandoned().await;
}

#[tokio::test]
async fn endless_body_is_read_up_to_the_cap() {
    let (failed, server) = get(Reaction::Flood(b"HTTP/1.1 200 OK\r\n\r\n".to_vec())).await;
    assert!(matches!(failed, Err(Failure::TooLarge(BODY_CAP))), "{failed:?}");
    server.abandoned().await;
    let sent = server.sent.load(SeqCst);
    assert!(sent < 8 * BODY_CAP, "the client continued to read: {sent} bytes");
}

#[tokio::test]
async fn large_content_length_is_refused_without_reading() {
    let (failed, server) =
        get(Reaction::Flood(b"HTTP/1.1 200 OK\r\nContent-Length: 1073741824\r\n\r\n".to_vec())).await;
    assert!(matches!(failed, Err(Failure::TooLarge(BODY_CAP))), "{failed:?}");
    server.abandoned().await;
    assert!(server.sent.load(SeqCst) < 8 * BODY_CAP);
}

#[tokio::test]
async fn endless_head_is_invalid() {
    let (failed, server) = get(Reaction::Flood(b"HTTP/1.1 200 OK\r\nX: ".to_vec())).await;
    assert!(matches!(failed, Err(Failure::BrokenAnswer(_))), "{failed:?}");
    server.abandoned().await;
    assert!(server.sent.load(SeqCst) < 8 * BODY_CAP);
}

#[tokio::test]
async fn body_as_large_as_the_cap_is_read() {
    let (answered, _) = get(Reaction::Send(ok(vec![b' '; BODY_CAP]))).await;
    assert_eq!(answered.unwrap().body.len(), BODY_CAP);
    let (failed, _) = get(Reaction::Send(ok(vec![b' '; BODY_CAP + 1]))).await;
    assert!(matches!(failed, Err(Failure::TooLarge(BODY_CAP))));
}

#[tokio::test]
async fn truncated_answer_is_invalid_and_not_refused() {
    let half = b"HTTP/1.1 200 OK\r\nContent-Length: 1000\r\n\r\n{\"half\":".to_vec();
    for reaction in [
        Reaction::SendAndReset(half.clone()),
        Reaction::SendAndClose(half),
        Reaction::SendAndClose(b"HTTP/1.1 200 OK\r\nContent-Le".to_vec()),
        Reaction::SendAndClose(b"SSH-2.0-OpenSSH_9.9\r\n".to_vec()),
        Reaction::SendAndClose(Vec::new()),
    ] {
        let (failed, _) = get(reaction).await;
        assert!(matches!(failed, Err(Failure::BrokenAnswer(_))), "{failed:?}");
    }
}

#[tokio::test]
async fn answers_are_never_decompressed() {
    let body = [0x1f, 0x8b, 8, 0];
    let mut bytes = b"HTTP/1.1 200 OK\r\nContent-Encoding: gzip\r\nContent-Length: 4\r\n\r\n".to_vec();
    bytes.extend_from_slice(&body);
    let (answered, _) = get(Reaction::Send(bytes)).await;
    assert_eq!(answered.unwrap().body, body);
}

#[tokio::test]
async fn redirect_is_not_followed() {
    let elsewhere = Server::healthy().await;
    let head =
        format!("HTTP/1.1 302 Found\r\nLocation: {}\r\nContent-Length: 0\r\n\r\n", elsewhere.url("/status"));
    let (failed, _) = get(Reaction::Send(head.into_bytes())).await;
    assert!(matches!(failed, Err(Failure::Redirected)), "{failed:?}");
    assert_eq!(elsewhere.connections.load(SeqCst), 0);
}

#[tokio::test]
async fn loopback_is_refused_by_name_and_by_address() {
    let server = Server::healthy().await;
    let port = server.address.port();
    let client = Client::new(Reach::PodsOnly, &[]).unwrap();
    for host in ["localhost", "127.0.0.1", "127.1", "[::ffff:127.0.0.1]", "0.0.0.0"] {
        let failed =
            client.get(&format!("http://{host}:{port}/status"), Deadline::within(PATIENCE), BODY_CAP).await;
        let Err(Failure::OurSide(why)) = failed else { panic!("{host}: {failed:?}") };
        assert!(why.contains("never connects"), "{why}");
    }
    assert_eq!(server.connections.load(SeqCst), 0);
}

#[tokio::test]
async fn url_with_credentials_is_refused_without_a_request() {
    let server = Server::healthy().await;
    let failed =
        client().get(&format!("http://me:secret@{}/", server.address), Deadline::within(PATIENCE), 1).await;
    assert!(matches!(failed, Err(Failure::OurSide(_))), "{failed:?}");
    assert_eq!(server.connections.load(SeqCst), 0);
}

#[tokio::test]
async fn request_has_only_the_necessary_headers() {
    let (_, server) = get(Reaction::Send(answer(200, ""))).await;
    let head = server.requests.lock().unwrap()[0].to_lowercase();
    let names: Vec<_> =
        head.lines().skip(1).filter_map(|line| line.split_once(':')).map(|(name, _)| name).collect();
    assert!(names.iter().all(|name| ["accept", "user-agent", "host"].contains(name)), "{names:?}");
}

/// No downgrade to HTTP, and it does not count as silence.
#[tokio::test]
async fn https_to_a_plain_port_is_an_invalid_answer() {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let plain = listener.local_addr().unwrap();
    tokio::spawn(async move {
        let (mut stream, _) = listener.accept().await.unwrap();
        tokio::io::AsyncWriteExt::write_all(&mut stream, &answer(400, "bad request")).await.unwrap();
        tokio::time::sleep(PATIENCE).await;
    });
    let failed = client().get(&format!("https://{plain}/"), Deadline::within(PATIENCE), BODY_CAP).await;
    assert!(matches!(failed, Err(Failure::BrokenAnswer(_))), "{failed:?}");
}

#[tokio::test]
async fn address_without_a_route_is_an_error_on_our_side() {
    // The kernel has no route for TCP to a broadcast address.
    let failed = client().get("http://127.255.255.255/", Deadline::within(PATIENCE), BODY_CAP).await;
    assert!(matches!(failed, Err(Failure::OurSide(_))), "{failed:?}");
}

/// The client connects to the address that was checked at resolution, so a denied address is refused under any name.
#[tokio::test]
async fn name_of_the_api_server_is_refused() {
    let server = Server::healthy().await;
    let guarded = Client::new(Reach::Anywhere, &[server.address.ip()]).unwrap();
    let url = format!("http://localhost:{}/status", server.address.port());
    let deadline = Deadline::within(PATIENCE);
    assert!(guarded.get(&url, deadline, 1000).await.is_err());
    assert_eq!(server.requests.lock().unwrap().len(), 0);
}

/// A minimal image has no certificate authorities.
#[test]
fn pods_are_polled_without_certificate_authorities() {
    let empty = tempfile::tempdir().unwrap();
    let without_authorities = |command: &mut Command| {
        command.env("SSL_CERT_DIR", empty.path()).env_remove("SSL_CERT_FILE");
    };
    run_in_own_process(
        module_path!(),
        "pods_are_polled_without_certificate_authorities",
        without_authorities,
        || {
            let (answer, _) = tokio::runtime::Runtime::new().unwrap().block_on(get(Reaction::Send(ok("{}"))));
            assert_eq!(answer.unwrap().status, 200);
        },
    );
}

#[tokio::test]
async fn proxy_is_asked_for_https_and_never_for_a_pod() {
    let [proxy, pod] = [
        Server::start(|_| Reaction::Send(answer(403, ""))).await,
        Server::start(|_| Reaction::Send(ok(""))).await,
    ];
    let url = proxy.url("").parse().unwrap();
    let client = Client::through(Some(&url), mainstay_net::Transport::Sockets, Reach::Anywhere, &[], &[]).unwrap();
    assert_eq!(client.get(&pod.url("/"), Deadline::within(PATIENCE), BODY_CAP).await.unwrap().status, 200);
    assert!(client.get("https://127.0.0.1:1/", Deadline::within(PATIENCE), BODY_CAP).await.is_err());
    let requests = proxy.requests.lock().unwrap();
    assert!(matches!(&requests[..], [only] if only.starts_with("CONNECT 127.0.0.1:1 ")), "{requests:?}");
}
