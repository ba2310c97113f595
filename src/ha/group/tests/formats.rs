//! What is written is read again, and damaged bytes cause no panic.

use bytes::BytesMut;
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::Index;
use seawall_base::send_queue::SendQueue;

use super::values::{address, header, hello, message, saved_state};
use crate::group::frames::{self, Frame};
use crate::group::hello::Hello;
use crate::group::raft::Message;
use crate::group::{Address, Header, Note, SavedState};

/// A frame that can be compared.
#[derive(Clone, PartialEq, Debug)]
enum Sent {
    Hello(Box<Hello>),
    Message(Message),
}

fn traffic() -> impl Strategy<Value = Vec<Sent>> {
    let hello = hello().prop_map(|hello| Sent::Hello(Box::new(hello)));
    vec(prop_oneof![1 => hello, 4 => message().prop_map(Sent::Message)], 1..5)
}

fn encoded(traffic: &[Sent]) -> Vec<u8> {
    let (mut queue, mut bytes) = (SendQueue::default(), Vec::new());
    traffic.iter().for_each(|sent| match sent {
        Sent::Hello(hello) => frames::push_hello(&mut queue, hello),
        Sent::Message(message) => frames::push_message(&mut queue, message),
    });
    while let Some(part) = queue.unsent() {
        bytes.extend_from_slice(part);
        queue.note_sent(part.len());
    }
    bytes
}

/// The hellos and messages in bytes that arrive in these parts, and the number of bytes that are left.
fn decoded<'a>(parts: impl IntoIterator<Item = &'a [u8]>) -> Result<(Vec<Sent>, usize), &'static str> {
    let (mut input, mut traffic) = (BytesMut::new(), Vec::new());
    for part in parts {
        input.extend_from_slice(part);
        while let Some(frame) = frames::take(&mut input, true)? {
            match frame {
                Frame::Hello(hello) => traffic.push(Sent::Hello(hello)),
                Frame::Message(message) => traffic.push(Sent::Message(message)),
                Frame::Check(..) | Frame::Line(_) | Frame::Unknown => {}
            }
        }
    }
    Ok((traffic, input.len()))
}

fn frame(kind: u8, content: &[u8]) -> Vec<u8> {
    [&[kind][..], &(content.len() as u64).to_le_bytes(), content].concat()
}

fn changed(mut bytes: Vec<u8>, changes: &[(Index, u8)]) -> Vec<u8> {
    changes.iter().for_each(|(at, byte)| *at.get_mut(&mut bytes) = *byte);
    bytes
}

proptest! {
    #[test]
    fn frames_arrive_wherever_the_bytes_are_cut(traffic in traffic(), length in 2..2000_usize) {
        let bytes = encoded(&traffic);
        for length in [1, length, bytes.len()] {
            prop_assert_eq!(decoded(bytes.chunks(length)), Ok((traffic.clone(), 0)));
        }
    }

    #[test]
    fn what_a_later_version_adds_is_skipped(message in message(), added in vec(any::<u8>(), 0..40)) {
        let traffic = vec![Sent::Message(message)];
        let longer = frame(b'M', &[&encoded(&traffic)[9..], &added].concat());
        let unknown = [frame(b'Z', &added), frame(b'M', &[&[0x3f; 16][..], &added].concat())].concat();
        prop_assert_eq!(decoded([&b"+OK\r\n"[..], &unknown, &longer]), Ok((traffic, 0)));
    }

    #[test]
    fn a_message_that_lacks_its_end_is_refused(message in message(), at: Index) {
        let content = &encoded(&[Sent::Message(message)])[9..];
        prop_assert!(decoded([&frame(b'M', &content[..at.index(content.len())])[..]]).is_err());
    }

    #[test]
    fn arbitrary_bytes_cause_no_panic(bytes in vec(any::<u8>(), 0..200), kind in 0..11_u64) {
        let message = frame(b'M', &[&[0; 8][..], &kind.to_le_bytes(), &bytes].concat());
        for input in [&bytes, &message, &frame(b'H', &bytes), &frame(b'C', &message[9..])] {
            let _ = decoded([&input[..]]);
        }
        let _ = (Header::parse(&bytes), Note::parse(&bytes), SavedState::parse(&bytes));
    }

    #[test]
    fn damaged_frames_cause_no_panic(traffic in traffic(), changes in vec(any::<(Index, u8)>(), 1..4)) {
        let _ = decoded([&changed(encoded(&traffic), &changes)[..]]);
    }

    #[test]
    fn a_hello_is_read_again_also_with_a_new_field(hello in hello()) {
        prop_assert_eq!(Hello::parse(hello.text().as_bytes()), Some(hello.clone()));
        prop_assert_eq!(Hello::parse(format!("{} later=1", hello.text()).as_bytes()), Some(hello));
    }

    #[test]
    fn a_header_is_read_again_and_is_no_note(header in header()) {
        prop_assert_eq!(Note::parse(header.text().as_bytes()), None);
        prop_assert_eq!(Header::parse(header.text().as_bytes()), Some(header));
    }

    #[test]
    fn an_address_is_read_again(address in address()) {
        prop_assert_eq!(address.to_string().to_uppercase().parse(), Ok(address.clone()));
        prop_assert_eq!(Address::parse(&address.host, address.port), Ok(address));
    }

    #[test]
    fn an_address_that_is_accepted_can_be_written(text in r"\[?[a-cA0-2:., =/]{0,8}\]?(:[0-9+]{0,6})?") {
        if let Ok(address) = Address::parse(&text, 6379) {
            prop_assert!(!address.to_string().contains([' ', ',', '/', '=']));
            prop_assert_eq!(address.to_string().parse(), Ok(address));
        }
    }

    #[test]
    fn a_saved_state_is_read_again(state in saved_state()) {
        prop_assert_eq!(SavedState::parse(state.text().as_bytes()), Some(state));
    }

    #[test]
    fn a_damaged_state_is_never_read_as_another_one(state in saved_state(), flipped in 1..=u8::MAX) {
        let text = state.text().into_bytes();
        for at in 0..text.len() {
            let mut damaged = text.clone();
            damaged[at] ^= flipped;
            prop_assert!(SavedState::parse(&damaged).is_none_or(|read| read == state));
            prop_assert!(SavedState::parse(&text[..at]).is_none_or(|read| read == state));
        }
    }
}

#[test]
fn frame_beyond_its_limit_is_refused_by_its_head() {
    let takes = |kind: u8, length: u64, has_hello| {
        frames::take(&mut BytesMut::from(&[&[kind][..], &length.to_le_bytes()].concat()[..]), has_hello)
            .is_ok()
    };
    assert!(takes(b'M', 1 << 30, true));
    assert!(!takes(b'M', 1 << 30, false));
    assert!(!takes(b'M', u64::MAX, true));
    assert!(!takes(b'H', 1 << 20, true));
    assert!(!takes(b'Z', 1 << 30, true));
}

#[test]
fn epoch_that_could_overflow_is_refused() {
    let vote = |epoch: u64| frame(b'M', [epoch, 3].map(u64::to_le_bytes).as_flattened());
    assert!(decoded([&vote(7)[..]]).is_ok());
    assert!(decoded([&vote(u64::MAX)[..]]).is_err());
}
