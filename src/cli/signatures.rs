//! `mainstay signatures`: records who signed the last blocks of a `CometBFT` chain.

use std::{collections::BTreeMap, process::ExitCode, time::Duration};

use futures::{StreamExt, stream};
use mainstay_core::encoding::hex;
use mainstay_net::{Client, SystemClock, address::Reach};
use mainstay_telemetry::{
    Endpoint, Expected, Source,
    cometbft::{CometBft, commit_at, validators},
};

use super::{
    progress::Progress,
    terminal::{CliError, block_on, print, warn},
};

#[derive(Debug, clap::Args)]
pub struct Args {
    /// The RPC address of a node, such as `http://10.0.0.7:26657`
    url: String,
    /// How many of the latest blocks to read
    #[arg(long, default_value_t = 10_000, value_parser = clap::value_parser!(u64).range(1..=50_000))]
    blocks: u64,
}

pub fn run(args: &Args) -> Result<ExitCode, CliError> {
    print(&block_on(record(args.url.trim_end_matches('/'), args.blocks))??)?;
    Ok(ExitCode::SUCCESS)
}

/// CSV with a row for each block and a column for each validator, empty while it is not in the active set.
async fn record(url: &str, blocks: u64) -> Result<String, CliError> {
    let client = Client::new(Reach::Anywhere, &[])?;
    let mut node = CometBft::new(
        Endpoint::new(client.clone(), Ok(url.into()), Duration::from_secs(10)),
        Expected::any(),
        None,
    );
    let head = node
        .poll(&SystemClock::start(), &[])
        .await
        .reference_head()
        .map_err(|why| format!("failed to read the height of {url}: {why}"))?;
    // Newest first, as far back as the node has them. The commit of the head is not final yet.
    let heights = stream::iter((head.saturating_sub(blocks).max(1)..head).rev());
    let mut commits =
        heights.map(async |height| (height, retried(|| commit_at(&client, url, height)).await)).buffered(4);
    let (mut times, mut columns, mut active) =
        (Vec::new(), BTreeMap::<String, Vec<Option<bool>>>::new(), (None, Vec::new()));
    let progress = Progress::show("reading blocks".into());
    while let Some((height, commit)) = commits.next().await {
        if let Some(commit) = commit.as_ref().filter(|commit| active.0.as_ref() != Some(&commit.validators_hash)) {
            active = (
                Some(commit.validators_hash.clone()),
                retried(|| validators(&client, url, Some(height))).await.unwrap_or_default(),
            );
        }
        let Some(commit) = commit.filter(|_| !active.1.is_empty()) else {
            warn(&format!(
                "failed to read block {height}, which may be pruned: the recording has the {} blocks after it",
                times.len()
            ));
            break;
        };
        if commit.time == jiff::Timestamp::UNIX_EPOCH {
            return Err(format!("{url} returned block {height} without its time: use another node").into());
        }
        for (address, _) in active.1.iter().filter(|(address, _)| hex(address).is_some()) {
            let column = columns.entry(address.clone()).or_default();
            column.resize(times.len(), None);
            column.push(Some(commit.voted.contains(address)));
        }
        times.push(commit.time);
        progress.update(format!("read {} of {blocks} blocks", times.len()));
    }
    if times.is_empty() {
        return Err(format!("{url} returned no commit").into());
    }
    let mut text = columns.keys().fold("time".to_owned(), |header, address| header + "," + address) + "\n";
    for (row, time) in times.iter().enumerate().rev() {
        text += &time.to_string();
        text.extend(columns.values().map(|column| {
            column.get(row).copied().flatten().map_or(",", |signed| if signed { ",1" } else { ",0" })
        }));
        text.push('\n');
    }
    Ok(text)
}

/// Public nodes limit the rate of requests.
async fn retried<T>(read: impl AsyncFn() -> Option<T>) -> Option<T> {
    for pause in [1, 4] {
        if let Some(answer) = read().await {
            return Some(answer);
        }
        tokio::time::sleep(Duration::from_secs(pause)).await;
    }
    read().await
}
