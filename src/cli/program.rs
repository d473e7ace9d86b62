//! The name under which the program was started. krew installs it as `kubectl-mainstay`.

use std::{env, path::Path};

/// What the user types to run it.
pub fn name() -> &'static str {
    if is_called("kubectl-mainstay") { "kubectl mainstay" } else { "mainstay" }
}

/// Whether kubectl has started it to complete a command line of the plugin.
pub fn is_completer() -> bool {
    is_called("kubectl_complete-mainstay")
}

fn is_called(name: &str) -> bool {
    env::args_os().next().is_some_and(|path| Path::new(&path).file_stem().is_some_and(|stem| stem == name))
}
