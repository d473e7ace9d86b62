//! A checksum of what a page says, to send only pages that changed.

use std::hash::{DefaultHasher, Hash, Hasher};

use super::Page;

/// A number for each version of a page, which ignores how old things are.
pub fn version(page: &Page) -> u64 {
    let mut hasher = DefaultHasher::new();
    for (id, part) in &page.parts {
        (id, fingerprint(&part.0)).hash(&mut hasher);
    }
    hasher.finish()
}

/// A checksum of a part without the content of its `time` elements, in which the browser counts on.
pub fn fingerprint(html: &str) -> u64 {
    let mut hasher = DefaultHasher::new();
    let mut rest = html;
    while let Some(start) = rest.find("<time") {
        let (before, time) = rest.split_at(start);
        before.hash(&mut hasher);
        let (opened, after) = time.split_at(time.find('>').map_or(time.len(), |end| end + 1));
        opened.hash(&mut hasher);
        rest = after.find("</time>").map_or("", |end| &after[end..]);
    }
    rest.hash(&mut hasher);
    hasher.finish()
}

#[cfg(test)]
mod tests {
    use super::fingerprint;

    #[test]
    fn an_older_page_with_the_same_facts_is_the_same_version() {
        let page =
            |age: &str, word: &str| fingerprint(&format!("<p><time datetime=\"x\">{age}</time> {word}</p>"));
        assert_eq!(page("1 s", "a"), page("2 s", "a"));
        assert_ne!(page("1 s", "a"), page("1 s", "b"));
    }
}
