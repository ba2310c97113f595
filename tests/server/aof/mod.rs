//! AOFs of real nodes. What was written is present after a kill. Real servers load Seawall's AOFs, and
//! Seawall theirs. Damaged AOFs are treated as by a real server.

mod content;
mod damage;
mod data;
mod debugging;
mod files;
mod full_disk;
mod large;
pub mod lost;
mod million;
mod programs;
mod switching;
mod timestamps;
mod travel;
