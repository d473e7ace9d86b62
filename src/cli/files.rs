//! Finds and reads the manifests that a command line names: files, folders and stdin.

use std::{
    collections::BTreeSet,
    fs, io,
    path::{Path, PathBuf},
};

use super::terminal::{self, CliError, FileError};

/// The flags with which kubectl takes manifests.
#[derive(Debug, clap::Args)]
pub struct Filenames {
    /// A file or folder, as kubectl takes it; may be repeated
    #[arg(long = "filename", short = 'f', value_name = "PATH")]
    filenames: Vec<String>,
    /// Accepted as by kubectl; folders are always read with their subfolders
    #[arg(long = "recursive", short = 'R')]
    _recursive: bool,
}

impl Filenames {
    pub fn is_empty(&self) -> bool {
        self.filenames.is_empty()
    }

    /// Reads the paths that were given as arguments, and those of the flag.
    pub fn read_with(&self, arguments: &[String]) -> Result<Vec<(String, String)>, CliError> {
        read_manifests(&[arguments, &self.filenames].concat())
    }
}

/// The name and the text of each file; `-` is stdin. A folder stands for the manifests in and below it, sorted by name. A
/// file that is reached twice is read once.
pub fn read_manifests(paths: &[String]) -> Result<Vec<(String, String)>, CliError> {
    let mut files = Vec::new();
    for path in paths {
        let before = files.len();
        if path != "-" && Path::new(path).is_dir() {
            list_manifests(Path::new(path), &mut BTreeSet::new(), &mut files)?;
        } else {
            files.push(PathBuf::from(path));
        }
        if files.len() == before {
            let advice = "name a folder with manifests, or a file";
            return Err(format!("the folder {path} has no .yaml, .yml or .json file: {advice}").into());
        }
    }
    let mut seen = BTreeSet::new();
    files.retain(|file| seen.insert(resolve_links(file)));
    let names = files.iter().map(|file| file.to_string_lossy().into_owned());
    names.map(|name| Ok((name.clone(), terminal::read(&name)?))).collect()
}

pub fn has_manifest_extension(path: &Path) -> bool {
    path.extension().is_some_and(|end| ["yaml", "yml", "json"].iter().any(|known| end.eq_ignore_ascii_case(known)))
}

fn list_manifests(
    folder: &Path,
    visited: &mut BTreeSet<PathBuf>,
    files: &mut Vec<PathBuf>,
) -> Result<(), FileError> {
    // A link may lead back to a folder above.
    if !visited.insert(resolve_links(folder)) {
        return Ok(());
    }
    let entries = fs::read_dir(folder).and_then(Iterator::collect::<io::Result<Vec<_>>>);
    let mut entries = entries.map_err(|source| FileError::Read { name: folder.display().to_string(), source })?;
    // `.git`, the settings of tools and the lock files of editors are no manifests.
    entries.retain(|entry| !entry.file_name().as_encoded_bytes().starts_with(b"."));
    entries.sort_by_key(fs::DirEntry::file_name);
    for path in entries.iter().map(fs::DirEntry::path) {
        if path.is_dir() {
            list_manifests(&path, visited, files)?;
        // Reading a named pipe would never end. A broken link is kept, so that it is reported.
        } else if has_manifest_extension(&path) && (path.is_file() || !path.exists()) {
            files.push(path);
        }
    }
    Ok(())
}

fn resolve_links(path: &Path) -> PathBuf {
    fs::canonicalize(path).unwrap_or_else(|_| path.to_owned())
}
