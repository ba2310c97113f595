//! Explains the runs that fail, and gathers the results of all runs for `--report`, `--junit` and `--json`.

use std::sync::Arc;
use std::time::Duration;

use seawall_report::files::Files;
use seawall_report::page::Ending;
use seawall_report::results::{Failure, Problem, Results, Suite};
use seawall_scenario::Scenario as Written;
use seawall_sim::bugs::{AnyBug, Bug};
use seawall_sim::events::{self, Record, Request};
use seawall_sim::explain::{self, Explanation, Page};
use seawall_sim::scenario::transcripts::Transcript;
use seawall_sim::scenario::written::{self, Played};
use seawall_sim::scenario::{Judgement, Report, Scenario, Settings, program};

use super::commit::commit;
use super::quoted;

/// The label of the line about a run that is over a limit.
pub const OVER_LIMIT: &str = "OVER LIMIT";

/// A run that is over.
struct Finished<'a> {
    seed: u64,
    judgement: &'a Judgement,
    /// The number of acknowledged writes that it has lost.
    lost: usize,
    /// All that there is to print about it.
    printed: &'a dyn std::fmt::Display,
    /// The command that repeats it.
    replay: String,
    /// The command that shrinks it, if there is one.
    shrink: Option<String>,
    /// Its record, if one was kept.
    outline: Option<&'a Record>,
    /// Repeats it.
    rerun: &'a dyn Fn(),
}

/// The results of one call of the program.
pub struct Reporter<'a> {
    files: &'a Files,
    suites: Vec<Suite>,
    /// How bad the run is whose page was written: the page shows the first that failed, or else the one
    /// that lost most.
    shown: Option<(u8, usize)>,
}

impl<'a> Reporter<'a> {
    /// Fails if a file cannot be written.
    pub fn new(files: &'a Files) -> Result<Reporter<'a>, String> {
        files.prepare()?;
        Ok(Reporter { files, suites: Vec::new(), shown: None })
    }

    /// The following runs are of this scenario, which checks these promises.
    pub fn begin(&mut self, name: &str, promises: &[&str]) {
        let promises = promises.iter().map(|promise| (*promise).to_owned()).collect();
        self.suites.push(Suite { name: name.to_owned(), promises, ..Suite::default() });
    }

    /// The results of the scenario that has begun last.
    fn suite(&mut self) -> &mut Suite {
        self.suites.last_mut().expect("each run belongs to a scenario that has begun")
    }

    pub fn suites(&self) -> &[Suite] {
        &self.suites
    }

    /// Adds a run of a named scenario. Returns the lines that follow its report.
    pub fn add_report(
        &mut self,
        scenario: &Scenario,
        report: &Report,
        outline: &Record,
    ) -> Result<String, String> {
        let replay = report.replay();
        self.add(&Finished {
            seed: report.settings.seed,
            judgement: &report.judgement,
            lost: report.loss.as_ref().map_or(0, |loss| loss.total().lost),
            printed: report,
            shrink: Some(replay.replacen(" -- run ", " -- shrink ", 1)),
            replay,
            outline: Some(outline),
            rerun: &|| drop((scenario.run)(report.settings)),
        })
    }

    /// Adds a run of a transcript. Returns the lines that follow its verdict.
    pub fn add_transcript(&mut self, transcript: &Transcript, report: &Report) -> Result<String, String> {
        let (Settings { seed, plant }, path) = (report.settings, quoted(transcript.path()));
        let bug = AnyBug::of_run(plant).map(|bug| format!(" --bug {}", bug.name())).unwrap_or_default();
        let world = if transcript.is_quiet { " --quiet-world" } else { "" };
        let replay = format!("{} transcript {path} --seeds {seed}..{}{bug}{world}", program(), seed + 1);
        let printed = match &report.judgement {
            Judgement::Failed(why) | Judgement::Inconclusive(why) => why.as_str(),
            Judgement::Passed => "Each reply is as the transcript says.",
        };
        let lines = self.add(&Finished {
            seed,
            judgement: &report.judgement,
            lost: 0,
            printed: &printed,
            replay: replay.clone(),
            shrink: None,
            outline: None,
            rerun: &|| drop(transcript.run(report.settings)),
        })?;
        Ok(format!("{}\n\n  replay    {replay}{lines}", printed.trim_end()))
    }

    /// Adds a run of a written scenario, which fails by `excess` if it is over a limit. Returns all to print about it.
    pub fn add_played(
        &mut self,
        scenario: &Arc<Written>,
        bug: Option<Bug>,
        played: &Played,
        excess: Option<Failure>,
        replay: String,
    ) -> Result<String, String> {
        played.figures.iter().for_each(|figure| self.suite().add_figure(figure.name, figure.value));
        let over = excess.as_ref().map(|failure| &failure.story.witness);
        let printed =
            over.map_or_else(|| played.to_string(), |text| format!("{played}\n{OVER_LIMIT:<14}{text}"));
        let is_passed = over.is_none() && played.judgement == Judgement::Passed;
        let run = Finished {
            seed: played.seed,
            judgement: &played.judgement,
            lost: played.loss.total().lost,
            printed: &printed,
            replay,
            shrink: None,
            outline: None,
            rerun: &|| drop(written::play_with_bug(scenario, played.seed, bug)),
        };
        let lines = match excess {
            Some(failure) => self.add_excess(&run, failure).map(|()| String::new())?,
            None => self.add(&run)?,
        };
        Ok(if is_passed { printed } else { format!("{printed}\n  replay    {}{lines}", run.replay) })
    }

    /// Adds a run that is over a limit of the user's. No server is at fault, so there is nothing to explain.
    fn add_excess(&mut self, run: &Finished<'_>, failure: Failure) -> Result<(), String> {
        let (text, replay) = (failure.story.witness.clone(), run.replay.clone());
        let judgement = &Judgement::Failed(text.clone());
        self.show(&Finished { judgement, replay: replay.clone(), shrink: None, ..*run }, None)?;
        self.suite().problems.push(Problem { seed: run.seed, text, replay, failure: Some(failure) });
        Ok(())
    }

    /// Adds a run. Returns the lines to print about it: the commit, and why it has failed. None if it has passed.
    fn add(&mut self, run: &Finished<'_>) -> Result<String, String> {
        let explanation = explain_failure(run);
        self.show(run, explanation.as_ref())?;
        let (Judgement::Failed(text) | Judgement::Inconclusive(text)) = run.judgement else {
            self.suite().passed += 1;
            return Ok(String::new());
        };
        let failure = explanation
            .as_ref()
            .map(|explanation| Failure { shrink: run.shrink.clone(), ..explanation.failure() });
        self.suite().problems.push(Problem {
            seed: run.seed,
            text: text.clone(),
            replay: run.replay.clone(),
            failure,
        });
        let lines = footer(run).into_iter().skip(1).map(|(label, text)| format!("\n  {label:<10}{text}"));
        Ok(lines.chain(explanation.map(|explanation| format!("\n\n{explanation}"))).collect())
    }

    /// Writes the page of a run, unless one as bad has been shown.
    fn show(&mut self, run: &Finished<'_>, explanation: Option<&Explanation>) -> Result<(), String> {
        let (rank, ending) = match run.judgement {
            Judgement::Passed => (0, Ending::Held),
            Judgement::Inconclusive(_) => (1, Ending::Inconclusive),
            Judgement::Failed(_) => (2, Ending::Broken),
        };
        let lost = if ending == Ending::Held { run.lost } else { 0 };
        if !self.files.wants_page() || self.shown >= Some((rank, lost)) {
            return Ok(());
        }
        self.shown = Some((rank, lost));
        let title = format!("{}, seed {}", self.suite().name, run.seed);
        let page = Page { title, printed: run.printed.to_string(), footer: footer(run) };
        self.files.save_page(|| match explanation {
            Some(explanation) => page.of_failure(explanation),
            None => page.of_run(ending, &events::record(Request::everything(), run.rerun).1),
        })
    }

    /// Ends the scenario that has begun last, and writes the results so far. A sweep that is killed leaves these.
    pub fn end(&mut self, took: Duration) -> Result<(), String> {
        self.suite().took = took;
        self.files.save_results(|| Results {
            program: "seawall-sim".into(),
            commit: commit(),
            suites: self.suites.clone(),
        })
    }
}

fn explain_failure(run: &Finished<'_>) -> Option<Explanation> {
    let Judgement::Failed(verdict) = run.judgement else { return None };
    Some(match run.outline {
        Some(outline) => explain::explain(outline, verdict, run.rerun),
        None => explain::explain(&events::record(Request::outline(), run.rerun).1, verdict, run.rerun),
    })
}

/// How to repeat a run. The replay command comes first.
fn footer(run: &Finished<'_>) -> Vec<(&'static str, String)> {
    let shrink = run.shrink.clone().filter(|_| matches!(run.judgement, Judgement::Failed(_)));
    let rows = [("replay", Some(run.replay.clone())), ("commit", commit()), ("shrink", shrink)];
    rows.into_iter().filter_map(|(label, text)| Some((label, text?))).collect()
}
