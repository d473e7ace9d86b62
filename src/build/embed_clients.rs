//! Joins the files of `client/clients/` for `client::list_clients`, so that a new file needs no other change.

use std::{env, error::Error, fs, path::Path};

fn main() -> Result<(), Box<dyn Error>> {
    println!("cargo::rerun-if-changed=client/clients");
    let mut paths =
        fs::read_dir("client/clients")?.map(|file| Ok(file?.path())).collect::<std::io::Result<Vec<_>>>()?;
    paths.retain(|path| path.extension().is_some_and(|extension| extension == "yaml"));
    paths.sort();
    let with_id = |path: &std::path::PathBuf| {
        fs::read_to_string(path)
            .map(|text| format!("id: {}\n{text}", path.file_stem().unwrap_or_default().display()))
    };
    let texts = paths.iter().map(with_id).collect::<Result<Vec<_>, _>>()?;
    Ok(fs::write(Path::new(&env::var("OUT_DIR")?).join("clients.yaml"), texts.join("\n---\n"))?)
}
