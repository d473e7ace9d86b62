//! A network namespace for each cluster, and slow links between them. The test's own namespace forwards no packets, so a
//! cluster reaches another only through a relay.

use std::{
    fs,
    path::Path,
    process::Command,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use mainstay_test_support::wait::until;
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::{
        TcpListener, TcpStream,
        tcp::{OwnedReadHalf, OwnedWriteHalf},
    },
    sync::mpsc,
    time::{Instant, sleep, sleep_until},
};

use crate::api_server::fixtures::process::Process;

/// The test's own address. It is also that of the Service `kubernetes`, and so in the certificate of each API server.
pub const HUB: &str = "10.0.0.1";
const ONE_WAY: Duration = Duration::from_millis(50);

/// Returns what it has printed.
pub fn run(command: &mut Command) -> String {
    let output = command.output().unwrap();
    assert!(output.status.success(), "{command:?}: {output:?}");
    String::from_utf8(output.stdout).unwrap()
}

pub struct Host {
    pub address: String,
    /// An operator refuses to poll the address of its API server.
    pub pod_address: &'static str,
    keeper: Process,
}

impl Host {
    pub async fn create(folder: &Path) -> Self {
        let links = run(Command::new("ip").args(["-oneline", "link"]));
        assert!(
            links.contains("inside@gateway"),
            "this test changes its network: run it with `make suite NAME=regions`"
        );
        let keeper = Process::start_program("unshare", &["--net", "sleep", "7200"].map(String::from), folder);
        let pid = keeper.pid();
        until("a new network namespace", || {
            fs::read_link(format!("/proc/{pid}/ns/net")).ok() != fs::read_link("/proc/self/ns/net").ok()
        })
        .await;
        let [_, high, middle, low] = pid.to_be_bytes();
        let host = Self { address: format!("10.{}.{middle}.{low}", 128 + high), pod_address: "10.1.0.2", keeper };
        let Self { address, pod_address, .. } = &host;
        run(Command::new("sh").arg("-ec").arg(format!(
            "echo 0 > /proc/sys/net/ipv4/ip_forward; ip link add name to{pid} type veth peer name uplink netns {pid}
             ip address add {HUB} peer {address} dev to{pid}; ip link set to{pid} up")));
        run(host.enter(Path::new("sh")).arg("-ec").arg(format!(
            "ip address add {address} peer {HUB} dev uplink; ip address add {pod_address} dev lo
             ip link set lo up; ip link set uplink up; ip route add default via {HUB}"
        )));
        host
    }

    pub fn enter(&self, program: &Path) -> Command {
        let mut command = Command::new("nsenter");
        command.arg(format!("--net=/proc/{}/ns/net", self.keeper.pid())).arg(program);
        command
    }
}

/// Adds 100 ms to each round trip.
pub struct Relay {
    pub address: String,
    is_cut: Arc<AtomicBool>,
}

impl Relay {
    pub async fn start(to: &str) -> Self {
        let listener = TcpListener::bind((HUB, 0)).await.unwrap();
        let relay = Self { address: listener.local_addr().unwrap().to_string(), is_cut: Arc::default() };
        let (to, is_cut) = (to.to_owned(), Arc::clone(&relay.is_cut));
        tokio::spawn(async move {
            while let Ok((near, _)) = listener.accept().await {
                let Ok(far) = TcpStream::connect(&to).await else { continue };
                let [near, far] = [near, far].map(|stream| {
                    stream.set_nodelay(true).unwrap();
                    stream.into_split()
                });
                tokio::spawn(forward(near.0, far.1, Arc::clone(&is_cut)));
                tokio::spawn(forward(far.0, near.1, Arc::clone(&is_cut)));
            }
        });
        relay
    }

    /// As with lost packets, no error shows a cut, and what was sent during it arrives afterwards.
    pub fn set_cut(&self, is_cut: bool) {
        self.is_cut.store(is_cut, Ordering::Relaxed);
    }
}

async fn forward(mut from: OwnedReadHalf, mut to: OwnedWriteHalf, is_cut: Arc<AtomicBool>) {
    let (sender, mut in_flight) = mpsc::channel(1_024);
    tokio::spawn(async move {
        let mut buffer = vec![0; 65_536];
        while let Ok(length @ 1..) = from.read(&mut buffer).await
            && sender.send((Instant::now() + ONE_WAY, buffer[..length].to_vec())).await.is_ok()
        {}
    });
    while let Some((due, bytes)) = in_flight.recv().await {
        sleep_until(due).await;
        while is_cut.load(Ordering::Relaxed) {
            sleep(ONE_WAY).await;
        }
        if to.write_all(&bytes).await.is_err() {
            return;
        }
    }
}
