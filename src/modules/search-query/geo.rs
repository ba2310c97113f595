//! Places on the earth, as longitude and latitude in degrees.

use crate::error::{Error, shown};
use crate::number;
use crate::query::Circle;

/// The radius of the sphere that Redis's GEO commands use.
pub const EARTH_RADIUS_M: f64 = 6_372_797.560856;
/// Where the Mercator map ends. RediSearch indexes no place beyond it.
const LATITUDE_MAX: f64 = 85.051_128_78;

/// The distance on a great circle, with equal bits on every machine.
pub fn distance_m(one: [f64; 2], other: [f64; 2]) -> f64 {
    let (one, other) = (one.map(f64::to_radians), other.map(f64::to_radians));
    let [across, up] = [0, 1].map(|axis| libm::sin((other[axis] - one[axis]) / 2.0));
    let haversine = up * up + libm::cos(one[1]) * libm::cos(other[1]) * across * across;
    2.0 * EARTH_RADIUS_M * libm::asin(haversine.clamp(0.0, 1.0).sqrt())
}

/// Reads `lon,lat` or `lon lat`.
pub fn parse_place(text: &[u8]) -> Option<[f64; 2]> {
    let at = text.iter().position(|byte| matches!(byte, b',' | b' '))?;
    let place = [number::parse(&text[..at])?, number::parse(text[at + 1..].trim_ascii_start())?];
    (place[0].abs() <= 180.0 && place[1].abs() <= LATITUDE_MAX).then_some(place)
}

/// Reads the arguments of GEOFILTER.
pub fn circle(longitude: &[u8], latitude: &[u8], radius: &[u8], unit: &[u8]) -> Result<Circle, Error> {
    let read = |text, name| {
        number::parse(text)
            .ok_or_else(|| format!("Bad arguments for <{name}>: Could not convert argument to expected type"))
    };
    let (centre, radius) = ([read(longitude, "lon")?, read(latitude, "lat")?], read(radius, "radius")?);
    let unit_m = unit_m(unit).ok_or_else(|| format!("Unknown distance unit {}", shown(unit)))?;
    checked_circle(centre, radius * unit_m)
}

pub(crate) fn unit_m(name: &[u8]) -> Option<f64> {
    let units = [("m", 1.0), ("km", 1000.0), ("mi", 1609.34), ("ft", 0.3048)];
    units.iter().find(|unit| name.eq_ignore_ascii_case(unit.0.as_bytes())).map(|unit| unit.1)
}

pub(crate) fn checked_circle(centre: [f64; 2], radius_m: f64) -> Result<Circle, Error> {
    if centre[0].abs() > 180.0 || centre[1].abs() > 90.0 {
        return Err("Invalid GeoFilter lat/lon".into());
    }
    if radius_m <= 0.0 {
        return Err("Invalid GeoFilter radius".into());
    }
    Ok(Circle { centre, radius_m })
}
