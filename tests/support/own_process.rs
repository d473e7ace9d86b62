//! For tests that examine or configure their whole process, which `cargo test` shares among all tests of a binary.

use std::{env, process::Command};

const MARKER: &str = "MAINSTAY_TEST_IN_OWN_PROCESS";

/// Runs `body` in a new process of the test binary, which `configure` may change. `module` and `test` name the caller:
/// pass `module_path!()` and the name of the function.
pub fn run_in_own_process(module: &str, test: &str, configure: impl FnOnce(&mut Command), body: impl FnOnce()) {
    if env::var_os(MARKER).is_some() {
        return body();
    }
    let (_binary, module) = module.split_once("::").expect("a test in a module");
    let mut command = Command::new(env::current_exe().unwrap());
    configure(command.args(["--exact", &format!("{module}::{test}")]).env(MARKER, "1"));
    let output = command.output().unwrap();
    let printed = String::from_utf8_lossy(&output.stdout);
    // A name that matches no test succeeds, too.
    assert!(output.status.success() && printed.contains("1 passed"), "{printed}");
}
