//! `mainstay completion`: completes commands, flags and their values in a shell.

use std::{env, process::ExitCode};

use clap::{Arg, Command};
use clap_complete::Shell;

use super::terminal::{CliError, print};

#[derive(Debug, clap::Args)]
pub struct Args {
    /// The shell
    #[arg(value_enum, ignore_case = true)]
    shell: Shell,
}

pub fn run(args: &Args) -> Result<ExitCode, CliError> {
    // The generator panics if it cannot write, as into a closed pipe.
    let mut script = Vec::new();
    clap_complete::generate(args.shell, &mut super::command(), "mainstay", &mut script);
    print(&String::from_utf8(script)?)?;
    Ok(ExitCode::SUCCESS)
}

/// kubectl passes the words after `kubectl mainstay`, the unfinished one last. It reads a candidate from each line, and
/// from the last whether the shell may offer files (`:0`) or not (`:4`).
pub fn answer_kubectl() -> Result<ExitCode, CliError> {
    let mut words: Vec<_> = env::args_os().skip(1).map(|word| word.to_string_lossy().into_owned()).collect();
    let unfinished = words.pop().unwrap_or_default();
    let mut root = super::command();
    root.build();
    let mut lines = list_candidates(&root, &words, &unfinished);
    lines.retain(|candidate| candidate.starts_with(&unfinished));
    lines.push(if lines.is_empty() { ":0\n" } else { ":4\n" }.into());
    print(&lines.join("\n"))?;
    Ok(ExitCode::SUCCESS)
}

fn list_candidates(root: &Command, words: &[String], unfinished: &str) -> Vec<String> {
    let command = words.iter().fold(root, |command, word| command.find_subcommand(word).unwrap_or(command));
    let flags = || command.get_arguments().filter(|arg| !arg.is_hide_set());
    let spell = |arg: &Arg| {
        [arg.get_long().map(|long| format!("--{long}")), arg.get_short().map(|short| format!("-{short}"))]
    };
    let values = |arg: &Arg| arg.get_possible_values().iter().map(|value| value.get_name().to_owned()).collect();
    let previous = words.last().and_then(|word| flags().find(|arg| spell(arg).contains(&Some(word.clone()))));
    if unfinished.starts_with('-') {
        flags().filter_map(|arg| Some(format!("--{}", arg.get_long()?))).collect()
    } else if let Some(flag) = previous.filter(|arg| arg.get_action().takes_values()) {
        values(flag)
    } else if command.has_subcommands() {
        command.get_subcommands().filter(|of| !of.is_hide_set()).map(|of| of.get_name().to_owned()).collect()
    } else {
        let is_first = words.last().is_some_and(|word| word == command.get_name());
        command.get_positionals().next().filter(|_| is_first).map_or_default(values)
    }
}
