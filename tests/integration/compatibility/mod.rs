//! Compatibility with released versions: later versions keep their interfaces, and read the data that they stored.

mod accepted;
mod exit_codes;
mod json;
pub mod metrics;
mod reported;
mod running;
mod server;
mod stored;

use std::{ffi::OsStr, process::Command};

/// The commits of the releases, oldest first.
const RELEASES: [&str; 5] = ["439a1b0", "042b77b", "68e6720f", "57902fcf", "49ee24f5"];

/// What `mainstay` prints; it must succeed.
fn mainstay<S: AsRef<OsStr>>(arguments: impl IntoIterator<Item = S>) -> String {
    let mut command = Command::new(env!("CARGO_BIN_EXE_mainstay"));
    let output = command.args(arguments).current_dir(env!("CARGO_MANIFEST_DIR")).output().expect("it runs");
    let (printed, errors) = (String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr));
    assert!(output.status.success(), "{command:?}: {printed}{errors}");
    printed.into_owned()
}
