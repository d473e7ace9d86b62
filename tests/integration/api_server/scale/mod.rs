//! Ten thousand pods in fifty networks on the real API server.

mod endpoints;
mod fleet;
mod growth;
mod nodes;
mod soak;
mod storm;
