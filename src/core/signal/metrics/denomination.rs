//! The decimal places of Cosmos denominations. Relayers export balances in the smallest unit, with only its name.

/// Follows the convention of SI prefixes (`uatom`, `nhash`, `aevmos`), with well-known exceptions. `None` if the name does
/// not show it, as for `ibc/…`.
pub fn decimals(denomination: &str) -> Option<u32> {
    match denomination {
        "inj" | "rowan" | "wei" => Some(18),
        // The default of the SDK, whose voting power counts millions of it.
        "stake" => Some(6),
        name if name.contains('/') => None,
        name if name.starts_with('u') => Some(6),
        name if name.starts_with('n') => Some(9),
        name if name.starts_with('a') => Some(18),
        _ => None,
    }
}
