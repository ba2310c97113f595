//! `seawall console`: shows a deployment, its keys and their values in the browser.
//!
//! The console is an ordinary client, so the server's ACL rules decide what it may do. It stores nothing.
//!
//! The pages know the data types, and choose the commands that show or change a value. They are not trusted: what may
//! run is decided here, in `client/policy.rs`. A page names a node only by an ID that it got from the console.
//!
//! | part | job |
//! |---|---|
//! | `server` | accepts connections, and admits or refuses each request |
//! | `calls/` | what a page can ask for |
//! | `client/` | the side of the servers: where the nodes are, which commands may run, connections |
//! | `decode/` | shows compressed and serialized values as text |
//! | `web/` | the side of the browser: HTTP, the console's own origin, sessions, the static files |
//! | `page/` | the static files |

mod calls;
mod client;
mod decode;
mod server;
mod web;

use std::io::{self, BufRead, IsTerminal};
use std::net::{Ipv4Addr, SocketAddr, TcpListener, ToSocketAddrs};
use std::process::ExitCode;
use std::sync::Arc;
use std::time::Duration;

use clap::value_parser;
use nix::sys::signal::{SigSet, Signal};

use crate::deployment::Search;
use crate::storage::signals;
use crate::storage::terminal::{note, print};
use client::{Client, Settings};
use server::{Admission, Server};
use web::site::Site;

const DEFAULT_PORT: u16 = 8001;
/// How often a console in the background of a shell checks whether it may read the terminal again.
const TERMINAL_POLL: Duration = Duration::from_secs(1);

/// Look at a deployment, its keys and their values in the browser
///
/// It finds the other nodes from any server or sentinel of Seawall, Redis or Valkey. It prints a link that works once,
/// and another for each line of input. It only reads, unless it has --allow-writes.
#[derive(clap::Args)]
pub struct Arguments {
    /// Any server or sentinel of the deployment
    #[arg(value_name = "HOST:PORT", default_value = "127.0.0.1:6379")]
    address: String,
    /// Let the pages change data, and the prompt run any command that the user may
    #[arg(long)]
    allow_writes: bool,
    /// Where the console listens. The default is 127.0.0.1:8001, or a free port if that is taken
    #[arg(long, value_name = "HOST:PORT")]
    listen: Option<String>,
    /// Ask each visitor for a user and password of the server, in place of the link
    #[arg(long = "login", conflicts_with_all = ["user", "password"])]
    asks_for_login: bool,
    /// The URL at which browsers reach the console through a proxy or a tunnel
    #[arg(long, value_name = "URL")]
    public_url: Option<String>,
    /// The database that is shown first
    #[arg(short = 'n', long, value_name = "NUMBER", default_value_t = 0)]
    first_db: u32,
    /// After this time without an answer a node counts as down. A command may take five times as long
    #[arg(long, value_name = "SECONDS", default_value_t = 2, value_parser = value_parser!(u64).range(1..=600))]
    timeout: u64,
    #[command(flatten)]
    search: Search,
}

pub fn run(arguments: Arguments) -> Result<ExitCode, String> {
    signals::watch();
    let (listener, site) = listen(&arguments)?;
    let settings = settings(&arguments)?;
    let mode = if settings.allows_writes { "It can change data." } else { "It only reads." };
    let greeting = format!("The console for {} runs. {mode}", settings.address);
    let server = Arc::new(Server::new(site, admission(settings, arguments.asks_for_login)?));
    let threads = server.start(&listener).map_err(|e| format!("Cannot start the console: {e}"))?;
    note(&greeting);
    print(&format!("Open {}", server.new_link()?));
    if !arguments.asks_for_login {
        print_links_on_request(&server)?;
    }
    threads.into_iter().for_each(|thread| drop(thread.join()));
    Ok(ExitCode::SUCCESS)
}

fn settings(arguments: &Arguments) -> Result<Settings, String> {
    Ok(Settings {
        address: crate::address::parse(&arguments.address)?.address,
        search: arguments.search.clone(),
        allows_writes: arguments.allow_writes,
        first_db: arguments.first_db,
        node_timeout: Duration::from_secs(arguments.timeout),
    })
}

/// With a login the servers are not asked yet, so that the console can start before them.
fn admission(settings: Settings, asks_for_login: bool) -> Result<Admission, String> {
    if asks_for_login {
        return Ok(Admission::Login(Box::new(settings)));
    }
    let client = Client::new(settings);
    client.check_start().map(|()| Admission::Link(Arc::new(client)))
}

fn listen(arguments: &Arguments) -> Result<(TcpListener, Site), String> {
    let on_loopback = |port| SocketAddr::from((Ipv4Addr::LOCALHOST, port));
    let wanted = match &arguments.listen {
        Some(text) => vec![listen_address(text, arguments)?],
        None if arguments.public_url.is_some() => vec![on_loopback(DEFAULT_PORT)],
        None => vec![on_loopback(DEFAULT_PORT), on_loopback(0)],
    };
    let bound = TcpListener::bind(&wanted[..]).and_then(|it| Ok((it.local_addr()?, it)));
    let (address, listener) = bound.map_err(|e| format!("Cannot listen on {}: {e}", wanted[0]))?;
    Ok((listener, Site::new(address, arguments.public_url.as_deref())?))
}

fn listen_address(text: &str, arguments: &Arguments) -> Result<SocketAddr, String> {
    let address = text.to_socket_addrs().ok().and_then(Iterator::min);
    let address = address.ok_or("--listen takes HOST:PORT, as in 127.0.0.1:8001.")?;
    let has_tls = arguments.public_url.as_ref().is_some_and(|it| it.starts_with("https://"));
    match address.ip().is_loopback() || arguments.asks_for_login && has_tls {
        true => Ok(address),
        false => Err(format!(
            "Other machines can reach {address}. That needs --login, and --public-url https://… of a proxy at which \
             TLS ends."
        )),
    }
}

/// Returns at the end of the input.
fn print_links_on_request(server: &Server) -> Result<(), String> {
    let is_terminal = io::stdin().is_terminal();
    if is_terminal {
        note("The link works once. Enter prints another, and Ctrl-C ends the console.");
    }
    // A read in the background of a shell then fails. It would otherwise stop the whole process.
    let _ = SigSet::from(Signal::SIGTTIN).thread_block();
    loop {
        match io::stdin().lock().skip_until(b'\n') {
            Ok(1..) => print(&format!("Open {}", server.new_link()?)),
            Err(_) if is_terminal => std::thread::sleep(TERMINAL_POLL),
            _ => return Ok(()),
        }
    }
}
