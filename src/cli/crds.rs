//! `mainstay crds`: prints the custom resource definitions.

use std::{fs, path::PathBuf, process::ExitCode};

use mainstay_resources::crds::{all, file_name, to_yaml};

use super::terminal::{CliError, FileError, print};

/// Arguments of `mainstay crds`.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// Write one file per kind into this directory instead of printing
    #[arg(long, value_name = "DIR")]
    out: Option<PathBuf>,
}

pub fn run(args: &Args) -> Result<ExitCode, CliError> {
    let Some(directory) = &args.out else {
        let documents = all().iter().map(to_yaml).collect::<Result<Vec<_>, _>>()?;
        print(&documents.join("---\n"))?;
        return Ok(ExitCode::SUCCESS);
    };
    fs::create_dir_all(directory)
        .map_err(|source| FileError::Write { name: directory.display().to_string(), source })?;
    for crd in all() {
        let path = directory.join(file_name(&crd));
        fs::write(&path, to_yaml(&crd)?)
            .map_err(|source| FileError::Write { name: path.display().to_string(), source })?;
    }
    Ok(ExitCode::SUCCESS)
}
