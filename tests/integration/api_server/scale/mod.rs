//! Ten thousand pods in fifty networks on the real API server.

mod fleet;
mod growth;
mod nodes;
mod soak;
