//! The command that repeats one run of a program.

use std::path::Path;

use seawall_scenario::conf::{CommandLine, Setup};
use seawall_sim::serve::Side;
use seawall_sim::serve::program::Plan;
use seawall_sim::verdict::Secrets;

use super::NO_FAULT;
use crate::cli::quoted;

/// Options that choose runs or name files of results.
const LEFT_OUT: &str =
    "case every fault history jobs json junit lasting nemesis report runs seed shrink side";

/// The case that changes the deployment, so that its steps alone do not repeat it.
const DEMOTED: &str = "demoted-primary";

pub struct Replay {
    /// The command with the options that all runs share.
    head: Vec<String>,
    program: Vec<String>,
    has_password: bool,
}

impl Replay {
    /// Lines of `--set` that the run ignores are left out, since they may have passwords.
    pub fn new(command: &CommandLine, setup: &Setup, program: &[String]) -> Replay {
        let is_kept = |option: &&[String]| {
            let text = option.join("=");
            let (name, value) =
                text.trim_start_matches('-').split_once('=').unwrap_or((text.trim_start_matches('-'), ""));
            !(LEFT_OUT.split(' ').any(|other| other == name)
                || name == "password"
                || name == "set" && setup.ignores(value))
        };
        let options = command
            .words
            .chunk_by(|word, next| word == "--password" || !next.starts_with("--"))
            .filter(is_kept);
        let head = [std::env::args().next().unwrap_or_default(), "test".into()]
            .into_iter()
            .chain(options.flatten().cloned());
        Replay { head: head.collect(), program: program.to_vec(), has_password: command.has("password") }
    }

    pub fn command(&self, plan: &Plan, seed: u64, secrets: &Secrets) -> String {
        let mut words = Vec::from_iter(self.head.iter().map(|word| quoted(word)));
        let sides = Vec::from_iter(plan.sides.iter().map(Side::to_string)).join(",");
        let options = [
            // A program that reads its password from the environment works with any.
            (self.has_password, "--password \"${REDIS_PASSWORD:-not-the-real-one}\"".into()),
            (seed != 1, format!("--seed {seed}")),
            (plan.sides.iter().any(|side| *side != Side::Outside), format!("--side {sides}")),
            (plan.steps.is_empty(), format!("--case {NO_FAULT}")),
            (plan.lacks_sentinels, format!("--case {DEMOTED}")),
        ];
        words.extend(options.into_iter().filter_map(|(applies, option)| applies.then_some(option)));
        let steps = plan.steps.iter().filter(|_| !plan.lacks_sentinels);
        words.extend(steps.map(|step| format!("--fault {}", quoted(&step.to_string()))));
        self.with_program(words, secrets)
    }

    /// The command with the options that all runs share.
    pub fn common_command(&self, secrets: &Secrets) -> String {
        self.with_program(self.head.iter().map(|word| quoted(word)).collect(), secrets)
    }

    fn with_program(&self, mut words: Vec<String>, secrets: &Secrets) -> String {
        words.push("--".into());
        // A password such as `test` may be a part of a file's name.
        let masked =
            |word: &String| if Path::new(word).exists() { word.clone() } else { secrets.mask_text(word) };
        words.extend(self.program.iter().map(|word| quoted(&masked(word))));
        words.join(" ")
    }
}
