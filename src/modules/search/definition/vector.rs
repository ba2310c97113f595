//! Reads the algorithm and the parameters of a VECTOR field.

use seawall_search_query::error::{Error, shown};
use seawall_search_query::schema::{Element, Hnsw, Metric, Vamana, Vector};
use seawall_search_vectors::DIMENSIONS_MAX;

use super::names::{COMPRESSIONS, ELEMENTS, FLAT, HNSW, METRICS, Names, VAMANA};
use crate::arguments::{Arguments, OUT_OF_BOUNDS, bad, keyword};

pub const DEFAULT_GRAPH: Hnsw = Hnsw { m: 16, ef_construction: 200, ef_runtime: 10, epsilon: 0.01 };
const DEFAULT_TRAINING_THRESHOLD: usize = 10 * 1024;
/// For M and the EF values. A graph uses less, so that adding a vector takes bounded time.
const EFFORT_MAX: usize = i32::MAX as usize;
/// Beyond [`DIMENSIONS_MAX`] a field is kept, but not served.
const KEPT_DIMENSIONS_MAX: usize = i32::MAX as usize;
const UNKNOWN: &str = "Unknown argument";

/// Reads what follows VECTOR.
pub fn parse_vector(rest: &mut Arguments<'_>) -> Result<(Vector, Option<Vamana>), Error> {
    let (algorithm, count) = (algorithm(rest)?, word_count(rest)?);
    let vamana = Vamana { graph_max_degree: 2 * DEFAULT_GRAPH.m, ..Vamana::default() };
    let mut given = Parameters {
        rest,
        algorithm,
        element: None,
        dimensions: None,
        metric: None,
        graph: DEFAULT_GRAPH,
        vamana,
    };
    for taken in (0..count).step_by(2) {
        let name = given.rest.next().ok_or_else(|| format!("Expected {count} parameters but got {taken}"))?;
        given.read(name)?;
    }
    let vamana = (algorithm == VAMANA).then(|| given.finish_vamana()).transpose()?;
    Ok((given.vector()?, vamana))
}

pub fn too_many_dimensions(vector: &Vector) -> Error {
    let algorithm = if vector.hnsw.is_some() { HNSW } else { FLAT };
    above(&format!("vector similarity {algorithm} index dim"), DIMENSIONS_MAX)
}

fn above(option: &str, most: usize) -> Error {
    bad(option, &format!("{OUT_OF_BOUNDS}: the limit is {most}"))
}

fn algorithm(rest: &mut Arguments<'_>) -> Result<&'static str, Error> {
    const OPTION: &str = "vector similarity algorithm";
    let name = keyword(rest.word(OPTION)?);
    [FLAT, HNSW, VAMANA].into_iter().find(|it| it.as_bytes() == name).ok_or_else(|| bad(OPTION, UNKNOWN))
}

fn word_count(rest: &mut Arguments<'_>) -> Result<usize, Error> {
    let count = rest.unsigned("vector similarity number of parameters")?;
    if count.is_multiple_of(2) {
        return Ok(count);
    }
    Err(Error(format!(
        "Bad number of arguments for vector similarity index: got {count} but expected even number \
         (as algorithm parameters should be submitted as named arguments)"
    )))
}

struct Parameters<'r, 'a> {
    rest: &'r mut Arguments<'a>,
    algorithm: &'static str,
    element: Option<Element>,
    dimensions: Option<usize>,
    metric: Option<Metric>,
    graph: Hnsw,
    vamana: Vamana,
}

impl Parameters<'_, '_> {
    fn read(&mut self, name: &[u8]) -> Result<(), Error> {
        match (self.algorithm, &keyword(name)[..]) {
            (_, b"TYPE") => self.element = Some(self.choice("type", &ELEMENTS)?),
            (_, b"DIM") => self.dimensions = Some(self.positive("dim", KEPT_DIMENSIONS_MAX)?),
            (_, b"DISTANCE_METRIC") => self.metric = Some(self.choice("metric", &METRICS)?),
            // Memory is allocated as it is needed.
            (FLAT | HNSW, b"INITIAL_CAP") => _ = self.rest.unsigned(&self.option("initial cap"))?,
            (FLAT, b"BLOCK_SIZE") => _ = self.positive("blocksize", usize::MAX)?,
            (HNSW, b"M") => self.graph.m = self.positive("m", EFFORT_MAX)?,
            (HNSW, b"EF_CONSTRUCTION") => {
                self.graph.ef_construction = self.positive("efConstruction", EFFORT_MAX)?
            }
            (HNSW, b"EF_RUNTIME") => self.graph.ef_runtime = self.positive("efRuntime", EFFORT_MAX)?,
            (HNSW | VAMANA, b"EPSILON") => self.graph.epsilon = self.epsilon()?,
            (VAMANA, _) => self.read_vamana(name)?,
            _ => return Err(self.unknown(name)),
        }
        Ok(())
    }

    fn read_vamana(&mut self, name: &[u8]) -> Result<(), Error> {
        let what = &shown(name);
        match &keyword(name)[..] {
            b"GRAPH_MAX_DEGREE" => self.vamana.graph_max_degree = self.positive(what, EFFORT_MAX)?,
            b"CONSTRUCTION_WINDOW_SIZE" => self.graph.ef_construction = self.positive(what, EFFORT_MAX)?,
            b"SEARCH_WINDOW_SIZE" => self.graph.ef_runtime = self.positive(what, EFFORT_MAX)?,
            b"COMPRESSION" => {
                self.vamana.compression = Some(COMPRESSIONS.name(self.choice(what, &COMPRESSIONS)?))
            }
            b"REDUCE" => self.vamana.reduced_dimensions = self.positive(what, DIMENSIONS_MAX)?,
            b"TRAINING_THRESHOLD" => self.vamana.training_threshold = self.positive(what, usize::MAX)?,
            _ => return Err(self.unknown(name)),
        }
        Ok(())
    }

    fn unknown(&self, name: &[u8]) -> Error {
        bad(&format!("algorithm {}", self.algorithm), &shown(name))
    }

    fn option(&self, what: &str) -> String {
        format!("vector similarity {} index {what}", self.algorithm)
    }

    fn choice<T: Copy + PartialEq>(&mut self, what: &str, names: &Names<T>) -> Result<T, Error> {
        let option = self.option(what);
        names.named(self.rest.word(&option)?).ok_or_else(|| bad(&option, UNKNOWN))
    }

    fn positive(&mut self, what: &str, most: usize) -> Result<usize, Error> {
        let option = self.option(what);
        match self.rest.unsigned(&option)? {
            0 => Err(bad(&option, OUT_OF_BOUNDS)),
            number if number > most => Err(above(&option, most)),
            number => Ok(number),
        }
    }

    fn epsilon(&mut self) -> Result<f64, Error> {
        let option = self.option("epsilon");
        match self.rest.finite(&option)? {
            ..0.0 => Err(bad(&option, OUT_OF_BOUNDS)),
            0.0 => Ok(DEFAULT_GRAPH.epsilon),
            epsilon => Ok(epsilon),
        }
    }

    fn finish_vamana(&mut self) -> Result<Vamana, Error> {
        // The lowest level of HNSW has twice M links.
        self.graph.m = self.vamana.graph_max_degree.div_ceil(2);
        match (self.vamana.compression, self.vamana.training_threshold) {
            (None, 1..) => Err("TRAINING_THRESHOLD is irrelevant when compression was not requested".into()),
            (Some(_), 0) => Ok(Vamana { training_threshold: DEFAULT_TRAINING_THRESHOLD, ..self.vamana }),
            _ => Ok(self.vamana),
        }
    }

    fn vector(&self) -> Result<Vector, Error> {
        let algorithm = self.algorithm;
        let missing = |name| {
            format!(
                "Missing mandatory parameter: cannot create {algorithm} index without specifying {name} argument"
            )
        };
        Ok(Vector {
            element: self.element.ok_or_else(|| missing("TYPE"))?,
            dimensions: self.dimensions.ok_or_else(|| missing("DIM"))?,
            metric: self.metric.ok_or_else(|| missing("DISTANCE_METRIC"))?,
            hnsw: (algorithm != FLAT).then_some(self.graph),
        })
    }
}
