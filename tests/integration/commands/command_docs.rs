//! Generates `docs/commands.md` from the definitions of the commands and the table of their help.

use std::fmt::Write as _;

use clap::{Arg, Command};
use mainstay::cli::{
    command,
    help::{GROUPS, Topic},
};

use crate::docs::assert_current;

const INTRODUCTION: &str = "# Commands

Generated from the code; `mainstay COMMAND --help` prints the same. Installed as `kubectl-mainstay`, the program runs as
`kubectl mainstay`.

- **Objects** are written as for kubectl: `NAME`, `KIND/NAME` or `KIND NAME`. A kind is its short, singular or plural name in
  any case, with or without its group: `nhp`, `NodeHealthPolicy`, `nodehealthpolicies.mainstay.dev`.
- **Folders** stand for their `.yaml`, `.yml` and `.json` files and those of their subfolders, sorted by name. Names that
  begin with a dot are skipped.
- **`-o json` and `-o yaml`** have the same fields. With them, stdout has only data; messages go to stderr.
";

#[test]
fn reference_of_commands_is_current() {
    let mut root = command();
    root.build();
    let mut page = INTRODUCTION.to_owned();
    page += "\n| group | commands |\n|---|---|\n";
    for group in GROUPS {
        let links: Vec<_> = group.commands.iter().map(|of| format!("[`{0}`](#mainstay-{0})", of.name)).collect();
        let _ = writeln!(page, "| {} | {} |", group.heading, links.join(", "));
    }
    page += "\nEvery command takes these flags:\n";
    page += &tabulate(root.get_arguments().filter(|arg| arg.is_global_set()));
    for group in GROUPS {
        let _ = writeln!(page, "\n## {}", group.heading);
        for topic in group.commands {
            page += &describe_command(root.find_subcommand(topic.name).expect("a command"), topic);
        }
    }
    assert_current("commands.md", &page);
}

fn describe_command(command: &Command, topic: &Topic) -> String {
    let mut text = format!("\n### mainstay {}\n\n{}.\n", topic.name, command.get_about().expect("a description"));
    let mut leaves: Vec<_> = command.get_subcommands().filter(|of| of.get_name() != "help").collect();
    if leaves.is_empty() {
        leaves.push(command);
    }
    for leaf in leaves {
        let usage = leaf.clone().render_usage().to_string();
        let _ = writeln!(text, "\n```text\n{}\n```", usage.trim_start_matches("Usage: "));
        text += &tabulate(leaf.get_arguments().filter(|arg| !arg.is_global_set() && arg.get_id() != "help"));
    }
    let examples: Vec<_> = topic.examples.iter().map(|(about, line)| format!("# {about}\n{line}\n")).collect();
    let _ = writeln!(text, "\n```sh\n{}```\n\n| exit code | meaning |\n|---|---|", examples.concat());
    for (code, meaning) in topic.list_exit_codes() {
        let _ = writeln!(text, "| {code} | {meaning} |");
    }
    text
}

fn tabulate<'a>(arguments: impl Iterator<Item = &'a Arg>) -> String {
    let row = |arg: &Arg| {
        let short = arg.get_short().map_or_default(|short| format!("-{short}, "));
        let [name, meaning] = [format!("`{short}{arg}`"), describe_argument(arg)].map(|of| of.replace('|', "\\|"));
        format!("| {name} | {meaning} |\n")
    };
    let rows: Vec<_> = arguments.filter(|arg| !arg.is_hide_set()).map(row).collect();
    if rows.is_empty() { String::new() } else { format!("\n| argument | meaning |\n|---|---|\n{}", rows.concat()) }
}

fn describe_argument(arg: &Arg) -> String {
    let mut sentences = Vec::from_iter(arg.get_help().map(ToString::to_string));
    if arg.get_action().takes_values() {
        let values: Vec<_> = arg.get_possible_values().iter().map(|of| format!("`{}`", of.get_name())).collect();
        sentences.extend((!values.is_empty()).then(|| format!("One of {}", values.join(", "))));
        let default = arg.get_default_values().first().filter(|value| !value.is_empty());
        sentences.extend(default.map(|value| format!("Default: `{}`", value.display())));
    }
    sentences.extend(arg.get_env().map(|name| format!("Variable: `{}`", name.display())));
    sentences.join(". ")
}
