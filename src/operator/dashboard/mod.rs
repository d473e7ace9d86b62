//! The dashboard: read-only pages, rendered here and kept current by server-sent events. They work without JavaScript.
//!
//! A [`Source`] gives the objects and, where it has them, the latest values: the operator has both in memory, and
//! `mainstay dashboard` reads the objects with the rights of its user. `views` selects what a page says, which is also its
//! JSON, and `pages` draws that.

mod facts;
mod live;
mod pages;
mod server;
#[cfg(test)]
mod tests;
mod text;
mod views;

pub use facts::{
    Details, Filter, FoundTargets, LiveNetwork, Lookup, Mark, NetworkRow, Overview, Partner, Partners, Period,
    PolicyDetails, Problem, ProtectedPolicies, RelayerValues, ShownHealth, SignalValue, Source, State, Subject,
    TargetRow, Threshold, UpgradeDetails, UpgradeOutlook, describe_connections, describe_steps, describe_waits,
    infer_health,
};
pub use server::{router, serve};
pub use text::{format_account, text_lines};
