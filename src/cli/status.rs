//! `mainstay status`: the first page of the dashboard as text or data, once or whenever it changes.

mod data;

use std::{io, process::ExitCode, time::Duration};

use mainstay_core::signal::text::line;
use mainstay_operator::dashboard::{Filter, Overview, ShownHealth, State, text_lines};
use serde_json::Value;

use super::{
    api_server,
    cluster_reader::ClusterReader,
    colour::{Page, Tone},
    failure::reading,
    namespaces::NamespaceFilter,
    output::{self, Output},
    terminal::{self, CliError, block_on, print, warn},
};

const WATCH_EVERY: Duration = Duration::from_secs(2);

#[derive(Debug, clap::Args)]
pub struct Args {
    #[command(flatten)]
    filter: NamespaceFilter,
    /// Show only this network
    #[arg(long)]
    network: Option<String>,
    /// Keep it current: redraws on a terminal; in a pipe, prints again when more than heights and ages have changed
    #[arg(long, short)]
    watch: bool,
    /// Also print the evidence of each pod, and the guards that block its next step, by their names
    #[arg(long, short)]
    verbose: bool,
    /// What to print; with --watch, JSON has one line for each change
    #[arg(long, short, default_value = "text", ignore_case = true, value_parser = output::accept(output::USUAL))]
    output: Output,
}

/// The cluster at one moment.
struct Status {
    page: Page,
    data: Value,
    is_well: bool,
}

/// Exit code 0: nothing needs attention; 1: something does, or nothing is watched; 2: the policies cannot be read.
pub fn run(args: &Args) -> Result<ExitCode, CliError> {
    block_on(async {
        let cluster = api_server::connect(None).await.map_err(reading("the cluster"))?;
        let reader = ClusterReader::new(cluster.client, args.filter.namespace().map(str::to_owned));
        // Also for a watch: a first read that fails is most often a wrong context or name.
        let status = read_status(&reader, args).await?;
        if args.watch {
            return watch(&reader, args, status).await;
        }
        args.output.print(&status.data, || status.page)?;
        Ok(ExitCode::from(u8::from(!status.is_well)))
    })?
}

async fn read_status(reader: &ClusterReader, args: &Args) -> Result<Status, CliError> {
    let filter = Filter { network: args.network.clone().unwrap_or_default(), ..Filter::default() };
    let (state, failure) = reader.read().await;
    failure.map_or(Ok(()), Err).map_err(reading("the cluster"))?;
    let overview = Overview::of(&state, &filter);
    if let Some(name) = args.network.as_ref().filter(|_| overview.networks.is_empty()) {
        let known: Vec<_> = state.networks.iter().filter_map(|network| network.metadata.name.as_deref()).collect();
        return Err(format!("there is no Network {name} here; there is [{}]", known.join(", ")).into());
    }
    let is_quiet = overview.problems.is_empty() && overview.more == 0 && state.banners.is_empty();
    let is_well = is_quiet && !state.policies.is_empty();
    Ok(Status {
        page: to_page(&state, &filter, args.verbose),
        data: data::describe(&state, &filter, &overview, is_well),
        is_well,
    })
}

fn to_page(state: &State, filter: &Filter, is_verbose: bool) -> Page {
    let mut page = Page::default();
    for (look, text) in text_lines(state, filter, is_verbose) {
        let tone = match look {
            Some(ShownHealth::Unhealthy) => Tone::Bad,
            Some(ShownHealth::Suspect | ShownHealth::Unknown | ShownHealth::Repairing) => Tone::Warning,
            Some(ShownHealth::Healthy) => Tone::Good,
            None => Tone::Plain,
        };
        page.add_line(tone, &text);
    }
    page
}

/// Ends only if stdout is closed.
async fn watch(reader: &ClusterReader, args: &Args, mut status: Status) -> Result<ExitCode, CliError> {
    let redraws = !args.output.is_data() && terminal::takes_escapes(&io::stdout());
    let (mut printed, mut failure) = (None, None::<String>);
    loop {
        let news = Some(data::without_progress(&status.data));
        if redraws {
            let mut page = Page::default();
            if let Some(why) = &failure {
                page.add_line(Tone::Bad, &format!("! {why}; what follows is outdated"));
            }
            page.append(status.page.clone());
            terminal::clear()?;
            page.print()?;
        } else if news != printed && args.output.is_data() {
            print(&args.output.format_in_stream(&status.data)?)?;
        } else if news != printed {
            print(&format!("--- {}\n", status.data["time"].as_str().unwrap_or_default()))?;
            status.page.print()?;
        }
        printed = news;
        tokio::time::sleep(WATCH_EVERY).await;
        let read = read_status(reader, args).await.map_err(|error| line(&error.to_string()));
        match (&read, &failure) {
            (Err(why), None) if !redraws => warn(&format!("{why}; trying again")),
            (Ok(_), Some(_)) if !redraws => warn("the cluster can be read again"),
            _ => {}
        }
        failure = read.map(|read| status = read).err();
    }
}
