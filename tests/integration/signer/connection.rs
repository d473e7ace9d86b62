//! The connection to the node, with real sockets.

use std::{path::Path, time::Duration};

use mainstay_signer::{Counts, dial};
use mainstay_test_support::wait::PATIENCE;
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::{UnixListener, UnixStream},
    time::{sleep, timeout},
};
use tokio_util::sync::CancellationToken;

use crate::signer::{privval_signer, support::guards::AlwaysSign};

/// The signer dials every 100 ms. It runs on the thread of the test, so its timers fire before a longer one of the test,
/// however slow the machine is.
const SEVERAL_ATTEMPTS: Duration = Duration::from_millis(300);

struct Dialler {
    counts: Counts,
    stop: CancellationToken,
    task: tokio::task::JoinHandle<()>,
}

impl Dialler {
    fn start(socket: &Path) -> Self {
        let (counts, stop) = (Counts::default(), CancellationToken::new());
        let (socket, ours, until) = (socket.to_owned(), counts.clone(), stop.clone());
        let task = tokio::spawn(async move {
            dial(&socket, privval_signer(), &mut AlwaysSign, &ours, &until).await;
        });
        Self { counts, stop, task }
    }

    async fn stop(self) {
        self.stop.cancel();
        timeout(PATIENCE, self.task).await.expect("it stops").unwrap();
    }
}

async fn accept(listener: &UnixListener) -> UnixStream {
    timeout(PATIENCE, listener.accept()).await.expect("a connection").unwrap().0
}

async fn ping(node: &mut UnixStream) {
    node.write_all(&[2, 0x3a, 0]).await.unwrap();
    let mut answer = [0; 3];
    node.read_exact(&mut answer).await.unwrap();
    assert_eq!(answer, [2, 0x42, 0]);
}

#[tokio::test]
async fn signer_reconnects_when_the_node_restarts() {
    let folder = tempfile::tempdir().unwrap();
    let socket = folder.path().join("privval.sock");
    let dialler = Dialler::start(&socket);
    sleep(SEVERAL_ATTEMPTS).await;
    assert!(!socket.exists());

    // A node starts.
    let listener = UnixListener::bind(&socket).unwrap();

    let mut node = accept(&listener).await;

    ping(&mut node).await;
    ping(&mut node).await;

    // It drops the connection, and gets a new one.
    drop(node);
    let mut node = accept(&listener).await;
    ping(&mut node).await;

    // It ends, and leaves its socket behind.
    drop((node, listener));
    sleep(SEVERAL_ATTEMPTS).await;
    let removal = async {
        while socket.exists() {
            tokio::time::sleep(mainstay_signer::dial::EVERY).await;
        }
    };
    tokio::time::timeout(mainstay_test_support::wait::PATIENCE, removal).await.expect("the signer removes it");

    // The next node binds its own.
    let listener = UnixListener::bind(&socket).unwrap();
    ping(&mut accept(&listener).await).await;
    assert_eq!(dialler.counts.connections.get(), 3);
    dialler.stop().await;
    assert!(socket.exists(), "the socket is the node's");
}

#[tokio::test]
async fn signer_has_one_connection_at_a_time() {
    let folder = tempfile::tempdir().unwrap();
    let socket = folder.path().join("privval.sock");
    let listener = UnixListener::bind(&socket).unwrap();
    let dialler = Dialler::start(&socket);
    let mut node = accept(&listener).await;
    assert!(timeout(SEVERAL_ATTEMPTS, listener.accept()).await.is_err(), "a second connection");
    ping(&mut node).await;
    dialler.stop().await;
    assert_eq!(node.read(&mut [0]).await.unwrap(), 0);
}

#[tokio::test]
async fn malformed_message_ends_the_connection_only() {
    let folder = tempfile::tempdir().unwrap();
    let socket = folder.path().join("privval.sock");
    let listener = UnixListener::bind(&socket).unwrap();
    let dialler = Dialler::start(&socket);
    for _ in 0..3 {
        let mut node = accept(&listener).await;
        node.write_all(b"\x05hello, and more").await.unwrap();
        // The connection is closed, or reset because of unread data.
        assert!(!matches!(node.read(&mut [0]).await, Ok(1)));
    }
    ping(&mut accept(&listener).await).await;
    let broken = ["malformed", "truncated", "too_long"].map(|why| dialler.counts.given_up(why));
    assert_eq!(broken.iter().sum::<u64>(), 3);
    dialler.stop().await;
}
