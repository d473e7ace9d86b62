//! The memory that faulty targets cost.

use mainstay_telemetry::Source;
use mainstay_test_support::{own_process::run_in_own_process, wait::PATIENCE};

use crate::telemetry::{
    client, clock,
    fake_node::{Reaction, Server},
    recorded_answers,
};

/// In a process of its own, because the other tests use memory too.
#[test]
fn memory_is_bounded_under_endless_answers() {
    run_in_own_process(module_path!(), "memory_is_bounded_under_endless_answers", |_| {}, poll_endless_answers);
}

#[tokio::main(flavor = "multi_thread", worker_threads = 2)]
async fn poll_endless_answers() {
    let flood = || Reaction::Flood(b"HTTP/1.1 200 OK\r\nContent-Type: text/plain\r\n\r\nx 1\n".to_vec());
    let server = Server::start(move |_| flood()).await;
    let client = client();
    let poll = async |rounds: usize| {
        for _ in 0..rounds {
            for kind in recorded_answers::kinds() {
                let mut source =
                    recorded_answers::source_with_client(&client, &kind, server.address, PATIENCE, None);
                source.poll(&clock(), &[]).await;
            }
        }
    };
    poll(3).await;
    let before = resident();
    poll(20).await;
    let after = resident();
    assert!(after < before + 16 * 1024, "{before} KiB before, {after} KiB after");
}

/// Resident memory of this process (KiB).
fn resident() -> u64 {
    let status = std::fs::read_to_string("/proc/self/status").unwrap();
    let line = status.lines().find_map(|line| line.strip_prefix("VmRSS:")).unwrap();
    line.trim().trim_end_matches("kB").trim().parse().unwrap()
}
