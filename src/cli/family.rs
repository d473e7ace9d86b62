//! Parses the family of a network on the command line, and other names of the API.

use std::fmt::Debug;

use mainstay_resources::Family;

pub fn family(text: &str) -> Result<Family, String> {
    find_variant(text, &Family::ALL).map_err(|names| format!("unknown family: write one of {names}"))
}

/// Accepts any spelling: `CometBFT`, `cometbft`, `ethereum-execution`. The error lists the known names.
pub fn find_variant<T: Copy + Debug>(text: &str, known: &[T]) -> Result<T, String> {
    let names: Vec<_> = known.iter().map(|variant| format!("{variant:?}")).collect();
    let found = names.iter().position(|name| plain(name) == plain(text));
    found.map(|index| known[index]).ok_or_else(|| names.join(", "))
}

/// What all spellings of a name have in common.
pub fn plain(text: &str) -> String {
    text.to_lowercase().replace(['-', '_'], "")
}
