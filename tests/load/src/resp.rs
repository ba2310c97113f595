//! As much of RESP2 as the load needs. Replies are skipped without being copied.

use std::io;

/// The first byte of a reply, which says its type.
pub type ReplyType = u8;

pub fn encode(out: &mut Vec<u8>, words: &[&[u8]]) {
    header(out, b'*', words.len());
    for word in words {
        header(out, b'$', word.len());
        out.extend_from_slice(word);
        out.extend_from_slice(b"\r\n");
    }
}

fn header(out: &mut Vec<u8>, kind: u8, length: usize) {
    out.push(kind);
    out.extend_from_slice(itoa::Buffer::new().format(length).as_bytes());
    out.extend_from_slice(b"\r\n");
}

/// The length of the first reply in `input`, or `None` if it is incomplete. An error reply is an error.
pub fn reply_length(input: &[u8]) -> io::Result<Option<usize>> {
    let (mut at, mut missing) = (0, 1_usize);
    while missing > 0 {
        let rest = &input[at..];
        let Some(end) = rest.iter().position(|&byte| byte == b'\n') else { return Ok(None) };
        let line = rest[..end].trim_ascii_end();
        at += end + 1;
        missing -= 1;
        match line {
            [b'+' | b':', ..] | b"$-1" | b"*-1" => {}
            [b'$', digits @ ..] => at += length(digits).ok_or_else(|| unexpected(line))? + 2,
            [b'*', digits @ ..] => missing += length(digits).ok_or_else(|| unexpected(line))?,
            _ => return Err(unexpected(line)),
        }
        if at > input.len() {
            return Ok(None);
        }
    }
    Ok(Some(at))
}

fn length(digits: &[u8]) -> Option<usize> {
    str::from_utf8(digits).ok()?.parse::<u32>().ok().map(|length| length as usize)
}

pub fn unexpected(reply: &[u8]) -> io::Error {
    io::Error::other(format!("the server has replied {}", reply[..reply.len().min(200)].escape_ascii()))
}

#[test]
fn a_reply_is_complete_at_its_last_byte() {
    for reply in ["+OK\r\n", ":1\r\n", "$-1\r\n", "$3\r\n-\r\n\r\n", "*0\r\n", "*2\r\n*1\r\n:1\r\n$0\r\n\r\n"]
    {
        let input = format!("{reply}+next\r\n");
        for cut in 0..=input.len() {
            let expected = (cut >= reply.len()).then_some(reply.len());
            assert_eq!(reply_length(&input.as_bytes()[..cut]).unwrap(), expected, "{reply:?} at {cut}");
        }
    }
}

#[test]
fn errors_are_found_inside_arrays_too() {
    for reply in ["-OOM\r\n", "*2\r\n:1\r\n-ERR\r\n", "$x\r\n", "\r\n"] {
        assert!(reply_length(reply.as_bytes()).is_err(), "{reply:?}");
    }
}
