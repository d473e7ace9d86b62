//! Ports for programs that a test starts.

use std::net::{Ipv4Addr, TcpListener, UdpSocket};

/// The first port. All are below the kernel's ephemeral range, whose ports may be given to another socket before the program
/// binds them.
const FIRST: u16 = 15_000;
const PORTS: u16 = 8_000;

/// A free port, which no other call returns while this process runs, in any process.
pub fn free_port() -> u16 {
    // Processes begin far apart, so that none gets a port that a program has just closed.
    let start = u16::try_from(std::process::id() % u32::from(PORTS) * 3_821 % u32::from(PORTS)).unwrap();
    let mut ports = (0..PORTS).map(|offset| FIRST + (start + offset) % PORTS);
    ports.find(|port| reserve(*port)).expect("a free port")
}

/// The reservation is a socket at another port, which the kernel closes with this process.
fn reserve(port: u16) -> bool {
    let Ok(reservation) = UdpSocket::bind((Ipv4Addr::LOCALHOST, port + PORTS)) else { return false };
    let free = TcpListener::bind((Ipv4Addr::LOCALHOST, port)).is_ok();
    if free {
        std::mem::forget(reservation);
    }
    free
}
