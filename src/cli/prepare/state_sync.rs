//! The section `[statesync]` of `CometBFT`'s `config.toml` (0.38). A trusted block that is written in Git has expired by the
//! time it is needed.

use std::{fs, io, path::Path};

use mainstay_resources::TrustedBlock;
use toml_edit::{DocumentMut, Item, Value, table, value};

use super::files;

const MARK: &str = " # set by mainstay prepare";

pub(super) fn configure(path: &Path, block: Option<&TrustedBlock>) -> io::Result<()> {
    let block =
        block.ok_or_else(|| io::Error::other("no healthy node or reference has confirmed a recent block"))?;
    let text = fs::read_to_string(path)?;
    let mut config: DocumentMut = text.parse().map_err(io::Error::other)?;
    let section = config.entry("statesync").or_insert_with(table).as_table_like_mut();
    let section = section.ok_or_else(|| io::Error::other("statesync is not a section"))?;
    // The owner's servers stay. Those of an earlier resync were addresses of pods.
    let servers = section.get("rpc_servers").and_then(|servers| servers.as_value());
    let is_ours = servers.is_some_and(|of| of.decor().suffix().and_then(|text| text.as_str()) == Some(MARK));
    if is_ours || servers.and_then(Value::as_str).is_none_or(str::is_empty) {
        if block.servers.is_empty() {
            return Err(io::Error::other("no pod is healthy, so write rpc_servers there"));
        }
        // It wants two, and accepts the same one twice.
        let servers = block.servers.iter().cycle().take(block.servers.len().max(2)).map(String::as_str);
        *section.entry("rpc_servers").or_insert(Item::None) =
            value(Value::from(servers.collect::<Vec<_>>().join(",")).decorated(" ", MARK));
    }
    let height = i64::try_from(block.height).map_err(io::Error::other)?;
    for (key, new) in
        [("enable", value(true)), ("trust_height", value(height)), ("trust_hash", value(&block.hash))]
    {
        *section.entry(key).or_insert(Item::None) = new;
    }
    let changed = config.to_string();
    if changed == text { Ok(()) } else { files::write(path, changed.as_bytes(), Some(&fs::metadata(path)?)) }
}
