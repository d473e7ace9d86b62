//! Finds what the API server or the operator process would refuse, without a cluster.

mod address_keys;
mod ephemeral_data;
mod object;
mod shared_keys;
mod slow_groups;
mod warnings;

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
};

use itertools::Itertools as _;
use mainstay_core::{policy::ChainKind, signal::text::line};
use mainstay_resources::{Family, GROUP};

use crate::read::{SyntaxError, documents};
use object::Object;

/// The families of the networks in the files, and one for all others.
#[derive(Clone, Debug)]
struct Families {
    known: BTreeMap<String, ChainKind>,
    others: Family,
}

impl Families {
    fn of(&self, network: &str) -> ChainKind {
        self.known.get(network).cloned().unwrap_or_else(|| self.others.into())
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Weight {
    /// It would be refused.
    Error,
    /// It would be accepted, with an effect that may be unintended.
    Warning,
    /// Something was not checked, or is worth knowing.
    Note,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Finding {
    pub weight: Weight,
    pub file: String,
    pub line: Option<u64>,
    /// `Kind/name`; empty for the file as a whole.
    pub object: String,
    /// The field; empty for the object as a whole.
    pub path: String,
    /// What is wrong, and what to write instead.
    pub message: String,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Report {
    /// Number of Mainstay's objects that were checked.
    pub objects: usize,
    pub findings: Vec<Finding>,
}

/// Checks pairs of file name and text. Networks and policies may be in different files.
pub fn check(files: &[(String, String)], family: Option<Family>) -> Report {
    let mut findings = Vec::new();
    let mut objects: Vec<Object> = Vec::new();
    let mut pods = Vec::new();
    for (file, text) in files {
        let (documents, error) = documents(text);
        let (mut others, before) = (BTreeSet::new(), objects.len());
        for document in documents {
            pods.extend(ephemeral_data::read_pod(&document.value));
            match Object::new(file, document) {
                Ok(object) => objects.push(object),
                Err(kind) => drop(others.insert(kind)),
            }
        }
        let file_finding = |weight, line, message| Finding {
            weight,
            file: file.clone(),
            line,
            object: String::new(),
            path: String::new(),
            message,
        };
        if objects.len() == before && others.is_empty() && error.is_none() {
            // As `helm template` leaves it in a pipeline when it fails.
            let message = "it is empty: nothing was checked".to_owned();
            findings.push(file_finding(Weight::Warning, None, message));
        }
        if let Some(SyntaxError { line, message }) = error {
            findings.push(file_finding(Weight::Error, line, message));
        }
        if !others.is_empty() {
            let message = format!("not of {GROUP}, not checked: {}", others.iter().join(", "));
            findings.push(file_finding(Weight::Note, None, message));
        }
    }
    let families = Families {
        known: objects.iter().filter_map(Object::network_family).collect(),
        others: family.unwrap_or(Family::CometBFT),
    };
    for object in &mut objects {
        findings.extend(object.check(&families));
    }
    findings.extend(shared_keys::find(&objects));
    findings.extend(warnings::find(&objects));
    findings.extend(ephemeral_data::find(&objects, &pods));
    let order = |finding: &Finding| files.iter().position(|(name, _)| *name == finding.file);
    findings.sort_by_key(|finding| (order(finding), finding.line, finding.weight));
    Report { objects: objects.len(), findings }
}

/// Fails with the first error in a file.
pub fn require_valid(file: &str, text: &str) -> Result<(), String> {
    let report = check(&[(file.to_owned(), text.to_owned())], None);
    let error = report.findings.iter().find(|finding| finding.weight == Weight::Error);
    error.map_or(Ok(()), |error| Err(error.to_string()))
}

impl Report {
    pub fn errors(&self) -> usize {
        self.count(Weight::Error)
    }

    pub fn count(&self, weight: Weight) -> usize {
        self.findings.iter().filter(|finding| finding.weight == weight).count()
    }

    /// Its last line.
    pub fn summarize(&self) -> String {
        let plural = |count: usize, what: &str| format!("{count} {what}{}", if count == 1 { "" } else { "s" });
        let objects = plural(self.objects, "object");
        let warnings = plural(self.count(Weight::Warning), "warning");
        match self.errors() {
            0 => format!("{objects} checked: no errors, {warnings}"),
            errors => format!("{objects} checked: {}, {warnings}", plural(errors, "finding")),
        }
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for finding in &self.findings {
            writeln!(f, "{finding}")?;
        }
        writeln!(f, "{}", self.summarize())
    }
}

impl fmt::Display for Finding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&if self.file == "-" { "stdin".into() } else { line(&self.file) })?;
        if let Some(line) = self.line {
            write!(f, ":{line}")?;
        }
        match self.weight {
            Weight::Error => {}
            Weight::Warning => write!(f, ": warning")?,
            Weight::Note => write!(f, ": note")?,
        }
        for part in [&self.object, &self.path] {
            if !part.is_empty() {
                write!(f, ": {}", line(part))?;
            }
        }
        // Messages of the API server often start with the path.
        let message = self.message.strip_prefix(&format!("{} in body ", self.path));
        // The path and the message may contain names from the file.
        write!(f, ": {}", line(message.filter(|_| !self.path.is_empty()).unwrap_or(&self.message)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn said(files: &[(&str, &str)]) -> String {
        let files: Vec<_> = files.iter().map(|(name, text)| ((*name).to_owned(), (*text).to_owned())).collect();
        check(&files, None).to_string()
    }

    #[test]
    fn findings_name_the_place_the_problem_and_a_correction() {
        insta::assert_snapshot!(said(&[("policy.yaml", include_str!("testdata/wrong.yaml"))]));
    }

    #[test]
    fn warnings_are_no_errors() {
        let networks = include_str!("testdata/networks.yaml");
        insta::assert_snapshot!(said(&[
            ("networks.yaml", networks),
            ("policies.yaml", include_str!("testdata/surprising.yaml")),
        ]));
    }

    #[test]
    fn json_lists_are_checked() {
        let list = r#"{"apiVersion": "v1", "kind": "List", "items": [
            {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "x"}},
            {"apiVersion": "mainstay.dev/v1alpha1", "kind": "Network", "metadata": {"name": "hub"},
             "spec": {"family": "CometBFT", "chainId": "",
                      "allowedNamespaces": ["cosmos"]}}]}"#;
        assert_eq!(
            said(&[("list.json", list)]),
            "list.json: note: not of mainstay.dev, not checked: ConfigMap\n\
             list.json:4: Network/hub: spec.chainId: should be at least 1 chars long\n\
             1 object checked: 1 finding, 0 warnings\n"
        );
    }

    #[test]
    fn unknown_versions_and_kinds_are_errors() {
        let text =
            "{apiVersion: mainstay.dev/v1, kind: Network}\n---\n{apiVersion: mainstay.dev/v1alpha1, kind: Nod}";
        let said = said(&[("-", text)]);
        assert!(
            said.contains("stdin:1: Network/: apiVersion: unknown version: write mainstay.dev/v1alpha1"),
            "{said}"
        );
        assert!(said.contains("stdin:3: Nod/: kind: unknown kind: write one of FailoverGroup, "), "{said}");
    }
}
