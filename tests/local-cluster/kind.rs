//! The kinds of chains, and all differences between them.

use clap::ValueEnum;

/// The kinds of chains.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub enum Kind {
    /// `CometBFT` with its built-in key-value store: quick to build and to start.
    #[default]
    Cometbft,
    /// A Cosmos SDK chain, which punishes downtime and double signing.
    Wasmd,
}

impl Kind {
    /// The kind for tests: `MAINSTAY_CHAIN`, or the default.
    ///
    /// # Panics
    ///
    /// If the variable names no kind.
    pub fn wanted() -> Self {
        let name = std::env::var("MAINSTAY_CHAIN").ok().filter(|name| !name.is_empty());
        name.map_or_else(Self::default, |name| {
            Self::from_str(&name, true).expect("MAINSTAY_CHAIN: a kind of chain")
        })
    }

    /// The name of its program, its tool and its image.
    pub fn program(self) -> &'static str {
        match self {
            Self::Cometbft => "cometbft",
            Self::Wasmd => "wasmd",
        }
    }

    /// The arguments that start a node, with the home of every pod.
    pub fn start(self) -> &'static [&'static str] {
        match self {
            Self::Cometbft => &["node", "--home=/home/node", "--proxy_app=persistent_kvstore"],
            Self::Wasmd => &["start", "--home=/home/node"],
        }
    }

    /// The arguments that print the id of a node for its peers.
    pub fn node_id(self) -> &'static [&'static str] {
        match self {
            Self::Cometbft => &["show-node-id"],
            Self::Wasmd => &["comet", "show-node-id"],
        }
    }

    /// The port of the Cosmos REST API, if there is one.
    pub fn rest(self) -> Option<u16> {
        match self {
            Self::Cometbft => None,
            Self::Wasmd => Some(1317),
        }
    }
}
