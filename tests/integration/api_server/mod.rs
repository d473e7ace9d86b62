//! Tests of the custom resources, the admission policies and the operator process at an API server.
//!
//! They use the API server in memory. With `KUBEBUILDER_ASSETS` set to a directory with `etcd` and `kube-apiserver`, they
//! use the real one, and `--include-ignored` adds the tests of roles and admission policies. `HELM` is the path of Helm.

#![allow(missing_docs, clippy::unwrap_used)]

mod alerts;
mod apiserver;
mod busy;
mod crds;
mod duplicates;
mod failover;
mod gate;
mod group;
mod groups;
mod handovers;
mod launchers;
mod leaders;
mod load;
mod offline;
mod online;
mod operator;
mod proofs;
mod readiness;
mod refusals;
#[cfg(target_os = "linux")]
mod scale;
mod shards;
mod signers;
mod signing;
mod stage;
mod stop;
mod strangers;
mod strays;
mod tenants;
mod unreadable;
mod upgrade;
mod validator;
mod versions;
