//! Remembers at each start how far a validator has signed, and refuses a start with less. A reset or a snapshot by hand, or a
//! chart's own init container, may have taken its signing state back.

use std::{
    cmp::Reverse,
    fs::{self, File},
    io,
    path::{Path, PathBuf},
};

use serde::{Deserialize, Serialize};
use serde_json::Value;
use sha2::{Digest, Sha256};

use super::{
    Args, files,
    names::{find_solana_identity, name_of},
    record::FOLDER,
    signing::read_position,
    signing_state::{LOST, find_home, is_among_data},
    survey::Survey,
    warn,
};

/// In `.mainstay`.
const FILE: &str = "last-start.json";

#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct LastStart {
    /// The signing state, below `--home`.
    file: PathBuf,
    /// As [`read_position`] has it; zeros for a file of Solana in an unknown format.
    position: [u64; 3],
    keys: Keys,
}

/// What the home of `CometBFT` shows of its keys. It has neither of their secrets.
#[derive(Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Keys {
    node_key_digest: Option<Vec<u8>>,
    validator_address: Option<String>,
}

impl Keys {
    fn read(args: &Args, survey: &Survey) -> Self {
        let Some((home, _)) = find_home(args, survey) else { return Self::default() };
        let read = |name: &str| files::read_text(&args.home.join(home).join("config").join(name)).ok();
        let key = read("priv_validator_key.json").and_then(|text| serde_json::from_str::<Value>(&text).ok());
        Self {
            node_key_digest: read("node_key.json")
                .filter(|key| !key.is_empty())
                .map(|key| Sha256::digest(key).to_vec()),
            validator_address: key.and_then(|key| Some(key["address"].as_str()?.to_owned())),
        }
    }

    /// A node that has lost its key to a remote signer makes a new one, with a state at height 0. A home that was wiped and
    /// initialised again has a new key too, which a Secret may hide, but also a new node key.
    fn was_replaced_by(&self, present: &Self) -> bool {
        self.node_key_digest.is_some()
            && self.node_key_digest == present.node_key_digest
            && self.validator_address != present.validator_address
    }
}

impl LastStart {
    fn read(args: &Args) -> io::Result<Option<Self>> {
        let text = files::ignore_absence(files::read_text(&args.home.join(FOLDER).join(FILE)))?;
        Ok(text.map(|text| serde_json::from_str(&text)).transpose()?)
    }

    /// `None` if the node has signed nothing. Backups and the files of former identities may come and go.
    fn observe(args: &Args, survey: &Survey) -> Option<Self> {
        let position = |file: &Path| read_position(&args.home.join(file)).unwrap_or_default();
        let used = || survey.used_states.iter();
        let of_solana = used().filter(|file| find_solana_identity(file).is_some()).max_by_key(|file| {
            (position(file), !is_tower(file), is_among_data(args, file), Reverse(file.iter().count()), *file)
        });
        let of_cometbft = || match find_home(args, survey) {
            Some((_, file)) => Some(file),
            None => used().filter(|file| is_among_data(args, file)).min_by_key(|file| file.iter().count()),
        };
        let file = of_solana.or_else(|| of_cometbft().filter(|file| position(file)[0] > 0))?;
        Some(Self { file: file.clone(), position: position(file), keys: Keys::read(args, survey) })
    }

    fn find_loss(&self, args: &Args, survey: &Survey) -> Option<String> {
        if args.forget_height.contains(&self.position[0]) {
            return None;
        }
        if let Some(identity) = find_solana_identity(&self.file) {
            // Under Alpenglow the vote history takes the place of the tower.
            let succeeds = |file: &PathBuf| {
                !is_tower(file)
                    && find_solana_identity(file) == Some(identity)
                    && self.compare(args, file).is_none()
            };
            let has_successor = is_tower(&self.file) && survey.used_states.iter().any(succeeds);
            return self.compare(args, &self.file).filter(|_| !has_successor);
        }
        let file = find_home(args, survey).map_or(&self.file, |(_, file)| file);
        let is_on_another_volume = *file != self.file && !args.home.join(file).parent().is_some_and(Path::exists);
        let signs_elsewhere = survey.has_remote_signer || self.keys.was_replaced_by(&Keys::read(args, survey));
        self.compare(args, file).filter(|_| !is_on_another_volume && !signs_elsewhere)
    }

    /// What a file lacks of the last start.
    fn compare(&self, args: &Args, file: &Path) -> Option<String> {
        let path = args.home.join(file);
        let lack = match (File::open(&path).and_then(|file| file.metadata()), read_position(&path)) {
            (_, Some(present)) if present >= self.position => return None,
            (_, Some([height, ..])) if height < self.position[0] => format!("is at {height}"),
            (_, Some(_)) => "is at an earlier round or step".into(),
            (Err(error), _) if error.kind() == io::ErrorKind::NotFound => "is missing".into(),
            // It may be another user's.
            (Err(_), _) => return None,
            // It may have a later format, and Agave checks its signature.
            (Ok(found), _) if found.len() > 0 && find_solana_identity(file).is_some() => return None,
            (Ok(_), _) => "is empty or damaged".into(),
        };
        Some(format!("{} {lack}", file.display()))
    }

    fn write(&self, home: &Path) -> io::Result<()> {
        // After a power failure, the state must not be older than this record.
        files::sync(&home.join(&self.file))?;
        files::write(&home.join(FOLDER).join(FILE), &serde_json::to_vec(self)?, None)?;
        files::sync(home)
    }
}

fn is_tower(file: &Path) -> bool {
    name_of(file).starts_with("tower-")
}

pub(super) fn check(args: &Args, survey: &Survey) -> io::Result<()> {
    let is_damage =
        |error: &io::Error| matches!(error.kind(), io::ErrorKind::InvalidData | io::ErrorKind::UnexpectedEof);
    let last = match LastStart::read(args) {
        Ok(Some(last)) => last,
        // Only a node that has signed gets this record, so one that now has no state has lost it.
        Err(error)
            if is_damage(&error) && !survey.has_remote_signer && LastStart::observe(args, survey).is_none() =>
        {
            return Err(io::Error::other(format!(
                "{LOST}: it shows no signature, and {FOLDER}/{FILE} cannot be read ({error}). Put the newest state back. If the \
                 chain was reset, delete that file"
            )));
        }
        Ok(None) | Err(_) => return Ok(()),
    };
    let Some(loss) = last.find_loss(args, survey) else { return Ok(()) };
    let height = last.position[0];
    Err(io::Error::other(format!(
        "{LOST}: {loss}, and was at {height} at the last start. Put the newest one back. If the chain was reset, or the key \
         no longer signs with this file, give this container --forget-height={height}"
    )))
}

/// A full or read-only disk does not keep the node from starting.
pub(super) fn remember(args: &Args, survey: &Survey) {
    let written = match (LastStart::read(args).ok().flatten(), LastStart::observe(args, survey)) {
        (last, Some(present)) if last.as_ref() != Some(&present) => present.write(&args.home),
        (Some(last), None) if args.forget_height.contains(&last.position[0]) => {
            fs::remove_file(args.home.join(FOLDER).join(FILE))
        }
        // While the key is at a remote signer, the record waits for its return.
        _ => Ok(()),
    };
    if let Err(error) = written {
        warn(&format!("failed to remember how far the node has signed: {error}"));
    }
}
