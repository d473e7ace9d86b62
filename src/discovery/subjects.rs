//! Each component with the name and the selector of its policy.

use std::collections::{BTreeMap, BTreeSet};

use itertools::Itertools as _;
use mainstay_core::client::Software;
use serde_json::{Value, json};

use super::{
    Inventory, Workload,
    examine::Component,
    membership::{Chain, UNKNOWN_CHAIN},
    objects::name_of,
    relayer,
    selector::choose_selector,
    slug,
};

/// Names become the values of labels, and some get a suffix.
const LONGEST_NAME: usize = 56;

/// A chain in one namespace. Each gets a Network of its own, so that no team uses up the limits of another, or gets its alerts.
pub(crate) type Place<'a> = (Chain, &'a str);

/// What one policy is about.
pub(crate) struct Subject<'a> {
    pub component: &'a Component<'a>,
    pub place: Place<'a>,
    /// The policy that watches it already, unless that is printed again.
    pub existing: Option<&'a Value>,
    /// That of its policy.
    pub name: String,
    /// `None` if no labels select only its pods.
    pub selector: Option<Value>,
}

impl Subject<'_> {
    pub fn has_unknown_chain(&self) -> bool {
        let ((_, id), _) = &self.place;
        id.starts_with(UNKNOWN_CHAIN)
    }
}

/// In the order of the components. `chains`: that of each.
pub(crate) fn list_subjects<'a>(
    inventory: &'a Inventory,
    components: &'a [Component<'a>],
    chains: Vec<Chain>,
    standbys: &[&Workload],
    includes_existing: bool,
) -> Vec<Subject<'a>> {
    let (mut taken, mut subjects) = (BTreeMap::new(), Vec::new());
    let per_pod = components.iter().counts_by(|component| std::ptr::from_ref(component.workload));
    for (component, chain) in components.iter().zip(chains) {
        let workload @ Workload { namespace, .. } = component.workload;
        let stored = if includes_existing { &[] } else { inventory.list("NodeHealthPolicy", namespace) };
        let taken = taken.entry(namespace).or_insert_with(|| list_names(stored));
        let part = if per_pod[&std::ptr::from_ref(workload)] > 1 { name_part(component) } else { "" };
        let existing = find_policy(inventory, component).filter(|_| !includes_existing);
        let wanted = format!("{}-{part}", workload.name);
        let name = existing.map_or_else(|| take_name(&wanted, taken), |policy| name_of(policy).to_owned());
        let selector =
            relayer::select_with_standby(component, standbys).or_else(|| choose_selector(workload, inventory));
        subjects.push(Subject { component, place: (chain, namespace), existing, name, selector });
    }
    subjects
}

/// The policy that watches it already.
fn find_policy<'a>(inventory: &'a Inventory, component: &Component<'_>) -> Option<&'a Value> {
    inventory.list_selecting("NodeHealthPolicy", component.workload).find(|policy| {
        let mut networks = inventory.list("Network", "").iter();
        let network = networks.find(|network| network["metadata"]["name"] == policy["spec"]["network"]);
        network.is_none_or(|network| network["spec"]["family"] == json!(component.guess.software.family()))
    })
}

fn name_part(component: &Component<'_>) -> &'static str {
    match component.guess.software {
        Software::Execution => "execution",
        Software::Beacon => "consensus",
        software => software.name(),
    }
}

pub(crate) fn list_names(objects: &[Value]) -> BTreeSet<String> {
    objects.iter().map(|object| name_of(object).to_owned()).collect()
}

pub(crate) fn shorten(name: &str) -> String {
    let name = Some(slug(&format!("{:.LONGEST_NAME$}", slug(name)))).filter(|name| !name.is_empty());
    name.unwrap_or_else(|| "unnamed".into())
}

pub(crate) fn take_name(wanted: &str, taken: &mut BTreeSet<String>) -> String {
    let wanted = shorten(wanted);
    let numbered = (2..).map(|number| format!("{wanted}-{number}"));
    [wanted.clone()].into_iter().chain(numbered).find(|name| taken.insert(name.clone())).unwrap_or_default()
}
