//! Names of objects as kubectl takes them: `NAME`, `KIND/NAME` and `KIND NAME`.

use std::path::Path;

use k8s_openapi::api::core::v1::Pod;
use kube::{CustomResourceExt, Resource, core::ApiResource};
use mainstay_core::signal::text::line;
use mainstay_resources::{
    FailoverGroup, Network, NetworkLedger, NodeHealthPolicy, NodeRemediation, RemediationApproval,
    SigningIdentity, SigningOrder,
};

use super::files::has_manifest_extension;

#[derive(Debug, thiserror::Error)]
#[error("{}", line(.0))]
pub struct NameError(String);

/// A kind, and perhaps one of its objects.
#[derive(Debug)]
pub struct ObjectName {
    /// As in a manifest.
    pub kind: String,
    pub name: Option<String>,
}

struct Kind {
    resource: ApiResource,
    short_names: &'static [&'static str],
}

impl Kind {
    fn of<K: CustomResourceExt>() -> Self {
        Self { resource: K::api_resource(), short_names: K::shortnames() }
    }

    fn all() -> [Self; 9] {
        [
            Self { resource: ApiResource::erase::<Pod>(&()), short_names: &["po"] },
            Self::of::<NodeHealthPolicy>(),
            Self::of::<NodeRemediation>(),
            Self::of::<FailoverGroup>(),
            Self::of::<Network>(),
            Self::of::<NetworkLedger>(),
            Self::of::<RemediationApproval>(),
            Self::of::<SigningIdentity>(),
            Self::of::<SigningOrder>(),
        ]
    }

    /// By its short, singular or plural name in any case, which its group, or its version and group, may follow.
    fn find(word: &str) -> Option<Self> {
        let word = word.to_ascii_lowercase();
        let (name, qualifier) = word.split_once('.').unwrap_or((&word, ""));
        Self::all().into_iter().find(|Self { resource, short_names }| {
            let ApiResource { group, version, kind, plural, .. } = resource;
            (kind.eq_ignore_ascii_case(name) || plural == name || short_names.contains(&name))
                && ["", group, version, &format!("{version}.{group}")].contains(&qualifier)
        })
    }
}

impl ObjectName {
    /// For commands that also take files; `None` if the words name those. A path that exists is a file.
    pub fn recognise(words: &[String]) -> Result<Option<Self>, NameError> {
        let paths = || words.iter().map(Path::new);
        if paths().all(Path::exists) || paths().any(has_manifest_extension) {
            return Ok(None);
        }
        let first = words.first().and_then(|word| word.split('/').next());
        first.and_then(Kind::find).map(|_| Self::parse(words)).transpose()
    }

    fn parse(words: &[String]) -> Result<Self, NameError> {
        let (kind, name) = match words {
            [word] => word.split_once('/').map_or((word.as_str(), None), |(kind, name)| (kind, Some(name))),
            [kind, name] if !kind.contains('/') => (kind.as_str(), Some(name.as_str())),
            _ => return Err(NameError(format!("`{}` is not one object: write KIND/NAME", words.join(" ")))),
        };
        let Some(found) = Kind::find(kind) else {
            return Err(NameError(format!("`{kind}` is not a kind: write pod, nhp, nrem or fog, and one name")));
        };
        Ok(Self { kind: found.resource.kind, name: name.map(check_name).transpose()? })
    }

    pub fn is<K: Resource<DynamicType = ()>>(&self) -> bool {
        self.kind == K::kind(&())
    }

    /// The name, if it is one of this kind.
    pub fn into_name_of<K: Resource<DynamicType = ()>>(self) -> Result<String, NameError> {
        let wanted = K::kind(&());
        let short = Kind::find(&wanted).and_then(|kind| kind.short_names.first().copied()).unwrap_or_default();
        let advice = format!("write {short}/NAME; `kubectl get {short}` lists them");
        match (self.is::<K>(), self.name) {
            (true, Some(name)) => Ok(name),
            (true, None) => Err(NameError(format!("the name of the {wanted} is missing: {advice}"))),
            (false, _) => Err(NameError(format!("this takes a {wanted}, and not a {}: {advice}", self.kind))),
        }
    }
}

/// The name of one object of this kind. A single word without a slash is the name, even if a kind is called so.
pub fn parse_name<K: Resource<DynamicType = ()>>(words: &[String]) -> Result<String, NameError> {
    match words {
        [name] if !name.contains('/') => check_name(name),
        _ => ObjectName::parse(words)?.into_name_of::<K>(),
    }
}

/// A name becomes a part of the path of a request, where other characters would lead to another resource.
fn check_name(name: &str) -> Result<String, NameError> {
    let is_allowed = |character: char| matches!(character, 'a'..='z' | '0'..='9' | '-' | '.');
    if name.starts_with(|first: char| first.is_ascii_alphanumeric()) && name.chars().all(is_allowed) {
        return Ok(name.to_owned());
    }
    Err(NameError(format!("`{name}` is not the name of an object: write small letters, digits, `-` and `.`")))
}
