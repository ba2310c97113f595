//! An invented shop for sailing gear. Its data are computed, and only their times differ between runs.

use std::f64::consts::TAU;

use serde::Serialize;
use serde_json::json;

const MINUTE_MS: i64 = 60_000;
const ORDERS: usize = 60;
const MINUTES_PER_ORDER: usize = 23;
/// Of a time series: one day, in steps of five minutes.
const READINGS: usize = 288;
const MINUTES_PER_READING: usize = 5;

/// Name, category, price and description.
const PRODUCTS: [(&str, &str, usize, &str); 24] = [
    ("Storm jacket", "clothing", 189, "Waterproof jacket with a high collar and taped seams"),
    ("Deck boots", "clothing", 79, "Waterproof rubber boots that grip on a wet deck"),
    ("Wool sweater", "clothing", 95, "Heavy knit that stays warm through a night watch"),
    ("Sailing gloves", "clothing", 24, "Leather palms for hauling wet rope"),
    ("Mooring line", "rigging", 32, "Twelve metres of braided rope with a spliced eye"),
    ("Snap shackle", "rigging", 18, "Stainless steel, and opens under load"),
    ("Double block", "rigging", 46, "Two sheaves on ball bearings for a light main sheet"),
    ("Folding anchor", "rigging", 58, "Galvanized steel anchor for a dinghy or a kayak"),
    ("Brass compass", "navigation", 120, "Steering compass with a red night light"),
    ("Tide clock", "navigation", 64, "Shows the hours to high water, in a brass case"),
    ("Binoculars", "navigation", 149, "Waterproof and floating, with a compass in the view"),
    ("Chart ruler", "navigation", 15, "Clear parallel ruler for plotting a course"),
    ("Life jacket", "safety", 110, "Inflates in water, and has a whistle and a light"),
    ("Throw line", "safety", 29, "Twenty metres of floating rope in a bright bag"),
    ("Fog horn", "safety", 21, "Brass horn that needs no gas and no battery"),
    ("Bilge pump", "safety", 43, "Hand pump that moves forty litres of water a minute"),
    ("Storm kettle", "galley", 38, "Steel kettle with a wide base and a locking lid"),
    ("Enamel mug", "galley", 9, "Blue mug that survives a fall on the deck"),
    ("Gimbal stove", "galley", 240, "Two burners that stay level in a swell"),
    ("Cool box", "galley", 85, "Keeps ice for three warm days"),
    ("Anchor lantern", "electrics", 52, "White light with a solar cell and a night sensor"),
    ("Head torch", "electrics", 27, "Waterproof torch with a red light for the chart table"),
    ("Solar panel", "electrics", 175, "Flexible panel that charges a battery at anchor"),
    ("Wind meter", "electrics", 68, "Measures gusts, and warns of a storm"),
];
/// Name, and longitude with latitude.
const WAREHOUSES: [(&str, &str); 3] =
    [("bergen", "5.32,60.39"), ("brest", "-4.49,48.39"), ("porto", "-8.61,41.15")];
/// What is measured, its unit, its mean in the first warehouse, and its swing in a day.
const SENSORS: [(&str, &str, f64, f64); 3] = [
    ("temperature", "celsius", 9.0, 3.5),
    ("humidity", "percent", 58.0, -9.0),
    ("power", "kilowatt", 21.0, 12.0),
];

/// The arguments of FT.CREATE.
pub const INDEXES: [&str; 2] = [
    "shop:products ON HASH PREFIX 1 shop:product: SCHEMA name TEXT WEIGHT 2 description TEXT category TAG \
     price NUMERIC SORTABLE stock NUMERIC",
    "shop:orders ON JSON PREFIX 1 shop:order: SCHEMA $.status AS status TAG $.shipping.from AS warehouse TAG \
     $.total AS total NUMERIC SORTABLE $.items[*].name AS item TEXT",
];

/// The commands that write all keys. Each names one key, which begins with `shop:`.
pub fn commands(now_ms: i64) -> Vec<String> {
    let now_ms = now_ms - now_ms % MINUTE_MS;
    let products = (0..PRODUCTS.len()).flat_map(product);
    let orders = (0..ORDERS).flat_map(|at| Order::new(at, now_ms).commands());
    let warehouses = (0..WAREHOUSES.len()).flat_map(|at| warehouse(at, now_ms));
    let others = [
        "XGROUP CREATE shop:events packing 0",
        "SET shop:banner 'Free shipping on all rope until tomorrow' EX 86400",
    ];
    products.chain(orders).chain(warehouses).chain(others.map(String::from)).collect()
}

/// A number below `bound` that looks random.
fn pick(seed: usize, bound: usize) -> usize {
    let mixed = (seed as u64 + 1).wrapping_mul(0x9e37_79b9_7f4a_7c15);
    ((mixed ^ (mixed >> 29)).wrapping_mul(mixed) >> 40) as usize % bound
}

fn product(at: usize) -> [String; 2] {
    let ((name, category, price, description), id, stock) = (PRODUCTS[at], product_id(at), pick(at, 200));
    [
        format!(
            "HSET shop:product:{id} name '{name}' category {category} price {price} stock {stock} \
             description '{description}'"
        ),
        format!("SADD shop:category:{category} {id}"),
    ]
}

fn product_id(at: usize) -> usize {
    101 + at
}

#[derive(Serialize)]
struct Item {
    product: usize,
    name: &'static str,
    quantity: usize,
    price: usize,
}

impl Item {
    fn new(order: usize, line: usize) -> Item {
        let at = (pick(100 + order, PRODUCTS.len()) + 7 * line) % PRODUCTS.len();
        let (name, _, price, _) = PRODUCTS[at];
        Item { product: product_id(at), name, quantity: 1 + pick(order + line, 3), price }
    }
}

#[derive(Serialize)]
struct Order {
    id: usize,
    status: &'static str,
    placed_ms: i64,
    items: Vec<Item>,
    total: usize,
    shipping: serde_json::Value,
}

impl Order {
    fn new(at: usize, now_ms: i64) -> Order {
        let items = Vec::from_iter((0..=(at + 1) % 3).map(|line| Item::new(at, line)));
        Order {
            id: 1001 + at,
            status: ["delivered", "delivered", "delivered", "shipped", "paid"][5 * at / ORDERS],
            placed_ms: now_ms - ((ORDERS - at) * MINUTES_PER_ORDER) as i64 * MINUTE_MS,
            total: items.iter().map(|item| item.quantity * item.price).sum(),
            shipping: json!({"from": WAREHOUSES[pick(200 + at, WAREHOUSES.len())].0, "express": pick(at, 4) == 0}),
            items,
        }
    }

    fn commands(&self) -> Vec<String> {
        let (Order { id, placed_ms, total, .. }, document) =
            (self, serde_json::to_string(self).unwrap_or_default());
        let mut all = vec![
            format!("JSON.SET shop:order:{id} $ '{document}'"),
            format!("XADD shop:events {placed_ms}-0 event placed order {id} total {total}"),
            match self.status {
                "paid" => format!("RPUSH shop:queue:packing {id}"),
                _ => format!("XADD shop:events {}-0 event shipped order {id}", placed_ms + 15 * MINUTE_MS),
            },
        ];
        all.extend(
            self.items.iter().map(|it| format!("ZINCRBY shop:bestsellers {} '{}'", it.quantity, it.name)),
        );
        all
    }
}

fn warehouse(at: usize, now_ms: i64) -> Vec<String> {
    let ((name, location), shelves) = (WAREHOUSES[at], 120 + 45 * at);
    let mut all = vec![format!("HSET shop:warehouse:{name} location {location} shelves {shelves}")];
    for (number, (kind, unit, mean, swing)) in SENSORS.into_iter().enumerate() {
        let key = format!("shop:sensor:{name}:{kind}");
        let reading =
            |(time, wave): (i64, f64)| format!(" {key} {time} {:.1}", mean + 4.0 * at as f64 + swing * wave);
        all.push(format!("TS.CREATE {key} LABELS warehouse {name} sensor {kind} unit {unit}"));
        all.push(format!(
            "TS.MADD{}",
            String::from_iter(day(at * SENSORS.len() + number, now_ms).map(reading))
        ));
    }
    all
}

/// Times, with values around -1 to 1: a wave of one day, a shorter one, and some noise.
fn day(seed: usize, now_ms: i64) -> impl Iterator<Item = (i64, f64)> {
    (1..=READINGS).map(move |step| {
        let angle = TAU * step as f64 / READINGS as f64 + seed as f64 / 9.0;
        let noise = pick(seed * READINGS + step, 100) as f64 / 1000.0;
        let time = now_ms - ((READINGS - step) * MINUTES_PER_READING) as i64 * MINUTE_MS;
        (time, -angle.cos() + 0.15 * (5.0 * angle + seed as f64).sin() + noise)
    })
}
