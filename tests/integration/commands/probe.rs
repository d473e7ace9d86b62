//! `mainstay probe` of a port that gives no answer.

use tokio::net::TcpListener;

use super::runner::Cli;

#[tokio::test]
async fn closed_port_is_distinguished_from_one_that_hangs() {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let (cli, line) =
        (Cli::without_cluster(), format!("probe CometBFT {} --timeout 1", listener.local_addr().unwrap()));
    cli.run_line(&line).await.assert_prints(1, "although the port accepts connections");
    drop(listener);
    cli.run_line(&line).await.assert_prints(1, "connection refused");
}
