//! Puts a user's files and options together. Options win over files, and `--set` wins over both.

use std::collections::BTreeSet;

use seawall_base::text::lines::lines;

use super::files::{Conf, Files};
use super::layout::Layout;
use super::line::{Line, last};
use super::rules::{Rules, Skip, USERS, is_of_module};
use super::settings::{GROUP, Settings, monitor};
use super::setup::Setup;
use super::{CommandLine, Program, checks};
use crate::{Arrangement, Scenario};

/// Lines that become options of the scenario.
const ABSORBED: &[&str] = &["cluster-enabled", "cluster-node-timeout", "sentinel down-after-milliseconds"];
/// Directives whose lines do not replace each other.
const ADDITIVE: &[&str] =
    &["", "client-output-buffer-limit", "loadmodule", "rename-command", "sentinel rename-command"];
/// Options, each with the lines of a file that it replaces.
const OPTIONS: &[(&str, &[&str])] = &[
    ("down-after-ms", &["sentinel down-after-milliseconds"]),
    ("failover-timeout-ms", &["sentinel failover-timeout"]),
    ("node-timeout-ms", &["cluster-node-timeout"]),
    ("quorum", &["sentinel monitor"]),
    ("topology", &["cluster-enabled"]),
];

/// The lines that still count, and what has become of the others.
pub(super) struct Fold<'a> {
    pub files: &'a Files,
    pub command: &'a CommandLine,
    pub program: Program,
    /// The name under which the primary is monitored.
    pub group: String,
    pub server: Vec<Line>,
    pub sentinel: Vec<Line>,
    pub setup: Setup,
}

impl Files {
    /// The scenario that these files and the options come to. `versus` are further lines, after those of `--set`.
    /// An error is a mistake of the user's.
    pub fn apply(
        &self,
        asked: &Scenario,
        command: &CommandLine,
        versus: &[String],
        program: Program,
    ) -> Result<Setup, String> {
        checks::check_kinds_of_files(self, program)?;
        let given = given_lines(asked, command, versus)?;
        let mut fold = Fold::new(self, asked, command, program, &given)?;
        fold.add_options(given)?;
        let settings = fold.load()?;
        fold.arrange(&settings)?;
        fold.check(&settings)?;
        Ok(fold.finish(&settings))
    }
}

impl<'a> Fold<'a> {
    fn new(
        files: &'a Files,
        asked: &Scenario,
        command: &'a CommandLine,
        program: Program,
        given: &[Line],
    ) -> Result<Fold<'a>, String> {
        let lines = |conf: &Option<Conf>| conf.as_ref().map(|conf| conf.lines.clone()).unwrap_or_default();
        let (server, sentinel) = (lines(&files.redis), lines(&files.sentinel));
        let group = choose_group(files, &sentinel, given)?;
        let setup = Setup::new(asked, server.iter().chain(&sentinel).chain(given));
        Ok(Fold { files, command, program, group, server, sentinel, setup })
    }

    /// Adds the lines that options give, and takes out those of the files that they replace.
    fn add_options(&mut self, given: Vec<Line>) -> Result<(), String> {
        // A mistake in a file is one even if an option replaces its line.
        self.load()?;
        self.skip(|fold, line| fold.replacer(line, &given).map(|by| Skip::Replaced(format!("by {by}"))));
        let (sentinel, server): (Vec<_>, Vec<_>) = given.into_iter().partition(Line::is_for_sentinels);
        self.server.extend(self.persistence_lines().into_iter().chain(server));
        self.sentinel.extend(sentinel);
        self.load()?;
        let other = |name: &str| Skip::Ignored(format!("it is about '{}': see --group", name.escape_debug()));
        self.skip(|fold, line| line.group().filter(|name| *name != fold.group).map(other));
        Ok(())
    }

    fn persistence_lines(&self) -> Vec<Line> {
        let texts = Scenario { lines: Vec::new(), ..self.setup.scenario.clone() }.server_lines();
        texts.iter().filter_map(|text| Line::parse(String::new(), text.as_bytes()).ok()?).collect()
    }

    /// The option that replaces a line of a file.
    fn replacer(&self, line: &Line, given: &[Line]) -> Option<String> {
        let is_same = |other: &&Line| (other.name(), other.group()) == (line.name(), line.group());
        if let Some(other) = given.iter().find(is_same).filter(|_| !line.is_among(ADDITIVE)) {
            return Some(other.place.clone());
        }
        if self.persistence_lines().iter().any(|other| is_same(&other)) {
            return Some("--persistence".into());
        }
        let option = OPTIONS.iter().find(|(option, names)| self.command.has(option) && line.is_among(names));
        let is_ours = line.group().is_none_or(|group| group == self.group);
        option.filter(|_| is_ours).map(|(option, _)| format!("--{option}"))
    }

    /// Takes out the lines for which `why` gives a reason.
    pub fn skip(&mut self, why: impl Fn(&Fold, &Line) -> Option<Skip>) {
        let sort =
            |lines: &[Line]| lines.iter().map(|line| (line.clone(), why(self, line))).collect::<Vec<_>>();
        let [server, sentinel] = [sort(&self.server), sort(&self.sentinel)];
        [self.server, self.sentinel] = [server, sentinel].map(|lines| self.setup.note(lines));
    }

    /// Reads the lines as a server and a sentinel would.
    fn load(&self) -> Result<Settings, String> {
        let known =
            |lines: &[Line]| lines.iter().filter(|line| !self.is_foreign(line)).cloned().collect::<Vec<_>>();
        let quorum = self.setup.scenario.quorum.max(1).to_string();
        let of_file = self.files.sentinel.iter().flat_map(|conf| monitored(&conf.lines));
        let start = of_file.chain([&*self.group]).map(|group| monitor(group, &quorum)).collect();
        Settings::load(&known(&self.server), &[start, known(&self.sentinel)].concat(), &self.group)
    }

    /// Whether Seawall does not know the directive, but a module or the harness's server may.
    fn is_foreign(&self, line: &Line) -> bool {
        let may_be_newer =
            self.program == Program::Harness && line.name().is_empty() && line.meant().is_none();
        may_be_newer || is_of_module(line) && last(&self.server, "loadmodule").is_some()
    }

    fn arrange(&mut self, settings: &Settings) -> Result<(), String> {
        Layout { fold: self, settings }.arrange()?;
        if !self.setup.scenario.topology.is_strong() {
            let why = Skip::Ignored("the topology is no group".into());
            self.skip(|_, line| line.is_among(&["group*"]).then(|| why.clone()));
        }
        if self.setup.scenario.topology != Arrangement::Sentinel {
            let why = Skip::Ignored("the topology has no sentinels".into());
            self.setup.note(self.sentinel.drain(..).map(|line| (line, Some(why.clone()))).collect());
        }
        Ok(())
    }

    /// Writes the lines that the run can use into the scenario.
    fn finish(mut self, settings: &Settings) -> Setup {
        self.skip_unusable();
        self.setup.scenario.persistence = settings.persistence(self.setup.scenario.topology);
        let (for_group, others): (Vec<_>, Vec<_>) =
            self.sentinel.iter().partition(|line| line.is_for_sentinels());
        let lines = self.defaults().into_iter().chain(self.server.iter().chain(for_group).cloned());
        let lines = lines.filter(|line| !line.is_among(ABSORBED)).map(|line| line.text()).collect();
        self.setup.scenario.lines = lines;
        self.setup.sentinel_process = others.into_iter().map(Line::text).collect();
        self.setup.describe(settings, !self.files.is_empty(), self.group);
        self.setup
    }

    fn skip_unusable(&mut self) {
        let has_users = self.server.iter().chain(&self.sentinel).any(|line| line.is_among(USERS));
        let rules = Rules { program: self.program, has_users };
        if self.program == Program::Simulator {
            let why = Skip::Ignored("it is a parameter of a module".into());
            self.skip(|fold, line| fold.is_foreign(line).then(|| why.clone()));
        }
        self.skip(|_, line| rules.skip(line));
        if self.program == Program::Simulator {
            let why = Skip::Ignored("it has no part in a failover".into());
            let sort = |line: Line| (line.clone(), (!line.is_for_sentinels()).then(|| why.clone()));
            self.sentinel = self.setup.note(self.sentinel.drain(..).map(sort).collect());
        }
    }

    /// Without files, runs have values that save time or try more. With files they have the servers' defaults.
    fn defaults(&self) -> Vec<Line> {
        let mut lines = Vec::new();
        if !self.files.is_empty() {
            lines.push(Line::added(&["repl-diskless-sync-delay", "5"]));
            lines.push(Line::added(&["io-threads", "1"]));
        }
        if self.files.sentinel.is_some() && !self.command.has("failover-timeout-ms") {
            lines.push(Line::added(&["sentinel", "failover-timeout", &self.group, "180000"]));
        }
        lines.retain(|line| last(&self.server, line.name()).or(last(&self.sentinel, line.name())).is_none());
        lines
    }
}

fn given_lines(asked: &Scenario, command: &CommandLine, versus: &[String]) -> Result<Vec<Line>, String> {
    let set = asked.lines.iter().map(|text| (command.place_of_set(text), text));
    let mut all = Vec::new();
    for (place, text) in set.chain(versus.iter().map(|text| ("--versus".to_owned(), text))) {
        for text in lines(text.as_bytes()) {
            all.extend(Line::parse(place.clone(), text)?);
        }
    }
    match all.iter().find(|line| line.name() == "include") {
        Some(line) => Err(line.remark("give the file by --redis-conf")),
        None => Ok(all),
    }
}

/// The names of the primaries that a file monitors. Without any `monitor` line, those that its lines are about.
fn monitored(lines: &[Line]) -> impl Iterator<Item = &str> {
    let has_monitor = last(lines, "sentinel monitor").is_some();
    let naming = lines.iter().filter(move |line| !has_monitor || line.name() == "sentinel monitor");
    let mut seen = BTreeSet::new();
    naming.filter_map(Line::group).filter(move |name| seen.insert(*name))
}

fn choose_group(files: &Files, lines: &[Line], given: &[Line]) -> Result<String, String> {
    let monitors = || monitored(lines);
    match (&files.group, &files.sentinel) {
        (Some(group), Some(conf)) if monitors().next().is_some() && monitors().all(|name| name != group) => {
            let names: Vec<String> = monitors().map(|name| name.escape_debug().to_string()).collect();
            Err(format!("--group: {} monitors only {}", conf.name, names.join(", ")))
        }
        (Some(group), _) => Ok(group.clone()),
        (None, _) => {
            let named = monitors().chain(lines.iter().chain(given).filter_map(Line::group)).next();
            Ok(named.unwrap_or(GROUP).to_owned())
        }
    }
}
