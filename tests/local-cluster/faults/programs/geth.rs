//! The faults of geth.
use crate::faults::table::Cause::{Configuration, DataCorrupt, DiskFull, OutOfMemory, Upstream};
use crate::faults::table::{Fault, Program, Role, at_start, running};
use crate::tools;

pub const GETH: Program = Program {
    name: "geth",
    script: include_str!("geth.sh"),
    install: |shell| shell.share(&tools::path("geth")?, "bin/geth"),
    roles: &[Role { name: "node", has_head: true, seconds: 42, faults: &[EXECUTION, OWN] }],
};

/// Those of geth and its forks.
#[rustfmt::skip]
pub const EXECUTION: &[Fault] = &[
    at_start("tables truncated", DataCorrupt, "halve geth/chaindata/*.sst", &["size mismatch"]),
    at_start("tables missing", DataCorrupt, "rm geth/chaindata/*.sst", &["unknown to the objstorage provider"]),
    at_start("manifest missing", DataCorrupt, "rm geth/chaindata/MANIFEST-*", &["could not open manifest"]),
    at_start("disk full at start", DiskFull, "fill_disk", &["no space left on device"]),
    running("disk fills", DiskFull, "fill_disk", &["Low disk space"]),
    at_start("read-only disk", Configuration, "make_read_only", &["read-only file system"]),
    at_start("wrong owner", Configuration, "give_to_root geth", &["permission denied"]),
    at_start("wrong flag", Configuration, "FLAGS=--rpcapi=eth", &["flag provided but not defined"]),
    at_start("broken configuration", Configuration, "echo '[Eth' >config.toml; FLAGS=--config=config.toml", &["invalid TOML syntax"]),
    at_start("port taken", Configuration, "take_port 8545", &["address already in use"]),
    at_start("too little memory", OutOfMemory, "limit_memory 12M", &[]),
    running("killed while writing", DataCorrupt, "kill_and_start", &[]),
];

#[rustfmt::skip]
const OWN: &[Fault] = &[
    at_start("wrong state scheme", Configuration, "FLAGS=--state.scheme=hash", &["incompatible state scheme"]),
    at_start("tables overwritten", DataCorrupt, "overwrite geth/chaindata/*.sst", &["Head state missing"]),
    at_start("wrong genesis", Configuration, "echo --sepolia >network", &["incompatible genesis"]),
    at_start("no beacon node", Upstream, "echo --networkid=1337 >network", &["no beacon client seen"]),
];
