//! What the pages and `mainstay status` are made of, as plain data.

pub mod connected_chains;
mod details;
mod filter;
mod networks;
mod overview;
mod problems;
mod protection;
mod state;

pub use details::{
    Details, FoundTargets, Lookup, Mark, Partner, Partners, Period, PolicyDetails, SignalValue, TargetRow,
    Threshold, UpgradeDetails, UpgradeOutlook,
};
pub use filter::Filter;
pub use mainstay_analysis::format;
pub use networks::{NetworkRow, count_by_health, row as describe_network};
pub use overview::Overview;
pub use problems::{Problem, ShownHealth, Subject, infer_health, list_of_policy};
pub use protection::{ProtectedPolicies, describe_connections, describe_steps, describe_waits};
pub use state::{LiveNetwork, RelayerValues, Source, State, names};
