//! `make acceptance`: real programs with the shipped presets, side by side under one installation. The scenarios assert
//! outcomes; the times are those of the tests in virtual time.

mod bad_hour;
mod chains;
mod geth;
mod incidents;
mod keyless;
mod liveness;
mod nodes;
mod one_process;
mod own_upgrade;
mod programs;
mod protect;
mod proxy;
mod readme;
mod relapses;
mod relayers;
mod repairs;
mod repeated;
mod rollup;
mod scenario;
mod summary;
mod unattended;
mod upgrades;
mod validator_client;
mod validators;
mod without_mainstay;
