//! The faults of op-geth and op-node.
use super::geth::EXECUTION;
use crate::faults::shell::Shell;
use crate::faults::table::Cause::{Configuration, DataCorrupt, DiskFull, Key, OutOfMemory, Partner, Upstream};
use crate::faults::table::{Fault, Program, Role, at_start, running};
use crate::rollup::{commands, genesis};
use crate::run::Result;
use crate::tools::{self, OPTIMISM};

pub const OP_GETH: Program = Program {
    name: "op-geth",
    script: include_str!("optimism.sh"),
    install: |shell| install(shell, &OPTIMISM.replacement_version()?),
    roles: &[Role { name: "execution", has_head: true, seconds: 42, faults: &[EXECUTION, OF_OP_GETH] }],
};

pub const OP_NODE: Program = Program {
    name: "op-node",
    script: include_str!("optimism.sh"),
    install: |shell| install(shell, &OPTIMISM.version()?),
    roles: &[Role { name: "sequencer", has_head: true, seconds: 90, faults: &[OF_OP_NODE] }],
};

#[rustfmt::skip]
const OF_OP_GETH: &[Fault] = &[
    // On a chain this young it accepts the flag, and then finds no state.
    at_start("wrong state scheme", Configuration, "FLAGS=--state.scheme=hash", &["missing trie node"]),
    at_start("engine secret truncated", Configuration, "halve jwt", &["invalid JWT secret"]),
];

#[rustfmt::skip]
const OF_OP_NODE: &[Fault] = &[
    at_start("manifest missing", DataCorrupt, "rm safedb/MANIFEST-*", &["could not open manifest"]),
    at_start("disk full at start", DiskFull, "fill_disk", &["no space left on device"]),
    at_start("read-only disk", Configuration, "make_read_only", &["read-only file system"]),
    at_start("wrong owner", Configuration, "give_to_root .", &["permission denied"]),
    at_start("wrong flag", Configuration, "FLAGS=--l2.engine=geth", &["flag provided but not defined"]),
    at_start("broken configuration", Configuration, "halve rollup.json", &["failed to decode rollup config"]),
    at_start("wrong genesis", Configuration, "edit_json rollup.json '.genesis.l2.hash = .genesis.system_config.scalar'", &["expected L2 genesis hash to match"]),
    at_start("L1 of another chain", Configuration, "FLAGS=--l1=http://127.0.0.1:8545", &["incorrect L1 RPC chain id"]),
    at_start("wrong engine secret", Configuration, "printf %064d 7 >jwt", &["signature is invalid"]),
    at_start("port taken", Configuration, "take_port 9545", &["address already in use"]),
    at_start("key truncated", Key, "FLAGS=--p2p.sequencer.key=0000", &["invalid length"]),
    at_start("too little memory", OutOfMemory, "limit_memory 8M", &[]),
    at_start("L1 absent at start", Upstream, "refuse 7545", &["failed to dial L1"]),
    at_start("execution client absent at start", Partner, "refuse 8551", &["address unavailable", "failed to dial address"]),
    running("execution client lost", Partner, "refuse 8551", &["connection refused"]),
    running("L1 lost", Upstream, "refuse 7545", &["connection refused"]),
];

fn install(shell: &mut Shell, version: &str) -> Result<()> {
    for (name, path) in tools::rollup_programs()? {
        shell.share(&path, &format!("bin/{name}"))?;
    }
    genesis::create(&shell.locate("partners"))?;
    let variables = [
        ("VERSION", version),
        ("L1", commands::L1),
        ("OP_GETH", commands::OP_GETH),
        ("OP_NODE", commands::OP_NODE),
        ("SEQUENCING", commands::SEQUENCING),
    ];
    shell.run(&variables.map(|(name, value)| format!("{name}='{value}'")).join(" ")).map(drop)
}
