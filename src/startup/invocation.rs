//! What the program's name and its arguments ask for, beside what `arguments::parse` reads.

use std::path::Path;

use seawall::config::arguments::usage;

const CHECK_CONFIG: &[u8] = b"--check-config";
/// `seawall test-server` gives this to its servers, as their first argument.
const FOR_TESTS: &[u8] = b"--for-tests";

/// Under these names, `--version` answers in the form of Redis.
const SERVER_NAMES: [&str; 2] = ["redis-server", "valkey-server"];

/// What a link with a name such as redis-check-aof stands for.
struct Link {
    /// Without its dashes it is the end of the link's name.
    option: &'static str,
    usage: &'static str,
}

const LINKS: [Link; 2] = [
    Link { option: "--check-rdb", usage: "<file>" },
    Link {
        option: "--check-aof",
        usage: "[--fix] [--truncate-to-timestamp <seconds>] <directory, manifest or file>",
    },
];

pub struct Invocation<'a> {
    /// For `arguments::parse`.
    pub arguments: Vec<&'a [u8]>,
    /// Whether the program has a name such as redis-check-aof.
    pub is_link: bool,
    pub checks_config: bool,
    pub is_for_tests: bool,
}

impl<'a> Invocation<'a> {
    pub fn of(program: &str, mut arguments: Vec<&'a [u8]>) -> Invocation<'a> {
        let asks_about_program = matches!(arguments[..], [b"-v" | b"--version" | b"-h" | b"--help", ..]);
        if let Some(link) = link(program).filter(|_| !asks_about_program) {
            arguments.insert(0, link.option.as_bytes());
            return Invocation { arguments, is_link: true, checks_config: false, is_for_tests: false };
        }
        let checks_config = arguments.contains(&CHECK_CONFIG) && !first_is_tool(&arguments);
        arguments.retain(|word| *word != CHECK_CONFIG);
        let is_for_tests = arguments.first() == Some(&FOR_TESTS);
        arguments.drain(..usize::from(is_for_tests));
        Invocation { arguments, is_link: false, checks_config, is_for_tests }
    }

    pub fn is_tool(&self) -> bool {
        !self.checks_config && !self.is_for_tests && first_is_tool(&self.arguments)
    }
}

/// A file with the name of a tool is a configuration file.
fn first_is_tool(arguments: &[&[u8]]) -> bool {
    let first = arguments.first().and_then(|word| str::from_utf8(word).ok());
    first.is_some_and(|word| seawall_tools::is_tool(word) && !Path::new(word).is_file())
}

fn link(program: &str) -> Option<&'static Link> {
    let name = program.rsplit('/').next().unwrap_or_default();
    let is_of = |link: &Link, product: &str| name.contains(&format!("{product}{}", &link.option[1..]));
    LINKS.iter().find(|link| ["redis", "valkey", "seawall"].iter().any(|product| is_of(link, product)))
}

/// Test runners for modules parse `--version`, and take nothing but the path of a program. `format` is the value of
/// SEAWALL_VERSION_FORMAT, which overrules the name.
pub fn wants_version_of_redis(program: &str, format: Option<&str>) -> bool {
    match format {
        Some("redis") => true,
        Some("seawall") => false,
        _ => SERVER_NAMES.contains(&program.rsplit('/').next().unwrap_or_default()),
    }
}

/// The text of `--help`.
pub fn help(program: &str) -> String {
    if let Some(link) = link(program) {
        return format!("Usage: {program} {}", link.usage);
    }
    let tools = seawall_tools::command();
    let lines = tools.get_subcommands().map(|tool| {
        format!("{:<26}{}\n", tool.get_name(), tool.get_about().map(ToString::to_string).unwrap_or_default())
    });
    format!(
        "{}\nTools ('seawall TOOL --help' has their options):\n{}",
        usage(program),
        lines.collect::<String>()
    )
}
