//! A proxy that makes a server look like one of the future, whose payloads have an unknown version and unknown types.

use std::io::{self, Read, Write};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::sync::{Arc, Mutex};

use seawall::dump::footer;
use seawall::protocol::client::{DecodeLimits, Decoder, Value, encode};

use crate::process::Server;

const VERSION: u16 = 77;
const TYPE_OFFSET: u8 = 100;

/// Sees each request before the server does, and may answer in its place.
type Hook = dyn FnMut(&[&[u8]]) -> Option<Vec<u8>> + Send;

/// Returns its address.
pub fn proxy(server: &Server, hook: impl FnMut(&[&[u8]]) -> Option<Vec<u8>> + Send + 'static) -> String {
    let (listener, port) = (TcpListener::bind("127.0.0.1:0").unwrap(), server.port);
    let (address, hook) = (listener.local_addr().unwrap().to_string(), Arc::new(Mutex::new(hook)));
    std::thread::spawn(move || {
        for near in listener.incoming().flatten() {
            let (far, hook) = (TcpStream::connect(("127.0.0.1", port)).unwrap(), hook.clone());
            std::thread::spawn(move || serve(near, far, &*hook));
        }
    });
    address
}

fn serve(mut near: TcpStream, mut far: TcpStream, hook: &Mutex<Hook>) -> Option<()> {
    let [mut requests, mut replies] = [(); 2].map(|()| Decoder::new(DecodeLimits::default()));
    near.set_nodelay(true).ok()?;
    loop {
        let (request, mut bytes) = (receive(&mut near, &mut requests)?.0, Vec::new());
        let words = Vec::from_iter(request.as_values()?.iter().filter_map(Value::as_bytes));
        if let Some(reply) = hook.lock().unwrap()(&words) {
            near.write_all(&reply).ok()?;
            continue;
        }
        encode(&mut bytes, &words);
        far.write_all(&bytes).ok()?;
        if words[0] == b"HELLO" {
            return pass_all(near, far);
        }
        match receive(&mut far, &mut replies)? {
            (Value::Bulk(payload), _) if words[0] == b"DUMP" => {
                near.write_all(&of_the_future(payload)).ok()?
            }
            (_, reply) => near.write_all(&reply).ok()?,
        }
    }
}

/// The next value, and the bytes that were read for it.
fn receive(socket: &mut TcpStream, decoder: &mut Decoder) -> Option<(Value, Vec<u8>)> {
    let (mut bytes, mut buffer) = (Vec::new(), [0; 1 << 14]);
    loop {
        if let Some(value) = decoder.next().unwrap() {
            return Some((value, bytes));
        }
        let length = socket.read(&mut buffer).ok().filter(|it| *it > 0)?;
        decoder.feed(&buffer[..length]);
        bytes.extend(&buffer[..length]);
    }
}

/// For the connection on which the server reports changes without being asked.
fn pass_all(near: TcpStream, far: TcpStream) -> Option<()> {
    let pass = |mut from: &TcpStream, mut to: &TcpStream| {
        (io::copy(&mut from, &mut to), to.shutdown(Shutdown::Both))
    };
    std::thread::scope(|scope| {
        scope.spawn(|| pass(&far, &near));
        pass(&near, &far).0.ok().map(drop)
    })
}

fn of_the_future(mut payload: Vec<u8>) -> Vec<u8> {
    payload[0] += TYPE_OFFSET;
    payload.truncate(payload.len() - footer::FOOTER_BYTES);
    payload.extend(VERSION.to_le_bytes());
    payload.extend(footer::checksum(&payload).to_le_bytes());
    [format!("${}\r\n", payload.len()).as_bytes(), &payload, b"\r\n"].concat()
}
