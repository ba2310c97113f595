//! The commands in an AOF have already been executed once. All of them must be applied, whatever the rules
//! for clients say. Otherwise the server must refuse to start and give the reason.

mod applied;
mod files;
mod refused;
mod search;
mod slots;
