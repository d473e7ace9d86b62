//! A real Prometheus with one target.

use std::{
    fs,
    io::{Read, Write},
    net::TcpListener,
    thread,
};

use mainstay_test_support::cluster::control::own_address;
use serde_json::json;
use tempfile::TempDir;

use crate::{
    acceptance::scenario::PROMETHEUS_PORT,
    chains::process::{Process, program},
};

pub struct Prometheus {
    _process: Process,
    _folder: TempDir,
}

impl Prometheus {
    /// The target answers with `metrics` until the test's process ends.
    pub fn start(metrics: impl Fn() -> String + Send + 'static) -> Self {
        let target = TcpListener::bind("127.0.0.1:0").expect("a port");
        let job = json!({"job_name": "kubelet", "scrape_interval": "30s",
            "static_configs": [{"targets": [target.local_addr().expect("an address")]}]});
        thread::spawn(move || {
            for mut stream in target.incoming().flatten() {
                drop(stream.read(&mut [0; 4096]));
                drop(write!(stream, "HTTP/1.0 200 OK\r\nContent-Type: text/plain\r\n\r\n{}", metrics()));
            }
        });
        let (folder, config) = (TempDir::new().expect("a folder"), json!({"scrape_configs": [job]}));
        fs::write(folder.path().join("prometheus.yml"), config.to_string()).expect("a file");
        let listen = format!("--web.listen-address={}:{PROMETHEUS_PORT}", own_address());
        let args = ["--config.file=prometheus.yml", "--storage.tsdb.path=data", &listen];
        let process = Process::start(&program("prometheus"), &args, folder.path());
        Self { _process: process, _folder: folder }
    }
}
