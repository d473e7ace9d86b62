//! The operator that ships, in virtual time, with the shipped presets.

mod fleet_hour;
