//! Random queries: trees for the evaluator, and requests for the server.

use std::fmt::{self, Display};

use seawall_base::protocol::request::Request;
use seawall_base::text::parse_u64;
use seawall_differential::random::Random;

use super::schema::{COLOURS, INDEXES, blob, polygon, rectangle, vector};
use super::words::{STOP_WORD, text, word};
use crate::session::{Words, words};

/// A LIMIT above the number of documents.
pub const ALL_ROWS: usize = 1000;

#[derive(Debug)]
pub enum Node {
    All,
    /// In one text field, or in any.
    Word(Option<&'static str>, String),
    /// It begins or ends with `*`.
    Pattern(&'static str),
    Fuzzy(String),
    /// Whether the stop word stands between the two.
    Phrase([String; 2], bool),
    /// The question's typed text, as a parameter.
    Typed,
    /// A relation to the question's rectangle.
    Area(&'static str),
    /// Tags, and prefixes of tags.
    Colours(Vec<String>),
    NoColour,
    /// Without its upper bound.
    Range(&'static str, f64, f64),
    /// Kilometres around longitude 1 and latitude 1. No place is near the edge.
    Circle(f64),
    /// A radius around the question's vector.
    Near(f64),
    And(Box<[Node; 2]>),
    Or(Box<[Node; 2]>),
    Not(Box<Node>),
    /// The second only adds to the score.
    Optional(Box<[Node; 2]>),
    Doubled(Box<Node>),
}

#[derive(Clone, Copy, PartialEq, Debug)]
pub enum Order {
    Score,
    Price {
        is_ascending: bool,
    },
    /// That of FT.AGGREGATE, whose cursor gives this number of rows at a time.
    Key {
        page_rows: usize,
    },
}

#[derive(Debug)]
pub struct Question {
    pub seed: u64,
    pub is_json: bool,
    pub root: Node,
    /// The field and the number of neighbours.
    pub knn: Option<(&'static str, usize)>,
    pub vector: Vec<f64>,
    /// What a user has typed into a search box.
    pub typed: String,
    /// Its corners lie between those that documents can have.
    pub area: [f64; 4],
    pub order: Order,
    pub limit: (usize, usize),
    /// Whether rows have the price. With KNN they have the distance instead.
    pub loads_price: bool,
}

impl Question {
    pub fn new(seed: u64) -> Question {
        let random = &mut Random::new(seed);
        let knn = (*random.pick(&["flat", "flat", "graph", "graph", "graph", "later"]), 1 + random.below(6));
        let knn = random.percent(30).then_some(knn);
        let order = match random.below(4) {
            0 => Order::Price { is_ascending: random.percent(50) },
            1 if knn.is_none() => Order::Key { page_rows: *random.pick(&[2, 5, ALL_ROWS]) },
            _ => Order::Score,
        };
        let is_limited = knn.is_none() && !matches!(order, Order::Key { .. }) && random.percent(40);
        Question {
            seed,
            is_json: random.percent(40),
            root: if random.percent(20) { Node::All } else { Node::draw(3, random) },
            knn,
            vector: vector(random),
            typed: text(2, random),
            area: rectangle(random).map(|it| it + 0.5),
            order,
            limit: if is_limited { (random.below(3), 1 + random.below(4)) } else { (0, ALL_ROWS) },
            loads_price: knn.is_none() && random.percent(40),
        }
    }

    /// The question that has made a request.
    pub fn of(request: Request<'_>) -> Option<Question> {
        let question = Question::new(parse_u64(request.iter().next_back()?)?);
        request.iter().eq(question.request()).then_some(question)
    }

    pub fn index(&self) -> &'static str {
        INDEXES[usize::from(self.is_json)]
    }

    pub fn is_approximate(&self) -> bool {
        self.knn.is_some_and(|knn| knn.0 != "flat")
    }

    /// Whether it takes values from keys, which may be newer than its view of the index.
    pub fn reads_keys(&self) -> bool {
        self.loads_price || matches!(self.order, Order::Key { .. }) || self.text().contains("$v")
    }

    pub fn request(&self) -> Words {
        let command = if matches!(self.order, Order::Key { .. }) { "FT.AGGREGATE" } else { "FT.SEARCH" };
        let mut request = words(&[command, self.index(), &self.text()]);
        // It does not depend on the defaults of its node.
        request.extend(
            format!("SCORER BM25STD TIMEOUT 0 {} DIALECT 2 PARAMS 8 v", self.options())
                .split_whitespace()
                .map(Vec::from),
        );
        request.push(blob(&self.vector));
        request.extend(words(&["t", &self.typed, "a", &polygon(self.area), "seed", &self.seed.to_string()]));
        request
    }

    fn text(&self) -> String {
        let root = &self.root;
        self.knn.map_or_else(
            || root.to_string(),
            |(field, k)| format!("({root})=>[KNN {k} @{field} $v AS distance]"),
        )
    }

    fn options(&self) -> String {
        let (returned, loaded) = match self.knn {
            Some(_) => ("RETURN 1 distance", ""),
            None if self.loads_price => ("RETURN 1 price", "2 @__key @price"),
            None => ("NOCONTENT", "1 @__key"),
        };
        let common = format!("WITHSCORES {returned} LIMIT {} {}", self.limit.0, self.limit.1);
        match self.order {
            Order::Score => common,
            Order::Price { is_ascending: true } => format!("{common} SORTBY price"),
            Order::Price { is_ascending: false } => format!("{common} SORTBY price DESC"),
            Order::Key { page_rows } => {
                format!("ADDSCORES LOAD {loaded} WITHCURSOR COUNT {page_rows} MAXIDLE 3000")
            }
        }
    }
}

impl Display for Question {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "the query '{}' {} in {}, with v = {:?}, t = {:?}, a = {:?},",
            self.text(),
            self.options(),
            self.index(),
            self.vector,
            self.typed,
            self.area
        )
    }
}

impl Node {
    fn draw(depth: usize, random: &mut Random) -> Node {
        let choice = (depth > 0).then(|| random.below(14));
        let mut child = || Node::draw(depth - 1, random);
        match choice {
            Some(0..2) => Node::And([child(), child()].into()),
            Some(2..5) => Node::Or([child(), child()].into()),
            Some(5) => Node::Not(child().into()),
            Some(6) => Node::Optional([child(), child()].into()),
            Some(7) => Node::Doubled(Node::Word(None, word(random)).into()),
            _ => Node::leaf(random),
        }
    }

    fn leaf(random: &mut Random) -> Node {
        let low = random.below(8) as f64;
        match random.below(37) {
            0..4 => Node::Pattern(random.pick::<&str>(&["ru*", "wal*", "w1*", "*ea", "*al*"])),
            4..7 => Node::Fuzzy(word(random)),
            7..9 => Node::Phrase([word(random), word(random)], random.percent(50)),
            9..12 => Node::Colours(colours(random)),
            12 => Node::NoColour,
            13..16 => Node::Range("price", low, low + 1.0 + random.below(8) as f64),
            16 => Node::Range("stock", low, 10.0),
            17..19 => Node::Circle(*random.pick(&[50.0, 130.0, 190.0, 280.0])),
            19..21 => Node::Near(random.below(40) as f64 + 0.5),
            21..26 => Node::Typed,
            26..28 => Node::Area(random.pick::<&str>(&["WITHIN", "CONTAINS", "INTERSECTS", "DISJOINT"])),
            _ => Node::Word(*random.pick(&[None, None, Some("title"), Some("body")]), word(random)),
        }
    }
}

/// Some lists have many prefixes that nothing fits, so that their expansion takes several slices.
fn colours(random: &mut Random) -> Vec<String> {
    let unused = (0..*random.pick(&[0, 0, 0, 150])).map(|number| format!("no{number}*"));
    unused.chain([*random.pick(&COLOURS), *random.pick(&["red", "blue", "gre*"])].map(String::from)).collect()
}

impl Display for Node {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Node::All => write!(f, "*"),
            Node::Word(None, word) => write!(f, "{word}"),
            Node::Word(Some(field), word) => write!(f, "(@{field}:{word})"),
            Node::Pattern(pattern) => write!(f, "{pattern}"),
            Node::Fuzzy(word) => write!(f, "%{word}%"),
            Node::Phrase([first, second], false) => write!(f, "\"{first} {second}\""),
            Node::Phrase([first, second], true) => write!(f, "\"{first} {STOP_WORD} {second}\""),
            Node::Typed => write!(f, "$t"),
            Node::Area(relation) => write!(f, "@area:[{relation} $a]"),
            Node::Colours(all) => write!(f, "@colour:{{{}}}", all.join("|")),
            Node::NoColour => write!(f, "ismissing(@colour)"),
            Node::Range(field, low, high) => write!(f, "@{field}:[{low} ({high}]"),
            Node::Circle(radius_km) => write!(f, "@place:[1 1 {radius_km} km]"),
            Node::Near(radius) => write!(f, "@flat:[VECTOR_RANGE {radius} $v]"),
            Node::And(both) => write!(f, "({} {})", both[0], both[1]),
            Node::Or(both) => write!(f, "({} | {})", both[0], both[1]),
            Node::Not(child) => write!(f, "(-{child})"),
            Node::Optional(both) => write!(f, "({} ~{})", both[0], both[1]),
            Node::Doubled(child) => write!(f, "(({child})=>{{$weight: 2}})"),
        }
    }
}
