//! Ten thousand pods in fifty networks on the real API server: `make bench-scale` and `make soak`.

mod fleet;
mod growth;
mod soak;
