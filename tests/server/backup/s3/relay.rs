//! Passes HTTP requests to a server on loopback, with faults.

use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::{TcpListener, TcpStream};

#[derive(Clone, Copy, Debug)]
pub enum Fault {
    /// The server gets half of the request.
    CutRequest,
    /// The server runs the request, and the client gets half of the reply.
    CutReply,
    /// A bit of the request's body is flipped.
    Damage,
    /// The relay answers with this status and code. As real servers do, it repeats the request with its signature.
    Refuse(u16, &'static str),
}

/// `choose` gets the first line of each request. Returns the relay's URL.
pub fn start(port: u16, mut choose: impl FnMut(&str) -> Option<Fault> + Send + 'static) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    std::thread::spawn(move || {
        for mut near in listener.incoming().flatten() {
            let reply = read(&near).and_then(|(line, request)| answer(port, &line, request, choose(&line)));
            let _ = near.write_all(&reply.unwrap_or_default());
        }
    });
    url
}

/// Returns the first line, and a request after which the server closes the connection.
pub fn read(socket: &TcpStream) -> io::Result<(String, Vec<u8>)> {
    let mut input = BufReader::new(socket);
    let lines = Vec::from_iter(input.by_ref().lines().map_while(Result::ok).take_while(|it| !it.is_empty()));
    let length = lines.iter().find_map(|it| it.strip_prefix("content-length: ")?.parse().ok()).unwrap_or(0);
    let mut request = (lines.join("\r\n") + "\r\nconnection: close\r\n\r\n").into_bytes();
    input.take(length).read_to_end(&mut request)?;
    Ok((lines.into_iter().next().unwrap_or_default(), request))
}

fn answer(port: u16, line: &str, mut request: Vec<u8>, fault: Option<Fault>) -> io::Result<Vec<u8>> {
    let (mut far, mut reply) = (TcpStream::connect(("127.0.0.1", port))?, Vec::new());
    match fault {
        Some(Fault::Refuse(status, code)) => return Ok(refusal(status, code, line)),
        Some(Fault::CutRequest) => return far.write_all(&request[..request.len() / 2]).map(|()| reply),
        Some(Fault::Damage) => *request.last_mut().unwrap() ^= 1,
        Some(Fault::CutReply) | None => {}
    }
    far.write_all(&request)?;
    far.read_to_end(&mut reply)?;
    reply.truncate(reply.len() / if matches!(fault, Some(Fault::CutReply)) { 2 } else { 1 });
    Ok(reply)
}

fn refusal(status: u16, code: &str, line: &str) -> Vec<u8> {
    let body = format!("<Error><Code>{code}</Code><Message>{line}</Message></Error>");
    format!("HTTP/1.1 {status} No\r\nconnection: close\r\ncontent-length: {}\r\n\r\n{body}", body.len())
        .into_bytes()
}
