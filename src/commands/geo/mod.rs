//! Geo commands. Places are members of a sorted set, and a member's score is its geohash: the number of the
//! map cell that contains it (`cell`). A search looks through the cells that cover a `shape`.

mod cell;
mod places;
mod search;
mod shape;

use cell::Place;
use seawall_base::protocol::reply::Reply;
use seawall_engine::Failure;
use seawall_engine::command::{Category, Command, Flag, Group, KeySpec};
use seawall_engine::key_flags::{ACCESS, RO};

/// The geo commands.
pub const COMMANDS: &[Command] = &[
    places::GEOADD,
    places::GEODIST,
    places::GEOHASH,
    places::GEOPOS,
    search::GEORADIUS,
    search::GEORADIUSBYMEMBER,
    search::GEORADIUSBYMEMBER_RO,
    search::GEORADIUS_RO,
    search::GEOSEARCH,
    search::GEOSEARCHSTORE,
];

const BASE: Command = Command {
    group: Group::Geo,
    categories: &[Category::Geo],
    flags: &[Flag::ReadOnly],
    keys: &[KeySpec::one(1, &[RO, ACCESS])],
    since: "3.2.0",
    ..Command::DEFAULT
};

/// Parses a unit of length. Returns its length in metres.
fn unit(word: &[u8]) -> Result<f64, Failure> {
    match word.to_ascii_lowercase().as_slice() {
        b"m" => Ok(1.0),
        b"km" => Ok(1000.0),
        b"ft" => Ok(0.3048),
        b"mi" => Ok(1609.34),
        _ => Err(Failure::fixed("ERR unsupported unit provided. please use M, KM, FT, MI")),
    }
}

/// Writes a distance with four decimal places.
fn answer_distance(reply: &mut Reply<'_>, length: f64) {
    let scaled = (length * 10_000.0).round_ties_even() as i64;
    reply.bulk(format!("{}.{:04}", scaled / 10_000, scaled % 10_000).as_bytes());
}

/// Writes a place as longitude and latitude.
fn answer_place(reply: &mut Reply<'_>, place: Place) {
    reply.array(2);
    for degrees in [place.longitude, place.latitude] {
        reply.double(degrees);
    }
}
