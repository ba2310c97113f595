//! How reads search and answer. A read is first tried at once, with one slice of work. If that is too little, it begins
//! again on clones, in slices.
//!
//! From the top down: `start`, `long`, `clones`, `task`, `measures` and `values`, `request`, `output`. A function that has failed
//! with `Stop::Paused` goes on when it is called again.

mod clones;
mod long;
mod measures;
mod output;
mod request;
mod start;
mod task;
mod values;

pub use request::{Form, Instead, Question, Request};
pub use start::{Subject, answer, answer_for_keys, render};
