//! The custom resources, the admission policies and the operator at an API server without kubelets or controllers.
//!
//! By default a test runs in virtual time, with the API server in memory and the operator in this process. With
//! `KUBEBUILDER_ASSETS` set to a folder with `etcd` and `kube-apiserver`, the same test runs in real time with those and the
//! `mainstay` binary, which compares the two servers. Only the real one enforces roles and admission policies: their tests
//! are ignored. `HELM` is the path of Helm.

#![allow(missing_docs, clippy::unwrap_used)]

mod admission;
mod alertmanager;
mod definitions;
mod duplicate_keys;
mod emergency_stop;
mod failover;
mod fencing_proofs;
mod fixtures;
mod foreign_objects;
mod handovers;
mod invalid_orders;
mod key_sets;
mod other_operators;
mod readiness_gate;
#[cfg(target_os = "linux")]
mod regions;
#[cfg(target_os = "linux")]
mod scale;
mod second_signer;
mod shards;
mod signer_clock;
mod tenants;
mod uninstall;
mod unknown_record_fields;
mod unknown_requests;
mod unreadable_objects;
mod unreadable_signing_objects;
mod upgrade;
mod validation;
mod warnings;
