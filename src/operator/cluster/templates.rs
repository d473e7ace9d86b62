//! Reads the pod template of a `StatefulSet`.

use kube::Client;
use mainstay_core::{fleet::Template, pod::Owner};

use super::{
    Failed, Outcome,
    objects::{self, items, text},
};

/// `None` if the `StatefulSet` is gone, and would recreate no pod.
pub async fn read_template(client: &Client, namespace: &str, owner: &Owner) -> Result<Option<Template>, Failed> {
    const DOING: &str = "read the StatefulSet";
    let set = objects::get(client, DOING, &objects::workloads(namespace, "statefulsets"), &owner.name).await?;
    let set =
        set.filter(|set| set["metadata"]["uid"] == owner.uid && set["metadata"]["deletionTimestamp"].is_null());
    let Some(set) = set else { return Ok(None) };
    if set["status"]["observedGeneration"].as_i64() < set["metadata"]["generation"].as_i64() {
        return Err(Failed {
            doing: DOING,
            outcome: Outcome::Moved("its controller has not processed a change".into()),
        });
    }
    let pod = &set["spec"]["template"]["spec"];
    let containers = items(&pod["containers"]).chain(items(&pod["initContainers"]));
    Ok(Some(Template {
        revision: text(&set["status"]["updateRevision"]).to_owned(),
        is_on_delete: set["spec"]["updateStrategy"]["type"] == "OnDelete",
        images: containers.map(|of| (text(&of["name"]).to_owned(), text(&of["image"]).to_owned())).collect(),
    }))
}
