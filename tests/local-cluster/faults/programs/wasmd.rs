//! The faults of a Cosmos SDK chain.
use super::cometbft::CONSENSUS;
use crate::faults::shell::Shell;
use crate::faults::table::Cause::{Configuration, DataCorrupt, UpgradeNeeded, WrongState};
use crate::faults::table::{Fault, Program, Role, at_start, running};
use crate::run::Result;
use crate::tools;

pub const WASMD: Program = Program {
    name: "wasmd",
    script: include_str!("wasmd.sh"),
    install,
    roles: &[Role { name: "node", has_head: true, seconds: 24, faults: &[CONSENSUS, OWN] }],
};

#[rustfmt::skip]
const OWN: &[Fault] = &[
    at_start("application tables overwritten", DataCorrupt, "overwrite data/application.db/*.ldb", &["corruption"]),
    at_start("application tables missing", DataCorrupt, "rm data/application.db/*.ldb", &["file missing"]),
    at_start("block store from an older backup", DataCorrupt, "restore_earlier data/blockstore.db", &["is higher than core"]),
    at_start("application has another state", WrongState, "use_other_state", &["AppHash does not match"]),
    at_start("no minimum gas price", Configuration, "sed -i /^minimum-gas-prices/d config/app.toml", &["set min gas price"]),
    running("upgrade height reached", UpgradeNeeded, "reach_upgrade", &["NEEDED at height"]),
    running("old release started after the upgrade", UpgradeNeeded, "reach_upgrade; kill_and_start", &["NEEDED at height"]),
];

pub fn install(shell: &mut Shell) -> Result<()> {
    // The whole folder, because its library is beside it.
    shell.share(&tools::WASMD.ensure()?, "wasmd")?;
    shell.run(&format!("PATH=/mnt/wasmd:$PATH WASMD_VERSION={}", tools::WASMD.version()?)).map(drop)
}
