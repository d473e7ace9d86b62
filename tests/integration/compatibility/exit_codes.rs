//! The exit codes on which scripts rely.

use std::{fs, process::Command};

#[test]
fn exit_codes_keep_their_meaning() {
    let good = concat!(env!("CARGO_MANIFEST_DIR"), "/examples/quickstart.yaml");
    let kept = concat!(env!("CARGO_MANIFEST_DIR"), "/src/cli/replay/testdata/restart-0.1.0.json");
    let folder = tempfile::tempdir().expect("a folder");
    let bad = folder.path().join("bad.yaml");
    fs::write(&bad, "apiVersion: mainstay.dev/v1alpha1\nkind: Network\nmetadata: {name: a}\nspec: {}\n")
        .expect("a file");
    let bad = bad.to_str().expect("a path");
    for (arguments, code) in [
        (&["--version"][..], 0),
        (&[], 2),
        (&["no-such-command"], 2),
        (&["crds"], 0),
        (&["check", good], 0),
        (&["check", bad], 1),
        (&["check", "/no/such/file"], 2),
        (&["explain", good], 0),
        (&["explain", bad], 1),
        (&["replay", kept], 0),
        (&["replay", bad], 2),
    ] {
        let output = Command::new(env!("CARGO_BIN_EXE_mainstay")).args(arguments).output().expect("it runs");
        assert_eq!(output.status.code(), Some(code), "{arguments:?}: {}", String::from_utf8_lossy(&output.stderr));
    }
}
