//! End-to-end tests of the installed chart on the local cluster with real chains. Each scenario has its own namespace, chain
//! and installation, so that scenarios run in parallel. `scripts/suites` starts the cluster first.

mod operator;
#[expect(dead_code, unused_imports, reason = "its own tests use the rest of it")]
#[path = "../../integration/faults/proxy.rs"]
mod proxy;
mod sink;

mod crash;
mod edits;
mod failover;
mod garbage;
mod halt;
mod heal;
mod hopeless;
mod lag;
mod leaders;
mod life;
mod limits;
mod peers;
mod people;
mod permissions;
mod readiness;
mod reroute;
mod smoke;
mod stalled_node;
mod workloads;
