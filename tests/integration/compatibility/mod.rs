//! Compatibility with released versions: later versions keep their interfaces, and read the data that they stored.

mod pinned;
mod presets;
mod reported;
mod server;
mod stored;
mod surface;
