//! The HTTP client: how it classifies failures, how much it reads, and what it never sends.

use std::{
    net::SocketAddr,
    sync::atomic::Ordering::SeqCst,
    time::{Duration, Instant},
};

use mainstay_net::{BODY_CAP, Client, Deadline, Failure, address::Reach};
use tokio::net::{TcpListener, TcpSocket};

use crate::telemetry::{
    client,
    hostile::{Act, Server, answer, ok},
};

const SECOND: Duration = Duration::from_secs(1);

async fn get(act: Act) -> (Result<mainstay_net::Answer, Failure>, Server) {
    let server = Server::start(move |_| act.clone()).await;
    (client().get(&server.url("/x"), Deadline::within(SECOND), BODY_CAP).await, server)
}

/// T01
#[tokio::test]
async fn closed_port_is_refused() {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    drop(listener);
    let failed = client().get(&format!("http://{address}/"), Deadline::within(SECOND), BODY_CAP).await;
    assert!(matches!(failed, Err(Failure::Refused)), "{failed:?}");
}

/// T01
#[tokio::test]
async fn reset_before_an_answer_is_refused() {
    let (failed, _) = get(Act::SayAndReset(Vec::new())).await;
    assert!(matches!(failed, Err(Failure::Refused)), "{failed:?}");
}

/// T01
#[tokio::test]
async fn unresolvable_name_is_an_error_on_our_side() {
    let failed = client().get("http://nowhere.invalid/", Deadline::within(10 * SECOND), BODY_CAP).await;
    // If the resolver does not answer, the request times out.
    assert!(matches!(failed, Err(Failure::OurSide(_) | Failure::Silent)), "{failed:?}");
}

/// T03
#[tokio::test]
async fn hung_process_is_silent_and_its_connection_is_closed() {
    let (failed, server) = get(Act::Hang).await;
    assert!(matches!(failed, Err(Failure::Silent)), "{failed:?}");
    server.abandoned().await;
}

/// T03: the process is stopped, and its kernel completes handshakes until the backlog is full.
#[tokio::test]
async fn port_without_accept_is_silent() {
    let socket = TcpSocket::new_v4().unwrap();
    socket.bind("127.0.0.1:0".parse::<SocketAddr>().unwrap()).unwrap();
    let listener = socket.listen(1).unwrap();
    let url = format!("http://{}/", listener.local_addr().unwrap());
    let client = client();
    let deadline = Deadline::within(SECOND);
    let all = futures::future::join_all((0..6).map(|_| client.get(&url, deadline, BODY_CAP))).await;
    assert!(all.iter().all(|failed| matches!(failed, Err(Failure::Silent))), "{all:?}");
}

/// T04
#[tokio::test]
async fn slow_body_ends_at_the_total_deadline() {
    let begun = Instant::now();
    let (failed, server) = get(Act::Drip(b"HTTP/1.1 200 OK\r\nContent-Length: 1000\r\n\r\n".to_vec())).await;
    assert_eq!(failed.unwrap_err().to_string(), "answer not complete within 1 s");
    assert!(begun.elapsed() < 20 * SECOND);
    server.abandoned().await;
}

/// T04
#[tokio::test]
async fn slow_head_ends_at_the_total_deadline() {
    let (failed, server) = get(Act::Drip(b"HTTP/1.1 200 OK\r\nX:".to_vec())).await;
    assert!(matches!(failed, Err(Failure::Silent)), "{failed:?}");
    server.abandoned().await;
}

/// T12
#[tokio::test]
async fn endless_body_is_read_up_to_the_cap() {
    let (failed, server) = get(Act::Flood(b"HTTP/1.1 200 OK\r\n\r\n".to_vec())).await;
    assert!(matches!(failed, Err(Failure::TooLarge(BODY_CAP))), "{failed:?}");
    server.abandoned().await;
    let sent = server.sent.load(SeqCst);
    assert!(sent < 8 * BODY_CAP, "the client continued to read: {sent} bytes");
}

/// T12
#[tokio::test]
async fn large_content_length_is_refused_without_reading() {
    let (failed, server) =
        get(Act::Flood(b"HTTP/1.1 200 OK\r\nContent-Length: 1073741824\r\n\r\n".to_vec())).await;
    assert!(matches!(failed, Err(Failure::TooLarge(BODY_CAP))), "{failed:?}");
    server.abandoned().await;
    assert!(server.sent.load(SeqCst) < 8 * BODY_CAP);
}

/// T12
#[tokio::test]
async fn endless_head_is_invalid() {
    let (failed, server) = get(Act::Flood(b"HTTP/1.1 200 OK\r\nX: ".to_vec())).await;
    assert!(matches!(failed, Err(Failure::BrokenAnswer(_))), "{failed:?}");
    server.abandoned().await;
    assert!(server.sent.load(SeqCst) < 8 * BODY_CAP);
}

#[tokio::test]
async fn body_as_large_as_the_cap_is_read() {
    let (answered, _) = get(Act::Say(ok(vec![b' '; BODY_CAP]))).await;
    assert_eq!(answered.unwrap().body.len(), BODY_CAP);
    let (failed, _) = get(Act::Say(ok(vec![b' '; BODY_CAP + 1]))).await;
    assert!(matches!(failed, Err(Failure::TooLarge(BODY_CAP))));
}

#[tokio::test]
async fn truncated_answer_is_invalid_and_not_refused() {
    let half = b"HTTP/1.1 200 OK\r\nContent-Length: 1000\r\n\r\n{\"half\":".to_vec();
    for act in [
        Act::SayAndReset(half.clone()),
        Act::SayAndClose(half),
        Act::SayAndClose(b"HTTP/1.1 200 OK\r\nContent-Le".to_vec()),
        Act::SayAndClose(b"SSH-2.0-OpenSSH_9.9\r\n".to_vec()),
        Act::SayAndClose(Vec::new()),
    ] {
        let (failed, _) = get(act).await;
        assert!(matches!(failed, Err(Failure::BrokenAnswer(_))), "{failed:?}");
    }
}

/// T13
#[tokio::test]
async fn answers_are_never_decompressed() {
    let body = [0x1f, 0x8b, 8, 0];
    let mut bytes = b"HTTP/1.1 200 OK\r\nContent-Encoding: gzip\r\nContent-Length: 4\r\n\r\n".to_vec();
    bytes.extend_from_slice(&body);
    let (answered, _) = get(Act::Say(bytes)).await;
    assert_eq!(answered.unwrap().body, body);
}

/// T14
#[tokio::test]
async fn redirect_is_not_followed() {
    let elsewhere = Server::healthy().await;
    let head =
        format!("HTTP/1.1 302 Found\r\nLocation: {}\r\nContent-Length: 0\r\n\r\n", elsewhere.url("/status"));
    let (failed, _) = get(Act::Say(head.into_bytes())).await;
    assert!(matches!(failed, Err(Failure::Redirected)), "{failed:?}");
    assert_eq!(elsewhere.connections.load(SeqCst), 0);
}

/// T15
#[tokio::test]
async fn loopback_is_refused_by_name_and_by_address() {
    let server = Server::healthy().await;
    let port = server.address.port();
    let client = Client::new(Reach::PodsOnly, &[]).unwrap();
    for host in ["localhost", "127.0.0.1", "127.1", "[::ffff:127.0.0.1]", "0.0.0.0"] {
        let failed =
            client.get(&format!("http://{host}:{port}/status"), Deadline::within(10 * SECOND), BODY_CAP).await;
        let Err(Failure::OurSide(why)) = failed else { panic!("{host}: {failed:?}") };
        assert!(why.contains("never connects"), "{why}");
    }
    assert_eq!(server.connections.load(SeqCst), 0);
}

/// T16
#[tokio::test]
async fn url_with_credentials_is_refused_without_a_request() {
    let server = Server::healthy().await;
    let failed = client().get(&format!("http://me:secret@{}/", server.address), Deadline::within(SECOND), 1).await;
    assert!(matches!(failed, Err(Failure::OurSide(_))), "{failed:?}");
    assert_eq!(server.connections.load(SeqCst), 0);
}

#[tokio::test]
async fn request_has_only_the_necessary_headers() {
    let (_, server) = get(Act::Say(answer(200, ""))).await;
    let head = server.requests.lock().unwrap()[0].to_lowercase();
    let names: Vec<_> =
        head.lines().skip(1).filter_map(|line| line.split_once(':')).map(|(name, _)| name).collect();
    assert!(names.iter().all(|name| ["accept", "user-agent", "host"].contains(name)), "{names:?}");
}

/// T26: no downgrade to HTTP, and it does not count as silence.
#[tokio::test]
async fn https_to_a_plain_port_is_an_invalid_answer() {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let plain = listener.local_addr().unwrap();
    tokio::spawn(async move {
        let (mut stream, _) = listener.accept().await.unwrap();
        tokio::io::AsyncWriteExt::write_all(&mut stream, &answer(400, "bad request")).await.unwrap();
        tokio::time::sleep(20 * SECOND).await;
    });
    let failed = client().get(&format!("https://{plain}/"), Deadline::within(10 * SECOND), BODY_CAP).await;
    assert!(matches!(failed, Err(Failure::BrokenAnswer(_))), "{failed:?}");
}

#[tokio::test]
async fn address_without_a_route_is_an_error_on_our_side() {
    let failed = client().get("http://255.255.255.255/", Deadline::within(10 * SECOND), BODY_CAP).await;
    assert!(matches!(failed, Err(Failure::OurSide(_))), "{failed:?}");
}

/// A minimal image has no certificate authorities. Runs another test of this binary without any.
#[test]
fn pods_are_polled_without_certificate_authorities() {
    let empty = tempfile::tempdir().unwrap();
    let output = std::process::Command::new(std::env::current_exe().unwrap())
        .args(["--exact", "cometbft::healthy_node_has_all_signals_over_one_connection"])
        .env("SSL_CERT_DIR", empty.path())
        .env_remove("SSL_CERT_FILE")
        .output()
        .unwrap();
    let said = String::from_utf8_lossy(&output.stdout);
    assert!(output.status.success() && said.contains("1 passed"), "{said}");
}
