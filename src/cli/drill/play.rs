//! `mainstay drill --dashboard`: plays one drill step by step, and serves its dashboard.

use std::{io, sync::Arc};

use mainstay_core::signal::text::line;
use mainstay_demo::drill::{Drill, Player};
use mainstay_resources::Duration;
use tokio::sync::mpsc;

use crate::cli::{
    dashboard,
    progress::Progress,
    terminal::{CliError, print},
};

const USUAL_STEP: Duration = Duration::from_secs(30);
const HELP: &str = "Type how far to go on, such as 10s or 5m; Enter alone is 30s, and quit ends it.\n";

/// Runs until `quit`, or until stdin ends.
pub async fn play(drill: Drill, seed: u64, port: u16) -> Result<(), CliError> {
    let about = line(drill.about.trim());
    let player = Arc::new(Player::start(drill, seed));
    let (port, serving) = dashboard::listen(Arc::clone(&player) as _, port).await?;
    tokio::spawn(serving);
    print(&format!("{about}\nIn a browser: http://127.0.0.1:{port}\n{HELP}"))?;
    let (sender, mut typed) = mpsc::unbounded_channel();
    // Reading the terminal blocks. The thread ends with the process.
    std::thread::spawn(move || io::stdin().lines().map_while(Result::ok).try_for_each(|line| sender.send(line)));
    advance(&player, 0).await?;
    while let Some(typed) = typed.recv().await {
        match typed.trim() {
            "quit" | "exit" | "q" => break,
            "" => advance(&player, USUAL_STEP.as_millis()).await?,
            text => match text.parse::<Duration>() {
                Ok(step) => advance(&player, step.as_millis()).await?,
                Err(_) => print(HELP)?,
            },
        }
    }
    Ok(())
}

async fn advance(player: &Player, millis: u64) -> Result<(), CliError> {
    let progress = Progress::show("playing".into());
    let position = player.advance(millis).await?;
    drop(progress);
    let end = if position.is_at_the_end { ", the end of the drill" } else { "" };
    Ok(print(&format!("{}paused at {}s{end}\n", super::format_timeline(&position.news), position.seconds))?)
}
