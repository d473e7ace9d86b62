//! Which installation a network belongs to. Two installations on one network would each keep limits of their own, so that
//! the first one claims the network in its ledger, and others do not act on it.

use mainstay_resources::NetworkLedgerSpec;

use crate::signal::Server;

/// How long (milliseconds) a network stays reserved after its installation was uninstalled: longer than the last process of
/// that installation lives.
const REST: u64 = 60_000;

/// Why `installation` must not act on the network of this ledger; `None` if it owns the network, or no installation does.
pub fn owned_by_another(ledger: &NetworkLedgerSpec, installation: &str, now: Server) -> Option<String> {
    let owner = &ledger.installation;
    if owner.is_empty() {
        return None;
    }
    if ledger.retired_at > 0 {
        let left = Server(ledger.retired_at).plus(REST).since(now);
        return (left > 0).then(|| {
            format!(
                "installation {owner} was uninstalled a short time ago: the network is free in {} s",
                left / 1000
            )
        });
    }
    (owner != installation).then(|| {
        format!(
            "the network belongs to installation {owner}, and only one may act on it; if that one is \
             gone for good, clear spec.installation of the NetworkLedger"
        )
    })
}

/// The ledger with `installation` as its owner, unless another one owns it.
pub fn claim(ledger: &NetworkLedgerSpec, installation: &str, now: Server) -> Result<NetworkLedgerSpec, String> {
    if let Some(why) = owned_by_another(ledger, installation, now) {
        return Err(why);
    }
    Ok(NetworkLedgerSpec { installation: installation.to_owned(), retired_at: 0, ..ledger.clone() })
}

/// The ledger after `installation` was uninstalled; unchanged if another one owns it.
pub fn leave(ledger: &NetworkLedgerSpec, installation: &str, now: Server) -> NetworkLedgerSpec {
    let mut next = ledger.clone();
    if next.installation == installation {
        next.retired_at = now.0;
    }
    next
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: Server = Server(1_000_000);

    fn owned(installation: &str) -> NetworkLedgerSpec {
        NetworkLedgerSpec { installation: installation.into(), ..NetworkLedgerSpec::default() }
    }

    #[test]
    fn the_first_installation_owns_a_network() {
        let ours = claim(&owned(""), "us", NOW).unwrap();
        assert_eq!(ours.installation, "us");
        assert_eq!(claim(&ours, "us", NOW).unwrap(), ours);
        assert!(claim(&ours, "them", NOW).unwrap_err().contains("belongs to installation us"));
    }

    #[test]
    fn a_network_is_reserved_after_an_uninstall() {
        let left = leave(&owned("us"), "us", NOW);
        for installation in ["us", "them"] {
            let soon = claim(&left, installation, NOW.plus(REST - 1)).unwrap_err();
            assert!(soon.contains("was uninstalled"), "{soon}");
            let later = claim(&left, installation, NOW.plus(REST)).unwrap();
            assert_eq!((later.installation.as_str(), later.retired_at), (installation, 0));
        }
    }

    #[test]
    fn an_uninstall_does_not_free_networks_of_others() {
        assert_eq!(leave(&owned("them"), "us", NOW), owned("them"));
    }
}
