//! Keys in the addresses of references. The chart's admission policy refuses the same addresses, by the same patterns.

use std::sync::LazyLock;

use mainstay_resources::NetworkSpec;
use regex::Regex;

/// The origin, a parameter with the name of a secret, and long or random words.
const SUSPECT: &str = "^[a-z]+://[^/?#]*|[?&][^=&]*(?i:key|token|secret|pass|sig|auth|code)[^=&]*=|ext/bc/[^/]+|/v[23]/[a-z0-9_-]*[A-Z][A-Za-z0-9_-]{15,}|(ws-)?[0-9a-fA-F]{8}(-[0-9a-fA-F]{4}){4}|[A-Za-z0-9]{20,}|[0-9a-f]{16}|([a-z]+[A-Z0-9]+[-_]?){4,}[a-z]*";
/// Of those: an origin without a login, the id of a chain of Avalanche or of a workspace of Amazon, and words in camel case.
const HARMLESS: &str = "^([a-z]+://[^@]*|ext/bc/.*|ws-.*|[a-z]{2,12}([A-Z][a-z]{2,12})+)$";

pub const REFUSAL: &str = "its path seems to contain a key, which all readers of the Network would see: write the address \
    without it, and the whole one into a `urlFile` of the chart's config.credentials";

fn has_key(url: &str) -> bool {
    #[expect(clippy::expect_used, reason = "the patterns are constants, and the tests use both")]
    static PATTERNS: LazyLock<[Regex; 2]> =
        LazyLock::new(|| [SUSPECT, HARMLESS].map(|pattern| Regex::new(pattern).expect("a valid pattern")));
    let [suspect, harmless] = &*PATTERNS;
    suspect.find_iter(url).any(|part| !harmless.is_match(part.as_str()))
}

/// The field of the first such address. The operator does not ask this, so that a stored Network keeps its references.
pub fn find(spec: &NetworkSpec) -> Option<String> {
    spec.references.iter().enumerate().find_map(|(index, reference)| {
        let mut fields = [("url", Some(&reference.url)), ("rest", reference.rest.as_ref())].into_iter();
        let (field, _) = fields.find(|(_, url)| url.is_some_and(|url| has_key(url)))?;
        Some(format!("spec.references[{index}].{field}"))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn chart_has_the_same_patterns() {
        let chart = include_str!("../../../charts/mainstay/templates/_keys.tpl");
        assert!(chart.contains(&format!("suspect: '{SUSPECT}'\nharmless: '{HARMLESS}'\n")));
    }

    #[test]
    fn keys_of_every_usual_form_are_told_from_names() {
        for (path, is_key) in [
            ("11111111-2222-4333-8444-555555555555", true),
            ("aBcDeFgHiJkLmNoPqRsT", true),
            ("abcdefghijklmnopqrstuvwxyz", true),
            ("aB3dE-gH1jK_mN0pQ-sT2vW", true),
            ("v2/k3y9x2ab7c", true),
            ("v2/aB-cD_efgh-ijKlmno_pq", true),
            ("0123456789abcdef0123456789abcdef/ext/bc/C/rpc", true),
            ("ext/bc/0123456789abcdef0123456789abcdef/rpc", false),
            ("cosmoshub-4-archive-mainnet-rpc", false),
            ("eth2-beacon-v1_holesky-17000", false),
            ("arbitrumOneArchiveNode", false),
        ] {
            assert_eq!(has_key(&format!("https://a1b2c3d4e5f6a7b8c9d0.example.org/{path}")), is_key, "{path}");
        }
    }
}
