//! Telemetry against a faulty server and against recorded answers.

#![allow(clippy::unwrap_used, missing_docs)]

mod client_variants;
mod cometbft;
mod cost;
mod custom_chains;
mod decode;
mod duties;
mod fake_node;
mod faulty_answers;
mod fuzz;
mod governance;
mod http_client;
mod jail;
mod memory;
mod metrics_pages;
mod metrics_series;
mod old_state;
mod prometheus;
mod prometheus_parity;
mod recorded_answers;
mod reference;
mod runner;
mod secrets;
mod work;

use std::{net::SocketAddr, time::Duration};

use mainstay_core::signal::{Poll, Signal, Unknown, Value, Wall};
use mainstay_net::{Client, Clock, SystemClock, address::Reach};
use mainstay_telemetry::{Endpoint, Expected, cometbft::CometBft};

const STATUS: &str = include_str!("cometbft/status.json");
const NET_INFO: &str = include_str!("cometbft/net_info.json");
const ERROR: &str = include_str!("cometbft/error.json");
const CHAIN: &str = "cosmoshub-2";

/// 2.5 s after the time of the recorded block, to the millisecond.
const WALL: Wall = Wall(1_564_660_345_318);

/// The real monotonic clock with the wall time of the recording.
struct Recorded(SystemClock);

impl Clock for Recorded {
    fn mono(&self) -> mainstay_core::signal::Mono {
        self.0.mono()
    }

    fn wall(&self) -> Wall {
        WALL
    }
}

fn clock() -> Recorded {
    Recorded(SystemClock::start())
}

fn client() -> Client {
    Client::new(Reach::Anywhere, &[]).unwrap()
}

/// The RPC of the node at `address`, on the recorded chain.
fn node(address: SocketAddr, timeout: Duration) -> CometBft {
    let endpoint = Endpoint::new(client(), Ok(format!("http://{address}")), timeout);
    CometBft::new(endpoint, Expected::exactly(CHAIN), None)
}

/// Runs a test in which one request must time out, but others must be answered in time. The timeout is doubled until the
/// machine is fast enough for it, which `attempt` says by its result.
async fn with_growing_timeout<T>(mut attempt: impl AsyncFnMut(Duration) -> Result<T, String>) -> T {
    let mut timeout = Duration::from_secs(1);
    loop {
        match attempt(timeout).await {
            Ok(result) => return result,
            Err(error) => {
                assert!(timeout < Duration::from_secs(30), "even with a timeout of {timeout:?}: {error}");
            }
        }
        timeout *= 2;
    }
}

fn value_of(poll: &Poll, signal: Signal) -> &Result<Value, Unknown> {
    let mut found = poll.values.iter().filter(|(of, _)| *of == signal);
    let (_, value) = found.next().unwrap();
    assert!(found.next().is_none(), "two values of {signal:?}");
    value
}
