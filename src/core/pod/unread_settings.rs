//! What a pod may be although nothing shows it: settings that Mainstay cannot read may make it sign or keep an archive.

use mainstay_resources::{Family, KEEP_OR_DISCARD, RESET, explain_history_doubt, policy::Role};

use super::PodView;
use crate::{client::UnreadSettings, policy::Policy};

impl PodView {
    /// The setting or file that shows it to be an archive.
    pub fn find_archive(&self) -> Option<&str> {
        self.details.setup.archive.as_deref().or_else(|| self.details.resync_report.as_ref()?.archive.as_deref())
    }

    /// The settings of its spec and of its volume by which it may keep more than new data would have.
    pub fn list_history_doubts(&self) -> impl Iterator<Item = &str> {
        let on_volume = self.details.resync_report.as_ref().and_then(|report| report.history_doubt.as_deref());
        self.details.setup.history_doubt.as_deref().into_iter().chain(on_volume)
    }
}

impl Policy {
    /// Why the pod may have a signing key that it has not shown.
    pub fn explain_possible_key(&self, pod: &PodView) -> Option<String> {
        // A CometBFT node shows its key in its answers, and two copies of a relayer or an oracle are not slashed.
        let is_open = !self.without_keys
            && self.family != Family::CometBFT
            && matches!(self.role, Role::FullNode | Role::Sentry);
        let unread = self.find_unread(pod).filter(|unread| unread.may_make_it_sign && is_open)?;
        Some(format!(
            "Mainstay cannot read {}, which may make it sign: if it does not, write withoutKeys: true in the policy",
            unread.place
        ))
    }

    /// Why the source `reset` of its step `resync` would not be used for the pod, whatever the node answers.
    pub fn explain_refused_reset(&self, pod: &PodView) -> Option<String> {
        let step = self.escalation.resync.as_ref().filter(|step| !step.discard_history)?;
        let resets = step.from.iter().any(|source| source.prepare.as_deref() == Some(RESET));
        Some(format!("{}: {KEEP_OR_DISCARD}", self.explain_history(pod).filter(|_| resets)?))
    }

    /// Why the pod keeps a history that new data lack, or may keep one.
    pub fn explain_history(&self, pod: &PodView) -> Option<String> {
        let by_doubt = || pod.list_history_doubts().next().map(explain_history_doubt);
        let by_client = || {
            let node = self.node_container(pod)?;
            // A node of `CometBFT` reports its earliest block, whatever its program is.
            let is_known = self.family == Family::CometBFT
                || pod.details.setup.known_nodes.iter().any(|known| **known == node.name);
            (!is_known).then(|| format!("the client in container {} is not known to prune its history", node.name))
        };
        self.explain_archive(pod).or_else(by_doubt).or_else(by_client)
    }

    /// Why the pod is an archive, or may be one by settings that cannot be read.
    pub fn explain_archive(&self, pod: &PodView) -> Option<String> {
        if let Some(evidence) = pod.find_archive() {
            return Some(format!("an archive node would lose its history ({evidence})"));
        }
        Some(format!("Mainstay cannot read {}, which may make it an archive node", self.find_unread(pod)?.place))
    }

    fn find_unread<'a>(&self, pod: &'a PodView) -> Option<&'a UnreadSettings> {
        let node = self.node_container(pod)?;
        pod.details.setup.unread.iter().find(|unread| unread.container == node.name)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::{
        fleet::{Fleet, testing},
        plan::{Guard, Step, all, testing::facts},
        policy::Key,
        signal::{Mono, Server},
    };

    fn is_move_refused(container: &Value, without_keys: bool) -> bool {
        let spec = json!({"remediation": {"move": {}}, "withoutKeys": without_keys});
        let policy = testing::policy("p", Family::EthereumExecution, &spec);
        let read: PodView = serde_json::from_value(json!({"spec": {"containers": [container]}})).unwrap();
        let pod = PodView { details: read.details, ..(*testing::pod("n", "u", "x")).clone() };
        let (mut fleet, network) = (Fleet::default(), testing::network("net", "EthereumExecution", &["n"]));
        fleet.sync(vec![network], vec![policy.clone()], &[pod.into()], Mono(0), Mono(0));
        let mut given = facts();
        given.target = fleet.snapshot(&Key::of(&policy), Mono(0), Server(0)).unwrap().targets.remove(0).facts;
        all(&given.as_facts(), Step::Move)
            .iter()
            .any(|result| result.guard == Guard::SigningKey && result.held.is_some())
    }

    #[test]
    fn owner_can_end_a_doubt_but_not_overrule_a_setting() {
        for (container, expected) in [
            (json!({"env": [{"name": "OP_NODE_SEQUENCER_ENABLED", "value": "true"}]}), [true, true]),
            (json!({"args": ["--miner-enabled"]}), [true, true]),
            (json!({"envFrom": [{"configMapRef": {"name": "op-node"}}]}), [true, false]),
            (json!({"image": "ethereum/client-go:v1", "args": ["--config", "/a.toml"]}), [false, false]),
        ] {
            assert_eq!([false, true].map(|stated| is_move_refused(&container, stated)), expected, "{container}");
        }
    }
}
