//! A scenario file in parts that can be changed.

use std::collections::BTreeSet;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use clap::Parser;
use seawall_scenario::{Host, Request, Scenario, SimFault, Strike, recipes};

use crate::scenario::written;

/// The options whose lines a draft keeps as values, or does not keep.
const PARSED: [&str; 7] = ["fault", "sim-fault", "request", "nemesis", "every", "seed", "runs"];

#[derive(Parser)]
#[command(no_binary_name = true, args_override_self = true)]
struct File {
    #[command(flatten)]
    scenario: Scenario,
    #[arg(long, default_value_t = 1)]
    seed: u64,
    #[arg(long)]
    runs: Option<u64>,
}

impl File {
    fn parse(text: &str) -> Result<File, String> {
        let first_line = |error: clap::Error| {
            error.to_string().lines().next().unwrap_or_default().trim_start_matches("error: ").to_owned()
        };
        File::try_parse_from(recipes::options(text)).map_err(first_line)
    }
}

/// A scenario file. `Display` gives its text.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Draft {
    /// All other lines, such as `nodes 3`.
    pub options: Vec<String>,
    pub faults: Vec<Strike>,
    pub sim_faults: Vec<SimFault>,
    pub requests: Vec<Request>,
}

impl Draft {
    /// Returns the draft and its seed. Faults that the seed chooses become lines.
    pub fn read(text: &str, seed: Option<u64>) -> Result<(Draft, u64), String> {
        let File { scenario, seed: own_seed, .. } = File::parse(text)?;
        written::check(&scenario)?;
        let is_option =
            |line: &&str| !line.is_empty() && !line.starts_with('#') && !PARSED.contains(&name_of(line));
        let (options, seed) =
            (text.lines().map(str::trim).filter(is_option).map(String::from), seed.unwrap_or(own_seed));
        let (faults, has_requests, plan) = (scenario.strikes(seed), scenario.has_requests(), scenario.plan);
        let mut draft = Draft {
            options: options.collect(),
            faults,
            sim_faults: plan.sim_faults,
            requests: plan.requests,
        };
        if has_requests {
            draft.set("workload", "requests");
        }
        Ok((draft, seed))
    }

    /// The scenario, if the simulator can play it.
    pub fn scenario(&self) -> Option<Arc<Scenario>> {
        let mut scenario = self.deployment()?;
        (scenario.faults, scenario.plan.sim_faults) = (self.faults.clone(), self.sim_faults.clone());
        written::check(&scenario).ok().map(|()| Arc::new(scenario))
    }

    /// The scenario without its faults.
    pub fn deployment(&self) -> Option<Scenario> {
        let mut scenario = File::parse(&self.options.join("\n")).ok()?.scenario;
        scenario.plan.requests.clone_from(&self.requests);
        Some(scenario)
    }

    /// The numbers of its faults and of its requests.
    pub fn size(&self) -> [usize; 2] {
        let operations =
            self.deployment().filter(|scenario| !scenario.has_requests()).map(|it| it.operations as usize);
        [self.faults.len() + self.sim_faults.len(), operations.unwrap_or(self.requests.len())]
    }

    /// Gives an option this value.
    pub fn set(&mut self, name: &str, value: impl fmt::Display) {
        let line = format!("{name} {value}");
        match self.options.iter_mut().rfind(|line| name_of(line) == name) {
            Some(old) => *old = line,
            None => self.options.push(line),
        }
    }

    /// All moments at which something begins or ends.
    pub fn times(&self) -> BTreeSet<Duration> {
        let spans = self
            .faults
            .iter()
            .map(|it| (it.at, it.lasting))
            .chain(self.sim_faults.iter().map(|it| (it.at, it.lasting)));
        spans
            .flat_map(|(at, lasting)| [at, at + lasting])
            .chain(self.requests.iter().map(|it| it.at))
            .collect()
    }

    /// Moves each moment. `moved` must keep their order.
    pub fn with_times(&self, moved: impl Fn(Duration) -> Duration) -> Draft {
        let mut draft = self.clone();
        let spans = draft.faults.iter_mut().map(|it| (&mut it.at, &mut it.lasting));
        for (at, lasting) in spans.chain(draft.sim_faults.iter_mut().map(|it| (&mut it.at, &mut it.lasting)))
        {
            (*at, *lasting) = (moved(*at), moved(*at + *lasting) - moved(*at));
        }
        draft.requests.iter_mut().for_each(|request| request.at = moved(request.at));
        draft
    }

    /// Renames the machines in `sim-fault` lines, or removes them. A fault without machines is removed.
    pub fn rename_hosts(&mut self, renamed: impl Fn(Host) -> Option<Host>) {
        self.sim_faults.retain_mut(|fault| {
            [&mut fault.hosts, &mut fault.peers].into_iter().filter(|hosts| !hosts.is_empty()).all(|hosts| {
                *hosts = hosts.iter().copied().filter_map(&renamed).collect();
                !hosts.is_empty()
            })
        });
    }

    /// Numbers the clients without gaps, removes what concerns machines that are gone, and sorts by time.
    pub fn tidied(mut self) -> Draft {
        let clients =
            Vec::from_iter(self.requests.iter().map(|request| request.client).collect::<BTreeSet<_>>());
        let place = |client: usize| clients.binary_search(&client).ok();
        self.requests
            .iter_mut()
            .for_each(|request| request.client = place(request.client).unwrap_or_default());
        self.rename_hosts(|host| {
            if let Host::Client(client) = host { place(client).map(Host::Client) } else { Some(host) }
        });
        if let Some(scenario) = self.deployment() {
            self.rename_hosts(|host| scenario.has_host(host).then_some(host));
            self.requests.retain(|request| request.node.is_none_or(|node| node < scenario.node_count()));
        }
        self.faults.sort_by_key(|strike| strike.at);
        self.sim_faults.sort_by_key(|fault| fault.at);
        self.requests.sort_by_key(|request| request.at);
        self
    }
}

/// The first word of a line.
pub(super) fn name_of(line: &str) -> &str {
    line.split_whitespace().next().unwrap_or_default()
}

impl fmt::Display for Draft {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let faults = self.faults.iter().map(|strike| (strike.at, format!("fault {strike}")));
        let sim_faults = self.sim_faults.iter().map(|fault| (fault.at, format!("sim-fault {fault}")));
        let requests = self.requests.iter().map(|request| (request.at, format!("request {request}")));
        let mut timed: Vec<(Duration, String)> = faults.chain(sim_faults).chain(requests).collect();
        timed.sort_by_key(|(at, _)| *at);
        self.options
            .iter()
            .chain(timed.iter().map(|(_, line)| line))
            .try_for_each(|line| writeln!(f, "{line}"))
    }
}
