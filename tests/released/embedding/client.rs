//! Starts a node in this process, and sends it requests.

use std::net::{Ipv4Addr, SocketAddr, TcpListener};

use seawall::config::Config;
use seawall::engine::Identity;
use seawall::engine::table::CommandTable;
use seawall::node::{Faults, Node, NodeOptions};
use seawall::protocol::client::{Decoder, Value, encode};
use seawall::runtime::Runtime;
use seawall::runtime::tokio::Tokio;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

pub struct Embedded {
    pub node: Node<Tokio>,
    stream: <Tokio as Runtime>::Stream,
    decoder: Decoder,
}

fn config(address: SocketAddr, lines: &str) -> Config {
    let mut config = Config::default();
    let text = format!("bind 127.0.0.1\nport {}\nsave \"\"\n{lines}\n", address.port());
    config.load("a program", text.as_bytes(), &mut |_| Ok(Vec::new())).unwrap();
    config
}

impl Embedded {
    /// Starts a node with these commands and these lines of redis.conf, and connects to it.
    pub async fn start(table: CommandTable, lines: &str) -> Embedded {
        let address = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).unwrap().local_addr().unwrap();
        let options = NodeOptions {
            config: config(address, lines),
            table,
            host: Box::new(|_, _| Ok(())),
            identity: Identity::default(),
            faults: Faults::default(),
        };
        let node = Node::start(options).unwrap();
        Embedded { node, stream: Tokio::connect(address).await.unwrap(), decoder: Decoder::default() }
    }

    /// Sends a request whose words are separated by blanks.
    pub async fn ask(&mut self, line: &str) -> Value {
        let (mut request, mut buffer) = (Vec::new(), [0; 4096]);
        encode(&mut request, &line.split(' ').collect::<Vec<_>>());
        self.stream.write_all(&request).await.unwrap();
        loop {
            if let Some(reply) = self.decoder.next().unwrap() {
                return reply;
            }
            let length = self.stream.read(&mut buffer).await.unwrap();
            assert_ne!(length, 0, "the node has closed the connection");
            self.decoder.feed(&buffer[..length]);
        }
    }

    pub async fn stop(self) {
        self.node.stop();
        self.node.stopped().await.unwrap();
    }
}

/// Runs a test against a node, and then stops the node.
pub fn with_node(table: CommandTable, lines: &'static str, test: impl AsyncFnOnce(&mut Embedded) + 'static) {
    let run = async move {
        let mut embedded = Embedded::start(table, lines).await;
        test(&mut embedded).await;
        embedded.stop().await;
    };
    Tokio::run(run).unwrap();
}
