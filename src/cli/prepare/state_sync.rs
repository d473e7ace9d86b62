//! The section `[statesync]` of `CometBFT`'s `config.toml` (0.38). A trusted block that is written in Git has expired by the
//! time it is needed.

use std::{fs, io, iter, path::Path};

use jiff::SignedDuration;
use mainstay_resources::TrustedBlock;
use toml_edit::{DocumentMut, Item, TableLike, Value, value};

use super::files;

const MARK: &str = " # set by mainstay prepare";
const DEFAULT_TRUST_PERIOD: SignedDuration = SignedDuration::from_hours(168);
/// Tendermint 0.35 and Sei's fork of it have hyphens.
const SPELLINGS: [Keys; 2] = [
    Keys { servers: "rpc_servers", height: "trust_height", hash: "trust_hash", period: "trust_period" },
    Keys { servers: "rpc-servers", height: "trust-height", hash: "trust-hash", period: "trust-period" },
];

struct Keys {
    servers: &'static str,
    height: &'static str,
    hash: &'static str,
    period: &'static str,
}

/// Whether [`configure`] would work, given a block.
pub(super) fn check(path: &Path) -> io::Result<()> {
    edit(path, |section, keys| read_trust_period(section, keys).map(drop)).map(drop).map_err(failed(path))
}

pub(super) fn configure(path: &Path, block: Option<&TrustedBlock>, now: i64) -> io::Result<()> {
    let write = || {
        let block =
            block.ok_or_else(|| io::Error::other("no healthy node or reference has confirmed a recent block"))?;
        let Some(text) = edit(path, |section, keys| set_block(section, keys, block, now))? else { return Ok(()) };
        files::write(&path.canonicalize()?, text.as_bytes(), Some(&fs::metadata(path)?))
    };
    write().map_err(failed(path))
}

fn failed(path: &Path) -> impl Fn(io::Error) -> io::Error {
    move |error| io::Error::other(format!("state sync cannot be set up in {}: {error}", path.display()))
}

/// The new text, if it differs. A node ignores keys in another spelling than its own, so the file has to show that.
fn edit(path: &Path, change: impl Fn(&mut dyn TableLike, &Keys) -> io::Result<()>) -> io::Result<Option<String>> {
    let (text, real) = (files::read_text(path)?, path.canonicalize()?);
    if files::list_mount_points().contains(&real) {
        return Err(io::Error::other("it is mounted: let an earlier init container copy it to the volume"));
    }
    real.parent().map_or(Ok(()), files::check_writable)?;
    // The parser's message quotes the line, which may have a secret.
    let mut config: DocumentMut = text.parse().map_err(|_| io::Error::other("it is not valid TOML"))?;
    let unknown = || io::Error::other("it has no section [statesync] with trust_height or trust-height: add that");
    let section = config.get_mut("statesync").and_then(Item::as_table_like_mut).ok_or_else(unknown)?;
    let is_used = |keys: &&Keys| {
        [keys.servers, keys.height, keys.hash, keys.period].iter().any(|key| section.contains_key(key))
    };
    let used: Vec<_> = SPELLINGS.iter().filter(is_used).collect();
    if used.is_empty() {
        return Err(unknown());
    }
    used.into_iter().try_for_each(|keys| change(section, keys))?;
    Ok(Some(config.to_string()).filter(|changed| *changed != text))
}

fn read_trust_period(section: &dyn TableLike, keys: &Keys) -> io::Result<SignedDuration> {
    let Some(written) = section.get(keys.period) else { return Ok(DEFAULT_TRUST_PERIOD) };
    let period = written.as_str().and_then(|text| text.parse().ok());
    let period =
        period.or(written.as_integer().map(SignedDuration::from_nanos)).filter(SignedDuration::is_positive);
    period.ok_or_else(|| io::Error::other(format!("write a {} such as \"168h\"", keys.period)))
}

fn set_block(section: &mut dyn TableLike, keys: &Keys, oldest: &TrustedBlock, now: i64) -> io::Result<()> {
    // The other half of the period is for the sync.
    let not_before = now - read_trust_period(section, keys)?.as_secs() / 2;
    let block = iter::once(oldest).chain(&oldest.newer).find(|block| block.time.is_none_or(|at| at >= not_before));
    let block =
        block.ok_or_else(|| io::Error::other(format!("the newest block is too old for {}", keys.period)))?;
    if needs_servers(section, keys) {
        if block.servers.is_empty() {
            return Err(io::Error::other(format!("no pod is healthy, so write {} there", keys.servers)));
        }
        // It wants two, and accepts the same one twice.
        let servers = block.servers.iter().cycle().take(block.servers.len().max(2)).map(String::as_str);
        *section.entry(keys.servers).or_insert(Item::None) =
            value(Value::from(servers.collect::<Vec<_>>().join(",")).decorated(" ", MARK));
    }
    let height = i64::try_from(block.height).map_err(io::Error::other)?;
    for (key, new) in [("enable", value(true)), (keys.height, value(height)), (keys.hash, value(&block.hash))] {
        *section.entry(key).or_insert(Item::None) = new;
    }
    Ok(())
}

/// The owner's servers stay. Those of an earlier resync were addresses of pods.
fn needs_servers(section: &dyn TableLike, keys: &Keys) -> bool {
    let is_ours = |servers: &Value| {
        servers.decor().suffix().and_then(|text| text.as_str()).map(str::trim) == Some(MARK.trim())
    };
    let is_empty = |servers: &Value| match servers {
        Value::Array(list) => list.is_empty(),
        text => text.as_str().is_none_or(|text| text.trim_matches([' ', ',']).is_empty()),
    };
    section.get("use-p2p").and_then(Item::as_bool) != Some(true)
        && section
            .get(keys.servers)
            .and_then(Item::as_value)
            .is_none_or(|servers| is_ours(servers) || is_empty(servers))
}
