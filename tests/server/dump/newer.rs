//! Files and payloads of servers that are newer than those that the other tests can start. The bytes of hash
//! templates are made by hand, from the description of the format.

use seawall::dump::footer;
use seawall::persistence::rdb::{Broken, Loader, Part};
use seawall::protocol::client::Value as Reply;

use super::peers::{Ours, Server};
use super::values::{limits, tell, view};

/// The listpacks `a b`, and `7 x y`: the number of a template, and two values.
const NAMES: &[u8] = b"\x0d\x0d\0\0\0\x02\0\x81a\x02\x81b\x02\xff";
const VALUES: &[u8] = b"\x0f\x0f\0\0\0\x03\0\x07\x01\x81x\x02\x81y\x02\xff";
/// Defines template 7 with the fields `a` and `b`.
const TEMPLATE: &[u8] = b"\xf2\x07\x02\x01a\x01b";

/// Reads a file without a checksum, byte by byte. Returns a line for each key, AUX field and skipped module.
fn read(header: &str, body: &[&[u8]]) -> Result<Vec<String>, Broken> {
    let file = [header.as_bytes(), &body.concat(), b"\xff\0\0\0\0\0\0\0\0"].concat();
    let (mut loader, mut lines) = (Loader::new(limits(), file.len() as u64, true), Vec::new());
    for byte in file.chunks(1) {
        loader.feed(byte);
        while let Some(part) = loader.next()? {
            match part {
                Part::Entry { key, value, .. } => lines.push(line(&key, &tell(view(&value)))),
                Part::Aux { name, value } => lines.push(line(&name, &[value.escape_ascii().to_string()])),
                _ => {}
            }
        }
    }
    assert_eq!(loader.position(), file.len() as u64);
    Ok(lines.into_iter().chain(loader.take_skipped_modules()).collect())
}

fn line(name: &[u8], told: &[String]) -> String {
    format!("{} {}", name.escape_ascii(), told.join(" "))
}

fn sealed(body: &[&[u8]]) -> Vec<u8> {
    let mut payload = body.concat();
    footer::seal(&mut payload, 15);
    payload
}

#[test]
fn hashes_with_templates_are_loaded_as_ordinary_ones() {
    let plain = read("REDIS0010", &[b"\x04\x01k\x02\x01a\x01x\x01b\x01y"]).expect("a plain hash");
    assert_eq!(read("REDIS0015", &[TEMPLATE, b"\x1e\x01k", VALUES]), Ok(plain.clone()));
    assert_eq!(read("REDIS0015", &[TEMPLATE, b"\x20\x01k\x07\x01x\x01y"]), Ok(plain));
}

#[test]
fn a_hash_that_does_not_fit_its_template_is_refused() {
    for templates in [&b""[..], b"\xf2\x07\x01\x01a", b"\xf2\x07\x02\x01a\x01a", b"\xf2\x07\0"] {
        let broken = read("REDIS0015", &[templates, b"\x1e\x01k", VALUES]).expect_err("no such template");
        assert_eq!(broken.key.as_deref(), Some(&b"k"[..]));
    }
    assert!(read("REDIS0015", &[TEMPLATE, TEMPLATE]).is_err());
}

#[test]
fn payloads_with_templates_are_restored_if_they_have_the_names() {
    let mut ours = Ours::new();
    let expected: Vec<Reply> = ours.run_all("HSET k a x b y; HGETALL k").split_off(1);
    for names in [[b"\0", NAMES].concat(), b"\x01\x02\x01a\x01b".to_vec()] {
        for payload in [sealed(&[b"\x1d", &names, VALUES]), sealed(&[b"\x1f", &names, b"\x01x\x01y"])] {
            assert_eq!(ours.restore(&payload, "HGETALL k").as_ref(), Ok(&expected));
        }
    }
    assert!(ours.restore(&sealed(&[b"\x1e", VALUES]), "HGETALL k").is_err());
}

#[test]
fn auxiliary_data_of_modules_is_skipped_and_named() {
    // The module's ID, when the data is loaded, a text, a double, and the end.
    let aux = b"\xf7\x81\x45\xe2\x52\x38\xdf\x91\x2c\x03\x02\x02\x05\x02ab\x04\0\0\0\0\0\0\0\0\0";
    assert_eq!(read("REDIS0014", &[aux, b"\0\x01k\x01v", aux]).expect("a file"), ["k v", "ReJSON-RL"]);
}

#[test]
fn a_key_of_an_unknown_type_is_refused_by_name() {
    for (header, code, what) in [
        ("REDIS0014", 28, "a value of the type array, which is not supported"),
        ("REDIS0031", 99, "unknown opcode or value type 99 in RDB version 31"),
        ("VALKEY081", 23, "a value of the type path hash, which is not supported"),
        ("VALKEY095", 27, "unknown opcode or value type 27 in RDB version 95"),
    ] {
        let broken = read(header, &[&[code], b"\x04name\x01\0"]).expect_err("an unknown type");
        assert_eq!((broken.what.as_str(), broken.key.as_deref()), (what, Some(&b"name"[..])));
    }
}

#[test]
fn a_file_of_valkey_tells_which_slots_are_being_imported() {
    let lines = read("VALKEY081", &[b"\xf3\x03job\x02\0\x05\x09\x09", b"\0\x01k\x01v"]);
    assert_eq!(lines.expect("a file"), ["slot-import job:0-5 9-9", "k v"]);
}
