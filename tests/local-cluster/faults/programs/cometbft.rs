//! The faults of `CometBFT`.
use crate::faults::table::Cause::{Configuration, DataCorrupt, DiskFull, Key, OutOfMemory, Partner};
use crate::faults::table::{Fault, Program, Role, at_start, running};
use crate::tools;

pub const COMETBFT: Program = Program {
    name: "cometbft",
    script: include_str!("cometbft.sh"),
    install: |shell| shell.share(&tools::path("cometbft")?, "bin/cometbft"),
    roles: &[Role { name: "node", has_head: true, seconds: 21, faults: &[CONSENSUS, OWN] }],
};

/// Those of every program that has `CometBFT` in it.
#[rustfmt::skip]
pub const CONSENSUS: &[Fault] = &[
    at_start("block tables truncated", DataCorrupt, "halve data/blockstore.db/*.ldb", &["leveldb/table: corruption"]),
    at_start("state tables missing", DataCorrupt, "rm data/state.db/*.ldb", &["file missing"]),
    at_start("manifest empty", DataCorrupt, "empty data/blockstore.db/MANIFEST-*", &["manifest corrupted"]),
    at_start("block store removed", DataCorrupt, "rm -r data/blockstore.db", &["height mismatch"]),
    at_start("signing state empty", Key, "empty data/priv_validator_state.json", &["Error reading PrivValidator state"]),
    at_start("signing state missing", Key, "rm data/priv_validator_state.json", &["priv_validator_state.json: no such file"]),
    at_start("key truncated", Key, "halve config/priv_validator_key.json", &["Error reading PrivValidator key"]),
    at_start("disk full at start", DiskFull, "fill_disk", &["no space left on device"]),
    running("disk fills", DiskFull, "fill_disk", &["no space left on device"]),
    at_start("read-only disk", Configuration, "make_read_only", &["read-only file system"]),
    at_start("wrong owner", Configuration, "give_to_root data", &["permission denied"]),
    at_start("wrong flag", Configuration, "FLAGS=--fast_sync", &["unknown flag"]),
    at_start("broken configuration", Configuration, "echo '[p2p' >>config/config.toml", &["toml:"]),
    at_start("port taken", Configuration, "take_port 26657", &["address already in use"]),
    at_start("too little memory", OutOfMemory, "limit_memory 8M", &[]),
    running("killed while writing", DataCorrupt, "kill_and_start", &[]),
];

#[rustfmt::skip]
const OWN: &[Fault] = &[
    at_start("state store removed", DataCorrupt, "rm -r data/state.db", &["StoreBlockHeight"]),
    at_start("consensus log overwritten", DataCorrupt, "overwrite data/cs.wal/wal", &["DataCorruptionError"]),
    at_start("key missing", Key, "rm config/priv_validator_key.json", &["This node is not a validator"]),
    at_start("signing state ahead", Key, "edit_json data/priv_validator_state.json '.height = \"9000\"'", &["height regression"]),
    at_start("remote signer absent", Partner, "FLAGS=--priv_validator_laddr=tcp://127.0.0.1:26659", &["can't get pubkey"]),
    at_start("wrong genesis", Configuration, "FLAGS=--genesis_hash=$(sha256sum <config/genesis.json | head -c 64); edit_json config/genesis.json '.chain_id = \"other\"'", &["does not match"]),
];
