//! Which servers and sentinels each region has, and the lines that join them. Pure.

use std::ops::Range;

use crate::deployment::{Number, address};
use crate::sentinels::primary_name;

/// The names of the regions, in their order.
pub const NAMES: [&str; 5] = ["eu", "us", "ap", "sa", "af"];

/// What one region consists of. Its first server begins as the primary, unless it is a group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Shape {
    /// A primary, and replicas up to this number of servers. Only the scenario promotes.
    Replicated(usize),
    Sentinel {
        servers: usize,
        sentinels: usize,
    },
    Group(usize),
}

impl Shape {
    pub const SERVER: Shape = Shape::Replicated(1);

    fn servers(self) -> usize {
        match self {
            Shape::Replicated(servers) | Shape::Sentinel { servers, .. } | Shape::Group(servers) => servers,
        }
    }

    fn sentinels(self) -> usize {
        if let Shape::Sentinel { sentinels, .. } = self { sentinels } else { 0 }
    }

    pub fn is_group(self) -> bool {
        matches!(self, Shape::Group(_))
    }
}

/// The shape of each region. Servers and sentinels are numbered region by region.
#[derive(Clone, Debug)]
pub struct Layout(pub Vec<Shape>);

impl Layout {
    pub fn nodes(&self, region: usize) -> Range<Number> {
        self.numbers(region, Shape::servers)
    }

    pub fn sentinels(&self, region: usize) -> Range<usize> {
        self.numbers(region, Shape::sentinels)
    }

    fn numbers(&self, region: usize, count: fn(Shape) -> usize) -> Range<usize> {
        let first = self.0[..region].iter().copied().map(count).sum();
        first..first + count(self.0[region])
    }

    pub fn regions(&self) -> Range<usize> {
        0..self.0.len()
    }

    /// For each server, its lines of redis.conf and the server that it follows.
    pub fn servers(&self) -> Vec<(String, Option<Number>)> {
        let of_region = |region| {
            let (nodes, has_replicas) = (self.nodes(region), !self.0[region].is_group());
            let follows = move |node| (has_replicas && node > nodes.start).then_some(nodes.start);
            self.nodes(region)
                .map(move |node| (self.group_lines(region) + &self.lines(region), follows(node)))
        };
        self.regions().flat_map(of_region).collect()
    }

    /// The lines `region` and `region-peer` of a region's servers.
    pub fn lines(&self, region: usize) -> String {
        let peer = |other| {
            let addresses: String = self.nodes(other).map(|node| format!(" {}", address(node))).collect();
            format!("region-peer {}{addresses}\n", NAMES[other])
        };
        let peers: String = self.regions().filter(|other| *other != region).map(peer).collect();
        format!("region {}\n{peers}", NAMES[region])
    }

    fn group_lines(&self, region: usize) -> String {
        let hosts: String = self.nodes(region).map(|node| format!(" {}", address(node).ip())).collect();
        if self.0[region].is_group() {
            format!("appendonly yes\ngroup {}{hosts}\n", primary_name())
        } else {
            String::new()
        }
    }
}
