//! Help, completion, and the program as a plugin of kubectl.

use std::{os::unix::fs::symlink, process::Command};

use mainstay::cli::{command, help::GROUPS};

use super::runner::{Cli, PROGRAM};

#[test]
fn every_visible_command_is_in_one_group() {
    let root = command();
    let mut visible: Vec<_> =
        root.get_subcommands().filter(|of| !of.is_hide_set()).map(clap::Command::get_name).collect();
    let mut grouped: Vec<_> = GROUPS.iter().flat_map(|group| group.commands).map(|topic| topic.name).collect();
    visible.sort_unstable();
    grouped.sort_unstable();
    assert_eq!(grouped, visible, "correct src/cli/help/table.rs");
}

#[test]
fn every_command_has_examples_that_parse() {
    for topic in GROUPS.iter().flat_map(|group| group.commands) {
        let parts = topic.examples.iter().flat_map(|(_, line)| line.split(" | "));
        let calls: Vec<_> = parts.filter(|part| part.starts_with("mainstay ")).collect();
        assert!(!calls.is_empty(), "{} has no example", topic.name);
        for call in calls {
            let words = shlex::split(call.split(" > ").next().unwrap()).unwrap();
            let matches = command().try_get_matches_from(words).unwrap_or_else(|error| panic!("{call}: {error}"));
            assert_eq!(matches.subcommand_name(), Some(topic.name));
        }
    }
}

#[tokio::test]
async fn help_has_groups_examples_and_exit_codes() {
    let cli = Cli::without_cluster();
    let help = cli.run_line("--help").await.stdout;
    let places = [
        "Get started:\n  discover ",
        "Signing keys",
        "\n  init ",
        "\n  release ",
        "Run in pods:\n  run ",
        "--context",
    ]
    .map(|words| help.find(words).unwrap_or_else(|| panic!("{words}: {help}")));
    assert!(
        places.is_sorted()
            && help.contains("\n  retire ")
            && !help.contains("\n  keep ")
            && !help.contains('\u{1b}'),
        "{help}"
    );
    for line in ["status -h", "help status", "notify test --help"] {
        cli.run_line(line).await.assert_prints(0, "\nExit codes:\n  0  ").assert_prints(0, "\nExamples:\n  # ");
    }
    cli.run_line("--color always --help").await.assert_prints(0, "\u{1b}[1m");
}

#[tokio::test]
async fn completion_knows_commands_and_flags() {
    let cli = Cli::without_cluster();
    for shell in ["bash", "zsh", "fish", "elvish", "powershell"] {
        let output = cli.run_line(&format!("completion {shell}")).await;
        output.assert_prints(0, "failover").assert_prints(0, "all-namespaces");
    }
    cli.run_line("completion csh").await.assert_complains(2, "bash");
}

#[test]
fn plugin_of_kubectl_names_itself_and_completes() {
    let folder = tempfile::tempdir().unwrap();
    let [plugin, completer] = ["kubectl-mainstay", "kubectl_complete-mainstay"].map(|name| {
        let link = folder.path().join(name);
        symlink(PROGRAM, &link).unwrap();
        move |words: &[&str]| String::from_utf8(Command::new(&link).args(words).output().unwrap().stdout).unwrap()
    });
    let help = plugin(&["check", "--help"]);
    assert!(
        help.contains("Usage: kubectl mainstay check") && help.contains("| kubectl mainstay check -"),
        "{help}"
    );
    assert_eq!(completer(&["st"]), "status\nstore-history\nstop\n:4\n");
    assert_eq!(completer(&["status", "--w"]), "--watch\n:4\n");
    assert_eq!(completer(&["status", "-o", ""]), "text\njson\nyaml\n:4\n");
    assert_eq!(completer(&["request", "res"]), "restart\n:4\n");
    assert_eq!(completer(&["check", ""]), ":0\n");
}
