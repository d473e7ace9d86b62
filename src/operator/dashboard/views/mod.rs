//! What each page says. It is drawn by `pages`, and served as it is below `/api/`.

pub mod first;
pub mod incidents;
pub mod network;
pub mod policies;
pub mod target;

use serde::Serialize;

use super::facts::{Filter, Source, State};

#[derive(Debug, Serialize)]
#[serde(untagged)]
pub enum View {
    First(Box<first::First>),
    Network(Box<network::NetworkView>),
    Target(Box<target::Target>),
    Incidents(incidents::List),
    Incident(Box<mainstay_analysis::incidents::Incident>),
    Policies(policies::List),
}

/// The view at an address, or a sentence about what does not exist.
pub async fn find(source: &dyn Source, state: &State, path: &str, filter: &Filter) -> Result<View, String> {
    let parts: Vec<&str> = path.trim_matches('/').split('/').collect();
    Ok(match parts[..] {
        [""] => View::First(first::First::of(source, state, filter).await.into()),
        ["incidents"] => View::Incidents(incidents::List::of(state, filter)),
        ["incidents", namespace, name] => View::Incident(incidents::find(state, namespace, name)?.into()),
        ["networks", name] => View::Network(network::NetworkView::of(source, state, name).await?.into()),
        ["policies"] => View::Policies(policies::List::of(state, filter)),
        ["targets", namespace, policy, pod] => {
            View::Target(target::Target::of(source, state, (namespace, policy), pod).await?.into())
        }
        _ => return Err("The dashboard has no page at this address.".into()),
    })
}
