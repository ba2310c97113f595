//! Tests of the model of a disk.

mod power;
