//! Against the node's side of the socket, from `CometBFT` itself.

use std::{path::Path, process::Stdio};

use mainstay_signer::{Counts, Outcome, dial};
use tokio::process::Command;
use tokio_util::sync::CancellationToken;

use crate::signer::{privval_signer, support::guards::LikeFileSigner};

#[tokio::test]
#[ignore = "needs Go and CometBFT's module"]
async fn cometbft_node_accepts_our_signatures() {
    serve("peer").await;
}

#[tokio::test]
#[ignore = "needs Go and CometBFT's module"]
async fn cometbft_1_node_accepts_our_signatures() {
    assert_eq!(serve("peer-v1").await.of(Outcome::Unfit), 1, "the request to sign arbitrary bytes");
}

/// Builds the Go program in this folder of the vectors, and answers its requests.
async fn serve(peer: &str) -> Counts {
    let folder = tempfile::tempdir().unwrap();
    let (program, socket) = (folder.path().join("peer"), folder.path().join("privval.sock"));
    let source = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/integration/signer/vectors").join(peer);
    let built = Command::new("go").args(["build", "-o"]).arg(&program).current_dir(source).status();
    assert!(built.await.unwrap().success());

    let (counts, stop) = (Counts::default(), CancellationToken::new());
    let mut double_sign_guard = LikeFileSigner::default();
    let node = async {
        let node = Command::new(&program).arg(&socket).stdin(Stdio::null()).output().await.unwrap();
        stop.cancel();
        node
    };
    let (node, ()) = tokio::join!(node, dial(&socket, privval_signer(), &mut double_sign_guard, &counts, &stop));
    let text = String::from_utf8_lossy(&node.stdout).into_owned() + &String::from_utf8_lossy(&node.stderr);
    assert!(node.status.success(), "{text}");
    println!("{text}");
    assert_eq!(counts.connections.get(), 2);
    assert_eq!((counts.of(Outcome::Signed), counts.of(Outcome::Refused)), (2004, 1));
    counts
}
