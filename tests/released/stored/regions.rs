//! The directories of two regions that were stopped during a cut. `features.json` has their replies after the merge.
//!
//! Each region has writes that the other lacks: `eu` in the base of its AOF, and `us` in the increment.

use std::path::Path;

use serde_json::{Value as Json, json};

use super::json::{ask, read, sorted};
use crate::ports::free_port;
use crate::process::{Client, OURS, Server, TestDir, copy_folder};
use crate::{AOF, versions_with};

/// The names of the regions, which are also those of their directories.
const REGIONS: [&str; 2] = ["eu", "us"];
/// Each region counted from 10 during the cut.
const HITS_BEFORE_THE_MERGE: [&str; 2] = ["13", "14"];

/// The files know a peer only by its name, so the copies can have any ports.
fn start_region(folder: &Path, at: usize, ports: [u16; 2]) -> Server {
    let (name, peer) = (REGIONS[at], 1 - at);
    let address = format!("127.0.0.1:{}", ports[peer]);
    let options = [AOF, &["--region", name, "--region-peer", REGIONS[peer], &address]].concat();
    Server::start_at(OURS, &folder.join(name), ports[at], &options)
}

fn answers(client: &mut Client) -> Json {
    let cart = ask(client, "SMEMBERS cart");
    let before = [ask(client, "GET hits"), json!(sorted(&cart))];
    let requests = [
        "HMGET user name city",
        "LRANGE feed 0 -1",
        "ZSCORE scores x",
        "EXISTS gone",
        "PEXPIRETIME session",
        "JSON.GET doc",
        "PFCOUNT seen",
    ];
    before.into_iter().chain(requests.map(|request| ask(client, request))).collect()
}

fn wait_for_the_merge(regions: &[Server; 2]) {
    for region in regions {
        region.wait_until("its peer has all its writes", |client| ask(client, "REGION WAIT 1 100") == 1);
    }
}

#[test]
fn stored_region_has_its_own_writes_without_its_peer() {
    for version in versions_with("features") {
        let test_dir = TestDir::new("released-region");
        copy_folder(&version.join("features"), &test_dir.0);
        for (at, hits) in HITS_BEFORE_THE_MERGE.into_iter().enumerate() {
            let region = start_region(&test_dir.0, at, [free_port(), free_port()]);
            assert_eq!(ask(&mut region.client(), "GET hits"), hits, "{}: {}", version.display(), REGIONS[at]);
        }
    }
}

#[test]
fn stored_regions_merge_their_writes() {
    for version in versions_with("features") {
        let expected = &read(&version.join("features.json"))["regions"];
        let test_dir = TestDir::new("released-regions");
        copy_folder(&version.join("features"), &test_dir.0);
        let ports = [free_port(), free_port()];
        let regions = [0, 1].map(|at| start_region(&test_dir.0, at, ports));
        wait_for_the_merge(&regions);
        for (region, name) in regions.iter().zip(REGIONS) {
            assert_eq!(answers(&mut region.client()), expected[name], "{}: {name}", version.display());
        }
    }
}
