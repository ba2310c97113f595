//! The configuration file of each node.

use std::net::SocketAddrV4;

use super::addresses::{Addresses, Port};
use super::plan::{GROUP_NAME, NodeId, TIMEOUT, Topology};

/// What all files of a playground have in common.
pub struct Settings {
    pub topology: Topology,
    pub addresses: Addresses,
    /// Whether the server is this program. Others get only the parameters of Redis 7.0.
    pub is_own_server: bool,
    /// Where traces are sent.
    pub collector: Option<SocketAddrV4>,
}

impl Settings {
    /// `primary` is the one to follow or to monitor. `nodes` are all that are known, with this one.
    pub fn file(&self, node: NodeId, primary: Option<NodeId>, nodes: &[NodeId]) -> String {
        let special = match node.is_sentinel() {
            true => self.sentinel(node, primary.unwrap_or(NodeId::FIRST), nodes),
            false => [self.server(node), self.membership(node, primary, nodes)].concat(),
        };
        [self.network(node), self.monitoring(node), special].concat()
    }

    /// Whether the client writes through a sidecar. Another server may be too old for one.
    pub fn has_sidecar(&self) -> bool {
        self.topology == Topology::Group && self.is_own_server
    }

    /// Whether the relays can tell which node has opened a connection.
    pub fn can_cut(&self) -> bool {
        self.is_own_server || !self.addresses.share_one_ip()
    }

    /// The sidecar needs no relay, since only its own connections are ever cut. So it listens at both of its addresses.
    pub fn sidecar_file(&self, members: &[NodeId]) -> String {
        let (id, addresses) = (NodeId::SIDECAR, self.addresses);
        let (public, private) = (addresses.ip(id), addresses.private(id, Port::Client));
        let network = match addresses.share_one_ip() {
            true => format!("bind {public}\n"),
            false => {
                format!("bind {public} {}\nbind-source-addr {public}\nprotected-mode no\n", private.ip())
            }
        };
        let members =
            Vec::from_iter(members.iter().map(|it| addresses.public(*it, Port::Client).to_string()));
        format!(
            "{network}proxy-port {}\nproxy-to {}\n{}",
            private.port(),
            members.join(" "),
            self.status_page(id)
        )
    }

    /// The ports that other nodes reach through a relay of this one.
    pub fn relayed_ports(&self, node: NodeId) -> Vec<Port> {
        match self.topology {
            _ if self.addresses.share_one_ip() => Vec::new(),
            Topology::Cluster => vec![Port::Client, Port::Bus],
            Topology::Group | Topology::StrongCluster => vec![Port::Client, Port::Sentinel],
            _ => vec![Port::of(node)],
        }
    }

    fn network(&self, node: NodeId) -> String {
        let (private, public) = (self.addresses.private(node, Port::of(node)), self.addresses.ip(node));
        if self.addresses.share_one_ip() {
            return format!("bind {public}\nport {}\n", private.port());
        }
        format!(
            "# The playground relays connections from {public}, so that it can cut them.\n\
             bind {}\n\
             bind-source-addr {public}\n\
             port {}\n\
             # Only this machine can connect, but Redis takes nothing except 127.0.0.1 for local.\n\
             protected-mode no\n",
            private.ip(),
            private.port()
        )
    }

    fn monitoring(&self, node: NodeId) -> String {
        let http = self.is_own_server.then(|| self.status_page(node));
        let traces = self.collector.map(|collector| format!("otlp-endpoint http://{collector}\n"));
        [http, traces].into_iter().flatten().collect()
    }

    fn status_page(&self, node: NodeId) -> String {
        let page = self.addresses.public(node, Port::Http);
        format!("http-bind {}\nhttp-port {}\n", page.ip(), page.port())
    }

    fn server(&self, node: NodeId) -> String {
        let hands_over =
            self.is_own_server && matches!(self.topology, Topology::Sentinel | Topology::Cluster);
        format!(
            "appendonly yes\nsave \"\"\nrepl-diskless-sync-delay 0\nreplica-announce-ip {}\n{}",
            self.addresses.ip(node),
            if hands_over { "shutdown-on-sigterm failover\n" } else { "" }
        )
    }

    fn membership(&self, node: NodeId, primary: Option<NodeId>, nodes: &[NodeId]) -> String {
        let (ip, timeout_ms) = (self.addresses.ip(node), TIMEOUT.as_millis());
        match (self.topology, primary) {
            (Topology::Cluster, _) => {
                format!("cluster-enabled yes\ncluster-announce-ip {ip}\ncluster-node-timeout {timeout_ms}\n")
            }
            (Topology::Group | Topology::StrongCluster, _) => {
                let cluster = if self.topology.has_slots() { "cluster-enabled yes\n" } else { "" };
                let shared = if self.is_own_server { "acl-shared yes\n" } else { "" };
                let members = Vec::from_iter(nodes.iter().map(|it| self.member(*it)));
                format!(
                    "{cluster}{shared}group {GROUP_NAME} {}\ngroup-timeout {timeout_ms}\n",
                    members.join(" ")
                )
            }
            (Topology::Regions, _) => self.region(node, nodes),
            (_, Some(primary)) => format!("replicaof {}\n", self.host_and_port(primary)),
            (_, None) => String::new(),
        }
    }

    fn member(&self, node: NodeId) -> String {
        let address = self.addresses.public(node, Port::Client);
        if self.addresses.share_one_ip() { address.to_string() } else { address.ip().to_string() }
    }

    fn region(&self, node: NodeId, nodes: &[NodeId]) -> String {
        let line =
            |peer: &NodeId| format!("region-peer {peer} {}\n", self.addresses.public(*peer, Port::Client));
        let peers: String = nodes.iter().filter(|other| **other != node).map(line).collect();
        format!("region {node}\n{peers}repl-timeout {}\n", TIMEOUT.as_secs())
    }

    fn sentinel(&self, node: NodeId, primary: NodeId, nodes: &[NodeId]) -> String {
        let others = nodes.iter().filter(|other| ![node, primary].contains(other));
        let known: String = others.map(|other| self.known(*other)).collect();
        format!(
            "sentinel myid {}\n\
             sentinel announce-ip {}\n\
             sentinel monitor {GROUP_NAME} {} 2\n\
             sentinel down-after-milliseconds {GROUP_NAME} {}\n\
             sentinel failover-timeout {GROUP_NAME} {}\n\
             # A sentinel would find these by itself, some seconds later.\n\
             {known}",
            sentinel_id(node),
            self.addresses.ip(node),
            self.host_and_port(primary),
            TIMEOUT.as_millis(),
            TIMEOUT.as_millis() * 3
        )
    }

    fn known(&self, other: NodeId) -> String {
        let address = self.host_and_port(other);
        match other.is_sentinel() {
            true => format!("sentinel known-sentinel {GROUP_NAME} {address} {}\n", sentinel_id(other)),
            false => format!("sentinel known-replica {GROUP_NAME} {address}\n"),
        }
    }

    fn host_and_port(&self, node: NodeId) -> String {
        let address = self.addresses.public(node, Port::of(node));
        format!("{} {}", address.ip(), address.port())
    }
}

fn sentinel_id(node: NodeId) -> String {
    format!("{:02x}", node.0).repeat(20)
}
