//! Witnesses: independent parties that publish signed statements about a chain and its public endpoints. The operator and
//! every witness read and count them in the same way.

mod board;
mod observer;
mod statement;
#[cfg(test)]
mod tests;

use std::time::Duration;

use futures::future::join_all;

pub use board::{Board, Tally};
pub use observer::Observer;
pub use statement::{CHAIN, Claim, Signed, Statement};

use mainstay_net::{BODY_CAP, Client, Deadline};

/// The interval between observations, and between reads of the other parties.
pub const EVERY: Duration = Duration::from_secs(10);
const TIMEOUT: Duration = Duration::from_secs(4);

/// Reads the file of every party. `now`: Unix seconds. Returns the parties whose file cannot be read, and why.
pub async fn collect(board: &mut Board, client: &Client, now: i64) -> Vec<(String, String)> {
    let files =
        board.listed().parties.iter().map(|party| client.get(&party.url, Deadline::within(TIMEOUT), BODY_CAP));
    let (files, mut failures) = (join_all(files).await, Vec::new());
    for (index, file) in files.into_iter().enumerate() {
        let party = board.listed().parties[index].name.clone();
        match file {
            Ok(file) if file.status == 200 => board.read(&String::from_utf8_lossy(&file.body), now),
            Ok(file) => failures.push((party, format!("HTTP {}", file.status))),
            Err(why) => failures.push((party, why.to_string())),
        }
        tokio::task::yield_now().await;
    }
    failures
}
