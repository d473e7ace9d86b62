//! Further real programs, with the policies that `mainstay discover` writes. They wait for the whole `warmUp` of their presets,
//! so they run only by name: `scripts/acceptance programs`.

mod agave;
mod avalanchego;
mod fleet;
mod followers;
mod litecoind;
mod tmkms;
