//! The source as a compiler sees it: modules, what each name in them stands for, and every path that a file uses.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    path::{Path, PathBuf},
};

use syn::visit::Visit;

use crate::architecture::reader::Reader;

/// A module by its place below the crate, such as `["core", "plan"]`.
pub type Module = Vec<String>;

/// Every file of the product.
pub struct Source {
    pub files: Vec<File>,
    modules: BTreeMap<Module, Names>,
}

/// One file, tests in it included.
pub struct File {
    /// Below `src`.
    pub path: String,
    pub uses: Vec<Use>,
    pub calls: Vec<Call>,
    pub module: Module,
    pub is_test: bool,
}

/// A path that stands in the code.
pub struct Use {
    pub line: usize,
    pub path: Vec<String>,
    /// The module that it stands in, which may be an inline one.
    pub within: Module,
    /// Whether it only shows elsewhere what another module has.
    pub is_reexport: bool,
    pub in_test: bool,
}

/// What a path stands for.
pub struct Target {
    pub file: usize,
    /// A module as a whole, and nothing that is defined in it.
    is_module: bool,
}

/// A method that is called.
pub struct Call {
    pub line: usize,
    pub method: String,
    pub arguments: usize,
    pub in_test: bool,
}

#[derive(Default)]
pub struct Names {
    pub file: usize,
    /// What a name stands for: itself (`None`), or another path.
    pub known: BTreeMap<String, Option<Vec<String>>>,
    pub globs: Vec<Vec<String>>,
}

impl Source {
    /// The product as it is.
    pub fn read() -> Self {
        let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("src");
        let mut files = Vec::new();
        for path in rust_files(&root) {
            let name = path.strip_prefix(&root).expect("below src").to_string_lossy().into_owned();
            files.push((name, fs::read_to_string(&path).expect("a readable file")));
        }
        assert!(files.len() > 40, "the source was not found: {} files", files.len());
        Self::parse(&files)
    }

    /// Files by their paths below `src`.
    pub fn parse<S: AsRef<str>>(texts: &[(S, S)]) -> Self {
        let mut source = Self { files: Vec::new(), modules: BTreeMap::new() };
        for (path, text) in texts {
            let (path, text) = (path.as_ref(), text.as_ref());
            let tree = syn::parse_file(text).unwrap_or_else(|error| panic!("{path}: {error}"));
            let mut module: Module = path.trim_end_matches(".rs").split('/').map(str::to_owned).collect();
            if matches!(module.last().map(String::as_str), Some("mod" | "lib" | "main")) {
                module.pop();
            }
            let is_test = path.contains("/tests") || path.ends_with("/testing.rs") || path.ends_with("/fake.rs");
            let mut reader = Reader {
                file: source.files.len(),
                within: module.clone(),
                in_test: is_test,
                modules: &mut source.modules,
                uses: Vec::new(),
                calls: Vec::new(),
            };
            reader.open();
            reader.visit_file(&tree);
            let (uses, calls) = (reader.uses, reader.calls);
            source.files.push(File { path: path.to_owned(), uses, calls, module, is_test });
        }
        source
    }

    /// What a path stands for, if that is one of ours.
    pub fn target(&self, of: &Use) -> Option<Target> {
        self.resolve(&of.within, &of.path, 0)
    }

    fn resolve(&self, within: &Module, path: &[String], depth: usize) -> Option<Target> {
        if depth > 16 {
            return None;
        }
        let (first, rest) = path.split_first()?;
        match first.as_str() {
            "crate" => return self.explicit(Module::new(), rest, depth),
            "self" => return self.explicit(within.clone(), rest, depth),
            "super" => return self.explicit(within.split_last()?.1.to_vec(), rest, depth),
            _ => {}
        }
        // A name of the module itself, or one that it has taken over.
        let names = self.modules.get(within)?;
        if names.known.contains_key(first) || !names.globs.is_empty() {
            return self.descend(within.clone(), path, depth);
        }
        None
    }

    /// A name that is not found is defined by a macro in the last module of its path.
    fn explicit(&self, module: Module, path: &[String], depth: usize) -> Option<Target> {
        let known = self.descend(module.clone(), path, depth);
        known.or_else(|| {
            let inner = |module: &Module, name: &String| module.iter().chain([name]).cloned().collect::<Module>();
            let mut last = module;
            for name in path {
                match name.as_str() {
                    "super" => drop(last.pop()),
                    _ if self.modules.contains_key(&inner(&last, name)) => last = inner(&last, name),
                    _ => break,
                }
            }
            Some(Target { file: self.modules.get(&last)?.file, is_module: false })
        })
    }

    fn descend(&self, mut module: Module, mut path: &[String], depth: usize) -> Option<Target> {
        while let [first, rest @ ..] = path {
            if first == "super" {
                module.pop();
                path = rest;
                continue;
            }
            let names = self.modules.get(&module)?;
            let inner: Module = module.iter().chain([first]).cloned().collect();
            match names.known.get(first) {
                _ if self.modules.contains_key(&inner) => module = inner,
                Some(None) => return Some(Target { file: names.file, is_module: false }),
                Some(Some(other)) => {
                    let whole: Vec<_> = other.iter().chain(rest).cloned().collect();
                    return self.resolve(&module, &whole, depth + 1);
                }
                None => {
                    return names.globs.iter().find_map(|glob| {
                        let whole: Vec<_> = glob.iter().chain(path).cloned().collect();
                        self.resolve(&module, &whole, depth + 1)
                    });
                }
            }
            path = rest;
        }
        Some(Target { file: self.modules.get(&module)?.file, is_module: true })
    }

    /// The module whose folder a file belongs to: `order.rs` and `order/floor.rs` are one.
    pub fn folder<'a>(&self, file: &'a File) -> &'a [String] {
        let has_more = |other: &File| {
            !other.is_test && other.module.len() > file.module.len() && other.module.starts_with(&file.module)
        };
        let own = file.module.len() - usize::from(!self.files.iter().any(has_more));
        &file.module[..own]
    }

    /// Which files need which others, each with a line that says so. Showing what another module has is no need.
    pub fn needs(&self) -> BTreeMap<usize, BTreeMap<usize, usize>> {
        let mut needs: BTreeMap<usize, BTreeMap<usize, usize>> = BTreeMap::new();
        for (index, file) in self.files.iter().enumerate() {
            for one in file.uses.iter().filter(|one| !one.is_reexport) {
                if let Some(target) = self.target(one)
                    && !target.is_module
                    && target.file != index
                {
                    needs.entry(index).or_default().entry(target.file).or_insert(one.line);
                }
            }
        }
        needs
    }
}

impl File {
    /// The first folder or file below `src`.
    pub fn top(&self) -> &str {
        self.module.first().map_or("", String::as_str)
    }

    /// `lib.rs`, `main.rs` and `core/mod.rs` only name the modules.
    pub fn is_root(&self) -> bool {
        self.module.is_empty() || self.module == ["core"]
    }
}

/// Every file of Rust below a folder.
pub fn rust_files(folder: &Path) -> BTreeSet<PathBuf> {
    let mut found = BTreeSet::new();
    for entry in fs::read_dir(folder).expect("a readable folder") {
        let path = entry.expect("an entry").path();
        if path.is_dir() {
            found.extend(rust_files(&path));
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            found.insert(path);
        }
    }
    found
}
