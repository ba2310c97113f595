//! The commands TS.*.

mod add;
mod allowance;
mod answers;
mod base;
mod by_labels;
mod create;
mod delete;
mod filter;
mod gathering;
mod get;
mod groups;
mod links;
mod listing;
mod matches;
mod matching;
mod mrange;
mod options;
mod range;
mod range_options;
mod ranges;
mod rules;
mod slices;
mod table;
mod tail;
#[cfg(test)]
mod tests;
mod values;
mod words;

use seawall_engine::command::Command;

/// The commands of time series.
pub const COMMANDS: &[Command] = &[
    create::CREATE,
    create::ALTER,
    add::ADD,
    add::MADD,
    add::INCRBY,
    add::DECRBY,
    delete::DEL,
    rules::CREATERULE,
    rules::DELETERULE,
    get::GET,
    get::INFO,
    range::RANGE,
    range::REVRANGE,
    range::NRANGE,
    range::NREVRANGE,
    tail::READ,
    mrange::MRANGE,
    mrange::MREVRANGE,
    by_labels::MGET,
    by_labels::QUERYINDEX,
    by_labels::QUERYLABELS,
    by_labels::REFRESHCLUSTER,
];
