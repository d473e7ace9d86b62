//! PURE. The standard signals, samples and readings, and the latest values of each target.

mod arrival;
mod catalogue;
pub mod float;
mod head_history;
pub mod kubernetes;
mod latest_values;
pub mod log;
mod mask;
pub mod metrics;
mod past_numbers;
mod peer_observation;
mod reported;
mod sample;
pub mod text;
mod time;
pub mod words;

pub use arrival::Arrival;
pub use catalogue::{CustomName, SIGNALS, Signal, Unit};
pub use head_history::{DOUBT_AFTER, HeadHistory, Progress, slow_block};
pub use latest_values::{Fault, Latest, LatestValues};
pub use past_numbers::LastKnown;
pub use peer_observation::PeerObservation;
pub use reported::{
    AppState, Block, CounterReading, Hash, Identity, Position, QuorumReport, Reported, ShortHash, Upgrade,
};
pub use sample::{Poll, Reading, Sample, Timeout, Unknown, Value};
pub use time::{Mono, Now, Server, Wall};
