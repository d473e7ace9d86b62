//! Parses the family of a network on the command line.

use mainstay_resources::Family;

/// Accepts any spelling: `CometBFT`, `cometbft`, `ethereum-execution`.
pub fn family(text: &str) -> Result<Family, String> {
    let plain = |text: &str| text.to_lowercase().replace(['-', '_'], "");
    let found = Family::ALL.into_iter().find(|family| plain(&format!("{family:?}")) == plain(text));
    found.ok_or_else(|| {
        let names = Family::ALL.map(|family| format!("{family:?}"));
        format!("unknown family: write one of {}", names.join(", "))
    })
}
