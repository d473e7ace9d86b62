//! When a chain needs a new release, and which image that is.

pub mod image;

use std::fmt;

use derive_more::Display;
use mainstay_resources::{Family, NetworkSpec};
use serde::{Deserialize, Serialize};

use crate::{
    policy::NetworkPlan,
    signal::{Upgrade, Wall},
};

/// From where on the chain needs the new release.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Activation {
    Height(u64),
    Time(Wall),
}

/// An upgrade whose activation is known: from the chain's plan, a client's forks, or the Network.
#[derive(Clone, Debug, PartialEq, Eq, Display)]
#[display("{name} at {activation}")]
pub struct Scheduled {
    pub name: String,
    pub activation: Activation,
    /// Whether the old release has to run until it halts there. Otherwise the new one may run ahead.
    pub halts: bool,
}

/// An entry of `spec.declaredUpgrades` or `spec.governance.images`.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Declared {
    pub name: String,
    pub image: Option<String>,
    pub replaces: Option<String>,
    pub activation: Option<Activation>,
}

impl Declared {
    pub(crate) fn all_of(spec: &NetworkSpec) -> Vec<Self> {
        let declared = spec.declared_upgrades.iter().map(|of| {
            let height = of.height.map(|height| Activation::Height(height.unsigned_abs()));
            let time = of.time.as_ref().map(|time| Activation::Time(Wall(time.0.as_millisecond())));
            let (name, image, replaces) = (of.name.clone(), of.image.clone(), of.replaces.clone());
            Self { name, image, replaces, activation: height.or(time) }
        });
        let images = spec.governance.iter().flat_map(|governance| &governance.images).map(|of| Self {
            name: of.upgrade.clone(),
            image: Some(of.image.clone()),
            replaces: None,
            activation: None,
        });
        declared.chain(images).collect()
    }
}

impl From<&Upgrade> for Scheduled {
    fn from(Upgrade { name, height, halts }: &Upgrade) -> Self {
        Self { name: name.clone(), activation: Activation::Height(*height), halts: *halts }
    }
}

impl fmt::Display for Activation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Height(height) => write!(f, "height {height}"),
            Self::Time(time) => jiff::Timestamp::from_millisecond(time.0).unwrap_or_default().fmt(f),
        }
    }
}

impl NetworkPlan {
    fn declared_as<'a>(&'a self, upgrade: &str) -> impl Iterator<Item = &'a Declared> {
        self.declared.iter().filter(move |of| of.name.eq_ignore_ascii_case(upgrade))
    }

    pub fn images_of<'a>(&'a self, upgrade: &str) -> impl Iterator<Item = &'a str> {
        self.declared_as(upgrade).filter_map(|of| of.image.as_deref())
    }

    /// The declared image for a container that runs `current`. A network may have several clients, so the repository decides.
    pub fn find_image(&self, upgrade: &str, current: &str) -> Option<&str> {
        let fits = |of: &&Declared| {
            of.image.iter().chain(&of.replaces).any(|other| image::repository(other) == image::repository(current))
        };
        self.declared_as(upgrade).filter(fits).find_map(|of| of.image.as_deref())
    }

    /// Whether `current` is a declared image of the upgrade, or a later version of it.
    pub fn is_release_of(&self, upgrade: &str, current: &str) -> bool {
        self.images_of(upgrade).any(|declared| declared == current || image::is_newer(current, declared))
    }

    /// The declared upgrades that have a height or a time.
    pub fn scheduled(&self) -> impl Iterator<Item = Scheduled> {
        self.declared.iter().filter_map(|of| {
            let activation = of.activation?;
            let halts = self.family == Family::CometBFT && matches!(activation, Activation::Height(_));
            Some(Scheduled { name: of.name.clone(), activation, halts })
        })
    }

    /// The fork that clients report for this Unix time in seconds. They report no name, but the Network may have one.
    pub fn fork_at(&self, seconds: u64) -> Scheduled {
        let activation = Activation::Time(Wall(i64::try_from(seconds.saturating_mul(1000)).unwrap_or(i64::MAX)));
        let unnamed = || Scheduled { name: "fork".into(), activation, halts: false };
        self.scheduled().find(|of| of.activation == activation).unwrap_or_else(unnamed)
    }
}

#[cfg(test)]
mod tests {
    use mainstay_resources::Network;
    use serde_json::json;

    use crate::policy::validate_network;

    #[test]
    fn each_client_gets_the_image_of_its_own_repository() {
        let network: Network = serde_json::from_value(json!({"metadata": {}, "spec": {
        "family": "EthereumExecution", "chainId": "1", "declaredUpgrades": [
            {"name": "Osaka", "time": "2027-01-15T08:00:00+01:00"},
            {"name": "osaka", "image": "ethereum/client-go:v1.17.0"},
            {"name": "osaka", "image": "ghcr.io/besu-eth/besu:26.1", "replaces": "hyperledger/besu"},
        ]}}))
        .unwrap();
        let plan = validate_network(&network).unwrap();
        let found = |current| plan.find_image("osaka", current);
        assert_eq!(found("docker.io/ethereum/client-go:v1.16.2"), Some("ethereum/client-go:v1.17.0"));
        assert_eq!(found("hyperledger/besu@sha256:00"), Some("ghcr.io/besu-eth/besu:26.1"));
        assert_eq!(
            (found("nethermind/nethermind:1.35"), plan.find_image("prague", "ethereum/client-go")),
            (None, None)
        );
        assert!(plan.is_release_of("osaka", "ethereum/client-go:v1.17.1"));
        assert_eq!(plan.fork_at(1_799_996_400).to_string(), "Osaka at 2027-01-15T07:00:00Z");
        assert_eq!(plan.fork_at(1_799_996_401).name, "fork");
    }
}
