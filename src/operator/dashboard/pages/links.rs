//! Links between pages, relative, so that they work under any prefix.

#[derive(Clone, Debug)]
pub(super) struct Links {
    root: String,
}

impl Links {
    /// `path`: the address of the page that has the links.
    pub fn from(path: &str) -> Self {
        Self { root: "../".repeat(path.trim_start_matches('/').matches('/').count()) }
    }

    pub fn to(&self, parts: &[&str]) -> String {
        let encoded = parts.iter().map(|part| encode(part)).collect::<Vec<_>>().join("/");
        format!("{}{encoded}", if self.root.is_empty() { "./" } else { &self.root })
    }

    pub fn target(&self, namespace: &str, policy: &str, pod: &str) -> String {
        self.to(&["targets", namespace, policy, pod])
    }
}

pub(super) fn encode(part: &str) -> String {
    let plain = |byte: u8| byte.is_ascii_alphanumeric() || b"-._~".contains(&byte);
    part.bytes()
        .map(|byte| if plain(byte) { char::from(byte).to_string() } else { format!("%{byte:02X}") })
        .collect()
}
