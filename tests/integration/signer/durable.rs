//! The order of durable writes and answers.

use std::{
    io,
    pin::Pin,
    sync::{Arc, Mutex},
    task::{Context, Poll},
};

use mainstay_signer::{
    Counts, DoubleSignGuard, converse, durable_guard::DurableGuard, follow::look, privval::message::PRECOMMIT,
    signature_log::SignatureLog, store::Medium,
};
use mainstay_signing::{Boot, Pod, signing::Me};
use tokio::io::AsyncWrite;
use tokio_util::sync::CancellationToken;

use crate::signer::{
    node::{Ask, Signatures, prevote},
    pieces::{Disk, Memory},
    signer,
};

/// An action of the signer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Did {
    Write,
    Sync,
    Answer,
}

/// All actions in order.
#[derive(Clone, Default)]
struct Order(Arc<Mutex<Vec<Did>>>);

impl Order {
    fn note(&self, did: Did) {
        self.0.lock().unwrap().push(did);
    }

    fn since(&self) -> Vec<Did> {
        std::mem::take(&mut self.0.lock().unwrap())
    }
}

/// A disk that records its operations.
struct Watched(Disk, Order);

impl Medium for Watched {
    fn read(&mut self) -> io::Result<Vec<u8>> {
        self.0.read()
    }

    fn write(&mut self, at: u64, bytes: &[u8]) -> io::Result<()> {
        self.0.write(at, bytes)?;
        self.1.note(Did::Write);
        Ok(())
    }

    fn sync(&mut self) -> io::Result<()> {
        self.0.sync()?;
        self.1.note(Did::Sync);
        Ok(())
    }
}

/// A connection that records the answers.
struct Heard(Vec<u8>, Order);

impl AsyncWrite for Heard {
    fn poll_write(self: Pin<&mut Self>, _: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        let this = self.get_mut();
        this.0.extend_from_slice(bytes);
        this.1.note(Did::Answer);
        Poll::Ready(Ok(bytes.len()))
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }
}

/// Sends one request. Returns the number of signatures and the signer's actions.
async fn ask(asked: &Ask, guard: &mut impl DoubleSignGuard, order: &Order) -> (usize, Vec<Did>) {
    let (said, mut heard, stop) = (asked.frame(), Heard(Vec::new(), order.clone()), CancellationToken::new());
    order.since();
    converse(tokio::io::join(&said[..], &mut heard), signer(), guard, &Counts::default(), &stop).await.unwrap();
    let mut signatures = Signatures::default();
    let signed = crate::signer::messages(&heard.0).into_iter().filter(|message| signatures.read(message)).count();
    (signed, order.since())
}

#[tokio::test]
async fn signature_is_sent_after_its_state_is_durable() {
    let (record, order, folder) = (Memory::adopted(100), Order::default(), tempfile::tempdir().unwrap());
    record.offer("a");
    let pod = Arc::new(Pod { member: "a".into(), uid: "uid-a".into(), node: "n1".into() });
    let (medium, signature_log) =
        (Watched(Disk::default(), order.clone()), SignatureLog::open(folder.path()).unwrap());
    let guard =
        DurableGuard::open(Me { pod, boot: Boot(1) }, medium, signature_log, Counts::default(), || 0).unwrap();
    let mut guard = Arc::new(Mutex::new(guard));
    assert_eq!(ask(&prevote(101, 1), &mut guard, &order).await, (0, vec![Did::Answer]), "a refusal needs no disk");
    look(&guard, &record).await.unwrap();
    for height in 101..=105 {
        for asked in [prevote(height, 1), Ask { kind: PRECOMMIT, ..prevote(height, 1) }] {
            let did = ask(&asked, &mut guard, &order).await;
            assert_eq!(did, (1, vec![Did::Write, Did::Sync, Did::Answer]), "{asked:?}");
            let again = ask(&asked, &mut guard, &order).await;
            assert_eq!(again, (1, vec![Did::Answer]), "it is durable already: {asked:?}");
        }
    }
}
