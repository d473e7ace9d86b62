//! Which cluster a command talks to, with the flags of kubectl.

use std::{env, fmt::Write as _, path::PathBuf, sync::OnceLock};

use kube::{
    Config,
    config::{KubeConfigOptions, Kubeconfig, KubeconfigError},
};

static CHOSEN: OnceLock<ClusterChoice> = OnceLock::new();

#[derive(Debug, Default, PartialEq, Eq, clap::Args)]
#[command(next_help_heading = "Cluster")]
pub struct ClusterChoice {
    /// The kubeconfig of commands that talk to a cluster; defaults to `KUBECONFIG`, or ~/.kube/config
    #[arg(long, global = true, value_name = "FILE")]
    kubeconfig: Option<PathBuf>,
    /// Their context; defaults to the current one
    #[arg(long, global = true, value_name = "NAME")]
    context: Option<String>,
}

impl ClusterChoice {
    /// Makes it the choice of this process.
    pub fn apply(self) {
        drop(CHOSEN.set(self));
    }

    pub fn current() -> &'static Self {
        CHOSEN.get_or_init(Self::default)
    }

    pub fn is_default(&self) -> bool {
        *self == Self::default()
    }

    /// The same choice for a command line that is printed, each flag after a space.
    pub fn format_flags(&self) -> String {
        let file = self.kubeconfig.as_ref().map(|file| file.to_string_lossy().into_owned());
        let mut flags = String::new();
        for (flag, value) in [("kubeconfig", &file), ("context", &self.context)] {
            if let Some(value) = value.as_deref().and_then(|value| shlex::try_quote(value).ok()) {
                let _ = write!(flags, " --{flag} {value}");
            }
        }
        flags
    }

    /// The configuration, and the `proxy-url` of its cluster.
    pub(super) async fn read_kubeconfig(&self) -> Result<(Config, Option<String>), KubeconfigError> {
        let file = self.kubeconfig.as_ref().map_or_else(read_listed_files, Kubeconfig::read_from)?;
        let context = self.context.clone().or_else(|| file.current_context.clone());
        let find_proxy = || {
            let context = file.contexts.iter().find(|of| Some(&of.name) == context.as_ref())?.context.as_ref()?;
            file.clusters.iter().find(|of| of.name == context.cluster)?.cluster.as_ref()?.proxy_url.clone()
        };
        let proxy = find_proxy().filter(|url| !url.is_empty());
        let options = KubeConfigOptions { context, ..KubeConfigOptions::default() };
        Ok((Config::from_custom_kubeconfig(file, &options).await?, proxy))
    }
}

/// kubectl skips the files of `KUBECONFIG` that do not exist; kube 5.3.0 fails.
fn read_listed_files() -> Result<Kubeconfig, KubeconfigError> {
    let listed = env::var_os("KUBECONFIG").unwrap_or_default();
    let files: Vec<_> = env::split_paths(&listed).filter(|file| file.exists()).collect();
    if files.is_empty() {
        return Kubeconfig::read();
    }
    files.iter().try_fold(Kubeconfig::default(), |all, file| all.merge(Kubeconfig::read_from(file)?))
}
