//! The whole operator in virtual time.

pub mod network;
pub mod scenario;
pub mod service;
