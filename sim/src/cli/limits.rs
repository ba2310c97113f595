//! How many findings a run may have and still pass.

use clap::Args;

/// `None` stands for the default of the command.
#[derive(Clone, Copy, Debug, Default, Args)]
pub struct Limits {
    /// Fail a run that loses more acknowledged writes or jobs [default: 0 for test, any for play]
    #[arg(long, value_name = "N|any", value_parser = limit)]
    pub max_lost: Option<u64>,
    /// Fail a run in which more writes or jobs are done twice [default: 0 for test, any for play]
    #[arg(long, value_name = "N|any", value_parser = limit)]
    pub max_duplicates: Option<u64>,
    /// Fail a run that grants a lock to a second holder more often [default: 0 for test, any for play]
    #[arg(long, value_name = "N|any", value_parser = limit)]
    pub max_second_holders: Option<u64>,
}

/// Reads a number, or `any` as `u64::MAX`.
pub fn limit(text: &str) -> Result<u64, String> {
    match text {
        "any" => Ok(u64::MAX),
        _ => text.parse().map_err(|_| "a limit is a whole number from 0 on, or `any`".into()),
    }
}
