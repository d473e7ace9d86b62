//! Removes what may be a secret from a line of a log, or from any other text of a node. In doubt it removes too much.

use std::sync::LazyLock;

use regex::{Captures, Regex};

use super::log::compile;

const MASK: &str = "***";
/// The end of the name of a setting with a secret.
const SECRET: &str = "(?:pass(?:word|wd|phrase)?|pwd|secret|token|key|mnemonic|seed|phrase|auth|authorization|credential|cookie|jwt)s?";
/// In quotes, which JSON may have escaped, or up to the next space.
const VALUE: &str = r#"(?:\\".*?\\"|"(?:\\.|[^"])*"|'[^']*'|\S+)"#;
/// After `jwt secret:`, these begin an error and no value.
#[rustfmt::skip]
const ERROR_WORDS: [&str; 14] =
    ["open", "read", "no", "not", "invalid", "failed", "error", "cannot", "could", "unable", "unexpected", "permission", "missing", "eof"];

/// Of each match, the first group stays and the rest is masked.
static FORMS: LazyLock<Vec<Regex>> =
    LazyLock::new(|| {
        [
        r"(-----BEGIN [a-z ]+-----).*",
        // Providers put their keys into the path.
        r#"(://[^\s/?"']+\\?[/?])[^\s"']+"#,
        r"((?:bearer|basic) )\S{6,}",
        r"()(?-i:eyJ)[a-z0-9_.-]{10,}",
        // A line of a mnemonic that is printed in several.
r"^()(?-i:[a-z]{3,8} ){5,}[a-z]{3,8}$",
// Solana writes a key as a list of bytes, and so do Go and OpenSSL.
r"()(?:(?:0x)?[0-9a-f]{1,3}[ ,:]+){15,}(?:0x)?[0-9a-f]{1,3}",
// These values have spaces.
r#"((?:authorization|cookie|phrase|mnemonic)\\?["']? ?[:=] ?)[^;]*(?:; ?[a-z_]+=\S+)*"#,
r"( -u |--user )\S+:\S+",
r"(%3a%2f%2f|xox[a-z]-)\S+",
// Alone, so that the version before the hash of a commit stays.
r"()\b(?:0x)?[0-9a-f]{32,}\b",
&format!(r#"({SECRET}\\?", ?\\?"value\\?": ?|-{SECRET}\\?["'], ?|<[a-z]*{SECRET}>|{SECRET}["']? ?=> ?){VALUE}"#),
        r"()[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}",
        &format!(r#"({SECRET}\\?["']? ?[:=] ?){VALUE}"#),
        &format!(r"(--[a-z0-9._-]*{SECRET} ){VALUE}"),
        r#"((?:password|passphrase|secret|token|api.?key) (?:is )?)(?:\\?"[^"]*"|'[^']*'|\S*[0-9]\S*)"#,
    ]
    .map(compile)
    .into()
    });
/// In a URL, and in the address of a database without a scheme.
static LOGIN: LazyLock<Regex> = LazyLock::new(|| compile(r#"([a-z0-9+]+://)[^\s"]+@|[a-z0-9_.-]+:[^\s"]+@"#));
/// As Go's parser of flags quotes it.
static VALUE_OF_FLAG: LazyLock<Regex> =
    LazyLock::new(|| compile(&format!(r#"{VALUE}( for (?:flag )?["']?-[a-z0-9._-]*{SECRET})"#)));
/// At least twelve words of three to eight letters (BIP 39), which may be numbered.
static MNEMONIC: LazyLock<Regex> =
    LazyLock::new(|| compile(r#"(?:[a-z]{3,8}(?:\\n|[ ,"'\\]|[0-9]{1,2}[.)] )+){11,}[a-z]{3,8}"#));
/// No mnemonic has these words.
static OF_A_SENTENCE: LazyLock<Regex> = LazyLock::new(|| compile(" (the|not|was|with|and|for|could|from|has) "));
static LONG_WORD: LazyLock<Regex> = LazyLock::new(|| compile("[a-z0-9+/_-]{20,}=?=?"));
/// What may show that it is a host, its subdomains, and its domain.
static HOST: LazyLock<Regex> = LazyLock::new(|| {
    compile(r"(://|@|lookup |enotfound |eai_again )?((?:[a-z0-9_-]+\.)+)([a-z0-9-]+\.([a-z]{2,}))\b")
});
/// A name with dots and another ending may be that of a class, a setting or a file.
const PUBLIC_ENDINGS: [&str; 12] =
    ["com", "org", "net", "io", "dev", "pro", "xyz", "cloud", "network", "app", "co", "tech"];

/// Some providers put the key into a subdomain, and a short key looks like a word. So only short words stay, except in the
/// names of the cluster.
fn mask_subdomains(host: &Captures<'_>) -> String {
    let (before, ending) = (host.get(1).map_or("", |before| before.as_str()), &host[4]);
    if ["svc", "local"].contains(&ending) || (before.is_empty() && !PUBLIC_ENDINGS.contains(&ending)) {
        return host[0].to_owned();
    }
    let is_short =
        |word: &str| word.len() < if word.bytes().all(|byte| byte.is_ascii_lowercase()) { 8 } else { 4 };
    let labels = host[2].split('.').map(|label| if label.split('-').all(is_short) { label } else { MASK });
    [before, &labels.collect::<Vec<_>>().join("."), &host[3]].concat()
}

/// Whether it is hex, base58, base64 or a token, and no path or name.
fn is_random(word: &str) -> bool {
    let mut parts = word.split(|letter: char| !letter.is_ascii_alphanumeric()).filter(|part| part.len() >= 20);
    let has_a_fifth = |is_counted: fn(&u8) -> bool| 5 * word.bytes().filter(is_counted).count() >= word.len();
    word.ends_with("==")
        || (has_a_fifth(u8::is_ascii_uppercase) && has_a_fifth(u8::is_ascii_lowercase))
        || (word.len() >= 40 && word.ends_with('='))
        || parts.any(|part| part.contains(char::is_numeric) || part.bytes().all(|byte| byte.is_ascii_hexdigit()))
}

pub(super) fn mask_secrets(line: &str) -> String {
    let mut line = LOGIN.replace_all(&line.replace("\\/", "/"), format!("${{1}}{MASK}@")).into_owned();
    line = VALUE_OF_FLAG.replace_all(&line, format!("{MASK}$1")).into_owned();
    line = mask_matches(&line, &MNEMONIC, |words| OF_A_SENTENCE.split(words).any(|part| MNEMONIC.is_match(part)));
    for form in &*FORMS {
        let mask = |found: &Captures<'_>| {
            let (name, value) = found[0].split_at(found[1].len());
            let is_error = name.ends_with(' ') && ERROR_WORDS.iter().any(|word| value.eq_ignore_ascii_case(word));
            format!("{name}{}", if is_error { value } else { MASK })
        };
        line = form.replace_all(&line, mask).into_owned();
    }
    mask_matches(&HOST.replace_all(&line, mask_subdomains), &LONG_WORD, is_random)
}

fn mask_matches(line: &str, form: &Regex, is_secret: fn(&str) -> bool) -> String {
    form.replace_all(line, |found: &Captures<'_>| if is_secret(&found[0]) { MASK } else { &found[0] }.to_owned())
        .into_owned()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn paths_addresses_and_errors_stay() {
        for line in [
            "open /var/lib/node/data/blockstore.db/000012.ldb: permission denied",
            "failed to read jwt secret: open /etc/jwt.hex: no such file or directory",
            "Post \"http://l1.chain.svc:8545\": dial tcp 10.0.0.7:8545: connect: connection refused",
            "unknown flag: --p2p.sedes",
            "lookup sequencer-0.optimism.svc.cluster.local: no such host",
            "wss://eth-mainnet.g.example.com is down: java.util.concurrent.TimeoutException",
            "Error: the node could not start since the data dir was made with some other chain than this one",
        ] {
            assert_eq!(mask_secrets(line), line);
        }
    }

    #[test]
    fn secrets_in_rarer_forms_are_masked() {
        for line in [
            "Authorization: Token walnut",
            r#"["--password", "walnut"]"#,
            "curl -u admin:walnut",
            "Cookie: a=b; sid=walnut",
            "passphrase: correct walnut battery",
            "able about walnut above absent absorb",
            r#"{"name":"DB_PASSWORD","value":"walnut"}"#,
            "<password>walnut</password>",
            "password => 'walnut'",
            r#"invalid value "walnut" for flag -password"#,
            "xoxb-12-34-walnut",
            "Post \"https://walnut7.eth.example.org\": dial tcp: lookup walnut7.eth.example.org: no such host",
            "certificate is not valid for eth-walnutab.example.com",
            "https%3A%2F%2Fbob%3Awalnut%40rpc.io",
            &"1. walnut ".repeat(12),
            &r"walnut\n".repeat(12),
            &"0x4c, ".repeat(20),
            &"4c:".repeat(18),
        ] {
            let masked = mask_secrets(line);
            assert!(!masked.contains("walnut") && !masked.contains("4c"), "{masked}");
        }
    }

    proptest! {
        #[test]
        fn keys_in_hex_and_base64_are_masked(key in "(0x)?[0-9a-f]{64}|[A-Za-z0-9+/]{43}=|[A-Za-z0-9+/]{86}==") {
            prop_assert_eq!(mask_secrets(&format!("cannot use {key} here")), "cannot use *** here");
        }
    }
}
