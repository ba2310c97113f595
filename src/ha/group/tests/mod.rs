//! Tests of the formats. The transcripts of the core are in tests/engine/group_core, since they read files.

mod formats;
mod values;
