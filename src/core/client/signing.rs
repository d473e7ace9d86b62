//! Whether a client signs. The settings of all clients are looked for in each, because its image may have any name.

use super::{ContainerSetup, Settings};

#[rustfmt::skip]
pub(super) const SETTINGS: &[&str] = &[
    // CometBFT, Substrate and Agave.
    "priv-validator-laddr", "validator", "collator", "vote-account",
    // op-node and Nitro.
    "sequencer-enabled", "p2p-sequencer-key", "node-sequencer", "execution-sequencer-enable", "node-batch-poster-enable",
    "node-staker-enable",
    // Validator clients, and beacon nodes that have one built in.
    "validator-keys", "validators-dir", "keystore-dir", "keystoresdir", "importkeystores", "wallet-dir", "web3-signer-url",
    "validators-external-signer-url", "externalsigner-url", "validator-api-enabled", "keymanager",
    // Execution clients on a chain of authorities. Nethermind's variables have `CONFIG` after the section.
    "mine", "geth-mine", "miner-enabled", "miner-mine", "init-ismining", "initconfig-ismining", "mining-enabled",
    "miningconfig-enabled", "keystore-blockauthoraccount", "keystoreconfig-blockauthoraccount",
];
/// Those of development chains. Elsewhere than in a flag, these words mean something else.
const FLAGS: [&str; 7] = ["dev", "alice", "bob", "charlie", "dave", "eve", "ferdie"];
const SUBCOMMANDS: [&str; 3] = ["vc", "validator_client", "validator-client"];
#[rustfmt::skip]
const PROGRAMS: [&str; 11] = [
    "prysm-validator", "nimbus-validator-client", "vouch", "vero", "charon", "web3signer", "dirk", "horcrux", "tmkms",
    "op-batcher", "op-proposer",
];
/// These have a validator client of their own, or a consensus client that decides.
#[rustfmt::skip]
const WITHOUT_KEYS: [&str; 10] =
    ["geth", "op-geth", "client-go", "go-ethereum", "reth", "op-reth", "erigon", "lighthouse", "beacon-chain", "lodestar"];

impl Settings {
    /// Names the setting that makes the client sign.
    pub fn find_signing(&self) -> Option<String> {
        let does_not_vote = self.find_enabled(&["no-voting"]).is_some();
        let mut found = self.all.iter().filter(|setting| {
            (SETTINGS.iter().any(|name| setting.has_full_name(name))
                || (setting.is_flag() && FLAGS.contains(&setting.name.as_str())))
                && setting.is_enabled()
                && !(does_not_vote && setting.has_full_name("vote-account"))
        });
        Some(found.next()?.describe())
    }
}

impl ContainerSetup {
    /// Names the setting, program or volume that shows that it signs.
    pub fn find_signing(&self) -> Option<String> {
        let settings = &self.settings;
        // Scripts have the word `validator` in their messages, too.
        let is_validator_client = settings.has_subcommand(&SUBCOMMANDS)
            || settings.programs.iter().any(|program| program == "validator")
            || (settings.has_subcommand(&["validator"])
                && self.find_program(&["lodestar", "lighthouse", "prysm", "prysm-sh"]).is_some());
        settings
            .find_signing()
            .or_else(|| is_validator_client.then(|| "the command of a validator client".into()))
            .or_else(|| Some(format!("the program {}", self.find_program(&PROGRAMS)?)))
            .or_else(|| Some(format!("its volume {} seems to hold keys", self.key_volume.as_ref()?)))
    }

    /// Whether no file makes it sign.
    pub fn signs_only_by_flag(&self) -> bool {
        // BNB Smart Chain has kept the name of geth's program.
        self.find_program(&WITHOUT_KEYS).is_some() && self.find_program(&["bsc"]).is_none()
    }
}
