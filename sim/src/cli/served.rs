//! The options that `serve` and `test` share: the deployment, its ports, and its faults.

use std::net::Ipv4Addr;
use std::time::Duration;

use clap::builder::{PossibleValue, PossibleValuesParser, TypedValueParser};
use clap::{Arg, Args, ValueEnum, value_parser};
use seawall_scenario::conf::{CommandLine, Files, Paths, Program, Setup};
use seawall_scenario::{Arrangement, Scenario};
use seawall_sim::serve::{Login, ONE_ADDRESS, Options, Side, Step};

/// Options of a scenario that describe simulated clients.
const OF_WORKLOADS: &str = "workload clients operations rate keys wait waitaof own_node second_sentinel requests sim_faults \
    stress lease_ms hold_ms client";

#[derive(Debug, Args)]
#[command(mut_args = without_workloads)]
pub struct Served {
    /// A fault, such as 'kill primary after LPUSH #3 for 2', 'partition 1,2 at 5 for 30', 'lose-reply on SET user:* #2',
    /// 'reset on write', 'delay on GET for 2', 'error READONLY on SET', 'close-connections before SET for 2' or 'jump 60 after SET'. Can be repeated
    #[arg(long = "fault", value_name = "FAULT")]
    pub steps: Vec<Step>,
    /// The side of a partition for each process, in the order of their first connections: a server's number, primary,
    /// other or outside
    #[arg(long = "side", value_name = "SIDE,...", value_delimiter = ',')]
    pub sides: Vec<Side>,
    /// Lose what Redis and Valkey would: no fence, no lease, no wait after a stall, no refusal of an empty primary
    #[arg(long)]
    like_redis: bool,
    /// The seed of the simulated world, and of where faults strike
    #[arg(long, default_value_t = 1)]
    pub seed: u64,
    /// The control port. Servers and sentinels get the ports after it. Default: free ports
    #[arg(long, value_name = "BASE", value_parser = value_parser!(u16).range(1..))]
    pub port: Option<u16>,
    /// The address to listen on. Default: 127.0.0.1
    #[arg(long, value_name = "IP")]
    bind: Option<Ipv4Addr>,
    /// The host that replies and the environment name. Default: that of --bind
    #[arg(long, value_name = "HOST", value_parser = name)]
    announce: Option<String>,
    /// The password that the servers' ports demand
    #[arg(long, value_name = "TEXT", allow_hyphen_values = true)]
    password: Option<String>,
    /// The user of that password
    #[arg(long, value_name = "NAME", requires = "password", value_parser = name)]
    user: Option<String>,
    /// The name under which sentinels know the primary. Default: that of your sentinel.conf, or mymaster. Without a verdict, main
    #[arg(long, value_name = "NAME", value_parser = name)]
    primary_name: Option<String>,
    #[command(flatten, next_help_heading = "The deployment")]
    paths: Paths,
    #[command(flatten)]
    pub scenario: Scenario,
}

/// The scenario's own `--fault` knows no positions, so it makes way for the one above.
fn without_workloads(argument: Arg) -> Arg {
    match argument.get_id().as_str() {
        "faults" => argument.long("timed-fault").hide(true),
        "topology" => argument.value_parser(topologies()),
        id if OF_WORKLOADS.split(' ').any(|other| other == id) => argument.hide(true),
        _ => argument,
    }
}

/// The topologies of a scenario, and the one address, whose servers are a group.
fn topologies() -> impl TypedValueParser<Value = Arrangement> {
    let own = PossibleValue::new(ONE_ADDRESS)
        .help("A group behind a sidecar. A client of REDIS_URL sees a failover as a pause");
    let all = Arrangement::value_variants().iter().filter_map(ValueEnum::to_possible_value).chain([own]);
    PossibleValuesParser::new(all)
        .map(|name| Arrangement::from_str(&name, false).unwrap_or(Arrangement::Group))
}

/// Whether the last `--topology` is the one address.
fn has_one_address(command: &CommandLine) -> bool {
    let words = &command.words;
    let value = |(place, word): (usize, &String)| match word.strip_prefix("--topology")? {
        "" => words.get(place + 1).map(|next| next == ONE_ADDRESS),
        rest => rest.strip_prefix('=').map(|value| value == ONE_ADDRESS),
    };
    words.iter().enumerate().rev().find_map(value) == Some(true)
}

fn name(text: &str) -> Result<String, String> {
    let is_plain =
        !text.is_empty() && text.chars().all(|it| it.is_ascii_alphanumeric() || "-_.:@".contains(it));
    is_plain.then(|| text.to_owned()).ok_or_else(|| "it takes letters, digits and -_.:@".into())
}

pub fn seconds(text: &str) -> Result<Duration, String> {
    let time = text.parse().ok().and_then(|seconds| Duration::try_from_secs_f64(seconds).ok());
    time.ok_or_else(|| "it takes a number of seconds".into())
}

impl Served {
    /// Reads the user's files.
    pub fn prepare(&self, command: &CommandLine, judges: bool) -> Result<(Setup, Options), String> {
        let files = Files::read(&self.paths)?;
        let asked = if judges { self.quick(command) } else { self.scenario.clone() };
        let mut setup = files.apply(&asked, command, &[], Program::Simulator)?;
        // The user's lines come later, so they win.
        setup.scenario.lines.splice(..0, self.first_lines(&setup, judges && files.is_empty())?);
        if judges && setup.scenario.topology == Arrangement::Single && !command.has("topology") {
            setup.warnings.push(
                "the files show one server, so no failover is tried. --topology sentinel gives replicas"
                    .into(),
            );
        }
        let mut options = self.options()?;
        (options.judges, options.has_proxy) = (judges, has_one_address(command));
        if judges && options.primary_name.is_none() {
            let why = |why| format!("the primary's name needs --primary-name: {why}");
            options.primary_name = Some(name(&setup.group).map_err(why)?);
        }
        Ok((setup, options))
    }

    /// A small deployment that fails over quickly, as far as the user has chosen no other.
    fn quick(&self, command: &CommandLine) -> Scenario {
        let (mut scenario, lacks) = (self.scenario.clone(), |option| !command.has(option));
        lacks("nodes").then(|| scenario.nodes = 3);
        lacks("quorum").then(|| scenario.quorum = scenario.sentinels() / 2 + 1);
        lacks("down-after-ms").then(|| scenario.down_after_ms = 500);
        lacks("node-timeout-ms").then(|| scenario.node_timeout_ms = 1000);
        scenario
    }

    fn first_lines(&self, setup: &Setup, is_quick: bool) -> Result<Vec<String>, String> {
        let (topology, name) = (setup.scenario.topology, &setup.group);
        if self.like_redis && topology.is_strong() {
            return Err("--like-redis: Redis and Valkey have no strong mode".into());
        }
        let lines = [
            (is_quick, "io-threads 1".into()),
            (is_quick && topology.is_strong(), "group-timeout 500".into()),
            (self.like_redis, "replica-accept-empty-primary yes".into()),
            (self.like_redis && topology == Arrangement::Sentinel, format!("sentinel fence {name} no")),
        ];
        Ok(lines.into_iter().filter_map(|(applies, line)| applies.then_some(line)).collect())
    }

    fn options(&self) -> Result<Options, String> {
        if self.password.as_ref().is_some_and(|it| it.is_empty() || it.contains(char::is_control)) {
            return Err("--password is empty, or has a control character".into());
        }
        let mut options = Options::default();
        (options.seed, options.port, options.bind) = (self.seed, self.port, self.bind);
        (options.steps, options.sides) = (self.steps.clone(), self.sides.clone());
        (options.announced_host, options.primary_name) = (self.announce.clone(), self.primary_name.clone());
        options.login = self.password.clone().map(|password| Login { user: self.user.clone(), password });
        options.is_like_redis = self.like_redis;
        Ok(options)
    }
}
