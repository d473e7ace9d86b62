//! Where new pods get the labels that Services select. A Service may select one only if that is not Mainstay, or a rollout would
//! empty it while Mainstay is down.

use mainstay_core::pod::label_admission::{BINDING, gives_label, write_binding, write_policy};
use mainstay_resources::{IN_ROTATION, SERVING};

use super::{Inventory, Workload, subjects::Subject, yaml::Resource};

impl Workload {
    pub(crate) fn has_label_in_template(&self) -> bool {
        self.labels_in_template.contains(&IN_ROTATION)
    }

    /// Whether a Service selects its pods by this label.
    pub(crate) fn is_selected_by(&self, inventory: &Inventory, label: &str) -> bool {
        inventory.list_selecting("Service", self).any(|service| !service["spec"]["selector"][label].is_null())
    }
}

impl Inventory {
    /// Whether new pods of a workload get the label without Mainstay.
    pub(crate) fn gives_label(&self, workload: &Workload, label: &str) -> bool {
        let is_for_it = |binding| gives_label(binding, label, &workload.namespace, &workload.labels);
        workload.labels_in_template.contains(&label) || self.list(BINDING, "").iter().any(is_for_it)
    }

    /// The same, once the output of `discover` is applied.
    pub(crate) fn will_give_label(&self, workload: &Workload, label: &str) -> bool {
        self.admission_version.is_some() || self.gives_label(workload, label)
    }

    /// What to change if a Service selects a label that new pods would get from Mainstay alone, or the workload itself does.
    pub(crate) fn describe_dependence(&self, workload: &Workload) -> Option<String> {
        if workload.selected_by.contains_key(IN_ROTATION) {
            return Some(format!(
                "take the label {IN_ROTATION} out of its selector: it would disown a pod that is re-routed"
            ));
        }
        let depends =
            |label: &&str| workload.is_selected_by(self, label) && !self.will_give_label(workload, label);
        let label = [IN_ROTATION, SERVING].into_iter().find(depends)?;
        Some(format!("a rollout empties its Service while Mainstay is down: {}", advise_label(workload, label)))
    }

    /// Adds the bindings that a workload lacks, and before the first one of a label its admission policy.
    pub(crate) fn add_bindings(&self, resources: &mut Vec<Resource>, subject: &Subject<'_>, is_upstream: bool) {
        let Subject { component, name, selector: Some(selector), .. } = subject else { return };
        let (workload, Some(version)) = (component.workload, self.admission_version) else { return };
        let is_rerouted = component.can_be_rerouted() && !workload.has_readiness_gate();
        for (label, is_wanted) in [(IN_ROTATION, is_rerouted), (SERVING, is_upstream)] {
            if !(is_wanted || workload.is_selected_by(self, label)) || self.gives_label(workload, label) {
                continue;
            }
            let policy = write_policy(version, label);
            if resources.iter().all(|resource| resource.object != policy) {
                let about =
                    format!("Gives new pods the label {label}, so that their Services never depend on Mainstay.");
                resources.push(Resource::of(about, policy));
            }
            let binding = write_binding(version, label, (&workload.namespace, name), &selector["matchLabels"]);
            resources.push(Resource::of(String::new(), binding));
        }
    }
}

/// What to do where [`Inventory::will_give_label`] is false.
pub(crate) fn advise_label(workload: &Workload, label: &str) -> String {
    format!("add the label {label}: \"true\" to the pod template of {}", workload.name)
}
