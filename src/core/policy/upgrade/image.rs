//! The names of container images.

/// The name and the tag, without the digest.
pub(crate) fn split(image: &str) -> (&str, &str) {
    let tagged = image.split('@').next().unwrap_or(image);
    // A colon before the last slash belongs to the port of a registry.
    tagged.rsplit_once(':').filter(|(_, tag)| !tag.contains('/')).unwrap_or((tagged, ""))
}

/// Without tag and digest, and without the prefixes that a container runtime assumes.
pub fn repository(image: &str) -> &str {
    let (name, _) = split(image);
    let name = name.strip_prefix("docker.io/").unwrap_or(name);
    name.strip_prefix("library/").unwrap_or(name)
}

/// Whether it stands for whichever release is the latest.
pub fn has_moving_tag(image: &str) -> bool {
    !image.contains('@') && matches!(split(image).1, "" | "latest")
}

/// The numbers of a tag such as `v22.0.1` or `v22.0.1-alpine`. A single number may as well be a date or a commit.
fn version(image: &str) -> Option<Vec<u64>> {
    let numbers = split(image).1.trim_start_matches('v').split(['-', '_']).next()?;
    let numbers: Option<Vec<u64>> = numbers.split('.').map(|number| number.parse().ok()).collect();
    numbers.filter(|numbers| numbers.len() > 1)
}

/// False if the tags do not show it.
pub fn is_newer(image: &str, other: &str) -> bool {
    repository(image) == repository(other) && version(image).zip(version(other)).is_some_and(|(own, of)| own > of)
}

/// `pattern`: an image, or the beginning of one and a `*`.
pub fn matches(pattern: &str, image: &str) -> bool {
    pattern.strip_suffix('*').map_or(pattern == image, |start| image.starts_with(start))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn repository_has_no_tag_and_no_digest() {
        for image in
            ["host:5000/gaia", "host:5000/gaia:v2", "host:5000/gaia:v2@sha256:0a", "host:5000/gaia@sha256:0a"]
        {
            assert_eq!(repository(image), "host:5000/gaia");
        }
        assert_eq!(repository("docker.io/library/busybox:1"), repository("busybox"));
    }

    #[test]
    fn only_versions_of_one_repository_are_compared() {
        assert!(is_newer("gaia:v22.10.0-alpine", "gaia:22.9.3@sha256:0a"));
        for image in ["gaia:v22.9.3", "gaia:v21.11.0", "gaia:latest", "gaia:4815162", "osmosis:v30.0.0", "gaia"] {
            assert!(!is_newer(image, "gaia:v22.9.3"), "{image}");
        }
    }

    #[test]
    fn star_at_the_end_stands_for_any_text() {
        assert!(matches("gaia:v22.*", "gaia:v22.1.0") && matches("gaia:v22", "gaia:v22"));
        assert!(!matches("gaia:v22", "gaia:v22.1.0") && !matches("gaia:v22.*", "gaia:v23.0.0"));
    }
}
