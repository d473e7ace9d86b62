//! Runs the `console` blocks of README and of the tutorial, and compares their output with the page.
//!
//! A line with `$ ` is a command, one with `> ` is typed into the demonstration, and `…` stands for any lines.

use std::{
    collections::BTreeMap,
    env, fs,
    io::{BufRead as _, BufReader, Write as _},
    path::Path,
    process::{Child, Command, Stdio},
    time::Instant,
};

use mainstay_test_support::{repository, wait::eventually_blocking};
use regex::Regex;
use tempfile::TempDir;

const ANY_LINES: &str = "…";
/// Words that differ in each run: ages, and names that later commands use.
const VARYING: [&str; 4] = [r"^([0-9]+[ms])+$", r"-[0-9a-f]{10}$", r"^http://127\.0\.0\.1:", r"^KUBECONFIG="];

struct Terminal {
    folder: TempDir,
    variables: BTreeMap<String, String>,
    demo: Option<Child>,
    /// What this run has printed for each varying word of the page.
    words: BTreeMap<String, String>,
}

impl Drop for Terminal {
    fn drop(&mut self) {
        if let Some(mut demo) = self.demo.take() {
            // Unlike a signal, this also ends its operator.
            drop(demo.stdin.take().map(|mut input| writeln!(input, "quit")));
            drop(demo.wait());
        }
    }
}

impl Terminal {
    fn open() -> Self {
        let folder = TempDir::new().expect("a folder");
        let programs = Path::new(env!("CARGO_BIN_EXE_mainstay")).parent().expect("a folder");
        let path = format!("{}:{}", programs.display(), env::var("PATH").expect("a PATH"));
        let variables = [("PATH".into(), path), ("HOME".into(), folder.path().display().to_string())].into();
        Self { folder, variables, demo: None, words: BTreeMap::new() }
    }

    fn prepare(&self, line: &str) -> Command {
        let mut command = Command::new("bash");
        command.args(["-o", "pipefail", "-c", &format!("exec 2>&1; {line}")]);
        command.current_dir(&self.folder).env_remove("KUBECONFIG").envs(&self.variables);
        command
    }

    fn run(&mut self, line: &str, expected: &[&str]) {
        let words = line.split(' ').map(|word| self.words.get(word).map_or(word, String::as_str));
        let line = words.collect::<Vec<_>>().join(" ");
        println!("$ {line}");
        if let Some((name, value)) = line.strip_prefix("export ").and_then(|rest| rest.split_once('=')) {
            self.variables.insert(name.into(), value.into());
        } else if line.starts_with("mainstay demo") {
            let mut demo = self.prepare(&line).stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().expect("bash");
            let mut lines = BufReader::new(demo.stdout.take().expect("piped")).lines().map_while(Result::ok);
            self.demo = Some(demo);
            let mut output = String::new();
            while !output.contains("Type:") {
                output +=
                    &(lines.next().unwrap_or_else(|| panic!("the demonstration has ended: {output}")) + "\n");
            }
            self.compare(expected, &output).unwrap_or_else(|difference| panic!("{difference}"));
        } else if line.starts_with("kubectl get") {
            // As a person would repeat it.
            eventually_blocking(&line, || self.try_once(&line, expected));
        } else {
            self.try_once(&line, expected).unwrap_or_else(|difference| panic!("{line}: {difference}"));
        }
    }

    fn try_once(&mut self, line: &str, expected: &[&str]) -> Result<(), String> {
        let output = self.prepare(line).output().expect("bash");
        let text = String::from_utf8_lossy(&output.stdout);
        if output.status.success() {
            self.compare(expected, &text)
        } else {
            Err(format!("{}: {text}", output.status))
        }
    }

    fn compare(&mut self, expected: &[&str], output: &str) -> Result<(), String> {
        let varying = VARYING.map(|pattern| Regex::new(pattern).expect("a pattern"));
        let pairs = pair_words(expected, &output.lines().collect::<Vec<_>>(), &varying);
        self.words.extend(
            pairs.ok_or_else(|| format!("the page has\n{}\nand the output is\n{output}", expected.join("\n")))?,
        );
        Ok(())
    }
}

/// The words that vary, each with the one in its place; `None` if anything else differs.
fn pair_words(expected: &[&str], output: &[&str], varying: &[Regex]) -> Option<Vec<(String, String)>> {
    let Some((first, rest)) = expected.split_first() else { return output.is_empty().then(Vec::new) };
    if *first == ANY_LINES {
        return (0..=output.len()).find_map(|skipped| pair_words(rest, &output[skipped..], varying));
    }
    let [wanted, found] = [first, output.first()?].map(|line| line.split_whitespace().collect::<Vec<_>>());
    let differing: Vec<_> = wanted.iter().zip(&found).filter(|(wanted, found)| wanted != found).collect();
    let varies =
        |(wanted, found): &(&&str, &&str)| varying.iter().any(|of| of.is_match(wanted) && of.is_match(found));
    let mut pairs = (wanted.len() == found.len() && differing.iter().all(varies))
        .then(|| pair_words(rest, &output[1..], varying))??;
    pairs.extend(differing.into_iter().map(|(wanted, found)| ((*wanted).to_owned(), (*found).to_owned())));
    Some(pairs)
}

fn follow_page(path: &str) {
    let (page, begun) = (fs::read_to_string(repository(path)).expect("a page"), Instant::now());
    let blocks = page.split("```console\n").skip(1).filter_map(|rest| rest.split("```").next());
    let lines: Vec<_> = blocks.flat_map(str::lines).collect();
    let mut terminal = Terminal::open();
    for step in lines.chunk_by(|_, next| !next.starts_with("$ ") && !next.starts_with("> ")) {
        match step[0].split_at(2) {
            ("$ ", command) => terminal.run(command, &step[1..]),
            (_, typed) => {
                let input = terminal.demo.as_mut().and_then(|demo| demo.stdin.as_mut()).expect("a demonstration");
                writeln!(input, "{typed}").expect("it reads");
            }
        }
    }
    assert!(lines.iter().any(|line| line.contains("Succeeded")), "{path} shows no repair");
    println!("{path} took {} s", begun.elapsed().as_secs());
}

#[test]
#[ignore = "needs kubectl, and waits for the presets"]
fn readme_leads_to_a_healed_node() {
    follow_page("README.md");
}

#[test]
#[ignore = "needs kubectl, and waits for the presets"]
fn tutorial_leads_from_discover_to_enforce() {
    follow_page("docs/tutorial.md");
}
