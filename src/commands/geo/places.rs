//! GEOADD, GEOPOS, GEOHASH and GEODIST: they store and read places.

use seawall_base::text::parse_f64;
use seawall_data::keyspace::{SortedSet, SortedSetRef};
use seawall_engine::command::{Command, Flag, KeySpec};
use seawall_engine::key_flags::{RW, UPDATE};
use seawall_engine::{Call, Class, Failure};

use super::cell::{self, Cell, LATITUDE_MAX, LONGITUDE_MAX, Place, STEP_MAX};
use super::shape::distance;
use super::{BASE, answer_distance, answer_place, unit};
use crate::sorted_set::{limits, record_written};

pub(super) const GEOADD: Command = Command {
    name: "geoadd",
    arity: -5,
    flags: &[Flag::Write, Flag::DenyOom],
    keys: &[KeySpec::one(1, &[RW, UPDATE])],
    summary: "Adds members with a longitude and latitude to a geospatial index, or updates them.",
    complexity: "O(log N) for each member",
    syntax: "key [NX | XX] [CH] longitude latitude member [longitude latitude member ...]",
    handler: geoadd,
    ..BASE
};

/// Parses a place from arguments `i` (longitude) and `i + 1` (latitude).
pub(super) fn place(call: &Call<'_>, i: usize) -> Result<Place, Failure> {
    let degrees = |i: usize| parse_f64(call.arg(i)).ok_or(Failure::NOT_FLOAT);
    let place = Place { longitude: degrees(i)?, latitude: degrees(i + 1)? };
    if place.longitude.abs() > LONGITUDE_MAX || place.latitude.abs() > LATITUDE_MAX {
        let Place { longitude, latitude } = place;
        return Err(Failure::new(format!(
            "ERR invalid longitude,latitude pair {longitude:.6},{latitude:.6}"
        )));
    }
    Ok(place)
}

/// The score that represents a place in a sorted set.
fn score(place: Place) -> f64 {
    Cell::of(place, STEP_MAX).number() as f64
}

/// The place of a member, if the set exists and contains it.
pub(super) fn place_of(set: Option<SortedSetRef<'_>>, member: &[u8]) -> Option<Place> {
    Some(Cell::of_score(set?.score(member)?).centre())
}

fn geoadd(call: &mut Call<'_>) -> Result<(), Failure> {
    let (mut nx, mut xx, mut ch, mut first) = (false, false, false, 2);
    while first < call.len() {
        match () {
            () if call.arg_is(first, "nx") => nx = true,
            () if call.arg_is(first, "xx") => xx = true,
            () if call.arg_is(first, "ch") => ch = true,
            () => break,
        }
        first += 1;
    }
    let arguments = call.len() - first;
    if arguments == 0 || !arguments.is_multiple_of(3) || (nx && xx) {
        return Err(Failure::SYNTAX);
    }
    let places = (first..call.len()).step_by(3).map(|i| place(call, i));
    let places = places.collect::<Result<Vec<_>, _>>()?;
    let (key, request) = (call.key(1), call.request);
    let (mut refused, is_in_region) = (Vec::new(), call.is_in_region());
    let edited = call.edit_or_create::<SortedSet, _>(&key, |set, around| {
        let limits = limits(around);
        set.expect(places.len(), &limits);
        let (mut added, mut moved) = (0, 0);
        for (n, place) in places.iter().enumerate() {
            let update = set.update(request.arg(first + 3 * n + 2), &limits, |old| {
                let refused = if old.is_some() { nx } else { xx };
                (!refused).then(|| score(*place))
            });
            refused.extend((is_in_region && update.new.is_none()).then_some(first + 3 * n + 2));
            added += i64::from(update.added());
            moved += i64::from(update.rescored());
        }
        (added, moved)
    })?;
    record_written(
        call,
        &key,
        (first + 2..request.len()).step_by(3),
        &refused,
        seawall_engine::regions::Role::Plain,
    );
    let (added, moved) = edited.result;
    if added + moved > 0 {
        call.changed(Class::SortedSet, "zadd", &key);
        call.count_elements((added + moved) as usize);
    }
    call.reply.integer(if ch { added + moved } else { added });
    Ok(())
}

pub(super) const GEOPOS: Command = Command {
    name: "geopos",
    arity: -2,
    summary: "Returns where members are, as longitude and latitude.",
    complexity: "O(1) for each member",
    syntax: "key [member [member ...]]",
    handler: geopos,
    ..BASE
};

fn geopos(call: &mut Call<'_>) -> Result<(), Failure> {
    let (key, request) = (call.key(1), call.request);
    let (set, reply) = call.read_as::<SortedSet>(&key)?;
    reply.array(request.len() - 2);
    for member in request.iter_from(2) {
        match place_of(set, member) {
            Some(place) => answer_place(reply, place),
            None => reply.null_array(),
        }
    }
    Ok(())
}

pub(super) const GEOHASH: Command = Command {
    name: "geohash",
    arity: -2,
    summary: "Returns the geohash strings of members.",
    complexity: "O(1) for each member",
    syntax: "key [member [member ...]]",
    handler: geohash,
    ..BASE
};

fn geohash(call: &mut Call<'_>) -> Result<(), Failure> {
    let (key, request) = (call.key(1), call.request);
    let (set, reply) = call.read_as::<SortedSet>(&key)?;
    reply.array(request.len() - 2);
    for member in request.iter_from(2) {
        match place_of(set, member) {
            Some(place) => reply.bulk(&cell::text(place)),
            None => reply.null(),
        }
    }
    Ok(())
}

pub(super) const GEODIST: Command = Command {
    name: "geodist",
    arity: -4,
    summary: "Measures how far two members are apart.",
    syntax: "key member1 member2 [M | KM | FT | MI]",
    handler: geodist,
    ..BASE
};

fn geodist(call: &mut Call<'_>) -> Result<(), Failure> {
    let metres = match call.len() {
        4 => 1.0,
        5 => unit(call.arg(4))?,
        _ => return Err(Failure::SYNTAX),
    };
    let (key, one, other) = (call.key(1), call.arg(2), call.arg(3));
    let (set, reply) = call.read_as::<SortedSet>(&key)?;
    match (place_of(set, one), place_of(set, other)) {
        (Some(one), Some(other)) => answer_distance(reply, distance(one, other) / metres),
        _ => reply.null(),
    }
    Ok(())
}
