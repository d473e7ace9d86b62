//! The ledger of a network: its limits hold whatever two operators do, and it stays small.

mod ceilings;
#[expect(clippy::struct_excessive_bools)]
mod limits;
mod model;
mod pruning;
