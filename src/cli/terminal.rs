//! Files, stdout and the asynchronous runtime, for all commands.

use std::{
    env,
    error::Error,
    fs,
    io::{self, IsTerminal, Write},
};

use clap::builder::styling::Style;
use mainstay_core::{
    decode::{self, TextError},
    signal::text::{escape_invisible, line},
};
use serde::{Serialize, de::DeserializeOwned};
use serde_json::Value;
use tracing_subscriber::{EnvFilter, fmt, layer::SubscriberExt, util::SubscriberInitExt};

/// The largest file that is read (bytes).
const MOST_BYTES: u64 = 128 << 20;

/// Why a command failed; printed to the user.
pub type CliError = Box<dyn Error>;

#[derive(Debug, thiserror::Error)]
pub enum FileError {
    #[error("failed to read {name}: {source}")]
    Read { name: String, source: io::Error },
    #[error("failed to read {name}: it is larger than {} MiB, the limit for a file", MOST_BYTES >> 20)]
    Large { name: String },
    #[error("failed to read {name}: it is not a text file in UTF-8, UTF-16 or Windows-1252")]
    Binary { name: String },
    #[error("failed to write {name}: {source}")]
    Write { name: String, source: io::Error },
}

/// Whether the reader of stdout has closed it, as `head` does: that is no failure.
pub fn is_closed(error: &(dyn Error + 'static)) -> bool {
    let failed = error.downcast_ref::<FileError>();
    matches!(failed, Some(FileError::Write { source, .. }) if source.kind() == io::ErrorKind::BrokenPipe)
}

/// The text of a file, or of stdin for `-`.
pub fn read(name: &str) -> Result<String, FileError> {
    let text = if name == "-" {
        decode::read(io::stdin().lock(), MOST_BYTES)
    } else {
        fs::File::open(name).map_err(TextError::Read).and_then(|file| decode::read(file, MOST_BYTES))
    };
    let name = name.to_owned();
    text.map_err(|error| match error {
        TextError::Read(source) => FileError::Read { name, source },
        TextError::Large(_) => FileError::Large { name },
        TextError::Binary => FileError::Binary { name },
    })
}

pub fn write(name: &str, text: &str) -> Result<(), FileError> {
    fs::write(name, text).map_err(|source| FileError::Write { name: name.to_owned(), source })
}

/// Replaces only a former picture: a misplaced `--svg` would take the name of a recording.
pub fn write_picture(name: &str, svg: &str) -> Result<(), FileError> {
    let path = std::path::Path::new(name);
    let former = if path.is_file() { fs::read(path).unwrap_or_default() } else { Vec::new() };
    if former.first().is_some_and(|first| *first != b'<') && path.extension().is_none_or(|end| end != "svg") {
        let source = io::Error::other("it exists and is not a picture: name another file");
        return Err(FileError::Write { name: name.to_owned(), source });
    }
    write(name, svg)
}

/// Writes to stdout; unlike `print!`, a closed pipe is an error and not a panic. Text of users and of other software cannot
/// control the terminal: only line ends and tabs are written as they are.
pub fn print(text: &str) -> Result<(), FileError> {
    print_styled([(Style::new(), text)])
}

/// The same with styles, which are added after the text is made harmless.
pub fn print_styled<'a>(parts: impl IntoIterator<Item = (Style, &'a str)>) -> Result<(), FileError> {
    let mut styled = String::new();
    for (style, text) in parts {
        let text = escape_invisible(text);
        // A style ends before its line does, so that `grep` and `head` leave none open.
        let (words, line_ends) = text.split_at(text.trim_end_matches('\n').len());
        styled.extend([&style.render().to_string(), words, &style.render_reset().to_string(), line_ends]);
    }
    let mut out = io::stdout().lock();
    let written = out.write_all(styled.as_bytes()).and_then(|()| out.flush());
    written.map_err(|source| FileError::Write { name: "stdout".into(), source })
}

/// Writes a message to stderr, harmless as on stdout.
pub fn warn(message: &str) {
    print_to_stderr(&format!("mainstay: {message}\n"));
}

/// The same without the name of the program, for text of several lines.
pub fn print_to_stderr(text: &str) {
    // Where stderr is closed, nothing can be reported.
    let _ = io::stderr().write_all(escape_invisible(text).as_bytes());
}

/// Whether it is a terminal that knows colours and can move its cursor.
pub fn takes_escapes(stream: &impl IsTerminal) -> bool {
    stream.is_terminal() && env::var_os("TERM").is_none_or(|kind| kind != "dumb")
}

/// Clears the terminal, and moves the cursor to its upper left. Does nothing in a pipe.
pub fn clear() -> Result<(), FileError> {
    if !takes_escapes(&io::stdout()) {
        return Ok(());
    }
    let cleared = io::stdout().lock().write_all(b"\x1b[H\x1b[2J");
    cleared.map_err(|source| FileError::Write { name: "stdout".into(), source })
}

/// An object whose texts have no line breaks and control characters, so that a text cannot forge lines of a page.
pub fn in_lines<T: Serialize + DeserializeOwned>(object: T) -> T {
    fn flatten(value: &mut Value) {
        match value {
            Value::String(text) => *text = line(text),
            Value::Array(items) => items.iter_mut().for_each(flatten),
            Value::Object(fields) => fields.values_mut().for_each(flatten),
            Value::Null | Value::Bool(_) | Value::Number(_) => {}
        }
    }
    let mut value = serde_json::to_value(&object).unwrap_or_default();
    flatten(&mut value);
    serde_json::from_value(value).unwrap_or(object)
}

/// Writes each entry of the log as one line, so that a text from outside cannot forge another entry.
struct OneLine;

impl io::Write for OneLine {
    fn write(&mut self, entry: &[u8]) -> io::Result<usize> {
        let text = String::from_utf8_lossy(entry);
        let printed = line(text.strip_suffix('\n').unwrap_or(&text));
        io::stdout().lock().write_all(format!("{printed}\n").as_bytes()).map(|()| entry.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        io::stdout().flush()
    }
}

/// Logs what `MAINSTAY_LOG` asks for.
pub fn log(json: bool) {
    let filter = EnvFilter::try_from_env("MAINSTAY_LOG").unwrap_or_else(|_| EnvFilter::new("info"));
    let registry = tracing_subscriber::registry().with(filter);
    if json {
        registry.with(fmt::layer().json()).init();
    } else {
        registry.with(fmt::layer().with_ansi(false).with_writer(|| OneLine)).init();
    }
}

pub fn block_on<T>(task: impl Future<Output = T>) -> io::Result<T> {
    mainstay_net::tls::install();
    let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().build()?;
    let done = runtime.block_on(task);
    // Do not wait for blocked threads, such as a query to a name server that does not answer.
    runtime.shutdown_background();
    Ok(done)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_from_outside_cannot_control_the_terminal() {
        assert_eq!(escape_invisible("plain\ttext\n"), "plain\ttext\n");
        assert_eq!(
            escape_invisible("\u{1b}[2J\r\u{202e}x 👩\u{200d}🔬 e\u{301}"),
            "\\u001b[2J\\u000d\\u202ex 👩\u{200d}🔬 e\u{301}"
        );
        assert_eq!(in_lines(vec!["a\nFORGED".to_owned()]), ["a\\nFORGED"]);
        let name = serde_json::json!("a\u{202e}b").to_string();
        assert_eq!(serde_json::from_str::<String>(&escape_invisible(&name)).unwrap(), "a\u{202e}b");
    }

    #[test]
    fn file_above_the_limit_is_refused_with_the_limit() {
        let file = tempfile::NamedTempFile::new().unwrap();
        file.as_file().set_len(MOST_BYTES + 1).unwrap();
        let error = read(file.path().to_str().unwrap()).unwrap_err().to_string();
        assert!(error.ends_with("it is larger than 128 MiB, the limit for a file"), "{error}");
    }
}
