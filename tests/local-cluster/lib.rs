//! What the tests have to know about the local cluster. `README.md` describes its use.

pub mod go_runtime;
pub mod kind;
