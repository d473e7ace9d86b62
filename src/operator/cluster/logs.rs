//! What a container has printed last. Callers keep only its cause and a masked quote.

use futures::AsyncReadExt;
use kube::{Client, api::LogParams};
use mainstay_core::pod::PodView;

use super::{
    Failed, Verb,
    call::{call, unsent},
    objects::{self, collection, items, text},
};

/// Enough for the line before the stack trace of a panic.
const LINES: i64 = 300;
const MOST_BYTES: u32 = 512 * 1024;

/// `previous`: of the container before the running one. `seconds`: how far back it goes at most.
pub async fn read_log(
    client: &Client,
    pod: &PodView,
    container: &str,
    previous: bool,
    seconds: u64,
) -> Result<String, Failed> {
    const DOING: &str = "read the log";
    let params = LogParams {
        container: Some(container.to_owned()),
        previous,
        since_seconds: Some(i64::try_from(seconds.max(1)).unwrap_or(i64::MAX)),
        tail_lines: Some(LINES),
        limit_bytes: Some(MOST_BYTES.into()),
        ..LogParams::default()
    };
    let request = collection(&pod.namespace, "pods").logs(&pod.name, &params).map_err(unsent(DOING))?;
    // As bytes: a log need not be UTF-8, and one that breaks off is still of use.
    let read = async {
        let (stream, mut bytes) = (client.request_stream(request).await?, Vec::new());
        drop(Box::pin(stream.take(MOST_BYTES.into())).read_to_end(&mut bytes).await);
        Ok(String::from_utf8_lossy(&bytes).into_owned())
    };
    call(DOING, Verb::Read, read).await
}

/// The cache does not keep it.
pub async fn read_termination_message(client: &Client, pod: &PodView, container: &str) -> Result<String, Failed> {
    let found = objects::get(client, "read the pod", &collection(&pod.namespace, "pods"), &pod.name).await?;
    let found = found.filter(|found| found["metadata"]["uid"] == pod.uid).unwrap_or_default();
    let status = items(&found["status"]["containerStatuses"]).find(|of| of["name"] == container);
    let ends = status.into_iter().flat_map(|of| [&of["state"]["terminated"], &of["lastState"]["terminated"]]);
    Ok(ends.into_iter().find(|end| end.is_object()).map_or("", |end| text(&end["message"])).to_owned())
}
