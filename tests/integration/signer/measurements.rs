//! The cost of a signer on this machine. `make bench NAME=signer` runs it; `AT_WORK=3600` adds an hour of requests.

use std::{
    env, fs,
    io::Write,
    path::Path,
    thread,
    time::{Duration, Instant},
};

use mainstay_signer::privval::message::{PRECOMMIT, PROPOSAL};

use crate::signer::support::{
    api_server::Server,
    key_store::{self, Fault},
    node::{SignRequest, Signatures, prevote},
    signer_process::{Node, PING, SignerPod, SignerProcess, public_key_request},
};

/// Measures the cost of a signature in addition to its durable write, the start time and the memory.
#[test]
#[ignore = "measures this machine: needs a release build and no other load"]
fn signer_meets_its_limits_of_time_and_memory() {
    const SIGNATURES: usize = 2_000;
    let (server, pod, mut signatures) = (Server::start(100), SignerPod::new(), Signatures::default());
    let mut starts: Vec<_> = (0..20)
        .map(|_| {
            let begun = Instant::now();
            let signer = pod.start(&server);
            let mut node = pod.accept_without_polling();
            assert!(node.ask(&public_key_request()).is_some());
            let took = begun.elapsed();
            drop(signer);
            pod.drop_connections();
            took
        })
        .collect();
    let signer = pod.start(&server);
    let mut node = pod.accept();
    let mut height = node.first_signed(&mut signatures, 101, 1);
    let small = anonymous_memory(&signer);
    let mut times = Vec::new();
    while times.len() < SIGNATURES {
        // Ten rounds at each height: without an RPC the ceiling rises slowly.
        let round = i32::try_from(times.len() % 10).unwrap();
        let frame = SignRequest { round, ..prevote(height + 1, 1) }.frame();
        let begun = Instant::now();
        let answer = node.ask(&frame).unwrap();
        let took = begun.elapsed();
        if signatures.read(&answer) {
            times.push(took);
            height += i64::from(round == 9);
        } else {
            thread::sleep(Duration::from_millis(1));
        }
    }
    let disk = durable_write(&pod.path("state"));
    let million = send_a_million_requests(&mut node, height);
    let large = anonymous_memory(&signer);
    height += 1;
    assert!(signatures.read(&node.ask(&prevote(height, 1).frame()).unwrap()));
    let (start, signature) = (median(&mut starts), median(&mut times));
    let late = (starts[starts.len() - 1], times[times.len() * 99 / 100]);
    println!("from start to first answer: {start:?}, at most {:?} of {}", late.0, starts.len());
    println!("a signature: {signature:?}, 99 in 100 within {:?}; a durable write alone: {disk:?}", late.1);
    println!("a million requests: {million:?}");
    println!("anonymous memory: {small} kB, after a million requests {large} kB");
    assert!(start < Duration::from_millis(100));
    assert!(signature.saturating_sub(disk) < Duration::from_millis(1));
    assert!(large < 16 * 1024);
    sign_steadily(&signer, &mut node, &mut signatures, height);
    assert!(anonymous_memory(&signer) < 16 * 1024);
}

/// A precommit, so that two signatures are verified.
#[test]
#[ignore = "measures this machine: needs a release build and no other load"]
fn signer_adds_less_than_a_millisecond_to_a_key_store() {
    let (server, pod, mut signatures) = (Server::start(100), SignerPod::with_kms(), Signatures::default());
    let (_signer, store) = (pod.start(&server), key_store::start(pod.path("kms.sock"), Fault::None));
    let mut node = pod.accept();
    let (mut height, mut times) = (node.first_signed(&mut signatures, 101, 1), Vec::new());
    while times.len() < 2_000 {
        let round = i32::try_from(times.len() % 10).unwrap();
        let frame = SignRequest { kind: PRECOMMIT, round, ..prevote(height + 1, 1) }.extended(100);
        let begun = Instant::now();
        let answer = node.ask(&frame).unwrap();
        let took = begun.elapsed();
        if signatures.read(&answer) {
            times.push(took.saturating_sub(store.lock().unwrap().took));
            height += i64::from(round == 9);
        } else {
            thread::sleep(Duration::from_millis(1));
        }
    }
    let (own, disk) = (median(&mut times), durable_write(&pod.path("state")));
    println!("a precommit without the time of the key store: {own:?}; a durable write alone: {disk:?}");
    assert!(own.saturating_sub(disk) < Duration::from_millis(1));
}

/// Runs a signer for `AT_WORK` seconds with about fifty requests a second, ten rounds at each height: more than a fast chain
/// needs.
fn sign_steadily(signer: &SignerProcess, node: &mut Node, signatures: &mut Signatures, mut height: i64) {
    const REPORT_EVERY: Duration = Duration::from_secs(300);
    let seconds = env::var("AT_WORK").ok().filter(|text| !text.is_empty());
    let seconds: u64 = seconds.map_or(0, |text| text.parse().expect("AT_WORK, in seconds"));
    let (long, begun) = (Duration::from_secs(seconds), Instant::now());
    let (mut reported, mut round, mut accepted) = (REPORT_EVERY, 0, 0);
    while begun.elapsed() < long {
        thread::sleep(Duration::from_millis(20));
        let frame = SignRequest { round, ..prevote(height + 1, 1) }.frame();
        // A refused request is repeated until the ceiling is raised.
        if signatures.read(&node.ask(&frame).unwrap()) {
            accepted += 1;
            height += i64::from(round == 9);
            round = (round + 1) % 10;
        }
        if begun.elapsed() >= reported.min(long) {
            println!("after {:?}: {accepted} signatures, {} kB", reported.min(long), anonymous_memory(signer));
            reported += REPORT_EVERY;
        }
    }
    assert!(accepted >= 20 * seconds, "{accepted} signatures in {long:?}");
}

/// Sends a million requests, most of them invalid. None leads to a new signature.
fn send_a_million_requests(node: &mut Node, height: i64) -> Duration {
    let round = [
        prevote(height, 1).frame(),
        prevote(height, 2).frame(),
        prevote(height - 1, 1).frame(),
        prevote(1 << 62, 1).frame(),
        prevote(-1, 1).frame(),
        SignRequest { block: None, ..prevote(height, 1) }.frame(),
        SignRequest { kind: PROPOSAL, ..prevote(height, 1) }.frame(),
        public_key_request(),
        PING.to_vec(),
        PING.to_vec(),
    ];
    let (begun, text) = (Instant::now(), round.concat().repeat(100));
    let mut to = node.0.try_clone().unwrap();
    let writer = thread::spawn(move || (0..1_000).for_each(|_| to.write_all(&text).unwrap()));
    for _ in 0..1_000_000 {
        node.answer().unwrap();
    }
    writer.join().unwrap();
    begun.elapsed()
}

/// Anonymous memory (kB).
fn anonymous_memory(signer: &SignerProcess) -> u64 {
    let status = fs::read_to_string(format!("/proc/{}/status", signer.id())).unwrap();
    let line = status.lines().find_map(|line| line.strip_prefix("RssAnon:")).unwrap();
    line.split_whitespace().next().unwrap().parse().unwrap()
}

/// Median duration of a durable write in this folder: the minimum cost of a signature.
fn durable_write(folder: &Path) -> Duration {
    use std::os::unix::fs::FileExt;
    let file = fs::File::create(folder.join("probe")).unwrap();
    let slot = [7; 4096];
    file.write_all_at(&[0; 8192], 0).unwrap();
    file.sync_all().unwrap();
    let mut times: Vec<_> = (0..500_u64)
        .map(|turn| {
            let begun = Instant::now();
            file.write_all_at(&slot, turn % 2 * 4096).unwrap();
            file.sync_data().unwrap();
            begun.elapsed()
        })
        .collect();
    median(&mut times)
}

fn median(times: &mut [Duration]) -> Duration {
    times.sort_unstable();
    times[times.len() / 2]
}
