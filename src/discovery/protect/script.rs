//! The commands of a shell script, as far as is needed to find those that start a node.

/// One that is between two operators.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Command<'a> {
    /// Where it begins in the script.
    pub at: usize,
    /// As they are written, with their quotes.
    pub words: Vec<&'a str>,
}

/// Programs whose arguments are only text.
const PRINTING: [&str; 5] = ["echo", "printf", "grep", "sed", "test"];

pub(super) fn split_commands(script: &str) -> Vec<Command<'_>> {
    let (mut commands, mut current) = (Vec::new(), Command::default());
    let (mut word, mut closers, mut before) = (None, Vec::new(), ' ');
    let mut letters = script.char_indices().chain([(script.len(), '\n')]).peekable();
    while let Some((at, letter)) = letters.next() {
        let is_continuation = letter == '\\' && letters.next_if(|(_, next)| *next == '\n').is_some();
        let ends_command = matches!(letter, '\n' | ';' | '|') || (letter == '&' && before != '>');
        match closers.last().filter(|_| at < script.len()) {
            Some(closer) if *closer == letter => drop(closers.pop()),
            Some('\'') => {}
            None if letter == '#' && word.is_none() => {
                while letters.next_if(|(_, next)| *next != '\n').is_some() {}
            }
            None if ends_command || is_continuation || letter.is_whitespace() => {
                current.words.extend(word.take().map(|start| &script[start..at]));
                commands.extend((ends_command && !current.words.is_empty()).then(|| std::mem::take(&mut current)));
            }
            closer => {
                current.at = if current.words.is_empty() { word.unwrap_or(at) } else { current.at };
                word.get_or_insert(at);
                match letter {
                    '\\' if !is_continuation => drop(letters.next()),
                    '(' if before == '$' => closers.push(')'),
                    '"' | '\'' | '`' if closer != Some(&'"') => closers.push(letter),
                    _ => {}
                }
            }
        }
        before = letter;
    }
    commands
}

/// Whether any of its commands may run a node or a validator client, also one in quotes.
pub(super) fn may_start_a_node(script: &str) -> bool {
    split_commands(script).iter().any(|Command { words, .. }| {
        let program = words.iter().find(|word| !["then", "else", "do"].contains(word));
        let is_text = program.is_some_and(|program| PRINTING.contains(program))
            && !words.iter().any(|word| word.contains(['`', '\n', '(']));
        let parts: Vec<_> = words
            .iter()
            .flat_map(|word| word.split([' ', '\t', '\n', ';', '&', '"', '\'', '`', ')']))
            .filter(|part| !part.is_empty())
            .collect();
        // Such as `gaiad init validator` and `gaiad config node URL`.
        let is_argument =
            |at: usize| at > 0 && ["init", "config", "client", "staking", "add"].contains(&parts[at - 1]);
        !is_text
            && parts
                .iter()
                .enumerate()
                .any(|(at, part)| ["start", "node", "validator"].contains(part) && !is_argument(at))
    })
}
