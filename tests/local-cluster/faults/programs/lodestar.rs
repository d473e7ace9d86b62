//! The faults of Lodestar. They are held out: do not write rules for causes from them.
use super::find_provided;
use crate::faults::shell::Shell;
use crate::faults::table::Cause::{Configuration, DataCorrupt, DiskFull, Key, OutOfMemory, Partner, Upstream};
use crate::faults::table::{Fault, Program, Role, at_start, running};
use crate::run::Result;
use std::path::Path;

pub const LODESTAR: Program = Program {
    name: "lodestar",
    script: include_str!("lodestar.sh"),
    install,
    roles: &[
        Role { name: "beacon", has_head: true, seconds: 90, faults: &[OF_BEACON] },
        Role { name: "validator", has_head: false, seconds: 90, faults: &[OF_VALIDATOR] },
    ],
};

#[rustfmt::skip]
const OF_BEACON: &[Fault] = &[
    at_start("tables missing", DataCorrupt, "rm chain-db/*.ldb", &["Database is not open"]),
    at_start("tables overwritten", DataCorrupt, "overwrite chain-db/*.ldb", &[]),
    at_start("manifest empty", DataCorrupt, "empty chain-db/MANIFEST-*", &["Database is not open"]),
    at_start("disk full at start", DiskFull, "fill_disk", &[]),
    at_start("read-only disk", Configuration, "make_read_only", &["read-only file system"]),
    at_start("wrong owner", Configuration, "give_to_root chain-db", &[]),
    at_start("wrong flag", Configuration, "FLAGS=--http-port=5052", &["Unknown argument"]),
    at_start("port taken", Configuration, "take_port 9597", &["EADDRINUSE"]),
    at_start("too little memory", OutOfMemory, "limit_memory 48M", &[]),
    at_start("heap too small", OutOfMemory, "VARIABLES=NODE_OPTIONS=--max-old-space-size=24", &["heap out of memory"]),
];

#[rustfmt::skip]
const OF_VALIDATOR: &[Fault] = &[
    at_start("broken configuration", Configuration, "halve config.json", &["JSON"]),
    at_start("parameters of another chain", Configuration, "sed -i s/3/12/ config.json", &["SECONDS_PER_SLOT"]),
    at_start("key stores truncated", Key, "halve keystores/*/*.json", &["JSON"]),
    at_start("key stores missing", Key, "rm -r keystores/*", &["No local keystores"]),
    at_start("slashing protection damaged", Key, "empty validator-db/MANIFEST-*", &["Database is not open"]),
    at_start("beacon node absent at start", Upstream, "refuse 9596", &["ECONNREFUSED"]),
    running("beacon node lost", Upstream, "refuse 9596", &["ECONNREFUSED"]),
    at_start("remote signer absent", Partner, "FLAGS='--externalSigner.url=http://127.0.0.1:9100 --externalSigner.fetch'", &["ECONNREFUSED"]),
];

fn install(shell: &mut Shell) -> Result<()> {
    let script = find_provided("PROGRAM_LODESTAR")?;
    shell.share(script.ancestors().nth(2).ok_or("Lodestar is not in node_modules")?, "node_modules")?;
    let node = find_provided("PROGRAM_NODE")?;
    shell.share(&node, "bin/node")?;
    shell.share(&node.with_file_name("../lib"), "lib")?;
    let keystores = Path::new(env!("CARGO_MANIFEST_DIR")).with_file_name("e2e/chains/lodestar/keystores.mjs");
    shell.share(&keystores, "keystores.mjs")
}
