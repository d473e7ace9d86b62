//! `--output`: what a command reports, in words or as data.

use clap::{
    ValueEnum,
    builder::{PossibleValuesParser, TypedValueParser},
};
use serde::Serialize;
use serde_json::{Value, json};

use super::{
    colour::Page,
    terminal::{self, CliError},
};

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Output {
    Text,
    Table,
    Markdown,
    Csv,
    Json,
    Yaml,
}

/// The forms of most commands.
pub const USUAL: &[Output] = &[Output::Text, Output::Json, Output::Yaml];

/// The parser of the flag of a command that has these forms.
pub fn accept(forms: &[Output]) -> impl TypedValueParser<Value = Output> + use<> {
    let names = forms.iter().filter_map(ValueEnum::to_possible_value);
    PossibleValuesParser::new(names).try_map(|name| Output::from_str(&name, true))
}

/// Several objects as kubectl prints and reads them.
pub fn to_list<'a>(items: impl IntoIterator<Item = &'a Value>) -> Value {
    json!({"apiVersion": "v1", "kind": "List", "items": Vec::from_iter(items)})
}

impl Output {
    pub const fn is_data(self) -> bool {
        matches!(self, Self::Json | Self::Yaml)
    }

    /// Prints the data or the words, whichever was chosen.
    pub fn print<P: Into<Page>>(self, data: &impl Serialize, words: impl FnOnce() -> P) -> Result<(), CliError> {
        let page = if self.is_data() { self.format(data)?.into() } else { words().into() };
        Ok(page.print()?)
    }

    /// Prints objects to apply: this JSON if that was chosen, else YAML with its comments.
    pub fn print_manifests(self, data: &Value, yaml: impl FnOnce() -> String) -> Result<(), CliError> {
        Ok(terminal::print(&if self == Self::Json { self.format(data)? } else { yaml() })?)
    }

    /// One document: YAML if that was chosen, else JSON.
    pub fn format(self, data: &impl Serialize) -> Result<String, CliError> {
        Ok(match self {
            // By way of JSON, so that both have the same fields: YAML would write enums with tags.
            Self::Yaml => serde_yaml::to_string(&serde_json::to_value(data)?)?,
            _ => serde_json::to_string_pretty(data)? + "\n",
        })
    }

    /// One of several documents: a line of JSON, or YAML after its separator.
    pub fn format_in_stream(self, data: &impl Serialize) -> Result<String, CliError> {
        Ok(match self {
            Self::Yaml => format!("---\n{}", self.format(data)?),
            _ => serde_json::to_string(data)? + "\n",
        })
    }

    /// Prints words that accompany the result: on stderr if stdout has data. A closed stdout is no error, because the
    /// command has done its work.
    pub fn tell(self, words: impl Into<Page>) {
        let page = words.into();
        if self.is_data() {
            terminal::print_to_stderr(&page.to_plain_text());
        } else {
            drop(page.print());
        }
    }
}
