//! A small server with a chosen bug. If the checkers do not detect it here, they would not detect it in a
//! real server.
#![allow(clippy::disallowed_methods, clippy::disallowed_types, reason = "a server with sockets and threads")]

mod stream;

use std::collections::BTreeMap;
use std::io::{Read, Write};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::sync::{Arc, Mutex};

use seawall_base::protocol::client::{DecodeLimits, Decoder, Value};
use seawall_base::protocol::reply::{Reply, Version};
use stream::Stream;

/// The server's bug. It shows about every [`EVERY`]th time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Lie {
    /// No bug.
    None,
    /// Acknowledges a write without executing it.
    Forgets,
    /// Reads data as it was some writes ago.
    Stale,
    /// Executes a write again after the next one.
    Twice,
    /// Executes only the first half of a transaction's writes.
    Half,
    /// Executes the second half of a transaction's writes some transactions later.
    Splits,
    /// Replies to a transaction's writes, but executes them after the next transaction.
    Swaps,
}

/// The bug affects one write or read in this many.
const EVERY: usize = 7;

type Words = Vec<Vec<u8>>;

#[derive(Clone, Debug)]
enum Entry {
    Text(Vec<u8>),
    /// Sets are lists here, because only a bug adds an element twice.
    List(Vec<Vec<u8>>),
    Stream(Stream),
}

type Data = BTreeMap<Vec<u8>, Entry>;

struct Server {
    lie: Lie,
    data: Data,
    /// The data as it was some writes ago.
    past: Data,
    writes: usize,
    reads: usize,
    /// Writes that are still to be executed.
    delayed: Vec<Words>,
}

/// Starts a stand-in on a free port. It runs until the process ends.
pub fn start(lie: Lie) -> SocketAddr {
    let listener = TcpListener::bind("127.0.0.1:0").expect("a free port");
    let address = listener.local_addr().expect("it is bound");
    let (data, past) = (Data::new(), Data::new());
    let server = Server { lie, data, past, writes: 0, reads: 0, delayed: Vec::new() };
    let server = Arc::new(Mutex::new(server));
    std::thread::spawn(move || {
        for stream in listener.incoming().flatten() {
            let server = Arc::clone(&server);
            std::thread::spawn(move || serve(stream, &server));
        }
    });
    address
}

fn serve(mut stream: TcpStream, server: &Mutex<Server>) {
    let mut decoder = Decoder::new(DecodeLimits::default());
    let mut queued: Option<Vec<Words>> = None;
    let mut buffer = [0; 4096];
    while let Ok(length @ 1..) = stream.read(&mut buffer) {
        decoder.feed(&buffer[..length]);
        let mut out = Vec::new();
        while let Ok(Some(request)) = decoder.next() {
            let parts = request.as_values().unwrap_or_default().iter().filter_map(Value::as_bytes);
            take(parts.map(<[u8]>::to_vec).collect(), &mut queued, server, &mut out);
        }
        if stream.write_all(&out).is_err() {
            return;
        }
    }
}

fn take(words: Words, queued: &mut Option<Vec<Words>>, server: &Mutex<Server>, out: &mut Vec<u8>) {
    let mut reply = Reply::new(out, Version::Resp2);
    let mut server = server.lock().expect("it does not panic");
    match (&words[0][..], queued.take()) {
        (b"MULTI", _) => {
            *queued = Some(Vec::new());
            reply.ok();
        }
        (b"EXEC", Some(requests)) => server.transact(requests, &mut reply),
        (_, Some(mut requests)) => {
            requests.push(words);
            *queued = Some(requests);
            reply.simple("QUEUED");
        }
        (_, None) => server.call(&words, &mut reply),
    }
}

fn is_read(words: &Words) -> bool {
    matches!(&words[0][..], b"GET" | b"LRANGE" | b"SMEMBERS" | b"XRANGE" | b"XPENDING" | b"XINFO")
}

impl Server {
    fn call(&mut self, words: &Words, reply: &mut Reply) {
        if is_read(words) {
            return self.read(words, reply);
        }
        let lies = self.counts_write();
        let delayed = std::mem::take(&mut self.delayed);
        match self.lie {
            Lie::Forgets if lies => carry_out(&mut self.data.clone(), words, reply),
            _ => carry_out(&mut self.data, words, reply),
        }
        self.catch_up(delayed);
        if self.lie == Lie::Twice && lies {
            self.delayed.push(words.clone());
        }
    }

    fn read(&mut self, words: &Words, reply: &mut Reply) {
        self.reads += 1;
        let is_stale = self.lie == Lie::Stale && self.reads.is_multiple_of(EVERY);
        carry_out(if is_stale { &mut self.past } else { &mut self.data }, words, reply);
    }

    fn transact(&mut self, requests: Vec<Words>, reply: &mut Reply) {
        reply.array(requests.len());
        let writes: Vec<Words> = requests.iter().filter(|words| !is_read(words)).cloned().collect();
        if !matches!(self.lie, Lie::Half | Lie::Splits | Lie::Swaps) || writes.is_empty() {
            return requests.iter().for_each(|words| self.call(words, reply));
        }
        let lies = self.counts_write();
        let is_time = lies || self.lie != Lie::Splits;
        let delayed = if is_time { std::mem::take(&mut self.delayed) } else { Vec::new() };
        // The reply is that of a correct server.
        let mut shown = self.data.clone();
        requests.iter().for_each(|words| carry_out(&mut shown, words, reply));
        match self.lie {
            Lie::Half if lies => self.catch_up(writes[..writes.len() / 2].to_vec()),
            Lie::Splits if lies => {
                let (now, later) = writes.split_at(writes.len() / 2);
                self.catch_up(now.to_vec());
                self.delayed = later.to_vec();
            }
            Lie::Swaps if lies => self.delayed = writes,
            _ => self.data = shown,
        }
        self.catch_up(delayed);
    }

    /// Counts a write. Returns whether the bug affects it.
    fn counts_write(&mut self) -> bool {
        self.writes += 1;
        if self.lie == Lie::Stale && self.writes.is_multiple_of(EVERY) {
            self.past = self.data.clone();
        }
        self.writes.is_multiple_of(EVERY)
    }

    fn catch_up(&mut self, writes: Vec<Words>) {
        let mut nowhere = Vec::new();
        let mut reply = Reply::new(&mut nowhere, Version::Resp2);
        writes.iter().for_each(|words| carry_out(&mut self.data, words, &mut reply));
    }
}

fn carry_out(data: &mut Data, words: &Words, reply: &mut Reply) {
    match &words[0][..] {
        // Clients send two scripts. The one with a single argument adds to a set.
        b"EVAL" if words.len() == 5 => {
            let add = vec![b"SADD".to_vec(), words[3].clone(), words[4].clone()];
            return carry_out(data, &add, reply);
        }
        b"PUBLISH" => return reply.integer(0),
        _ => {}
    }
    let key = match &words[0][..] {
        b"EVAL" => &words[3],
        b"XREADGROUP" => &words[7],
        b"XINFO" => &words[2],
        _ => &words[1],
    };
    if words[0][0] == b'X' {
        let entry = data.entry(key.clone()).or_insert_with(|| Entry::Stream(Stream::default()));
        let Entry::Stream(stream) = entry else { return reply.error("WRONGTYPE") };
        return stream.carry_out(words, reply);
    }
    let text = match data.get(key) {
        Some(Entry::Text(text)) => Some(text.clone()),
        _ => None,
    };
    match &words[0][..] {
        b"GET" => bulk(text, reply),
        b"SET" => {
            data.insert(key.clone(), Entry::Text(words[2].clone()));
            reply.ok();
        }
        b"INCR" => {
            let number =
                text.map_or(0, |text| String::from_utf8_lossy(&text).parse::<i64>().expect("a number"));
            data.insert(key.clone(), Entry::Text((number + 1).to_string().into_bytes()));
            reply.integer(number + 1);
        }
        // The other script is a compare-and-set.
        b"EVAL" => {
            let agrees = text.as_ref() == Some(&words[4]);
            if agrees {
                data.insert(key.clone(), Entry::Text(words[5].clone()));
            }
            reply.integer(i64::from(agrees));
        }
        _ => list(data.entry(key.clone()).or_insert_with(|| Entry::List(Vec::new())), words, reply),
    }
}

fn list(entry: &mut Entry, words: &Words, reply: &mut Reply) {
    let Entry::List(list) = entry else { return reply.error("WRONGTYPE") };
    match &words[0][..] {
        b"SADD" | b"RPUSH" => list.push(words[2].clone()),
        b"LPUSH" => list.insert(0, words[2].clone()),
        b"RPOP" => return bulk(list.pop(), reply),
        b"SMEMBERS" | b"LRANGE" => {
            reply.array(list.len());
            return list.iter().for_each(|element| reply.bulk(element));
        }
        _ => return reply.error("ERR unknown command"),
    }
    reply.integer(if words[0] == b"SADD" { 1 } else { list.len() as i64 });
}

fn bulk(text: Option<Vec<u8>>, reply: &mut Reply) {
    match text {
        Some(text) => reply.bulk(&text),
        None => reply.null(),
    }
}
