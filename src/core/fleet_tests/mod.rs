//! Tests that file polls with a fleet, and read what the judge, the guards and the steps make of them.

mod claims;
mod commits;
mod members;
mod needs;
mod networks;
mod skipped_slots;
mod steps;
mod upgrades;
mod validators;
mod waits;
