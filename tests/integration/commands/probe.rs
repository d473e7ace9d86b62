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

#[tokio::test]
async fn headers_come_from_files() {
    let (listener, file) =
        (TcpListener::bind("127.0.0.1:0").await.unwrap(), tempfile::NamedTempFile::new().unwrap());
    std::fs::write(&file, "secret\r\n").unwrap();
    let (line, path) = (format!("probe CometBFT {}", listener.local_addr().unwrap()), file.path().display());
    let (sender, received) = std::sync::mpsc::channel();
    let routes = axum::Router::new().fallback(move |headers: http::HeaderMap| {
        sender.send(headers).unwrap();
        std::future::ready(())
    });
    tokio::spawn(async { axum::serve(listener, routes).await });
    let cli = Cli::without_cluster();
    cli.run_line(&format!("{line} --header-file X-Api-Key={path} --authorization-file {path}")).await;
    let headers = received.try_recv().unwrap();
    assert_eq!([&headers["x-api-key"], &headers["authorization"]], ["secret"; 2]);
    cli.run_line(&format!("{line} --header-file {path}")).await.assert_complains(2, "x-api-key=key.txt");
}
