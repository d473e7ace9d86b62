//! `--color`, and text whose parts have colours on a terminal.

use std::{env, sync::OnceLock};

use clap::{
    ColorChoice,
    builder::styling::{AnsiColor, Style},
};

use super::terminal::{self, FileError};

static CHOSEN: OnceLock<ColorChoice> = OnceLock::new();

/// Makes it the choice of this process.
pub fn apply(choice: ColorChoice) {
    CHOSEN.get_or_init(|| choice);
}

/// The choice before the command line is parsed: help and usage errors are printed while it is.
pub fn peek_choice() -> ColorChoice {
    let words = env::args_os().map(|word| word.to_string_lossy().into_owned());
    let words: Vec<_> = words.take_while(|word| word != "--").collect();
    let value = |at: usize| match words[at].strip_prefix("--color")? {
        "" => words.get(at + 1).map(String::as_str),
        rest => rest.strip_prefix('='),
    };
    (0..words.len()).find_map(|at| value(at)?.parse().ok()).unwrap_or_default()
}

fn is_wanted() -> bool {
    match CHOSEN.get().copied().unwrap_or_default() {
        ColorChoice::Always => true,
        ColorChoice::Never => false,
        ColorChoice::Auto => {
            terminal::takes_escapes(&std::io::stdout()) && env::var_os("NO_COLOR").is_none_or(|set| set.is_empty())
        }
    }
}

/// What a part of a text means to its reader. The words say the same, for those who see no colour.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Tone {
    Plain,
    Heading,
    Good,
    Warning,
    Bad,
}

impl Tone {
    const fn style(self) -> Style {
        match self {
            Self::Plain => Style::new(),
            Self::Heading => Style::new().bold(),
            Self::Good => AnsiColor::Green.on_default(),
            Self::Warning => AnsiColor::Yellow.on_default(),
            Self::Bad => AnsiColor::Red.on_default(),
        }
    }
}

/// Text for stdout. Colours are kept beside it, so that no text can bring its own.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Page(Vec<(Tone, String)>);

impl Page {
    pub fn by_line(text: &str, tone_of: impl Fn(&str) -> Tone) -> Self {
        Self(text.split_inclusive('\n').map(|line| (tone_of(line), line.to_owned())).collect())
    }

    pub fn add_line(&mut self, tone: Tone, line: &str) {
        self.0.push((tone, format!("{line}\n")));
    }

    pub fn append(&mut self, other: Self) {
        self.0.extend(other.0);
    }

    pub fn to_plain_text(&self) -> String {
        self.0.iter().map(|(_, text)| text.as_str()).collect()
    }

    pub fn print(&self) -> Result<(), FileError> {
        let is_coloured = is_wanted();
        let style = |tone: Tone| if is_coloured { tone.style() } else { Style::new() };
        terminal::print_styled(self.0.iter().map(|(tone, text)| (style(*tone), text.as_str())))
    }
}

impl From<String> for Page {
    fn from(text: String) -> Self {
        Self(vec![(Tone::Plain, text)])
    }
}
