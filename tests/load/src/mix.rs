//! The requests of an application with a cache, sessions, job queues and a rate limit.

use seawall_random::{Random, Seeds};

use crate::resp::{ReplyType, encode};

/// Counts a user's requests in a window, and returns how many more are allowed.
pub const SCRIPT: &str = "\
local used = redis.call('INCR', KEYS[1])
if used == 1 then redis.call('EXPIRE', KEYS[1], ARGV[2]) end
return math.max(tonumber(ARGV[1]) - used, 0)";

const SMALLEST_VALUE: f64 = 100.0;
const LARGEST_VALUE: f64 = 10_000.0;
const TEXT_BYTES: usize = 1 << 18;
const KEYS_PER_USER: u64 = 10;
const QUEUES: u64 = 4;

/// Draws requests. Each method appends one to `out`, and returns the type that its reply must have.
pub struct Mix {
    random: Random,
    keys: u64,
    script_sha: Vec<u8>,
    /// Values are pieces of this.
    text: Vec<u8>,
    /// The key of the request that is being written.
    key: Vec<u8>,
}

impl Mix {
    pub fn new(seed: Seeds, keys: u64, script_sha: Vec<u8>) -> Self {
        let text = text(&mut seed.stream("text", 0));
        Self { random: seed.stream("requests", 0), keys, script_sha, text, key: Vec::new() }
    }

    pub fn request(&mut self, out: &mut Vec<u8>) -> ReplyType {
        match self.random.below(100) {
            0..50 => self.get(out),
            50..70 => {
                let rank = zipf(&mut self.random, self.keys);
                self.set(rank, out)
            }
            70..85 => self.session(out),
            85..95 => self.job(out),
            _ => self.rate_limit(out),
        }
    }

    fn get(&mut self, out: &mut Vec<u8>) -> ReplyType {
        let rank = zipf(&mut self.random, self.keys);
        self.name_key("cache:page:", rank);
        encode(out, &[b"GET", &self.key]);
        b'$'
    }

    /// Writes the cached value that has this rank in popularity.
    pub fn set(&mut self, rank: u64, out: &mut Vec<u8>) -> ReplyType {
        self.name_key("cache:page:", rank);
        let mut digits = itoa::Buffer::new();
        let ttl_s = digits.format(300 + self.random.below(3300)).as_bytes();
        encode(out, &[b"SET", &self.key, value(&self.text, &mut self.random), b"EX", ttl_s]);
        b'+'
    }

    fn session(&mut self, out: &mut Vec<u8>) -> ReplyType {
        self.name_user("session:");
        let (key, random) = (&self.key, &mut self.random);
        let (words, reply): (&[&[u8]], _) = match random.below(15) {
            0..5 => (&[b"HGETALL", key], b'*'),
            5..8 => (&[b"HGET", key, b"token"], b'$'),
            8..10 => (&[b"HINCRBY", key, b"views", b"1"], b':'),
            _ => {
                let [user, token, page] = [12, 32, 48].map(|length| piece(&self.text, random, length));
                (&[b"HSET", key, b"user", user, b"token", token, b"page", page], b':')
            }
        };
        encode(out, words);
        reply
    }

    fn job(&mut self, out: &mut Vec<u8>) -> ReplyType {
        let queue = self.random.below(QUEUES);
        self.name_key("jobs:", queue);
        if self.random.percent(50) {
            encode(out, &[b"LPUSH", &self.key, value(&self.text, &mut self.random)]);
            b':'
        } else {
            encode(out, &[b"RPOP", &self.key]);
            b'$'
        }
    }

    fn rate_limit(&mut self, out: &mut Vec<u8>) -> ReplyType {
        self.name_user("limit:");
        encode(out, &[b"EVALSHA", &self.script_sha, b"1", &self.key, b"100", b"60"]);
        b':'
    }

    fn name_user(&mut self, prefix: &str) {
        let user = zipf(&mut self.random, self.keys.div_ceil(KEYS_PER_USER));
        self.name_key(prefix, user);
    }

    fn name_key(&mut self, prefix: &str, number: u64) {
        self.key.clear();
        self.key.extend_from_slice(prefix.as_bytes());
        self.key.extend_from_slice(itoa::Buffer::new().format(number).as_bytes());
    }
}

/// At least 0 and less than 1.
pub fn fraction(random: &mut Random) -> f64 {
    (random.bits() >> 11) as f64 / (1_u64 << 53) as f64
}

/// A rank below `count`. Rank n is about n + 1 times as rare as rank 0.
fn zipf(random: &mut Random, count: u64) -> u64 {
    ((count as f64 + 1.0).powf(fraction(random)) as u64).clamp(1, count) - 1
}

/// Most values are small, and the large ones hold most of the bytes.
fn value<'a>(text: &'a [u8], random: &mut Random) -> &'a [u8] {
    let length = SMALLEST_VALUE * (LARGEST_VALUE / SMALLEST_VALUE).powf(fraction(random).powi(2));
    piece(text, random, length as usize)
}

fn piece<'a>(text: &'a [u8], random: &mut Random, length: usize) -> &'a [u8] {
    &text[random.below((text.len() - length) as u64) as usize..][..length]
}

/// Fields of JSON, so that values are about as hard to compress as an application's.
fn text(random: &mut Random) -> Vec<u8> {
    let names = ["id", "title", "created_at", "author", "price", "tags", "status", "description"];
    let mut text = Vec::new();
    while text.len() < TEXT_BYTES {
        let (name, bits) = (random.pick(&names), random.bits() >> random.below(60));
        text.extend_from_slice(format!("\"{name}\":\"{bits:x}\",").as_bytes());
    }
    text
}

#[test]
fn the_requests_follow_from_the_seed() {
    let requests = |seed| {
        let (mut mix, mut out) = (Mix::new(Seeds(seed), 1000, b"sha".to_vec()), Vec::new());
        for _ in 0..200 {
            mix.request(&mut out);
        }
        out
    };
    assert_eq!(requests(1), requests(1));
    assert_ne!(requests(1), requests(2));
}

#[test]
fn values_have_the_sizes_that_the_help_names() {
    let (text, mut random) = (vec![0; TEXT_BYTES], Seeds(1).stream("test", 0));
    let mut sizes: Vec<usize> = (0..100_000).map(|_| value(&text, &mut random).len()).collect();
    sizes.sort_unstable();
    assert_eq!((sizes[0], sizes[99_999] / 100), (100, 99));
    assert!((306..326).contains(&sizes[50_000]), "{}", sizes[50_000]);
    let mean = sizes.iter().sum::<usize>() / sizes.len();
    assert!((1230..1290).contains(&mean), "{mean}");
}
