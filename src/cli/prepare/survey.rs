//! One walk over a volume, which changes nothing: what is data, what has to stay, and what it shows of its node.

use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    fs::{self, DirEntry},
    io,
    os::unix::fs::MetadataExt,
    path::{Path, PathBuf},
    time::Instant,
};

use mainstay_core::client::{Settings, is_signing_state_file};
use mainstay_resources::SigningState;
use toml_edit::DocumentMut;

use super::{
    Args, checkpoint,
    copies::LARGEST_SIGNING_STATE,
    files,
    layout::Layout,
    names::{self, Kept, name_of},
    record,
    room::Usage,
    signing::{self, Shows},
};

/// All paths are relative to `--home`.
#[derive(Debug, Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(super) struct Survey {
    /// Those that are emptied and stay: the given ones, and the mounts and the targets of links in them.
    pub folders: Vec<PathBuf>,
    /// Those of them from which nothing can be renamed to `--home`.
    pub mounts: Vec<PathBuf>,
    pub kept: BTreeSet<PathBuf>,
    pub keys: Vec<PathBuf>,
    pub settings: Vec<PathBuf>,
    /// The links to folders that are no data.
    pub links: Vec<PathBuf>,
    pub layout: Layout,
    /// By device.
    pub usage: BTreeMap<u64, Usage>,
    pub signs: Option<String>,
    /// Whether a file shows that it signs, and is no signing state of a known client.
    pub has_other_signing_file: bool,
    pub has_remote_signer: bool,
    /// The signing states that have been signed with, and one that cannot be read.
    pub used_states: Vec<PathBuf>,
    pub unreadable_state: Option<PathBuf>,
    /// Each home of `CometBFT`, with the file that its configuration names for the signing state.
    pub configured_states: BTreeMap<PathBuf, PathBuf>,
    pub archive: Option<String>,
    pub history_doubt: Option<String>,
    pub doubt: Option<String>,
    /// Why the data cannot be moved.
    pub obstacle: Option<String>,
    pub is_of_cosmos_sdk: bool,
    pub has_app_toml: bool,
}

struct Folder {
    path: PathBuf,
    /// Absolute, and without links.
    real: PathBuf,
    is_data: bool,
}

struct Walk<'a> {
    args: &'a Args,
    found: Survey,
    home: PathBuf,
    mount_points: Vec<PathBuf>,
    /// The real path of `--home` and of each linked folder outside of it, with its path from `--home`.
    roots: Vec<(PathBuf, PathBuf)>,
    /// Data come first, so that a folder which is reached both ways counts as data.
    open: VecDeque<Folder>,
    seen: BTreeSet<PathBuf>,
    measures_until: Option<Instant>,
}

impl Survey {
    /// After `measures_until`, no more sizes are read: for millions of files that takes minutes.
    pub fn take(args: &Args, folders: &[PathBuf], measures_until: Option<Instant>) -> Self {
        let home = match args.home.canonicalize() {
            Ok(home) => home,
            Err(error) => {
                return Self { doubt: Some(files::explain("read", &args.home, &error)), ..Self::default() };
            }
        };
        let mut walk = Walk {
            args,
            found: Self::default(),
            mount_points: files::list_mount_points(),
            roots: vec![(home.clone(), PathBuf::new())],
            open: [Folder { path: PathBuf::new(), real: home.clone(), is_data: false }].into(),
            home,
            seen: BTreeSet::new(),
            measures_until,
        };
        walk.require_writable(Path::new(""));
        for folder in folders {
            if let Some(real) = walk.home.join(folder).canonicalize().ok().filter(|real| real.is_dir()) {
                walk.add_folder(folder, real, true);
            } else {
                // A command may make it.
                walk.found.folders.push(folder.clone());
            }
        }
        while let Some(folder) = walk.open.pop_front() {
            let visited = walk.visit_folder(&folder);
            walk.found.note_doubt(&args.home.join(&folder.path), visited);
        }
        for file in &args.config {
            let read = walk.found.read_settings(&args.home, file);
            walk.found.note_doubt(&args.home.join(file), read);
            walk.keep_target(file);
        }
        walk.found
    }

    /// `None` if it may have one that a resync would not keep.
    pub fn locate_signing_state(&self) -> Option<SigningState> {
        let place = if self.has_remote_signer { SigningState::Remote } else { SigningState::File };
        (!self.has_other_signing_file).then_some(place)
    }

    /// In bytes.
    pub fn measure_data(&self) -> u64 {
        self.usage.values().map(|usage| usage.data).sum()
    }

    fn note_doubt(&mut self, path: &Path, result: io::Result<()>) {
        if let Err(error) = result {
            self.doubt.get_or_insert_with(|| files::explain("read", path, &error));
        }
    }

    fn read_settings(&mut self, home: &Path, path: &Path) -> io::Result<()> {
        let text = files::read_text(&home.join(path))?;
        let mut settings = Settings::default();
        settings.read_file(&text);
        let place = |setting| format!("{setting} ({})", path.display());
        self.signs = self.signs.take().or(settings.find_signing().map(place));
        self.archive = self.archive.take().or(settings.find_archive().map(place));
        self.history_doubt = self.history_doubt.take().or(settings.find_history_doubt().map(place));
        self.has_remote_signer |= name_of(path) == "config.toml" && settings.has_remote_signer();
        self.has_app_toml |= name_of(path) == "app.toml";
        if let Some(node_home) =
            path.ancestors().nth(2).filter(|_| path.is_relative() && path.ends_with("config/config.toml"))
        {
            let named = settings.find(&["priv-validator-state-file"]).map(|file| PathBuf::from(&file.value));
            let file = named.unwrap_or_else(|| Path::new("data").join(names::SIGNING_STATE));
            self.configured_states.insert(node_home.to_owned(), node_home.join(file));
        }
        if !matches!(name_of(path), "app.toml" | "config.toml") {
            Ok(())
        } else if text.is_empty() {
            // The container runtime leaves such a file where another container has a `subPath`.
            Err(io::Error::other("it is empty; if the node mounts a file there, mount it here too"))
        } else {
            text.parse::<DocumentMut>().map(drop).map_err(|_| io::Error::other("it is not valid TOML"))
        }
    }
}

impl Walk<'_> {
    fn path_of(&self, real: &Path) -> Option<PathBuf> {
        self.roots.iter().find_map(|(root, path)| Some(path.iter().chain(real.strip_prefix(root).ok()?).collect()))
    }

    fn mount_of(&self, real: &Path) -> Option<&PathBuf> {
        self.mount_points.iter().filter(|point| real.starts_with(point)).max()
    }

    /// A folder that is reached by several paths is known by one, and the others stay as they are.
    fn add_folder(&mut self, reached_by: &Path, real: PathBuf, is_data: bool) {
        let path = self.path_of(&real).unwrap_or_else(|| {
            self.roots.push((real.clone(), reached_by.to_owned()));
            reached_by.to_owned()
        });
        if !is_data {
            return self.open.push_back(Folder { path, real, is_data });
        }
        if path != reached_by {
            self.found.kept.insert(reached_by.to_owned());
        }
        if self.found.folders.contains(&path) {
            return;
        }
        let is_below_a_mount = self.found.mounts.iter().any(|mount| path.starts_with(mount));
        if is_below_a_mount || self.mount_of(&real) != self.mount_of(&self.home) {
            self.found.mounts.push(path.clone());
        }
        self.found.folders.push(path.clone());
        self.open.push_front(Folder { path, real, is_data });
    }

    fn require_writable(&mut self, folder: &Path) {
        if let Err(error) = files::check_writable(&self.args.home.join(folder)) {
            self.found.obstacle.get_or_insert(error.to_string());
        }
    }

    fn visit_folder(&mut self, folder: &Folder) -> io::Result<()> {
        if !self.seen.insert(folder.real.clone()) {
            return Ok(());
        }
        if folder.is_data {
            self.require_writable(&folder.path);
            let device = fs::metadata(&folder.real)?.dev();
            self.found.usage.entry(device).or_insert_with(|| Usage::at(&folder.real));
        }
        for entry in fs::read_dir(&folder.real)? {
            let entry = entry?;
            let path = folder.path.join(entry.file_name());
            if !record::is_no_data(&path) {
                let visited = self.visit(folder, &entry, &path);
                self.found.note_doubt(&self.args.home.join(path), visited);
            }
        }
        Ok(())
    }

    fn visit(&mut self, parent: &Folder, entry: &DirEntry, path: &Path) -> io::Result<()> {
        let (kind, real) = (entry.file_type()?, entry.path());
        let is_kept = self.examine(path, &real);
        let is_data = parent.is_data && !is_kept;
        let is_root = self.mount_points.contains(&real) || self.roots.iter().any(|(root, _)| *root == real);
        if kind.is_symlink() {
            self.visit_link(parent, path, is_data)?;
        } else if is_data && is_root {
            self.leave_in_place(path, real);
        } else if kind.is_dir() {
            let folder = Folder { path: path.to_owned(), real, is_data };
            if is_data { self.open.push_front(folder) } else { self.open.push_back(folder) }
        } else if is_data && self.measures_until.is_none_or(|end| Instant::now() < end) {
            let file = entry.metadata()?;
            let usage = self.found.usage.entry(file.dev()).or_insert_with(|| Usage::at(&parent.real));
            self.found.layout.insert(parent.path.clone());
            usage.data += file.blocks() * 512;
            usage.to_copy += if checkpoint::can_link(path, &file) { 0 } else { file.len() };
        }
        Ok(())
    }

    /// Notes what a file or folder shows. Returns whether it is kept.
    fn examine(&mut self, path: &Path, real: &Path) -> bool {
        let (home, found) = (&self.args.home, &mut self.found);
        let mut kept = names::classify(path, &self.args.keep);
        let is_state = is_signing_state_file(name_of(path));
        match signing::examine(real) {
            Ok(Shows::Nothing) => {}
            Ok(Shows::Identity) => kept = Some(Kept::Key),
            Ok(Shows::Signing) => {
                kept = Some(Kept::Key);
                found.signs.get_or_insert_with(|| path.display().to_string());
                if is_state {
                    found.used_states.push(path.to_owned());
                    if fs::metadata(real).is_ok_and(|file| file.len() > LARGEST_SIGNING_STATE) {
                        found.obstacle.get_or_insert(format!("{} is too large to be copied", path.display()));
                    }
                } else if !std::mem::replace(&mut found.has_other_signing_file, true) {
                    found.signs = Some(path.display().to_string());
                }
            }
            Err(error) => {
                found.unreadable_state = found.unreadable_state.take().or(is_state.then(|| path.to_owned()));
                found.note_doubt(&home.join(path), Err(error));
            }
        }
        if names::is_configuration(path) && !names::IDENTITIES.contains(&name_of(path)) && !real.is_dir() {
            let result = found.read_settings(home, path);
            found.note_doubt(&home.join(path), result);
            found.settings.push(path.to_owned());
        }
        found.is_of_cosmos_sdk |= name_of(path) == "application.db";
        // `--reset` says more than the name of a folder around the data.
        if kept == Some(Kept::Setting) && found.folders.iter().any(|folder| folder.starts_with(path)) {
            return false;
        }
        found.keys.extend((kept == Some(Kept::Key)).then(|| path.to_owned()));
        found.kept.extend(kept.map(|_| path.to_owned()));
        kept.is_some()
    }

    fn visit_link(&mut self, parent: &Folder, path: &Path, is_data: bool) -> io::Result<()> {
        let link = self.home.join(path);
        // Such as `current -> snapshot-7`, which a database makes itself.
        let is_to_sibling = fs::read_link(&link).map(|target| target.file_name() == Some(target.as_os_str()))?;
        if is_data && is_to_sibling && !self.found.folders.contains(&parent.path) {
            return Ok(());
        }
        match link.canonicalize() {
            Err(_)
                if is_data
                    || name_of(path) == "config"
                    || self.found.folders.iter().any(|folder| folder == path) =>
            {
                let why = format!("the link {} leads nowhere: mount its target here too", path.display());
                self.found.obstacle.get_or_insert(why);
            }
            Err(_) => {}
            // It would lead to all that is around the data.
            Ok(real) if parent.real.starts_with(&real) || self.home.starts_with(&real) => {
                self.found.kept.insert(path.to_owned());
            }
            Ok(real) if is_data => self.leave_in_place(path, real),
            Ok(real) => {
                if self.found.kept.contains(path) && names::classify(path, &self.args.keep).is_some() {
                    self.keep_target(path);
                }
                if real.is_dir() {
                    self.found.links.push(path.to_owned());
                    self.add_folder(path, real, false);
                }
            }
        }
        Ok(())
    }

    /// For a link or a mount among the data. A folder behind it belongs to the same database, such as geth's `ancient`.
    fn leave_in_place(&mut self, path: &Path, real: PathBuf) {
        let is_data = real.is_dir() && !files::is_read_only(&real);
        if !is_data {
            self.found.kept.insert(path.to_owned());
        }
        if real.is_dir() {
            self.add_folder(path, real, is_data);
        }
    }

    fn keep_target(&mut self, path: &Path) {
        let target = self.home.join(path).canonicalize().ok().and_then(|real| self.path_of(&real));
        self.found.kept.extend(target);
    }
}
