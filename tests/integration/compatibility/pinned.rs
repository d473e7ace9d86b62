//! Lists of facts on which users rely, one per line. Lines may be added but never removed.

use std::{collections::BTreeSet, env, fs, path::PathBuf};

/// Compares `today` with `tests/integration/compatibility/pinned/NAME.txt`. `UPDATE_PINNED=1` adds new lines, and removes none.
pub fn pinned(name: &str, today: &BTreeSet<String>) {
    let path = PathBuf::from(env!("CARGO_MANIFEST_DIR"))
        .join(format!("tests/integration/compatibility/pinned/{name}.txt"));
    let mut kept: BTreeSet<String> =
        fs::read_to_string(&path).unwrap_or_default().lines().map(str::to_owned).collect();
    kept.retain(|line| today.contains(line) || !today.iter().any(|new| allows_more(new, line)));
    let gone: Vec<_> = kept.difference(today).cloned().collect();
    assert!(gone.is_empty(), "users rely on these, but they are missing in {name}:\n{}", gone.join("\n"));
    if env::var_os("UPDATE_PINNED").is_some() {
        kept.extend(today.iter().cloned());
        fs::write(&path, kept.iter().map(|line| line.clone() + "\n").collect::<String>())
            .expect("the list can be written");
    }
    let new: Vec<_> = today.difference(&kept).cloned().collect();
    assert!(
        new.is_empty(),
        "new in {name}, pin them with UPDATE_PINNED=1 cargo test --test compatibility\n{}",
        new.join("\n")
    );
}

/// Whether a required argument became optional, or a flag or validation rule is an older one with further
/// names at the end of its list of allowed names.
fn allows_more(new: &str, old: &str) -> bool {
    if old.starts_with("mainstay ") && old.strip_suffix(" required") == Some(new) {
        return true;
    }
    if let Some((flag, rest)) = old.split_once(" one of ").filter(|_| old.starts_with("mainstay ")) {
        let (names, after) = rest.split_at(rest.find(' ').unwrap_or(rest.len()));
        let added = new.strip_prefix(&format!("{flag} one of {names}|")).and_then(|rest| rest.strip_suffix(after));
        return added.is_some_and(|added| !added.contains(' '));
    }
    let Some((before, after)) = old.rsplit_once("']").filter(|_| old.contains(" in ['")) else { return false };
    let added = new.strip_prefix(before).and_then(|rest| rest.strip_suffix(after)?.strip_suffix("']"));
    added.is_some_and(|added| added.starts_with("', '") && !added.contains(']'))
}
