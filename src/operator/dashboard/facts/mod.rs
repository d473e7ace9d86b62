//! What the pages say, as plain data.

pub mod connected_chains;
pub mod incidents;
mod networks;
pub mod overview;
mod signer;
mod state;

pub use mainstay_analysis::format;
pub use networks::NetworkRow;
pub use overview::{Action, Filter, Look, Matter, Overview, Subject};
pub use signer::describe_signer;
pub use state::{Details, LiveNetwork, Mark, RelayerValues, SignalValue, Source, State, TargetRow};
