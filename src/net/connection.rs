//! Finds out whether a request that got no answer had a connection. If so, the path to its target works.

use std::cell::Cell;

tokio::task_local! {
    static CONNECTED: Cell<bool>;
}

/// Notes that the request of this task has a connection that its poll has made. A server in memory calls it where a kernel would accept.
pub fn note_connection() {
    // Outside of `observe` nothing asks for it.
    let _ = CONNECTED.try_with(|connected| connected.set(true));
}

/// The same for a layer of the connector.
pub(super) fn noting<Connection>(connection: Connection) -> Connection {
    note_connection();
    connection
}

/// Whether the request of this task has had such a connection so far.
pub(super) fn has_connected() -> bool {
    CONNECTED.try_with(Cell::get).unwrap_or(false)
}

/// The result of a request, and whether a new connection was made for it.
pub(super) async fn observe<T>(request: impl Future<Output = T>) -> (T, bool) {
    CONNECTED.scope(Cell::new(false), async { (request.await, has_connected()) }).await
}
