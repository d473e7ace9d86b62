//! Reads what a report is made of, and describes it so that a reader can check it.

use std::{collections::BTreeSet, fs::File, io};

use digest_io::IoWrapper;
use jiff::Timestamp;
use kube::{ResourceExt, api::ListParams};
use mainstay_analysis::{
    incidents::JOURNAL,
    recording::{Repeats, with_signal},
    report::{Journal, Period, Source, journal},
    simulation::Recording,
};
use mainstay_core::encoding::to_lower_hex;
use mainstay_resources::NodeRemediation;
use sha2::{Digest, Sha256};

use super::Args;
use crate::cli::{
    api_server,
    failure::reading,
    namespaces::scope_api,
    recording::recording,
    terminal::{self, CliError, block_on},
};

pub fn journal(args: &Args, now: Timestamp) -> Result<Journal, CliError> {
    let (mut entries, mut policies, mut origins) = (Vec::new(), Vec::new(), Vec::new());
    let namespace = args.filter.namespace();
    for file in &args.journals {
        let text = terminal::read(file)?;
        mainstay_manifests::check_limits(&text).map_err(|why| format!("{file} is {why}"))?;
        let read = journal::parse(&text)
            .map_err(|why| format!("{file} is not an export of `kubectl get nrem -o json`: {why}"))?;
        entries.extend(read.0);
        policies.extend(read.1);
        origins.push(described(file));
    }
    if args.journals.is_empty() {
        let listed = block_on(async {
            let client = api_server::connect(None).await?.client;
            let all = ListParams::default();
            // Without the policies the report says what is missing.
            let policies = scope_api(&client, namespace).list(&all).await.map_or_default(|list| list.items);
            Ok((scope_api(&client, namespace).list(&all).await?.items, policies))
        });
        (entries, policies) = listed?.map_err(reading("the cluster"))?;
        origins.push(format!("the cluster at {now:.0}"));
    }
    let scope =
        |entry: &NodeRemediation| format!("{} in {}", entry.spec.network, entry.namespace().unwrap_or_default());
    let scopes: BTreeSet<_> = entries.iter().map(scope).collect();
    let is_wanted = |network: &String, own: Option<String>| {
        args.network.iter().all(|name| name == network) && (namespace.is_none() || namespace == own.as_deref())
    };
    entries.retain(|entry| is_wanted(&entry.spec.network, entry.namespace()));
    policies.retain(|policy| is_wanted(&policy.spec.network, policy.namespace()));
    let unmatched = (entries.is_empty() && policies.is_empty() && !scopes.is_empty()).then(|| {
        let scopes = Vec::from_iter(scopes).join(", ");
        terminal::warn(&format!("no step matches --network and --namespace: the journal has only {scopes}"));
        "The journal has steps, but only of other networks or namespaces: check the names in the title.".into()
    });
    let is_filtered = namespace.is_some() || args.network.is_some();
    let is_empty = args.journals.is_empty() && is_filtered && entries.is_empty() && policies.is_empty();
    let unmatched = unmatched.or_else(|| {
        is_empty.then(|| {
            terminal::warn("no policy and no step matches --network and --namespace");
            "No policy was found in this scope: check the names in the title.".into()
        })
    });
    let unique = journal::deduplicate(entries);
    let description = format!(
        "Mainstay's record of each step ({} NodeRemediation objects), from {}",
        unique.len(),
        origins.join(", ")
    );
    Ok(Journal {
        entries: unique,
        policies: journal::merge_policies(policies),
        source: Source { id: JOURNAL.into(), description },
        unmatched,
    })
}

pub fn telemetry(args: &Args, period: Period) -> Result<Vec<(Recording, Source)>, CliError> {
    let mut all = Vec::new();
    if !args.recordings.is_empty() {
        let recording = recording(&args.recordings, None, Repeats::Refuse)?;
        let files: Vec<_> = args.recordings.iter().map(|file| described(with_signal(file).1)).collect();
        all.push((recording, Source { id: "recording".into(), description: files.join(", ") }));
    }
    if !args.server.queries.is_empty() {
        let days = (period.to.as_second() - period.from.as_second()) / 86_400 + 1;
        let description = format!("Prometheus, one sample a minute of {}", args.server.queries.join(" and "));
        all.push((
            block_on(args.server.fetch(days, period.to.as_second(), None))??,
            Source { id: "prometheus".into(), description },
        ));
    }
    Ok(all)
}

fn described(file: &str) -> String {
    // A pipe cannot be read twice.
    let digest = std::path::Path::new(file).is_file().then(|| sha256(file).ok()).flatten();
    digest.map_or_else(|| "a pipe".into(), |digest| format!("{file} (SHA-256 {digest})"))
}

fn sha256(file: &str) -> io::Result<String> {
    let mut digest = IoWrapper(Sha256::new());
    io::copy(&mut File::open(file)?, &mut digest)?;
    Ok(to_lower_hex(&digest.0.finalize()))
}
