//! Exports of the journal, and what a journal cannot show.

use std::{collections::BTreeMap, error::Error};

use jiff::Timestamp;
use mainstay_core::signal::text::excerpt;
use mainstay_resources::{NodeHealthPolicy, NodeRemediation, Phase};
use serde::Deserialize;
use serde_json::Value;

use super::Period;
use crate::incidents::{created, replicas};

/// The objects in the output of `kubectl get nrem,nhp`, as JSON or YAML.
pub fn parse(text: &str) -> Result<(Vec<NodeRemediation>, Vec<NodeHealthPolicy>), Box<dyn Error>> {
    type Documents<'a> = Box<dyn Iterator<Item = Result<Value, Box<dyn Error>>> + 'a>;
    let documents: Documents<'_> = if text.trim_start().starts_with(['{', '[']) {
        Box::new(serde_json::Deserializer::from_str(text).into_iter().map(|read| Ok(read?)))
    } else {
        Box::new(mainstay_core::yaml::read_documents(text)?.map(|document| Ok(Value::deserialize(document)?)))
    };
    let (mut entries, mut policies, mut is_empty) = (Vec::new(), Vec::new(), true);
    let shorten = |error: serde_json::Error| excerpt(error.to_string().as_bytes());
    for document in documents {
        let of = document?;
        is_empty &= of.is_null();
        let objects = of["items"].as_array().or(of.as_array()).map_or(std::slice::from_ref(&of), Vec::as_slice);
        for object in objects.iter().filter(|object| !object.is_null()) {
            // A manifest has no status, and is a wrong file.
            if object["kind"] == "NodeHealthPolicy" && object["metadata"]["uid"].is_string() {
                policies.push(NodeHealthPolicy::deserialize(object).map_err(shorten)?);
            } else {
                entries.push(NodeRemediation::deserialize(object).map_err(shorten)?);
            }
        }
    }
    if is_empty { Err("it is empty".into()) } else { Ok((entries, policies)) }
}

/// One of each, with the pages of all its copies.
pub fn merge_policies(copies: Vec<NodeHealthPolicy>) -> Vec<NodeHealthPolicy> {
    let mut unique = BTreeMap::<_, NodeHealthPolicy>::new();
    for mut copy in copies {
        let known = unique.remove(&copy.metadata.uid).and_then(|known| known.status).unwrap_or_default();
        let pages = &mut copy.status.get_or_insert_default().paged_incidents;
        pages.extend(known.paged_incidents);
        pages.sort_by_key(|page| (page.paged_at.0, page.replicas.first().cloned(), page.until.is_none()));
        pages.dedup_by_key(|page| (page.paged_at.0, page.replicas.first().cloned()));
        unique.insert(copy.metadata.uid.clone(), copy);
    }
    unique.into_values().collect()
}

/// Of the copies in several exports, the most advanced one stays.
pub fn deduplicate(mut entries: Vec<NodeRemediation>) -> Vec<NodeRemediation> {
    entries.sort_by_key(|entry| entry.status.as_ref().map(|status| status.timeline.len()));
    let unique: BTreeMap<_, _> = entries
        .into_iter()
        .map(|entry| ((entry.metadata.uid.clone(), entry.metadata.name.clone()), entry))
        .collect();
    unique.into_values().collect()
}

pub(super) fn gaps(journal: &[NodeRemediation], period: Period) -> Vec<String> {
    let mut gaps = vec![
        "An incident is a fault that led to a step or a page about a pod. Missing are faults that ended by themselves before, \
        halts of the chain, and faults while Mainstay did not run."
            .to_owned(),
    ];
    for entries in replicas(journal) {
        // Attempts are numbered, so a deleted one shows.
        let (mut number, mut since, mut missing) = (0_i64, Timestamp::MIN, 0);
        for entry in entries.iter().filter(|entry| !entry.spec.by_hand()) {
            if created(entry) >= period.from && since < period.to {
                missing += (i64::from(entry.spec.attempt) - number - 1).max(0);
            }
            (number, since) = (entry.spec.attempt.into(), created(entry));
        }
        if missing > 0 {
            gaps.push(format!(
                "Steps on {} that are no longer in the journal, and may belong to this period: {missing}.",
                entries[0].spec.target.slot
            ));
        }
    }
    let dry = journal
        .iter()
        .filter(|entry| entry.phase() == Phase::DryRun && (period.from..period.to).contains(&created(entry)))
        .count();
    gaps.extend(
        (dry > 0)
            .then(|| format!("Steps that the journal has only as dry runs, and that are not counted: {dry}.")),
    );
    gaps
}
