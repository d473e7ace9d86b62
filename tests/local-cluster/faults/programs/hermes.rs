//! The faults of Hermes. They are held out: do not write rules for causes from them.
use super::{find_provided, wasmd};
use crate::faults::shell::Shell;
use crate::faults::table::Cause::{Configuration, Key, OutOfMemory, Upstream, Wallet};
use crate::faults::table::{Fault, Program, Role, at_start, running};
use crate::run::Result;

pub const HERMES: Program = Program {
    name: "hermes",
    script: concat!(include_str!("wasmd.sh"), include_str!("hermes.sh")),
    install,
    roles: &[Role { name: "relayer", has_head: false, seconds: 39, faults: &[FAULTS] }],
};

#[rustfmt::skip]
const FAULTS: &[Fault] = &[
    at_start("wrong flag", Configuration, "FLAGS=--scan-all", &["Found argument"]),
    at_start("configuration missing", Configuration, "rm config.toml", &["path error"]),
    at_start("broken configuration", Configuration, "echo '[[chains' >>config.toml", &["parse error"]),
    at_start("misspelt setting", Configuration, "sed -i s/max_gas/gas_limit/ config.toml", &["unknown field"]),
    at_start("wrong owner", Configuration, "give_to_root .; chmod 600 config.toml", &["failed to open file"]),
    at_start("port taken", Configuration, "take_port 3001", &["Address already in use"]),
    at_start("key missing", Key, "rm keys/chain-2/*/relayer.json", &["cannot find key file"]),
    at_start("key truncated", Key, "halve keys/chain-2/*/relayer.json", &["EOF while parsing"]),
    at_start("wallet never funded", Wallet, "replace_wallet", &["not found"]),
    at_start("wallet nearly empty", Wallet, "replace_wallet 1stake", &["insufficient funds"]),
    at_start("too little memory", OutOfMemory, "limit_memory 4M", &[]),
    at_start("nodes absent at start", Upstream, "refuse 16657,19090,26657,29090", &["Connection refused"]),
    at_start("gRPC absent at start", Upstream, "refuse 19090,29090", &["error in underlying transport"]),
    running("node lost", Upstream, "refuse 26657,29090", &["Connection refused"]),
    running("node hangs", Upstream, "silence 26657,29090", &["timed out"]),
];

fn install(shell: &mut Shell) -> Result<()> {
    wasmd::install(shell)?;
    shell.share(&find_provided("PROGRAM_HERMES")?, "bin/hermes")
}
