//! The dashboard: read-only pages, rendered here and kept current by server-sent events. They work without JavaScript.
//!
//! A [`Source`] gives the objects and, where it has them, the latest values: the operator has both in memory, and
//! `mainstay dashboard` reads the objects with the rights of its user.

mod facts;
mod live;
mod pages;
mod server;
#[cfg(test)]
mod tests;
mod text;

pub use facts::{
    Action, Details, Filter, LiveNetwork, Look, Mark, Matter, NetworkRow, Overview, RelayerValues, SignalValue,
    Source, State, Subject, TargetRow, describe_signer,
};
pub use server::{router, serve};
pub use text::text_lines;
