//! Lists of facts on which users rely, one per line. Lines may be added but never removed.

use std::{collections::BTreeSet, env, fs, path::PathBuf};

use mainstay_test_support::repository;

fn path(name: &str) -> PathBuf {
    repository(&format!("tests/integration/compatibility/pinned/{name}.txt"))
}

pub fn lines(name: &str) -> BTreeSet<String> {
    fs::read_to_string(path(name)).unwrap_or_default().lines().map(str::to_owned).collect()
}

/// Compares `today` with `pinned/NAME.txt`. `UPDATE_PINNED=1` adds new lines, and removes none.
pub fn pinned(name: &str, today: &BTreeSet<String>) {
    pinned_except(name, today, |_| false);
}

/// The same, but a pinned line may be missing if it `is_kept_otherwise`.
pub fn pinned_except(name: &str, today: &BTreeSet<String>, is_kept_otherwise: impl Fn(&str) -> bool) {
    let mut kept = lines(name);
    // A source whose port became optional requires no field, and so has no such line.
    let requires_nothing = |line: &str| {
        let object = required_fields(line).map(|(object, _)| format!("{object} required="));
        line.ends_with(r#" required=["port"]"#)
            && object.is_some_and(|start| !today.iter().any(|new| new.starts_with(&start)))
    };
    let is_gone = |line: &&String| {
        !is_kept_otherwise(line) && !requires_nothing(line) && !today.iter().any(|new| allows_more(new, line))
    };
    let gone: Vec<_> = kept.difference(today).filter(is_gone).cloned().collect();
    assert!(gone.is_empty(), "users rely on these, but they are missing in {name}:\n{}", gone.join("\n"));
    if env::var_os("UPDATE_PINNED").is_some() {
        kept.extend(today.iter().cloned());
        fs::write(path(name), kept.iter().map(|line| line.clone() + "\n").collect::<String>())
            .expect("the list can be written");
    }
    let new: Vec<_> = today.difference(&kept).cloned().collect();
    assert!(
        new.is_empty(),
        "new in {name}, pin them with UPDATE_PINNED=1 cargo test --test integration compatibility\n{}",
        new.join("\n")
    );
}

/// Whether a required argument or field became optional, a pattern has a further alternative, or a flag allows further values
/// at the end of its list.
fn allows_more(new: &str, old: &str) -> bool {
    if let Some((object, before)) = required_fields(old) {
        return required_fields(new).is_some_and(|(of, now)| of == object && now.is_subset(&before));
    }
    if let Some(pattern) = old.strip_suffix('"').filter(|_| old.contains(" pattern=")) {
        return new.strip_prefix(pattern).is_some_and(|rest| rest.starts_with('|'));
    }
    if !old.starts_with("mainstay ") {
        return false;
    }
    if old.strip_suffix(" required") == Some(new) {
        return true;
    }
    let Some((flag, rest)) = old.split_once(" one of ") else { return false };
    let (names, after) = rest.split_at(rest.find(' ').unwrap_or(rest.len()));
    let added = new.strip_prefix(&format!("{flag} one of {names}|")).and_then(|rest| rest.strip_suffix(after));
    added.is_some_and(|added| !added.contains(' '))
}

fn required_fields(line: &str) -> Option<(&str, BTreeSet<String>)> {
    let (object, fields) = line.split_once(" required=")?;
    Some((object, serde_json::from_str(fields).ok()?))
}

#[test]
fn pattern_may_only_get_a_further_alternative() {
    let old = r#"spec pattern="^a$""#;
    assert!(allows_more(r#"spec pattern="^a$|^b$""#, old));
    assert!(!allows_more(r#"spec pattern="^a$b""#, old) && !allows_more(r#"spec pattern="^b$""#, old));
}

#[test]
fn field_may_become_optional_but_not_required() {
    let (fewer, more) = (r#"spec required=["a"]"#, r#"spec required=["a","b"]"#);
    assert!(allows_more(fewer, more) && !allows_more(more, fewer));
    assert!(!allows_more(r#"status required=["a"]"#, more));
}
