//! Parses the family of a network on the command line.

use mainstay_resources::Family;

/// Accepts any spelling: `CometBFT`, `cometbft`, `ethereum-execution`.
pub fn family(text: &str) -> Result<Family, String> {
    let plain = |text: &str| text.to_lowercase().replace(['-', '_'], "");
    let found = FAMILIES.iter().find(|(name, _)| plain(name) == plain(text));
    found.map(|(_, family)| *family).ok_or_else(|| {
        let names: Vec<_> = FAMILIES.iter().map(|(name, _)| *name).collect();
        format!("unknown family: write one of {}", names.join(", "))
    })
}

pub const FAMILIES: [(&str, Family); 6] = [
    ("CometBFT", Family::CometBFT),
    ("EthereumExecution", Family::EthereumExecution),
    ("EthereumConsensus", Family::EthereumConsensus),
    ("Substrate", Family::Substrate),
    ("Solana", Family::Solana),
    ("Other", Family::Other),
];
