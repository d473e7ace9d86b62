//! How a server may quote a key: as it was sent, or decoded.

use base64::{Engine, prelude::BASE64_STANDARD};
use percent_encoding::percent_decode_str;
use reqwest::Url;

/// Beside a longer part of a secret address, a shorter one is a word such as the name of a chain, which answers need.
const SHORTEST_KEY: usize = 16;
/// A shorter one would be found in ordinary answers.
const SHORTEST_PASSWORD: usize = 8;

pub(super) fn list_of_address(secret: &Url, public_path: &str) -> Vec<String> {
    let segments =
        secret.path().split('/').filter(|segment| public_path.split('/').all(|public| public != *segment));
    let pairs =
        secret.query().unwrap_or_default().split('&').map(|pair| pair.split_once('=').unwrap_or(("", pair)));
    let parts: Vec<_> = segments.map(|segment| ("", segment)).chain(pairs).collect();
    let least = parts.iter().map(|(_, part)| part.len()).max().unwrap_or(0).clamp(1, SHORTEST_KEY);
    let names_a_key =
        |name: &str| ["key", "token", "secret", "pass"].iter().any(|word| name.to_lowercase().contains(word));
    let keys = parts
        .into_iter()
        .filter(|(name, part)| part.len() >= least || (names_a_key(name) && part.len() >= SHORTEST_PASSWORD));
    let decode = |key: &str| percent_decode_str(key).decode_utf8_lossy().into_owned();
    keys.flat_map(|(_, key)| [key.to_owned(), decode(key), decode(&key.replace('+', " "))]).collect()
}

pub(super) fn list_of_header(value: &str) -> Vec<String> {
    let (scheme, token) = value.rsplit_once(' ').unwrap_or(("", value));
    let mut spellings = vec![token.to_owned()];
    if scheme.trim().eq_ignore_ascii_case("basic")
        && let Ok(login) = BASE64_STANDARD.decode(token)
    {
        let login = String::from_utf8_lossy(&login);
        let (user, password) = login.split_once(':').unwrap_or_default();
        // Some providers take the key as the user.
        let secrets = [&*login, if password.is_empty() { user } else { password }];
        spellings
            .extend(secrets.into_iter().filter(|secret| secret.len() >= SHORTEST_PASSWORD).map(str::to_owned));
    }
    spellings
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn decoded_and_short_keys_are_found_and_the_name_of_a_chain_is_not() {
        for (address, key) in [
            ("/hub?k=abcdef%2Bq1234%3D%3D", "abcdef+q1234=="),
            ("/hub/abcdef%2Bq1234%3D", "abcdef+q1234="),
            ("/hub/mainnet-archive-node?apiKey=abcd1234", "abcd1234"),
        ] {
            let found = list_of_address(&Url::parse(&format!("https://a.test{address}")).unwrap(), "/");
            assert!(found.contains(&key.into()) && !found.contains(&"hub".into()), "{found:?}");
        }
        assert_eq!(
            list_of_header(&format!("Basic {}", BASE64_STANDARD.encode("hub:abcd1234")))[1..],
            ["hub:abcd1234", "abcd1234"]
        );
    }
}
