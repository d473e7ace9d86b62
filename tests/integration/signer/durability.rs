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
use mainstay_test_support::signing_records::Records;
use tokio::io::AsyncWrite;
use tokio_util::sync::CancellationToken;

use crate::signer::{
    privval_signer,
    support::{
        node::{SignRequest, Signatures, prevote},
        stepped_signer::Disk,
    },
};

/// An action of the signer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Operation {
    Write,
    Sync,
    Answer,
}

/// All actions in order.
#[derive(Clone, Default)]
struct Operations(Arc<Mutex<Vec<Operation>>>);

impl Operations {
    fn push(&self, operation: Operation) {
        self.0.lock().unwrap().push(operation);
    }

    fn take(&self) -> Vec<Operation> {
        std::mem::take(&mut self.0.lock().unwrap())
    }
}

/// A disk that records its operations.
struct RecordingDisk(Disk, Operations);

impl Medium for RecordingDisk {
    fn read(&mut self) -> io::Result<Vec<u8>> {
        self.0.read()
    }

    fn write(&mut self, at: u64, bytes: &[u8]) -> io::Result<()> {
        self.0.write(at, bytes)?;
        self.1.push(Operation::Write);
        Ok(())
    }

    fn sync(&mut self) -> io::Result<()> {
        self.0.sync()?;
        self.1.push(Operation::Sync);
        Ok(())
    }
}

/// A connection that records the answers.
struct RecordingConnection(Vec<u8>, Operations);

impl AsyncWrite for RecordingConnection {
    fn poll_write(self: Pin<&mut Self>, _: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        let this = self.get_mut();
        this.0.extend_from_slice(bytes);
        this.1.push(Operation::Answer);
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
async fn ask(
    asked: &SignRequest,
    guard: &mut impl DoubleSignGuard,
    operations: &Operations,
) -> (usize, Vec<Operation>) {
    let (requests, mut heard, stop) =
        (asked.frame(), RecordingConnection(Vec::new(), operations.clone()), CancellationToken::new());
    operations.take();
    converse(tokio::io::join(&requests[..], &mut heard), privval_signer(), guard, &Counts::default(), &stop)
        .await
        .unwrap();
    let mut signatures = Signatures::default();
    let signed = crate::signer::messages(&heard.0).into_iter().filter(|message| signatures.read(message)).count();
    (signed, operations.take())
}

#[tokio::test]
async fn signature_is_sent_after_its_state_is_durable() {
    let (record, operations, folder) =
        (Records::adopted(100), Operations::default(), tempfile::tempdir().unwrap());
    record.offer("a");
    let pod = Arc::new(Pod { member: "a".into(), uid: "uid-a".into(), node: "n1".into() });
    let (medium, signature_log) =
        (RecordingDisk(Disk::default(), operations.clone()), SignatureLog::open(folder.path()).unwrap());
    let guard =
        DurableGuard::open(Me { pod, boot: Boot(1) }, medium, signature_log, Counts::default(), || 0).unwrap();
    let mut guard = Arc::new(Mutex::new(guard));
    assert_eq!(
        ask(&prevote(101, 1), &mut guard, &operations).await,
        (0, vec![Operation::Answer]),
        "a refusal needs no disk"
    );
    look(&guard, &record).await.unwrap();
    for height in 101..=105 {
        for asked in [prevote(height, 1), SignRequest { kind: PRECOMMIT, ..prevote(height, 1) }] {
            let operation = ask(&asked, &mut guard, &operations).await;
            assert_eq!(operation, (1, vec![Operation::Write, Operation::Sync, Operation::Answer]), "{asked:?}");
            let again = ask(&asked, &mut guard, &operations).await;
            assert_eq!(again, (1, vec![Operation::Answer]), "it is durable already: {asked:?}");
        }
    }
}
