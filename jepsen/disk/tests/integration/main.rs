//! Tests of the file system.

mod mounted;
