//! The references of a Network: those that a user names on the command line, or a full node of the cluster.

use itertools::Itertools as _;
use mainstay_core::client::{items, slug};
use mainstay_resources::{Family, policy::Role};
use serde_json::{Value, json};

use super::{
    Inventory,
    examine::Component,
    objects::{name_of, read_target_port},
};

/// The limits of a Network.
const MOST: usize = 16;
const LONGEST_URL: usize = 256;
const SHORTEST_KEY: usize = 12;

#[derive(Clone, Debug)]
pub struct Reference {
    /// The name or the chain id of its Network; `None` for those of the only chain.
    network: Option<String>,
    host: String,
    url: String,
}

impl Reference {
    /// Reads `NETWORK=URL` or `URL`. No error quotes it, because it may have a key.
    pub fn parse(text: &str) -> Result<Self, &'static str> {
        let named = text.split_once('=').filter(|(network, _)| !network.contains("://"));
        let url = named.map_or(text, |(_, url)| url).trim().trim_end_matches('/');
        if url.contains(',') {
            return Err("repeat the flag for each address");
        }
        let uri = url.parse::<http::Uri>().ok().filter(|_| {
            url.len() <= LONGEST_URL && ["http://", "https://"].iter().any(|scheme| url.starts_with(scheme))
        });
        let uri = uri.ok_or("write NETWORK=https://HOST, with an address of at most 256 characters")?;
        // Avalanche has the ids of its chains in the path.
        let mut segments = uri.path().split("/ext/bc/").take(1).flat_map(|path| path.split('/'));
        if url.contains(['@', '?', '#']) || segments.any(looks_like_a_key) {
            return Err(
                "the address seems to have a key, which all who may read Networks would see: write it without, and put the key into config.credentials of the chart (docs/credentials.md)",
            );
        }
        Ok(Self {
            network: named.map(|(network, _)| network.trim().into()),
            host: slug(uri.host().unwrap_or_default()),
            url: url.into(),
        })
    }
}

/// A workload's own address as an item of `references`. Its owner has not chosen to publish it, so it may have no room for a key: no
/// path, and no long label in its host.
pub(crate) fn describe_reference(url: &str) -> Option<Value> {
    let Reference { host, url, .. } = Reference::parse(url).ok()?;
    let authority = url.split_once("://")?.1;
    let mut words = authority.split(['.', ':', '-']);
    let is_plain = !authority.contains('/') && words.all(|word| word.len() < 20 && !looks_like_a_key(word));
    let has_uuid = authority
        .split('.')
        .any(|label| label.len() >= 32 && label.bytes().all(|byte| byte.is_ascii_hexdigit() || byte == b'-'));
    (is_plain && !has_uuid).then(|| json!({"name": format!("{host:.56}-1"), "url": url}))
}

/// Unlike the name of a chain, it mixes letters with digits or capitals all along.
fn looks_like_a_key(segment: &str) -> bool {
    let changes = segment.as_bytes().windows(2).filter(|pair| {
        pair.iter().all(u8::is_ascii_alphanumeric)
            && (pair[0].is_ascii_lowercase() != pair[1].is_ascii_lowercase()
                || pair[0].is_ascii_digit() != pair[1].is_ascii_digit())
    });
    segment.len() >= SHORTEST_KEY && changes.count() > 3
}

/// The field `references` for each of the Networks that are printed, which are given by name and chain id.
pub(crate) fn assign_references(
    references: &[Reference],
    networks: &[(&str, &str)],
) -> Result<Vec<Vec<Value>>, String> {
    if networks.is_empty() && !references.is_empty() {
        return Err("--reference: no new Network is printed; for one that exists, run `kubectl edit network NAME`, and add {name: a, url: URL} to spec.references".into());
    }
    let mut assigned = vec![Vec::<Value>::new(); networks.len()];
    for Reference { network, host, url } in references {
        // A chain id means the Networks of that chain in all namespaces.
        let wanted =
            network.as_deref().or_else(|| networks.iter().all(|of| of.1 == networks[0].1).then(|| networks[0].1));
        let is_named = network.is_some() && networks.iter().any(|(name, id)| Some(*name) == wanted && name != id);
        let is_meant = |(name, id): &(&str, &str)| wanted == Some(if is_named { name } else { id });
        if !networks.iter().any(is_meant) {
            return Err(format!(
                "--reference: write NETWORK=URL with one of the Networks that are printed, [{}]; edit one that exists with kubectl",
                networks.iter().map(|(name, _)| name).join(", ")
            ));
        }
        for (own, _) in assigned.iter_mut().zip(networks).filter(|(_, network)| is_meant(network)) {
            // Twice the same node would have two votes.
            if own.iter().all(|known| known["url"] != *url) {
                own.push(json!({"name": format!("{host:.56}-{}", own.len() + 1), "url": url}));
            }
            if own.len() > MOST {
                return Err(format!("--reference: a Network may have {MOST} references"));
            }
        }
    }
    Ok(assigned)
}

fn has_commits(component: &Component<'_>) -> bool {
    component.guess.software.family() == Family::CometBFT
        && matches!(component.role.value, Role::FullNode | Role::Sentry | Role::Validator)
}

/// The pods of a namespace at which the commits of their chain are read.
pub(crate) fn count_observers(members: &[&Component<'_>], namespace: &str) -> u64 {
    let observers = members.iter().filter(|member| member.workload.namespace == namespace && has_commits(member));
    observers.map(|member| member.workload.replicas).sum()
}

/// The Service of a full node of another namespace, if a validator is alone in its namespace. Without commits, its hang shows only after minutes.
pub(crate) fn suggest_reference<'a>(
    inventory: &Inventory,
    members: &[&Component<'_>],
    elsewhere: impl Iterator<Item = &'a Component<'a>>,
) -> Option<Value> {
    let is_alone = |member: &&&Component<'_>| {
        member.role.value == Role::Validator
            && has_commits(member)
            && count_observers(members, &member.workload.namespace) < 2
    };
    members.iter().find(is_alone)?;
    let mut nodes = elsewhere.filter(|member| member.role.value != Role::Validator && has_commits(member));
    nodes.find_map(|node| {
        let (port, number) = node.find_api_port()?;
        let declared = node.container.ports.iter().find(|declared| port.means(declared));
        let leads_there = |entry: &&Value| {
            let target = read_target_port(entry);
            *target == number || declared.and_then(|(name, _)| name.as_ref()).is_some_and(|name| target == name)
        };
        inventory.list_selecting("Service", node.workload).find_map(|service| {
            let (name, spec) = (name_of(service), &service["spec"]);
            let entry = items(&spec["ports"]).iter().find(leads_there)?;
            // A headless Service maps no port.
            let port = if spec["clusterIP"] == "None" { u64::from(number) } else { entry["port"].as_u64()? };
            Some(json!({"name": name, "url": format!("http://{name}.{}.svc:{port}", node.workload.namespace)}))
        })
    })
}
