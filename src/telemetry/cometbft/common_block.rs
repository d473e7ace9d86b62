//! A recent block on which several nodes agree, as state sync needs it.

use futures::future::join_all;
use mainstay_net::{Client, Deadline};

use super::{
    decode::metas,
    height::height_at,
    status::{CAP, WITHIN},
};

/// Its height and hash. `None` if no node answers, or two differ. `bases`: the addresses of their RPC.
pub async fn common_block(client: &Client, bases: &[String]) -> Option<(u64, String)> {
    let height = join_all(bases.iter().map(|base| height_at(client, base))).await.into_iter().flatten().min()?;
    let hashes = join_all(bases.iter().map(|base| hash_at(client, base, height))).await;
    let mut hashes = hashes.into_iter().flatten();
    let first = hashes.next()?;
    hashes.all(|other| other == first).then_some((height, first))
}

async fn hash_at(client: &Client, base: &str, height: u64) -> Option<String> {
    let url = format!("{base}/blockchain?minHeight={height}&maxHeight={height}");
    let answer = client.get(&url, Deadline::within(WITHIN), CAP).await.ok()?;
    let block = metas(&answer.body).ok()?.blocks.into_iter().find(|block| block.height == height)?;
    Some(block.hash.to_string().to_uppercase())
}
