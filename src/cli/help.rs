//! `--help`: the commands in groups, and each with its examples and exit codes.

mod table;

use std::fmt::Write as _;

use clap::{Command, builder::styling::Styles};

pub use table::GROUPS;

pub struct Group {
    pub heading: &'static str,
    pub commands: &'static [Topic],
}

/// What the help of a command has besides its flags.
pub struct Topic {
    pub name: &'static str,
    /// What each does, and its line for a shell.
    pub examples: &'static [(&'static str, &'static str)],
    /// The meanings of 0, 1 and 2; empty for one that does not occur.
    exit_codes: [&'static str; 3],
}

impl Topic {
    pub fn list_exit_codes(&self) -> impl Iterator<Item = (usize, &'static str)> {
        self.exit_codes.into_iter().enumerate().filter(|(_, meaning)| !meaning.is_empty())
    }
}

/// Adds the table to the commands. `program` is what the user types to run them.
pub(super) fn add_to(root: Command, program: &'static str) -> Command {
    let styles = root.get_styles().clone();
    let (header, list) = (styles.get_header(), list_commands(&root, &styles));
    let template = format!(
        "{{about}}\n\n{{usage-heading}} {{usage}}\n\n{{before-help}}{header}Options:{header:#}\n{{options}}{{after-help}}"
    );
    let footer = format!(
        "Exit codes: 0 success, 1 a finding or a bad result, 2 wrong usage or an error.\n\
         `{program} COMMAND --help` has the flags, examples and exit codes of a command."
    );
    root.bin_name(program).help_template(template).before_help(list).after_help(footer).mut_subcommands(
        |command| {
            let mut topics = GROUPS.iter().flat_map(|group| group.commands);
            let Some(topic) = topics.find(|topic| topic.name == command.get_name()) else { return command };
            let text = describe_topic(topic, program, &styles);
            command.after_help(text.clone()).mut_subcommands(|below| below.after_help(text.clone()))
        },
    )
}

fn list_commands(root: &Command, styles: &Styles) -> String {
    let (header, literal) = (styles.get_header(), styles.get_literal());
    let width = root.get_subcommands().map(|command| command.get_name().len()).max().unwrap_or(0);
    let mut text = String::new();
    for Group { heading, commands } in GROUPS {
        let _ = writeln!(text, "\n{header}{heading}:{header:#}");
        for Topic { name, .. } in *commands {
            let about = root.find_subcommand(name).and_then(Command::get_about).map(ToString::to_string);
            let _ = writeln!(text, "  {literal}{name:width$}{literal:#}  {}", about.unwrap_or_default());
        }
    }
    text.trim().to_owned()
}

fn describe_topic(topic: &Topic, program: &str, styles: &Styles) -> String {
    let header = styles.get_header();
    let mut text = format!("{header}Examples:{header:#}\n");
    for (about, line) in topic.examples {
        let parts = line.split(" | ").map(|part| match part.strip_prefix("mainstay ") {
            Some(arguments) => format!("{program} {arguments}"),
            None => part.to_owned(),
        });
        let _ = writeln!(text, "  # {about}\n  {}\n", parts.collect::<Vec<_>>().join(" | "));
    }
    let _ = write!(text, "{header}Exit codes:{header:#}");
    for (code, meaning) in topic.list_exit_codes() {
        let _ = write!(text, "\n  {code}  {meaning}");
    }
    text
}
