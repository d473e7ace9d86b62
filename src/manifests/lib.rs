//! Manifests without a cluster: reads them as kubectl does, checks them as the API server and the operator would, and
//! explains them.

pub mod check;
pub mod explain;
mod policy_file;
mod read;

pub use policy_file::PolicyFile;
pub use read::{Document, SyntaxError, check_limits, documents, networks, objects, policies, rendered_documents};
