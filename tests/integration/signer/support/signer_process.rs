//! Runs the real process of a signer, and a node that sends it requests.

use std::{
    env, fs,
    io::{ErrorKind, Read, Write},
    net::TcpStream,
    os::unix::{
        fs::OpenOptionsExt,
        net::{UnixListener, UnixStream},
    },
    path::{Path, PathBuf},
    process::{Child, Command, Output, Stdio},
};

use mainstay_signer::signature_log::Line;
use mainstay_test_support::{
    ports::free_port,
    wait::{PATIENCE, eventually_blocking},
};
use rustix::process::{Pid, Signal, kill_process};
use serde_json::json;
use tempfile::TempDir;

use super::{
    api_server::{POD, Server, identity},
    node::{Signatures, prevote},
};
use crate::signer::vectors::{exchanges, files};

/// A free port, for metrics that no test reads.
pub const ANY_PORT: &str = "127.0.0.1:0";
pub const PING: [u8; 3] = [2, 0x3a, 0];

pub fn public_key_request() -> Vec<u8> {
    exchanges().iter().find(|exchange| exchange.name == "the key").unwrap().request.clone()
}

/// The command of a signer or launcher that serves its metrics on `listen`.
pub fn signer_command(config: &Path, server: &Server, identity: &str, listen: &str) -> Command {
    let text = json!({"apiVersion": "v1", "kind": "Config", "current-context": "it",
        "clusters": [{"name": "it", "cluster": {"server": server.url}}],
        "users": [{"name": "it", "user": {}}],
        "contexts": [{"name": "it", "context": {"cluster": "it", "user": "it"}}]});
    fs::write(config, text.to_string()).unwrap();
    let program = env::var_os("MAINSTAY_PROGRAM").unwrap_or_else(|| env!("CARGO_BIN_EXE_mainstay").into());
    let mut command = Command::new(program);
    command.env("KUBECONFIG", config).env("NODE_NAME", "n1").env("POD_UID", POD).env("MAINSTAY_LOG", "info");
    command.args(["signer", "--identity", identity, "--member", "a", "--listen", listen, "--every", "100"]);
    command
}

/// The folder of a signer: its key, its state and its socket.
pub struct SignerPod {
    pub folder: TempDir,
    listener: UnixListener,
    listen: String,
    has_kms: bool,
}

impl SignerPod {
    pub fn new() -> Self {
        let folder = tempfile::tempdir().unwrap();
        let mut file = fs::OpenOptions::new();
        let mut file = file.write(true).create_new(true).mode(0o600).open(folder.path().join("key.json")).unwrap();
        file.write_all(files()["key"].as_str().unwrap().as_bytes()).unwrap();
        fs::create_dir(folder.path().join("state")).unwrap();
        let listener = UnixListener::bind(folder.path().join("privval.sock")).unwrap();
        listener.set_nonblocking(true).unwrap();
        Self { folder, listener, listen: ANY_PORT.into(), has_kms: false }
    }

    /// Like [`Self::new`], with metrics on a known port.
    pub fn with_metrics() -> Self {
        Self { listen: format!("127.0.0.1:{}", free_port()), ..Self::new() }
    }

    /// With metrics, and with the socket `kms.sock` instead of a key.
    pub fn with_kms() -> Self {
        Self { has_kms: true, ..Self::with_metrics() }
    }

    /// The signer's metrics.
    pub fn metrics(&self) -> String {
        let mut stream = TcpStream::connect(&self.listen).unwrap();
        stream.write_all(b"GET /metrics HTTP/1.0\r\n\r\n").unwrap();
        let mut text = String::new();
        stream.read_to_string(&mut text).unwrap();
        text
    }

    pub fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    /// The command of a remote signer.
    pub fn command(&self, server: &Server, identity: &str) -> Command {
        let mut command = signer_command(&self.path("kubeconfig"), server, identity, &self.listen);
        // No RPC listens on port 1.
        command.args(["--state-may-vanish", "--rpc", "http://127.0.0.1:1"]);
        let (flag, file) = if self.has_kms { ("--kms-socket", "kms.sock") } else { ("--key", "key.json") };
        command.arg(flag).arg(self.path(file)).arg("--state").arg(self.path("state"));
        command.arg("--socket").arg(self.path("privval.sock"));
        command
    }

    /// Starts a signer.
    pub fn start(&self, server: &Server) -> SignerProcess {
        let log = fs::OpenOptions::new().append(true).create(true).open(self.path("log")).unwrap();
        SignerProcess::spawn(self.command(server, &identity()).stdout(log.try_clone().unwrap()).stderr(log))
    }

    /// Accepts the signer's next connection.
    pub fn accept(&self) -> Node {
        let connection = || self.listener.accept().map_err(|error| format!("{error}\n{}", self.log()));
        let (stream, _) = eventually_blocking("the signer connects", connection);
        stream.set_nonblocking(false).unwrap();
        stream.set_read_timeout(Some(PATIENCE)).unwrap();
        Node(stream)
    }

    /// For measurements; it blocks for ever if the signer fails to start.
    pub fn accept_without_polling(&self) -> Node {
        self.listener.set_nonblocking(false).unwrap();
        let (stream, _) = self.listener.accept().unwrap();
        self.listener.set_nonblocking(true).unwrap();
        Node(stream)
    }

    /// Drops all pending connections, as a restart of the node does.
    pub fn drop_connections(&self) {
        while self.listener.accept().is_ok() {}
    }

    pub fn lines(&self) -> Vec<Line> {
        let text = fs::read_to_string(self.path("state/signatures.log")).unwrap_or_default();
        text.lines().filter_map(|line| serde_json::from_str(line).ok()).collect()
    }

    pub fn log(&self) -> String {
        fs::read_to_string(self.path("log")).unwrap_or_default()
    }
}

/// A process that is killed when this is dropped.
pub struct SignerProcess {
    child: Child,
}

impl SignerProcess {
    pub fn spawn(command: &mut Command) -> Self {
        Self { child: command.spawn().unwrap() }
    }

    pub fn id(&self) -> u32 {
        self.child.id()
    }

    pub fn signal(&self, signal: Signal) {
        kill_process(Pid::from_child(&self.child), signal).unwrap();
    }

    /// Waits until it has ended by itself, and returns its exit code.
    pub fn wait(mut self) -> Option<i32> {
        eventually_blocking("the process ends", || self.child.try_wait().unwrap().ok_or("it runs")).code()
    }
}

impl Drop for SignerProcess {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

/// The node's end of a connection.
pub struct Node(pub UnixStream);

impl Node {
    /// The answer to one request; `None` if the connection has ended.
    pub fn ask(&mut self, frame: &[u8]) -> Option<Vec<u8>> {
        self.0.write_all(frame).ok()?;
        self.answer()
    }

    /// Requests a prevote at the lowest height from this one on that the signer may still sign. Returns that height.
    pub fn first_signed(&mut self, signatures: &mut Signatures, mut height: i64, block: u8) -> i64 {
        const FINAL_REFUSALS: [&str; 3] = ["below the reserved", "a later height", "a different message"];
        eventually_blocking("a prevote is signed", || {
            loop {
                let answer = self.ask(&prevote(height, block).frame()).expect("the signer answers");
                if signatures.read(&answer) {
                    return Ok(height);
                }
                let refusal = String::from_utf8_lossy(&answer);
                if !FINAL_REFUSALS.iter().any(|reason| refusal.contains(reason)) {
                    return Err(format!("{height}: {refusal}"));
                }
                height += 1;
            }
        })
    }

    pub fn answer(&mut self) -> Option<Vec<u8>> {
        let (mut length, mut shift) = (0, 0);
        loop {
            let mut byte = [0];
            match self.0.read_exact(&mut byte) {
                Ok(()) => {}
                Err(error) if error.kind() == ErrorKind::WouldBlock => panic!("no answer in time"),
                Err(_) => return None,
            }
            length |= usize::from(byte[0] & 0x7f) << shift;
            shift += 7;
            if byte[0] < 0x80 {
                break;
            }
        }
        let mut message = vec![0; length];
        self.0.read_exact(&mut message).ok()?;
        Some(message)
    }
}

/// The error output of a signer that refuses to start.
pub fn startup_error(command: &mut Command) -> String {
    let Output { status, stderr, .. } =
        command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::piped()).output().unwrap();
    assert_eq!(status.code(), Some(2));
    String::from_utf8(stderr).unwrap()
}
