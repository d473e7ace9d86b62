//! Runs drills through the command, so that `DRILL_BINARY` can name another build: an optimised, a patched or an older one.

use std::{env, fs, process::Command};

use serde_json::Value;
use tempfile::NamedTempFile;

use crate::commands::runner::PROGRAM;

/// The reports of `mainstay drill -o json`, in the order of the drills.
pub fn run_drills(drills: &[String]) -> Vec<Value> {
    let file = NamedTempFile::new().unwrap();
    fs::write(&file, drills.join("\n---\n")).unwrap();
    let mut command = Command::new(env::var_os("DRILL_BINARY").unwrap_or(PROGRAM.into()));
    let output = command.args(["drill", "-o", "json"]).arg(file.path()).output().unwrap();
    assert!(
        matches!(output.status.code(), Some(0 | 1)),
        "{command:?}: {}",
        String::from_utf8_lossy(&output.stderr)
    );
    let mut printed: Value = serde_json::from_slice(&output.stdout).unwrap();
    let reports: Vec<Value> = serde_json::from_value(printed["drills"].take()).unwrap();
    assert_eq!(reports.len(), drills.len());
    reports
}
