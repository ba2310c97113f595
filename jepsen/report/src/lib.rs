//! The results of test runs as files. The simulator and the harness for real servers both use it.
//!
//! | module | what it does |
//! |---|---|
//! | [`files`] | the options `--report`, `--junit` and `--json`. Only this module does I/O |
//! | `junit`, `json` | [`results`] for other programs |
//! | [`results`] | which promises held in which scenarios |
//! | [`page`] | the frame of a page, and the five sentences that open it |
//! | [`plot`], [`span`] | charts that share a time axis |
//! | [`markup`] | text, numbers and tables as HTML |

pub mod files;
mod json;
mod junit;
pub mod markup;
pub mod page;
pub mod plot;
pub mod results;
pub mod span;
