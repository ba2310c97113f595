//! Well-known text of points and polygons. As in RediSearch, commas are optional and a ring need not be closed.

use geo::Coord;

use crate::geometry::Rings;

/// Holds [`VERTICES_MAX`] vertices with all their digits.
pub const BYTES_MAX: usize = 256 * 1024;
/// Of all rings together. With [`RINGS_MAX`] it bounds the time of a match, which cannot be divided into slices.
pub const VERTICES_MAX: usize = 4096;
const RINGS_MAX: usize = 256;
/// The predicates multiply differences of coordinates, and are exact only without overflow and underflow.
const MAGNITUDE_MAX: f64 = 1e100;
const MAGNITUDE_MIN: f64 = 1e-100;

/// Returns at least one ring. The rings of a polygon have three vertices or more.
pub fn parse(text: &[u8]) -> Result<Rings, String> {
    if text.len() > BYTES_MAX {
        return Err(format!("a shape may have at most {BYTES_MAX} bytes, and this has {}", text.len()));
    }
    let mut parser = Parser { text, offset: 0, vertices: 0 };
    let rings = parser.shape()?;
    parser.skip_spaces();
    if parser.offset < text.len() { Err(parser.error("expected the end of the shape")) } else { Ok(rings) }
}

pub fn format(rings: &Rings) -> String {
    let format_vertex = |vertex: &Coord| format!("{} {}", format_number(vertex.x), format_number(vertex.y));
    let format_ring = |ring: &Vec<Coord>| Vec::from_iter(ring.iter().map(format_vertex)).join(",");
    let body = Vec::from_iter(rings.iter().map(format_ring)).join("),(");
    if rings[0].len() == 1 { format!("POINT({body})") } else { format!("POLYGON(({body}))") }
}

/// Exponents keep the text of any shape below [`BYTES_MAX`].
fn format_number(number: f64) -> String {
    if number == 0.0 || (1e-5..1e16).contains(&number.abs()) {
        number.to_string()
    } else {
        format!("{number:e}")
    }
}

struct Parser<'a> {
    text: &'a [u8],
    offset: usize,
    vertices: usize,
}

impl Parser<'_> {
    /// RediSearch, too, wants the type in capitals and at the very start.
    fn shape(&mut self) -> Result<Rings, String> {
        self.offset = self.text.iter().take_while(|byte| byte.is_ascii_alphabetic()).count();
        match &self.text[..self.offset] {
            b"POINT" => self.point(),
            b"POLYGON" => self.polygon(),
            _ => Err("unknown geometry type: expected POINT or POLYGON, in capitals, at offset 0".into()),
        }
    }

    fn point(&mut self) -> Result<Rings, String> {
        self.expect(b'(')?;
        let vertex = self.vertex()?;
        self.expect(b')')?;
        Ok(vec![vec![vertex]])
    }

    fn polygon(&mut self) -> Result<Rings, String> {
        let rings = self.list(Self::ring)?;
        if rings.len() > RINGS_MAX {
            return Err(format!(
                "a polygon may have at most {RINGS_MAX} rings, and this has {}",
                rings.len()
            ));
        }
        Ok(rings)
    }

    fn ring(&mut self) -> Result<Vec<Coord>, String> {
        let ring = self.list(Self::vertex)?;
        if ring.len() < 3 { Err(self.error("too few points in the ring that ends")) } else { Ok(ring) }
    }

    /// One item or more, in parentheses.
    fn list<T>(&mut self, item: fn(&mut Self) -> Result<T, String>) -> Result<Vec<T>, String> {
        self.expect(b'(')?;
        let mut items = Vec::new();
        loop {
            items.push(item(self)?);
            self.accept(b',');
            if self.accept(b')') {
                return Ok(items);
            } else if self.offset == self.text.len() {
                return Err(self.error("expected ')'"));
            }
        }
    }

    fn vertex(&mut self) -> Result<Coord, String> {
        self.vertices += 1;
        if self.vertices > VERTICES_MAX {
            return Err(
                self.error(&format!("a shape may have at most {VERTICES_MAX} vertices, and one more is"))
            );
        }
        Ok(Coord { x: self.number()?, y: self.number()? })
    }

    fn number(&mut self) -> Result<f64, String> {
        self.skip_spaces();
        let rest = &self.text[self.offset..];
        let len =
            rest.iter().take_while(|byte| !byte.is_ascii_whitespace() && !b"(),".contains(byte)).count();
        let number = str::from_utf8(&rest[..len]).ok().and_then(|word| word.parse::<f64>().ok());
        let number =
            number.filter(|number| !number.is_nan()).ok_or_else(|| self.error("expected a number"))?;
        if number.abs() > MAGNITUDE_MAX {
            return Err(
                self.error(&format!("expected a number from -{MAGNITUDE_MAX:e} to {MAGNITUDE_MAX:e}"))
            );
        }
        self.offset += len;
        Ok(if number.abs() < MAGNITUDE_MIN { 0.0 } else { number })
    }

    fn expect(&mut self, byte: u8) -> Result<(), String> {
        if self.accept(byte) { Ok(()) } else { Err(self.error(&format!("expected '{}'", char::from(byte)))) }
    }

    fn accept(&mut self, byte: u8) -> bool {
        self.skip_spaces();
        let found = self.text.get(self.offset) == Some(&byte);
        self.offset += usize::from(found);
        found
    }

    fn skip_spaces(&mut self) {
        self.offset += self.text[self.offset..].iter().take_while(|byte| byte.is_ascii_whitespace()).count();
    }

    fn error(&self, what: &str) -> String {
        format!("{what} at offset {}", self.offset)
    }
}
