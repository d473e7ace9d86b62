//! `mainstay demo` as a process, in real time.

use futures::{StreamExt, stream};

/// Concurrent demonstrations: each waits most of its time.
const AT_ONCE: usize = 3;

/// Each scenario ends as documented in docs/try-a-policy.md, which the exit code shows.
#[tokio::test]
#[ignore = "runs every scenario in real time, which takes minutes"]
async fn every_scenario_ends_as_documented() {
    let scenarios =
        mainstay_demo::NAMES.into_iter().chain(mainstay_demo::drill::REPAIRS).map(|name| ("--scenario", name));
    let runs = scenarios.chain([("--node", "examples/near/near.yaml")]).map(|(flag, name)| async move {
        let mut command = tokio::process::Command::new(env!("CARGO_BIN_EXE_mainstay"));
        let output = command.args(["demo", "--once", flag, name]).output().await.expect("a program");
        let said = String::from_utf8_lossy(&output.stdout).into_owned() + &String::from_utf8_lossy(&output.stderr);
        println!("{name}: {}", said.lines().last().unwrap_or_default());
        assert!(output.status.success(), "{name}: {said}");
    });
    stream::iter(runs).buffer_unordered(AT_ONCE).collect::<Vec<_>>().await;
}
