//! The files of the product, with the paths and the method calls in each.

use std::{
    collections::BTreeSet,
    fs,
    path::{Path, PathBuf},
};

use syn::visit::Visit;

use super::reader::Reader;

pub struct Source {
    pub files: Vec<File>,
}

/// One file, tests in it included.
pub struct File {
    /// Below `src`.
    pub path: String,
    pub uses: Vec<Use>,
    pub calls: Vec<Call>,
}

/// A path that stands in the code.
pub struct Use {
    pub line: usize,
    pub path: Vec<String>,
    pub in_test: bool,
}

/// A method that is called.
pub struct Call {
    pub line: usize,
    pub method: String,
    pub arguments: usize,
    pub in_test: bool,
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
        let parse = |(path, text): &(S, S)| {
            let path = path.as_ref();
            let tree = syn::parse_file(text.as_ref()).unwrap_or_else(|error| panic!("{path}: {error}"));
            let in_test = path.contains("/tests") || path.ends_with("/testing.rs") || path.ends_with("/fake.rs");
            let mut reader = Reader { in_test, uses: Vec::new(), calls: Vec::new() };
            reader.visit_file(&tree);
            File { path: path.to_owned(), uses: reader.uses, calls: reader.calls }
        };
        Self { files: texts.iter().map(parse).collect() }
    }
}

impl File {
    /// Whether it is one of these files, or in one of these folders.
    pub fn is_in(&self, places: &[&str]) -> bool {
        places.iter().any(|place| self.path.starts_with(place))
    }
}

/// Every file of Rust below a folder.
fn rust_files(folder: &Path) -> BTreeSet<PathBuf> {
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
