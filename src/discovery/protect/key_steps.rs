//! The commands that only put the keys of a `CometBFT` node in place. A member needs neither key: its signer has the one, and it
//! makes the other.

use std::ops::Range;

use itertools::Itertools as _;
use mainstay_core::client::{items, text};
use serde_json::{Value, json};

use super::{
    Validator,
    cometbft::{KEY_FILE, NODE_KEY_FILE},
    command::{find_inline_script, list_words},
    retain,
    script::split_commands,
};
use crate::objects::{list_all_containers, list_mounts};

const KEYWORDS: [&str; 9] = ["if", "elif", "then", "else", "do", "while", "until", "!", "{"];

pub(super) fn mentions_key(script: &str) -> bool {
    script.contains("priv_validator_key")
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Verdict {
    Stays,
    Goes,
    Unknown,
}

/// A command that has to do with a key.
struct Step<'a> {
    place: Range<usize>,
    words: Vec<&'a str>,
    verdict: Verdict,
}

/// How a container gets at the Secrets with the key.
struct Access<'a> {
    /// The paths of its mounts, each with whether it has nothing but the two keys.
    paths: Vec<(&'a str, bool)>,
    /// Variables with an entry of such a Secret.
    variables: Vec<&'a str>,
    /// Variables with one of the paths.
    aliases: Vec<&'a str>,
}

fn unquote(word: &str) -> &str {
    word.trim_start_matches('>').trim_matches(['"', '\''])
}

fn is_key_file(word: &str) -> bool {
    [KEY_FILE, NODE_KEY_FILE].iter().any(|file| unquote(word).ends_with(file))
}

fn uses_variable(word: &str, name: &str) -> bool {
    word.contains('$')
        && word.split(|letter: char| !letter.is_alphanumeric() && letter != '_').any(|part| part == name)
}

impl<'a> Access<'a> {
    fn of(validator: &Validator<'_>, container: &'a Value, secrets: &[String]) -> Self {
        let is_secret = |name: &Value| secrets.iter().any(|secret| name == secret);
        let paths = list_mounts(container).filter_map(|mount| {
            let secret =
                Some(&validator.find_volume(mount)["secret"]).filter(|of| is_secret(&of["secretName"]))?;
            let (path, files) = (text(&mount["mountPath"]).trim_end_matches('/'), items(&secret["items"]));
            let is_only_keys = is_key_file(path)
                || is_key_file(text(&mount["subPath"]))
                || (!files.is_empty() && files.iter().all(|file| is_key_file(text(&file["path"]))));
            Some((path, is_only_keys))
        });
        let paths: Vec<_> = paths.collect();
        let name_all = |fits: &dyn Fn(&Value) -> bool| {
            items(&container["env"]).iter().filter(|of| fits(of)).map(|of| text(&of["name"])).collect()
        };
        Self {
            variables: name_all(&|of| is_secret(&of["valueFrom"]["secretKeyRef"]["name"])),
            aliases: name_all(&|of| paths.iter().any(|(path, _)| text(&of["value"]).starts_with(path))),
            paths,
        }
    }

    fn is_in(&self, word: &str) -> bool {
        let has_path = |path: &str| {
            word.match_indices(path).any(|(at, _)| {
                let is_edge =
                    |letter: Option<char>| letter.is_none_or(|of| !of.is_alphanumeric() && !"_-.}".contains(of));
                is_edge(word[..at].chars().next_back()) && is_edge(word[at + path.len()..].chars().next())
            })
        };
        self.paths.iter().any(|(path, _)| has_path(path))
            || self.variables.iter().chain(&self.aliases).any(|name| uses_variable(word, name))
    }

    fn is_only_keys(&self, word: &str) -> bool {
        is_key_file(word) || self.paths.iter().any(|(path, is_only)| *is_only && unquote(word).starts_with(path))
    }

    fn judge(&self, words: &[&str]) -> Verdict {
        let Some((program, rest)) = words.split_first() else { return Verdict::Stays };
        let operands: Vec<_> =
            rest.iter().copied().filter(|word| !word.starts_with(['-', '2']) && *word != ">").collect();
        let is_path = |word: &&&str| word.contains(['/', '$']) || is_key_file(word);
        let (target, sources) = operands.split_last().map_or(("", &[][..]), |(last, before)| (*last, before));
        let is_redirected = rest.iter().any(|word| word.starts_with('>') && !word.starts_with(">&"));
        if words.iter().any(|word| word.contains("$(") || word.contains('`') || word.starts_with("<<")) {
            return Verdict::Unknown;
        }
        let goes = match program.rsplit('/').next().unwrap_or(program) {
            "[" | "[[" | "test" | "mkdir" => return Verdict::Stays,
            "echo" | "printf"
                if !is_redirected && !rest.iter().any(|word| word.contains('$') && self.is_in(word)) =>
            {
                return Verdict::Stays;
            }
            "echo" | "printf" | "cat" => is_redirected && is_key_file(target),
            "cp" | "install" | "ln" | "mv" => {
                is_key_file(target)
                    || sources.iter().filter(is_path).map(|word| self.is_only_keys(word)).min() == Some(true)
            }
            "chmod" | "chown" | "rm" => operands.iter().filter(is_path).all(|word| self.is_only_keys(word)),
            _ => false,
        };
        if goes { Verdict::Goes } else { Verdict::Unknown }
    }

    fn list_steps<'s>(&self, script: &'s str) -> Vec<Step<'s>> {
        let (commands, offset) =
            (split_commands(script), |word: &str| word.as_ptr().addr() - script.as_ptr().addr());
        let steps = commands.iter().enumerate().filter_map(|(index, command)| {
            let words: Vec<_> = command.words.iter().copied().skip_while(|word| KEYWORDS.contains(word)).collect();
            words.iter().any(|word| mentions_key(word) || self.is_in(word)).then_some(())?;
            let place = offset(words.first()?)..words.last().map(|last| offset(last) + last.len())?;
            // A check for the key that ends the script would end it in every member.
            let mut next =
                commands[index + 1..].iter().take(4).take_while(|of| !["fi", "else"].contains(&of.words[0]));
            let may_fail = ["[", "[[", "test"].contains(&words[0])
                && (["while", "until"].contains(&command.words[0])
                    || next.any(|of| of.words.windows(2).any(|pair| pair[0] == "exit" && pair[1] != "0")));
            Some(Step { place, verdict: if may_fail { Verdict::Unknown } else { self.judge(&words) }, words })
        });
        steps.collect()
    }
}

/// The commands of a container, as one script.
fn write_script(container: &Value) -> String {
    let words = list_words(container);
    find_inline_script(&words).map_or_else(|| words.join(" "), str::to_owned)
}

/// The Secret and its entry that a command copies to the key file.
pub(super) fn find_copied_key<'a>(validator: &Validator<'a>) -> Option<(&'a str, String)> {
    list_all_containers(validator.pod()).find_map(|container| {
        let (script, access) = (write_script(container), Access::of(validator, container, &[]));
        let steps = access.list_steps(&script);
        let copies = steps.iter().filter(|step| step.verdict == Verdict::Goes && !step.words[0].starts_with("ch"));
        copies.flat_map(|step| &step.words[1..step.words.len().max(2) - 1]).find_map(|word| {
            let variable = items(&container["env"]).iter().find(|of| {
                unquote(word).trim_matches(['$', '{', '}']) == of["name"]
                    && of["valueFrom"]["secretKeyRef"].is_object()
            });
            let reference = variable.map(|variable| &variable["valueFrom"]["secretKeyRef"]);
            let of_variable = reference.and_then(|of| Some((of["name"].as_str()?, text(&of["key"]).to_owned())));
            let is_other = unquote(word).ends_with(NODE_KEY_FILE);
            of_variable.or_else(|| validator.find_secret_entry(container, unquote(word)).filter(|_| !is_other))
        })
    })
}

/// Takes those commands out of `pod`, with the mounts and the variables that only they need. Returns what is gone.
pub(super) fn leave_out(validator: &Validator<'_>, pod: &mut Value, secrets: &[String]) -> Vec<String> {
    let mut notes = Vec::new();
    let mut edit = |container: &mut Value, is_node: bool| {
        let former = container.clone();
        let (access, mut script) = (Access::of(validator, &former, secrets), write_script(&former));
        let (name, is_inline) = (text(&former["name"]), find_inline_script(&list_words(&former)).is_some());
        let steps = access.list_steps(&script);
        if steps.iter().any(|step| step.verdict == Verdict::Unknown) {
            return true;
        }
        let (lines, going) =
            (list_lines(&script, &steps, Verdict::Goes), steps.iter().filter(|of| of.verdict == Verdict::Goes));
        let used: Vec<_> = access
            .variables
            .iter()
            .filter(|name| going.clone().any(|step| uses_variable(&script[step.place.clone()], name)))
            .collect();
        let places: Vec<_> = going.map(|step| step.place.clone()).collect();
        if !places.is_empty() && !is_inline {
            notes.push(format!("container {name} is left out: it only copies a key"));
            return is_node;
        }
        if !places.is_empty() {
            places.into_iter().rev().for_each(|place| script.replace_range(place, "true"));
            let list = if items(&former["args"]).is_empty() { "command" } else { "args" };
            container[list][items(&former[list]).len() - 1] = json!(script);
            notes.push(format!("container {name} no longer copies keys: {lines} of its script"));
        }
        retain(container, "env", |variable| !used.contains(&&text(&variable["name"])));
        // A script shows what it does with a folder, and a program does not.
        retain(container, "volumeMounts", |mount| {
            let path = text(&mount["mountPath"]).trim_end_matches('/');
            let is_unused = |(own, is_only_keys): &(&str, bool)| *own == path && (*is_only_keys || is_inline);
            is_node || !access.paths.iter().any(is_unused)
        });
        true
    };
    edit(&mut pod["containers"][validator.node], true);
    if let Some(inits) = pod.get_mut("initContainers").and_then(Value::as_array_mut) {
        inits.retain_mut(|init| init["restartPolicy"] == "Always" || edit(init, false));
    }
    notes
}

/// Such as `lines 3, 7`. Their text may have a secret.
fn list_lines(script: &str, steps: &[Step<'_>], least: Verdict) -> String {
    let chosen = steps.iter().filter(|step| step.verdict == least || step.verdict == Verdict::Unknown);
    let lines = chosen.map(|step| script[..step.place.start].matches('\n').count() + 1).dedup().collect_vec();
    match lines[..] {
        [] => String::new(),
        [line] => format!("line {line}"),
        _ => format!("lines {}", lines.iter().join(", ")),
    }
}

/// What a person has to take out of a container. `is_edited`: whether [`leave_out`] has had it, or will.
pub(super) fn find_obstacle(
    validator: &Validator<'_>,
    container: &Value,
    secrets: &[String],
    is_edited: bool,
) -> Option<String> {
    let (access, script) = (Access::of(validator, container, secrets), write_script(container));
    let hook = write_script(&container["lifecycle"]["postStart"]["exec"]);
    let describe = |script: &str, least: Verdict, place: &str| {
        Some(list_lines(script, &access.list_steps(script), least))
            .filter(|lines| !lines.is_empty())
            .map(|lines| format!("{lines} of {place}"))
    };
    let own = describe(&script, if is_edited { Verdict::Unknown } else { Verdict::Goes }, "its command");
    let files = validator.list_called_files(container, &format!("{script}\n{hook}"));
    let files = files
        .into_iter()
        // The command may be a copy of the file, with dollar signs doubled.
        .filter(|(_, content)| content.replace('$', "") != script.replace('$', ""))
        .filter_map(|(name, content)| describe(content, Verdict::Goes, &format!("the file {name}")));
    let places: Vec<_> =
        own.into_iter().chain(describe(&hook, Verdict::Goes, "its postStart hook")).chain(files).collect();
    (!places.is_empty()).then(|| {
        format!(
            "container {} handles a key file, and would do so in every member: take the keys out of {}. A member needs neither {KEY_FILE} nor {NODE_KEY_FILE}",
            text(&container["name"]),
            places.join(", and of ")
        )
    })
}
