//! Tests of the checkers, with known and with generated histories.

mod crashes;
mod databases;
mod durability;
mod edn;
mod failovers;
mod histories;
mod isolation;
mod loss;
mod properties;
mod registers;
mod support;
mod transactions;
