//! Compares the answers of search with a scan of the keyspace. It shares no code with the search crates.
//!
//! The wild client sends the requests. A query that is to be judged names the seed from which it was drawn, so it is
//! known wherever it runs, also in a script.
//!
//! | file | what it has |
//! |---|---|
//! | `words.rs` | the vocabulary, and the rules that split texts |
//! | `schema.rs` | the fields and random values |
//! | `corpus.rs` | the documents in a keyspace |
//! | `question.rs` | random queries, as trees and as requests |
//! | `evaluator.rs` | which documents match, with their scores |
//! | `answer.rs` | the rows in a reply |
//! | `verdict.rs` | what an answer must be |
//! | `window.rs` | the states of the data while a query runs |
//! | `judge.rs` | follows the queries of a run |

mod answer;
mod corpus;
mod evaluator;
mod judge;
mod question;
pub(crate) mod schema;
mod verdict;
mod window;
pub(crate) mod words;

pub(crate) use answer::Answer;
pub(crate) use judge::{Watch, add_server, after_command, before_command};
pub(crate) use question::Question;
