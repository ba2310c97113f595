//! No code. Cargo gives a dependency the features that the packages of one command ask for, so each choice of
//! packages would compile it, and all above it, again. This crate's manifest asks for all of them at once.
