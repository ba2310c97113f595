//! Mistakes that no single line shows, and numbers that no run can have.

use std::time::Duration;

use super::Program;
use super::files::{Conf, Files};
use super::fold::Fold;
use super::line::{Line, last};
use super::rules::renamed;
use super::settings::{GROUP_SIZES, Settings, password};
use crate::{Arrangement, Persistence, Scenario};

/// The longest time of clients, of a fault and of a timeout.
const TIME_MAX: Duration = Duration::from_secs(6 * 3600);
/// The most faults of one kind that a seed chooses.
const CHOSEN_MAX: f64 = 100_000.0;
/// Commands without which a sentinel cannot watch a server or change its role.
const OF_SENTINELS: [&str; 8] =
    ["exec", "info", "multi", "ping", "publish", "replicaof", "slaveof", "subscribe"];

/// Refuses numbers with which a scenario cannot even be planned.
pub fn check_ranges(scenario: &Scenario) -> Result<(), String> {
    let (time_max, lasting) = (TIME_MAX.as_secs_f64(), scenario.operations as f64 / scenario.rate);
    let is_time = |millis: u64| (1..=TIME_MAX.as_millis()).contains(&millis.into());
    let is_small = |count: usize| (1..=200).contains(&count);
    let is_group = scenario.topology == Arrangement::Group;
    let rules = [
        (!is_group || scenario.nodes != 2, &*format!("--nodes cannot be 2: {GROUP_SIZES}")),
        (
            scenario.topology != Arrangement::StrongCluster || scenario.replicas != 1,
            &*format!("--replicas cannot be 1: {GROUP_SIZES}"),
        ),
        (
            !scenario.topology.is_strong() || scenario.persistence != Persistence::None,
            "--persistence cannot be none: a group needs its AOF",
        ),
        (is_small(scenario.nodes), "--nodes must be 1 to 200"),
        (is_small(scenario.primaries), "--primaries must be 1 to 200"),
        (scenario.replicas < 200, "--replicas must be 0 to 199"),
        (scenario.sentinel_count.is_none_or(is_small), "--sentinel-count must be 1 to 200"),
        (scenario.quorum > 0, "--quorum must be more than 0"),
        ((1..=10_000).contains(&scenario.clients), "--clients must be 1 to 10000"),
        (scenario.rate > 0.0 && scenario.rate.is_finite(), "--rate must be a number above 0"),
        (lasting <= time_max, "--operations would take more than six hours at this rate"),
        ((0.001..=time_max).contains(&scenario.every), "--every must be 0.001 to 21600"),
        (
            scenario.nemesis.is_none() || lasting / scenario.every <= CHOSEN_MAX,
            "--every gives too many faults",
        ),
        (is_time(scenario.down_after_ms), "--down-after-ms must be 1 to 21600000"),
        (is_time(scenario.node_timeout_ms), "--node-timeout-ms must be 1 to 21600000"),
    ];
    rules.into_iter().find(|(holds, _)| !holds).map_or(Ok(()), |(_, why)| Err(why.to_owned()))?;
    let late = scenario.faults.iter().find(|strike| strike.at.saturating_add(strike.lasting) > TIME_MAX);
    late.map_or(Ok(()), |strike| Err(format!("{strike}: a fault must end within six hours")))
}

/// Notices files that were given for each other.
pub(super) fn check_kinds_of_files(files: &Files, program: Program) -> Result<(), String> {
    files.redis.iter().chain(&files.sentinel).try_for_each(check_is_no_nodes_conf)?;
    if let Some(line) = files.redis.iter().flat_map(|conf| &conf.lines).find(|line| line.is_for_sentinels()) {
        return Err(line.remark("this is a line of a sentinel.conf. Give that file by --sentinel-conf"));
    }
    files.sentinel.as_ref().map_or(Ok(()), |conf| check_monitors(conf, program))
}

fn check_is_no_nodes_conf(conf: &Conf) -> Result<(), String> {
    let is_node = |line: &&Line| line.words[0].len() == 40 && line.words[0].iter().all(u8::is_ascii_hexdigit);
    let line = conf.lines.first().filter(is_node);
    line.map_or(Ok(()), |line| {
        Err(line.remark("this is a line of a nodes.conf. Give that file by --nodes-conf"))
    })
}

fn check_monitors(conf: &Conf, program: Program) -> Result<(), String> {
    let monitors: Vec<&Line> = conf.lines.iter().filter(|line| line.name() == "sentinel monitor").collect();
    let is_again = |(position, line): &(usize, &&Line)| {
        monitors[..*position].iter().any(|it| it.group() == line.group())
    };
    if let Some((_, line)) = monitors.iter().enumerate().find(is_again) {
        return Err(line.remark("Duplicate master name."));
    }
    // The server's own message about a misspelt line says more.
    let is_misspelt = conf.lines.iter().any(|line| line.name().is_empty() && line.meant().is_some());
    let is_of_server = conf.lines.iter().any(|line| line.is_among(&["append*", "dbfilename", "save"]));
    // Charts add the `monitor` line when the pod starts.
    let is_of_sentinel =
        |line: &Line| line.is_for_sentinels() || line.name() == "port" && line.word(1) == "26379";
    if !conf.lines.iter().any(is_of_sentinel)
        && !is_misspelt
        && (program == Program::Simulator || is_of_server)
    {
        return Err(format!(
            "{}: there is no line 'sentinel monitor', so this is not a sentinel.conf",
            conf.name
        ));
    }
    Ok(())
}

impl Fold<'_> {
    /// Refuses a deployment that cannot work, and warns of what the run would hide.
    pub(super) fn check(&mut self, settings: &Settings) -> Result<(), String> {
        self.check_timeouts()?;
        check_ranges(&self.setup.scenario).map_err(|why| self.command.locate(why))?;
        self.check_quorum()?;
        self.check_aof(settings)?;
        self.check_min_replicas(settings)?;
        self.check_passwords()?;
        self.warn_of_renames();
        self.setup.warnings.extend(settings.hindrance(&self.setup.scenario).map(str::to_owned));
        Ok(())
    }

    fn check_timeouts(&self) -> Result<(), String> {
        let names = ["cluster-node-timeout", "sentinel down-after-milliseconds", "sentinel failover-timeout"];
        let is_wrong = |line: &&Line| {
            let millis = line.word(line.words.len() - 1).parse::<u128>();
            line.is_among(&names) && millis.is_ok_and(|millis| millis == 0 || millis > TIME_MAX.as_millis())
        };
        let wrong = self.server.iter().chain(&self.sentinel).find(is_wrong);
        wrong.map_or(Ok(()), |line| Err(line.remark("a run needs a time between 1 ms and six hours")))
    }

    /// Without a line about it, the members of a group get their AOF from the run.
    fn check_aof(&self, settings: &Settings) -> Result<(), String> {
        let is_lacking = self.setup.scenario.topology.is_strong() && !settings.server.appendonly;
        let line = last(&self.server, "appendonly").filter(|_| is_lacking);
        line.map_or(Ok(()), |line| Err(line.remark("it is off, but a group needs its AOF")))
    }

    fn check_quorum(&self) -> Result<(), String> {
        let scenario = &self.setup.scenario;
        let (quorum, sentinels) = (scenario.quorum, scenario.sentinels());
        if scenario.topology != Arrangement::Sentinel || quorum <= sentinels {
            return Ok(());
        }
        let option = if self.program == Program::Simulator { "--sentinel-count" } else { "--nodes" };
        let why =
            format!("{quorum} cannot be reached by {sentinels} sentinels. If there are more, give {option}");
        Err(match last(&self.sentinel, "sentinel monitor") {
            Some(line) => line.remark(format!("a quorum of {why}")),
            None => self.command.locate(format!("--quorum {why}")),
        })
    }

    fn check_min_replicas(&self, settings: &Settings) -> Result<(), String> {
        let (server, replicas) = (&settings.server, self.setup.scenario.replica_count());
        let is_never_met =
            server.min_replicas_to_write as usize > replicas && server.min_replicas_max_lag_seconds > 0;
        match last(&self.server, "min-replicas-to-write").filter(|_| is_never_met) {
            Some(line) => {
                Err(line.remark(format!("each primary has {replicas} replicas, so none would take a write")))
            }
            None => Ok(()),
        }
    }

    /// Servers that cannot log in to each other do not replicate, which a run without passwords would hide.
    fn check_passwords(&mut self) -> Result<(), String> {
        let scenario = &self.setup.scenario;
        let has_sentinels = scenario.topology == Arrangement::Sentinel;
        let others = if scenario.topology.is_strong() { "members" } else { "replicas" };
        let logins = [
            (scenario.replica_count() > 0, &self.server, others, "masterauth", "masteruser"),
            (has_sentinels, &self.sentinel, "sentinels", "sentinel auth-pass", "sentinel auth-user"),
        ];
        let Some((required, wanted)) = password(&self.server, "requirepass") else { return Ok(()) };
        for (exists, lines, who, name, user) in logins {
            match password(lines, name) {
                _ if !exists || last(lines, user).is_some() => {}
                Some((_, sent)) if sent == wanted => {}
                Some((line, _)) if self.has_only_requirepass(required, line) => {
                    return Err(line
                        .remark(format!("it differs from {}, so {who} cannot log in", required.remark(""))));
                }
                _ => self
                    .setup
                    .warnings
                    .push(required.remark(format!("real {who} need the same password in '{name}'"))),
            }
        }
        Ok(())
    }

    /// Whether both lines are of the files, and no rules of users may allow another password.
    fn has_only_requirepass(&self, required: &Line, sent: &Line) -> bool {
        let is_of_file = |line: &Line| !line.place.starts_with("--");
        is_of_file(required) == is_of_file(sent)
            && !self.server.iter().any(|line| line.is_among(&["user", "aclfile"]))
    }

    fn warn_of_renames(&mut self) {
        let is_told = |command: &str| {
            self.sentinel
                .iter()
                .any(|line| line.name() == "sentinel rename-command" && renamed(line) == command)
        };
        let is_needed = |line: &&Line| OF_SENTINELS.contains(&&*renamed(line)) && !is_told(&renamed(line));
        let renames = self.server.iter().filter(|line| line.name() == "rename-command").filter(is_needed);
        let why =
            "sentinels may need this command, and 'sentinel rename-command' does not tell them its name";
        if self.setup.scenario.topology == Arrangement::Sentinel {
            self.setup.warnings.extend(renames.map(|line| line.remark(why)));
        }
    }
}
