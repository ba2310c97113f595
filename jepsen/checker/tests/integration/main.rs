//! Tests of the checkers, with known and with generated histories.

mod crashes;
mod databases;
mod durability;
mod edn;
mod failovers;
mod histories;
mod isolation;
mod locks_and_jobs;
mod loss;
mod properties;
mod regions;
mod registers;
mod support;
mod transactions;
