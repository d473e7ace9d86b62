//! The homes of a chain's nodes: keys, genesis and configuration.
use crate::chain::{Member, Spec};
use crate::image::USER;
use crate::joining::RunningChain;
use crate::run::{Context, Failure, Result, command, make_dir, output, write};
use crate::tools;
use mainstay_local_cluster::kind::Kind;
use serde_json::Value;
use std::fs;
use std::path::Path;

/// Creates the homes of all `members` in `dir`. Each member has the address of its Service.
pub fn create(dir: &Path, spec: &Spec, members: &[(Member, String)], joined: Option<&RunningChain>) -> Result<()> {
    // Renamed when complete, so that an incomplete chain is never used.
    let work = dir.with_extension("new");
    let _ = fs::remove_dir_all(&work);
    make_dir(&work)?;
    let gated = u32::from(spec.gated);
    let (validators, others) = (spec.validators + gated, spec.full_nodes + gated);
    // Of nodes that join, only the homes and keys are used.
    let (validators, others) = if joined.is_some() { (validators + others, 0) } else { (validators, others) };
    let program = tools::path(spec.kind.program())?;
    match spec.kind {
        Kind::Cometbft => {
            let args = ["testnet", "--node-dir-prefix=node", "--populate-persistent-peers=false"];
            let numbers = [format!("--v={validators}"), format!("--n={others}")];
            output(command(&program, args).args(numbers).arg("--o").arg(&work))?;
        }
        Kind::Wasmd => wasmd(&program, &work, spec.chain_id(), validators, others)?,
    }
    let mut peers = Vec::new();
    for (index, (member, address)) in members.iter().enumerate() {
        let home = work.join(member.pod());
        fs::rename(work.join(format!("node{index}")), &home).context(format_args!("making {}", home.display()))?;
        let id = output(command(&program, spec.kind.node_id()).arg("--home").arg(&home))?;
        peers.push(format!("{}@{address}:26656", id.trim()));
    }
    for (index, (member, _)) in members.iter().enumerate() {
        let home = work.join(member.pod());
        let but_itself: Vec<_> = peers.iter().filter(|peer| **peer != peers[index]).map(String::as_str).collect();
        // Two empty nodes that meet first take each other's height for the head, and end their block sync.
        let peers = joined.map_or_else(|| but_itself.join(","), |chain| chain.peer.clone());
        configure(&home, spec, member, &peers)?;
        if let Some(chain) = joined {
            fs::copy(&chain.genesis, home.join("config/genesis.json")).context(chain.genesis.display())?;
        }
        give_away(&home)?;
    }
    if spec.gated {
        separate_key(&work)?;
    }
    fs::rename(&work, dir).context(format_args!("making {}", dir.display()))
}

/// Lets wasmd create the homes of validators with equal stake, and then those of nodes without stake.
fn wasmd(program: &Path, work: &Path, chain: &str, validators: u32, others: u32) -> Result<()> {
    let testnet = |count: u32, folder: &Path| {
        let args =
            ["testnet", "init-files", "--keyring-backend=test", "--node-daemon-home=.", "--chain-id", chain];
        let mut command = command(program, args);
        command.args([format!("--v={count}"), "--minimum-gas-prices=0stake".into()]).arg("--output-dir");
        output(command.arg(folder)).map(drop)
    };
    testnet(validators, work)?;
    if others == 0 {
        return Ok(());
    }
    // These are validators of another chain that never runs. Only their homes and keys are used.
    let aside = work.join("others");
    testnet(others, &aside)?;
    let genesis = work.join("node0/config/genesis.json");
    for index in 0..others {
        let home = work.join(format!("node{}", validators + index));
        fs::rename(aside.join(format!("node{index}")), &home)
            .context(format_args!("making {}", home.display()))?;
        fs::copy(&genesis, home.join("config/genesis.json"))
            .context(format_args!("copying {}", genesis.display()))?;
    }
    fs::remove_dir_all(&aside).context(format_args!("removing {}", aside.display()))
}

/// Moves the key of the validator that fails over out of its nodes' homes. They get a key that is in no validator set.
fn separate_key(work: &Path) -> Result<()> {
    let name = "priv_validator_key.json";
    let [a, b] = ["a-0", "b-0"].map(|home| work.join(home).join("config").join(name));
    let key = work.join("signer").join(name);
    make_dir(&work.join("signer"))?;
    fs::rename(&a, &key).context(format_args!("making {}", key.display()))?;
    fs::copy(&b, &a).context(format_args!("making {}", a.display()))?;
    give_away(&a)
}

fn configure(home: &Path, spec: &Spec, member: &Member, peers: &str) -> Result<()> {
    let path = home.join("config/config.toml");
    let mut text = fs::read_to_string(&path).context(format_args!("reading {}", path.display()))?;
    let quoted = |text: &str| format!("{text:?}");
    let commit = format!("{}ms", spec.block_time);
    for (key, value) in [
        ("moniker", quoted(&member.pod()).as_str()),
        ("timeout_commit", &quoted(&commit)),
        ("persistent_peers", &quoted(peers)),
        // Every node knows all others, so the addresses of deleted pods need not spread.
        ("pex", "false"),
        // All addresses are private, and may be shared.
        ("addr_book_strict", "false"),
        ("allow_duplicate_ip", "true"),
        // Peers reconnect to a restarted node at once.
        ("persistent_peers_max_dial_period", "\"3s\""),
        // A member that takes over would stop because of the other member's signatures.
        ("double_sign_check_height", "0"),
        ("prometheus", "true"),
    ] {
        text = set(&text, key, value).context(path.display())?;
    }
    let (loopback, all) = ("\"tcp://127.0.0.1:26657\"", "\"tcp://0.0.0.0:26657\"");
    text = text.replace(loopback, all);
    if !text.contains(all) {
        return Err(format!("{}: no RPC address {loopback}: has CometBFT changed?", path.display()).into());
    }
    write(&path, text)?;

    let path = home.join("config/genesis.json");
    let text = fs::read(&path).context(format_args!("reading {}", path.display()))?;
    let mut genesis: Value = serde_json::from_slice(&text).context(format_args!("reading {}", path.display()))?;
    genesis["chain_id"] = spec.chain_id().into();
    // So the chain does not depend on validators that join it.
    for validator in genesis.get_mut("validators").and_then(Value::as_array_mut).into_iter().flatten() {
        validator["power"] = "1000".into();
    }
    if spec.kind == Kind::Wasmd {
        // Ten minutes, as the default of 100 blocks means, with any block time. A validator that misses half is jailed.
        let window = 600_000 / spec.block_time;
        genesis["app_state"]["slashing"]["params"]["signed_blocks_window"] = window.to_string().into();
        // Tests wait for their proposals.
        let governance = &mut genesis["app_state"]["gov"]["params"];
        (governance["voting_period"], governance["expedited_voting_period"]) = ("12s".into(), "6s".into());
    }
    write(&path, format!("{genesis:#}\n"))
}

/// Replaces the value of a key that occurs once.
fn set(text: &str, key: &str, value: &str) -> Result<String> {
    let prefix = format!("{key} = ");
    let mut found = 0;
    let lines: Vec<String> = text
        .lines()
        .map(|line| {
            let hit = line.starts_with(&prefix);
            found += usize::from(hit);
            if hit { format!("{prefix}{value}") } else { line.to_owned() }
        })
        .collect();
    if found == 1 {
        Ok(lines.join("\n") + "\n")
    } else {
        Err(Failure::from(format!("{key} occurs {found} times")))
    }
}

/// Makes the pods' user the owner.
fn give_away(path: &Path) -> Result<()> {
    std::os::unix::fs::chown(path, Some(USER), Some(USER))
        .context(format_args!("changing the owner of {}", path.display()))?;
    if path.is_dir() {
        for entry in fs::read_dir(path).context(path.display())?.flatten() {
            give_away(&entry.path())?;
        }
    }
    Ok(())
}
