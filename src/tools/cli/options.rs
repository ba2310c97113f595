//! The command line, which is that of redis-cli.

use std::ffi::OsString;
use std::io::IsTerminal;
use std::path::PathBuf;
use std::time::Duration;

use clap::builder::{BoolishValueParser, Resettable};
use clap::error::{ContextKind, ErrorKind};
use clap::{Arg, ArgAction, ArgGroup};

use super::format::{Format, Style};
use crate::connection::Login;
use crate::storage::mode::FileMode;

const FORMATS: [&str; 5] = ["raw", "no_raw", "csv", "json", "quoted_json"];
/// What the modes that examine a server cannot be combined with.
const OTHER_MODES: [&str; 4] = ["scan", "pipe", "eval", "command"];
const SECONDS_MAX: f64 = 31_536_000.0;

/// The beginnings of the options that only redis-cli or valkey-cli has, with what to do instead.
const LACKING: [(&[&str], &str); 10] = [
    (&["--functions-rdb"], "Send FUNCTION DUMP, or use `seawall backup`."),
    (&["--keystats", "--cursor", "--top"], "Use --bigkeys or --memkeys, or send MEMORY BIGKEYS to Seawall."),
    (&["--hotkeys"], "Send HOTKEYS START METRICS 2 CPU NET, and then HOTKEYS GET."),
    (
        &["--latency-dist", "--intrinsic-latency"],
        "Use --latency, or send INFO latencystats or LATENCY DOCTOR.",
    ),
    (&["--replica", "--slave"], "MONITOR shows the commands that a server runs."),
    (&["--ldb"], "Run the script with --eval, and call redis.log in it."),
    (&["--cacertdir"], "Put the certificates into one file, and name it with --cacert."),
    (&["-4", "-6"], "All addresses of a host are tried. To choose one, give it with -h."),
    (
        &["--cluster"],
        "See `seawall cluster`, `seawall rebalance` and `seawall doctor`. With Cluster, the redis-cli of Redis works too.",
    ),
    (
        &["--lru-test", "--vset-recall", "--tls-ciphers"],
        "Use the redis-cli of Redis or the valkey-cli of Valkey, which work with Seawall.",
    ),
];

/// Send commands to a server, as redis-cli does
///
/// Without a command it shows a prompt, or reads a command from each line of the standard input. It works with Redis
/// and Valkey too. Options stand before the command.
#[derive(clap::Args)]
#[command(disable_help_flag = true, args_override_self = true, mut_args = without_need_of_tls)]
#[command(group = ArgGroup::new("single").conflicts_with_all(OTHER_MODES).conflicts_with_all(["sizes", "times"]))]
#[command(group = ArgGroup::new("sizes").multiple(true).conflicts_with_all(OTHER_MODES).conflicts_with("times"))]
#[command(group = ArgGroup::new("times").multiple(true).conflicts_with_all(OTHER_MODES))]
pub struct Arguments {
    /// The server's host [default: 127.0.0.1]
    #[arg(short = 'h')]
    pub host: Option<String>,
    /// The server's port [default: 6379]
    #[arg(short = 'p')]
    pub port: Option<String>,
    /// The server's Unix socket, instead of host and port
    #[arg(short = 's', value_hint = clap::ValueHint::FilePath)]
    pub socket: Option<String>,
    /// The server as redis://USER:PASSWORD@HOST:PORT/DATABASE, or with rediss:// for TLS
    #[arg(short = 'u')]
    pub url: Option<String>,
    /// The number of the database
    #[arg(short = 'n')]
    pub database: Option<u32>,
    /// The longest wait for a connection. With 0 the system decides
    #[arg(short = 't', value_name = "SECONDS", default_value = "0", value_parser = seconds)]
    timeout: Duration,
    #[command(flatten)]
    pub login: Login,
    /// Read the password from the terminal or the standard input
    #[arg(long)]
    pub askpass: bool,
    /// Do not warn of a password on the command line
    #[arg(long)]
    pub no_auth_warning: bool,
    /// The name of the connection in CLIENT LIST
    #[arg(long)]
    pub name: Option<String>,
    /// Use RESP2, also with --json
    #[arg(short = '2', overrides_with = "resp3")]
    resp2: bool,
    /// Use RESP3
    #[arg(short = '3')]
    resp3: bool,
    /// Follow the redirects of a cluster. With --scan, --bigkeys and --memkeys, go through all shards
    #[arg(short = 'c')]
    pub follows_redirects: bool,
    /// End with status 1 after an error reply
    #[arg(short = 'e')]
    pub fails_on_error: bool,
    /// Send the command this many times. With -1 there is no end
    #[arg(short = 'r', value_name = "COUNT", default_value_t = 1, allow_negative_numbers = true)]
    pub repeat: i64,
    /// The pause between repetitions, steps of --scan, or 100 steps of --bigkeys. The period of --stat and --latency
    #[arg(short = 'i', value_name = "SECONDS", default_value = "0", value_parser = seconds)]
    pub interval: Duration,
    /// Append the standard input to the command as its last argument
    #[arg(short = 'x', conflicts_with = "tag")]
    pub appends_input: bool,
    /// Put the standard input in place of the argument TAG
    #[arg(short = 'X')]
    pub tag: Option<OsString>,
    /// Read quotes and escapes in the arguments, as at the prompt
    #[arg(long)]
    pub quoted_input: bool,
    /// Print replies without types and quotes. It is the default unless the output is a terminal
    #[arg(long, overrides_with_all = FORMATS)]
    raw: bool,
    /// Print replies as for a terminal, but leave JSON in quotes
    #[arg(long, overrides_with_all = FORMATS)]
    no_raw: bool,
    /// Print each reply as a line of values with commas
    #[arg(long, overrides_with_all = FORMATS)]
    csv: bool,
    /// Print each reply as a line of JSON, and use RESP3
    #[arg(long, overrides_with_all = FORMATS)]
    json: bool,
    /// As --json, with escapes for all bytes that are not printable ASCII
    #[arg(long, overrides_with_all = FORMATS)]
    quoted_json: bool,
    /// What separates the elements of a raw reply, instead of a line break
    #[arg(short = 'd', value_name = "TEXT", allow_hyphen_values = true)]
    separator: Option<OsString>,
    /// What follows a raw reply, instead of a line break
    #[arg(short = 'D', value_name = "TEXT", allow_hyphen_values = true)]
    terminator: Option<OsString>,
    /// Whether to print push messages of RESP3: yes or no. By default only a terminal gets them
    #[arg(long, value_name = "ANSWER", value_parser = BoolishValueParser::new(), hide_possible_values = true)]
    show_pushes: Option<bool>,
    /// List the server's keys with SCAN
    #[arg(long, conflicts_with_all = ["pipe", "eval", "command"])]
    pub scan: bool,
    /// With --scan, --bigkeys or --memkeys, only the keys that match
    #[arg(long, allow_hyphen_values = true)]
    pub pattern: Option<OsString>,
    /// As --pattern, with quotes and escapes
    #[arg(long, value_name = "PATTERN", overrides_with = "pattern")]
    pub quoted_pattern: Option<OsString>,
    /// With --scan, --bigkeys or --memkeys, about how many keys a step examines
    #[arg(long, default_value_t = 10)]
    pub count: u64,
    /// Find the longest key of each type
    #[arg(long, group = "sizes")]
    pub bigkeys: bool,
    /// Find the key of each type that takes the most memory
    #[arg(long, group = "sizes")]
    memkeys: bool,
    /// As --memkeys, with this many elements of a key examined. With 0 all are
    #[arg(long, value_name = "COUNT", group = "sizes")]
    pub memkeys_samples: Option<u32>,
    /// Print the server's keys, memory, clients and requests every second
    #[arg(long, group = "single")]
    pub stat: bool,
    /// Measure the milliseconds that PING takes: at a terminal until Ctrl-C, and otherwise for a second
    #[arg(long, group = "times")]
    pub latency: bool,
    /// As --latency, with a new line every 15 seconds
    #[arg(long, group = "times")]
    pub latency_history: bool,
    /// Fetch a snapshot of the server, check it, and save it as this file. With - it goes to the standard output
    #[arg(long, value_name = "FILE", group = "single")]
    pub rdb: Option<PathBuf>,
    /// With --rdb, the mode of the file. By default a file with shared users gets 0600
    #[arg(long, value_name = "MODE", requires = "rdb")]
    pub file_mode: Option<FileMode>,
    /// Send the standard input as it is, and count the replies
    #[arg(long, conflicts_with_all = ["eval", "command"])]
    pub pipe: bool,
    /// With --pipe, the longest wait for a reply after all is sent. With 0 there is no limit
    #[arg(long, value_name = "SECONDS", default_value = "30", value_parser = seconds)]
    pub pipe_timeout: Duration,
    /// Run this Lua script. The arguments are its keys, a comma, and its other arguments
    #[arg(long, value_name = "FILE")]
    pub eval: Option<PathBuf>,
    /// Accepted for scripts. It has no effect in the modes that this client has
    #[arg(long = "verbose", hide = true)]
    _verbose: bool,
    /// Print the version
    #[arg(short = 'v', long)]
    pub version: bool,
    /// Print help
    #[arg(long = "help", action = ArgAction::HelpShort)]
    _help: Option<bool>,
    /// A command with its arguments
    #[arg(trailing_var_arg = true)]
    pub command: Vec<OsString>,
}

impl Arguments {
    pub fn style(&self) -> Style {
        // FAKETTY is redis-cli's variable for that.
        let is_terminal = std::io::stdout().is_terminal() || std::env::var_os("FAKETTY").is_some();
        let text = |given: &Option<OsString>| given.clone().unwrap_or("\n".into()).into_encoded_bytes();
        Style {
            format: self.format().unwrap_or(if is_terminal { Format::Terminal } else { Format::Raw }),
            separator: text(&self.separator),
            terminator: text(&self.terminator),
            shows_pushes: self.show_pushes.unwrap_or(is_terminal),
            indents_json: std::io::stdout().is_terminal() && !self.no_raw,
        }
    }

    fn format(&self) -> Option<Format> {
        let all = [
            (self.raw, Format::Raw),
            (self.no_raw, Format::Terminal),
            (self.csv, Format::Csv),
            (self.json, Format::Json),
            (self.quoted_json, Format::QuotedJson),
        ];
        all.into_iter().find_map(|(is_given, format)| is_given.then_some(format))
    }

    pub fn wants_resp3(&self) -> bool {
        self.resp3 || (self.json || self.quoted_json) && !self.resp2
    }

    pub fn measures_memory(&self) -> bool {
        self.memkeys || self.memkeys_samples.is_some()
    }

    pub fn interval_or(&self, default: Duration) -> Duration {
        if self.interval.is_zero() { default } else { self.interval }
    }

    pub fn connect_timeout(&self) -> Duration {
        if self.timeout.is_zero() { Duration::from_secs_f64(SECONDS_MAX) } else { self.timeout }
    }
}

/// A URL can turn TLS on, too.
fn without_need_of_tls(option: Arg) -> Arg {
    match option.get_id().as_str() {
        "cacert" | "sni" | "insecure" => option.requires(Resettable::Reset),
        "cert" => option.requires(Resettable::Reset).requires("key"),
        _ => option,
    }
}

fn seconds(text: &str) -> Result<Duration, &'static str> {
    let seconds = text.parse().ok().filter(|seconds| (0.0..=SECONDS_MAX).contains(seconds));
    seconds.map(Duration::from_secs_f64).ok_or("it must be a number of seconds up to a year")
}

/// A better text than clap's, if the unknown option is one of redis-cli.
pub fn refusal(error: &clap::Error) -> Option<String> {
    let name = error.get(ContextKind::InvalidArg).filter(|_| error.kind() == ErrorKind::UnknownArgument)?;
    let name = name.to_string();
    let (_, instead) = LACKING.iter().find(|(starts, _)| starts.iter().any(|it| name.starts_with(it)))?;
    Some(format!("This is `seawall cli`, which has no {}. {instead}\n", name.escape_debug()))
}
