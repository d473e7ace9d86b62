//! The programs of the cluster. Kubernetes, etcd and Helm come prebuilt. The others are built once from the Go modules in
//! `tools/`, and cached by a hash of them.
use crate::image;
use crate::run::{Context, Failure, Result, command, make_dir, output, tail, write};
use crate::state_dir;
use mainstay_local_cluster::kind::Kind;
use serde_json::json;
use sha2::{Digest, Sha256};
use std::collections::BTreeMap;
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::{Duration, Instant};

/// One Go module of `tools/`. They are separate, because their dependencies conflict.
#[derive(Clone, Copy, Debug)]
pub struct GoModule {
    /// Folder under `tools/`.
    pub name: &'static str,
    /// The module whose version names its programs; none for our own code.
    module: Option<&'static str>,
    /// The argument of `go build`: the module's `tool` lines or its own `main`.
    package: &'static str,
    /// For a package of ours that adds files to a command of the module: that command.
    extends: Option<&'static str>,
    /// Roughly how long a cold build takes on two cores.
    cold: &'static str,
}

/// containerd, its shim and `ctr`.
pub const CONTAINERD: GoModule = GoModule {
    name: "containerd",
    module: Some("github.com/containerd/containerd/v2"),
    package: "tool",
    extends: None,
    cold: "1 minute",
};
/// The `CometBFT` node.
pub const COMETBFT: GoModule = GoModule {
    name: "cometbft",
    module: Some("github.com/cometbft/cometbft"),
    package: "tool",
    extends: None,
    cold: "30 seconds",
};
/// The process that holds a pod's namespaces.
pub const PAUSE: GoModule =
    GoModule { name: "pause", module: None, package: ".", extends: None, cold: "5 seconds" };

/// Prometheus' own parser of metrics, to compare results and speed with Mainstay's. Not a part of the cluster.
pub const PROMPARSE: GoModule = GoModule {
    name: "promparse",
    module: Some("github.com/prometheus/prometheus"),
    package: ".",
    extends: None,
    cold: "20 seconds",
};

/// The modules of the cluster, the quick ones first.
pub const ALL: [GoModule; 3] = [PAUSE, COMETBFT, CONTAINERD];
/// An Ethereum execution client.
pub const GETH: GoModule = GoModule {
    name: "geth",
    module: Some("github.com/ethereum/go-ethereum"),
    package: "tool",
    extends: None,
    cold: "90 seconds",
};
/// A Cosmos SDK chain with slashing, governance and upgrades. Its virtual machine is a library of C that the linker
/// takes from the module's own folder.
pub const WASMD: GoModule = GoModule {
    name: "wasmd",
    module: Some("github.com/CosmWasm/wasmd"),
    package: "tool",
    extends: None,
    cold: "6 minutes",
};
/// The same chain with a handler for the upgrade `v2`.
pub const NEXT_WASMD: GoModule =
    GoModule { package: "./next", extends: Some("github.com/CosmWasm/wasmd/cmd/wasmd"), ..WASMD };
/// op-geth and op-node, which share most of their packages.
pub const OPTIMISM: GoModule = GoModule {
    name: "optimism",
    module: Some("github.com/ethereum-optimism/optimism"),
    package: "tool",
    extends: None,
    cold: "4 minutes",
};
/// Programs for tests and other kinds of chains, built at their first use.
pub const OTHERS: [GoModule; 3] = [PROMPARSE, GETH, WASMD];

/// The path of a program such as `helm` or `cometbft`. A Go program is built first if it is not there.
pub fn path(program: &str) -> Result<PathBuf> {
    match ALL.iter().chain(&OTHERS).find(|module| module.name == program) {
        Some(module) => Ok(module.ensure()?.join(program)),
        None => prebuilt(program),
    }
}

/// The usual names and the paths of op-geth and op-node, which Go names after their folders.
pub fn rollup_programs() -> Result<[(&'static str, PathBuf); 2]> {
    let folder = OPTIMISM.ensure()?;
    Ok([("op-geth", folder.join("geth")), ("op-node", folder.join("cmd"))])
}

/// The path of a program that `scripts/with` installs from conda-forge.
pub fn prebuilt(program: &str) -> Result<PathBuf> {
    let path = state_dir::cache()?.join("conda/bin").join(program);
    if path.is_file() {
        return Ok(path);
    }
    Err(Failure::refused(format!("{} is missing: run `scripts/with cluster-programs`", path.display())))
}

impl GoModule {
    /// The program of a chain's nodes.
    pub fn of(kind: Kind) -> Self {
        match kind {
            Kind::Cometbft => COMETBFT,
            Kind::Wasmd => WASMD,
        }
    }

    /// Whether its program loads libraries, among them one that came with its module.
    pub fn is_linked(self) -> bool {
        self.name == WASMD.name
    }

    fn sources(self) -> PathBuf {
        Path::new(env!("CARGO_MANIFEST_DIR")).join("tools").join(self.name)
    }

    /// The version that `go.mod` asks for, without its `v`.
    pub fn version(self) -> Result<String> {
        let Some(module) = self.module else {
            return Ok("1".into());
        };
        let path = self.sources().join("go.mod");
        let text = fs::read_to_string(&path).context(format_args!("reading {}", path.display()))?;
        text.lines()
            .filter(|line| !line.contains("=>"))
            .find_map(|line| {
                line.trim().trim_start_matches("require ").strip_prefix(module)?.trim().strip_prefix('v')
            })
            .map(|rest| rest.split_whitespace().next().unwrap_or(rest).to_owned())
            .ok_or_else(|| format!("{}: no version of {module}", path.display()).into())
    }

    /// The version of the first module that replaces another in `go.mod`.
    pub fn replacement_version(self) -> Result<String> {
        let text = fs::read_to_string(self.sources().join("go.mod")).context("reading go.mod")?;
        let found = text.lines().find_map(|line| line.split_once("=>")?.1.rsplit_once(" v"));
        Ok(found.ok_or("go.mod replaces no module")?.1.to_owned())
    }

    fn ldflags(self) -> &'static str {
        // A linked program loads the copy of its library beside it, because the module's folder may be removed.
        if self.is_linked() { "-s -w -extldflags -Wl,-rpath,$ORIGIN" } else { "-s -w" }
    }

    /// The compiler's flags for all but the standard library. Programs that mostly wait are not worth optimising.
    fn optimisation(self) -> &'static str {
        if [CONTAINERD.name, OPTIMISM.name].contains(&self.name) { "-N -l" } else { "" }
    }

    /// Where its programs are, or will be once built.
    pub fn dir(self) -> Result<PathBuf> {
        let version = self.version()?;
        let mut hash = Sha256::new();
        for file in ["go.mod", "go.sum", "main.go"] {
            hash.update(fs::read(self.sources().join(file)).unwrap_or_default());
        }
        if self.extends.is_some() {
            hash.update(fs::read(self.sources().join(self.package).join("upgrade.go")).unwrap_or_default());
        }
        hash.update(self.ldflags());
        hash.update(self.optimisation());
        let hash = base16ct::lower::encode_string(&hash.finalize());
        Ok(state_dir::cache()?.join("bin").join(format!("{}-{version}-{hash:.12}", self.name)))
    }

    /// The path of one program, which must have been built.
    pub fn program(self, name: &str) -> Result<PathBuf> {
        Ok(self.dir()?.join(name))
    }

    /// Builds its programs unless they are there; returns its folder.
    pub fn ensure(self) -> Result<PathBuf> {
        let dir = self.dir()?;
        if dir.is_dir() {
            return Ok(dir);
        }
        let bin = state_dir::cache()?.join("bin");
        make_dir(&bin)?;
        let lock = File::create(bin.join(format!("{}.lock", self.name))).context("making a lock file")?;
        lock.lock().context("waiting for another build")?;
        if !dir.is_dir() {
            self.build(&bin, &dir)?;
        }
        Ok(dir)
    }

    /// Lets Go find the files of the extended command in our package.
    fn write_overlay(self, bin: &Path) -> Result<Option<PathBuf>> {
        let Some(package) = self.extends else { return Ok(None) };
        let mut list = command("go", ["list", "-f", "{{.Dir}}", package]);
        let folder = output(list.current_dir(self.sources()).env("GOWORK", "off"))?;
        let files = fs::read_dir(folder.trim()).context(format_args!("reading {package}"))?.flatten();
        let ours = self.sources().join(self.package.trim_start_matches("./"));
        let places: BTreeMap<_, _> = files.map(|file| (ours.join(file.file_name()), file.path())).collect();
        let path = bin.join(format!("{}.overlay.json", self.name));
        write(&path, json!({"Replace": places}).to_string())?;
        Ok(Some(path))
    }

    fn build(self, bin: &Path, dir: &Path) -> Result<()> {
        output(&mut command("go", ["version"]))
            .context("Go 1.27 or newer is needed to build the local cluster")?;
        let version = self.version()?;
        let (name, start) = (self.name, Instant::now());
        eprintln!("building {name} {version} (about {} when nothing is cached) …", self.cold);
        // Renamed when complete, so that an incomplete folder is never used.
        let work = bin.join(format!(".{name}.new"));
        let _ = fs::remove_dir_all(&work);
        make_dir(&work)?;
        let log = bin.join(format!("{name}.log"));
        let out = File::create(&log).context(format_args!("making {}", log.display()))?;
        let mut child = command("go", ["build", "-mod=readonly", "-trimpath", "-buildvcs=false", "-ldflags"])
            .arg(self.ldflags())
            // The linker would drop the debug information. All modules share one build of the standard library.
            .arg(format!("-gcflags=all=-dwarf=false {}", self.optimisation()))
            .arg("-gcflags=std=-dwarf=false")
            .arg("-o")
            .arg(format!("{}/{}", work.display(), if self.extends.is_some() { name } else { "" }))
            .args(self.write_overlay(bin)?.map(|path| format!("-overlay={}", path.display())))
            .arg(self.package)
            .current_dir(self.sources())
            .env("CGO_ENABLED", if self.is_linked() { "1" } else { "0" })
            .env("GOWORK", "off")
            // The compiler collects its garbage less often.
            .env("GOGC", "400")
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(out)
            .spawn()
            .context("starting go")?;
        let mut reported = Duration::ZERO;
        let status = loop {
            if let Some(status) = child.try_wait().context("waiting for go")? {
                break status;
            }
            std::thread::sleep(Duration::from_millis(200));
            if start.elapsed() > reported + Duration::from_secs(30) {
                reported = start.elapsed();
                eprintln!("  still building {name}, {} s", reported.as_secs());
            }
        };
        if !status.success() {
            return Err(format!("building {name} failed; the end of {}:\n  {}", log.display(), tail(&log)).into());
        }
        if self.is_linked() {
            for library in image::libraries(&work.join(name))?.iter().filter(|library| !image::is_system(library))
            {
                let copy = work.join(library.file_name().unwrap_or_default());
                fs::copy(library, &copy).context(format_args!("copying {}", library.display()))?;
            }
        }
        fs::rename(&work, dir).context(format_args!("moving {} into place", work.display()))?;
        eprintln!("built {name} {version} in {} s", start.elapsed().as_secs());
        Ok(())
    }
}
