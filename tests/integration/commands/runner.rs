//! Runs the `mainstay` binary against an API server on a socket.

use std::{fs, path::Path, process::Stdio};

use mainstay_apiserver::ApiServer;
use mainstay_test_support::wait::PATIENCE;
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::{net::TcpListener, process::Command, time::timeout};

pub const PROGRAM: &str = env!("CARGO_BIN_EXE_mainstay");

#[derive(Debug)]
pub struct Output {
    pub code: Option<i32>,
    pub stdout: String,
    pub stderr: String,
}

impl Output {
    #[track_caller]
    pub fn assert_prints(&self, code: i32, words: &str) -> &Self {
        assert!(self.code == Some(code) && self.stdout.contains(words), "not {code} and {words:?}: {self:?}");
        self
    }

    #[track_caller]
    pub fn assert_complains(&self, code: i32, words: &str) -> &Self {
        assert!(self.code == Some(code) && self.stderr.contains(words), "not {code} and {words:?}: {self:?}");
        self
    }

    pub fn parse_json(&self) -> Value {
        serde_json::from_str(&self.stdout).unwrap_or_else(|error| panic!("{error}: {self:?}"))
    }
}

/// The binary with a kubeconfig.
pub struct Cli {
    folder: TempDir,
    /// The value of `MAINSTAY_INSTALLATION`.
    pub installation: &'static str,
    /// Whether `KUBECONFIG` begins with a file that does not exist.
    pub lists_missing_file: bool,
    /// Further variables of its environment.
    pub variables: &'static [(&'static str, &'static str)],
}

impl Cli {
    pub fn new(url: &str, token: &str) -> Self {
        let folder = TempDir::new().unwrap();
        write_kubeconfig(&folder.path().join("kubeconfig"), url, token);
        Self { folder, installation: "", lists_missing_file: false, variables: &[] }
    }

    /// Nothing listens at the address of its cluster.
    pub fn without_cluster() -> Self {
        Self::new("http://127.0.0.1:1", "token")
    }

    /// Runs arguments that have no spaces in them.
    pub async fn run_line(&self, line: &str) -> Output {
        self.run(&line.split_whitespace().collect::<Vec<_>>()).await
    }

    /// What a command prints with `-o json`. It has to print the same with `-o yaml`.
    pub async fn read_data(&self, line: &str) -> Value {
        let json = self.run_line(&format!("{line} -o json")).await.parse_json();
        let yaml = self.run_line(&format!("{line} -o yaml")).await.stdout;
        assert!(!yaml.starts_with(['{', '[']), "{line}: {yaml}");
        // By way of JSON text, whose parser may round the last digit of a float otherwise.
        let yaml = serde_yaml::from_str::<Value>(&yaml).unwrap().to_string();
        assert_eq!(serde_json::from_str::<Value>(&yaml).unwrap(), json, "{line}");
        json
    }

    pub fn command(&self, arguments: &[&str]) -> Command {
        let mut command = Command::new(PROGRAM);
        let files = ["missing", "kubeconfig"].map(|name| self.folder.path().join(name));
        let list = if self.lists_missing_file { &files[..] } else { &files[1..] };
        command.args(arguments).env("KUBECONFIG", std::env::join_paths(list).unwrap());
        command.envs(self.variables.iter().copied());
        command.env("MAINSTAY_INSTALLATION", self.installation).stdin(Stdio::null()).kill_on_drop(true);
        command
    }

    pub async fn run(&self, arguments: &[&str]) -> Output {
        let output = timeout(PATIENCE, self.command(arguments).output()).await;
        let output = output.unwrap_or_else(|_| panic!("mainstay {arguments:?} does not end")).unwrap();
        let text = |bytes| String::from_utf8(bytes).unwrap();
        Output { code: output.status.code(), stdout: text(output.stdout), stderr: text(output.stderr) }
    }
}

/// Serves an API server in memory on loopback until the test ends, and returns its URL.
pub async fn listen(server: ApiServer) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    tokio::spawn(server.serve(listener));
    url
}

pub fn write_kubeconfig(path: &Path, url: &str, token: &str) {
    let kubeconfig = json!({"apiVersion": "v1", "kind": "Config", "current-context": "test",
        "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}],
        "clusters": [{"name": "test", "cluster": {"server": url, "insecure-skip-tls-verify": true}}],
        "users": [{"name": "test", "user": {"token": token}}]});
    fs::write(path, kubeconfig.to_string()).unwrap();
}
