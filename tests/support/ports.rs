//! Ports for programs that a test starts.

use std::{
    net::TcpListener,
    sync::atomic::{AtomicU32, Ordering},
};

/// A port below the kernel's ephemeral range. One of that range may be given to another socket before the program binds it.
pub fn free_port() -> u16 {
    const PORTS: u32 = 10_000;
    static TAKEN: AtomicU32 = AtomicU32::new(0);
    // Suites that run at the same time begin far apart.
    let first = std::process::id() % PORTS * 3_821;
    let next = |_| u16::try_from(15_000 + (first + TAKEN.fetch_add(1, Ordering::Relaxed)) % PORTS).ok();
    (0..PORTS).filter_map(next).find(|port| TcpListener::bind(("127.0.0.1", *port)).is_ok()).expect("a free port")
}
