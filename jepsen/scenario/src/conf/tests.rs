//! A sentinel.conf whose `monitor` line is added when its pod starts.

use clap::Parser;

use super::files::Conf;
use super::line::Line;
use super::{CommandLine, Files, Paths, Program, Setup};
use crate::Scenario;

const CHART: &str = "dir /data\nsentinel down-after-milliseconds shop 1500\nsentinel parallel-syncs shop 5";

#[derive(Parser)]
struct Options {
    #[command(flatten)]
    scenario: Scenario,
    #[command(flatten)]
    paths: Paths,
}

fn apply(text: &str, options: &str, program: Program) -> Result<Setup, String> {
    let (mut command, mut conf) = (CommandLine::default(), Conf::default());
    command.words =
        format!("play --sentinel-conf f {options}").split_whitespace().map(str::to_owned).collect();
    conf.lines = text.lines().filter_map(|line| Line::parse("f".into(), line.as_bytes()).ok()?).collect();
    let Options { scenario, paths } = Options::parse_from(&command.words);
    Files { sentinel: Some(conf), group: paths.group, ..Files::default() }.apply(
        &scenario,
        &command,
        &[],
        program,
    )
}

#[test]
fn without_a_monitor_line_a_majority_is_assumed_and_reported() {
    for program in [Program::Simulator, Program::Harness] {
        let quorum = |text, options| {
            apply(text, options, program)
                .map(|it| (it.scenario.quorum, it.to_string().contains("assumed       quorum")))
        };
        assert_eq!(quorum(CHART, ""), Ok((2, true)));
        assert_eq!(quorum(CHART, "--nodes 7"), Ok((4, true)));
        assert_eq!(quorum("port 26379", "--group shop"), Ok((2, true)));
        assert_eq!(quorum(CHART, "--quorum 1"), Ok((1, false)));
        assert_eq!(quorum("sentinel monitor shop db 6379 1", ""), Ok((1, false)));
    }
}

#[test]
fn without_a_monitor_line_the_other_lines_name_the_primaries() {
    let text = format!("{CHART}\nsentinel down-after-milliseconds cart 700");
    let down_after = |options| apply(&text, options, Program::Simulator).map(|it| it.scenario.down_after_ms);
    assert_eq!(down_after(""), Ok(1500));
    assert_eq!(down_after("--group cart"), Ok(700));
    assert!(down_after("--group other").is_err_and(|why| why.ends_with("only shop, cart")));
}

#[test]
fn a_redis_conf_and_a_misspelt_primary_are_refused() {
    let refusal = |text| apply(text, "", Program::Simulator).err().unwrap_or_default();
    assert!(refusal("port 6379\nappendonly yes").contains("is not a sentinel.conf"));
    assert!(refusal("sentinel monitor shop db 6379 2\nsentinel parallel-syncs shpo 1").contains("No such"));
}
