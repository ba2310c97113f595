//! What hello messages can make a sentinel hold.

use super::trial::Trial;

fn say(trial: &mut Trial, host: &str, port: u16, id: &str, epoch: u64) {
    let message = format!("{host},{port},{id},{epoch},main,127.0.0.1,7000,0");
    trial.change(|sentinel, now| sentinel.on_hello(message.as_bytes(), now));
}

#[test]
fn a_message_with_an_impossible_id_host_or_epoch_is_ignored() {
    let mut trial = Trial::new(1, "");
    let id = "f".repeat(40);
    say(&mut trial, "127.0.0.1", 9, &"f".repeat(41), 0);
    say(&mut trial, &"h".repeat(256), 9, &id, 0);
    say(&mut trial, "a\nb", 9, &id, 0);
    for epoch in [u64::MAX, i64::MAX as u64] {
        say(&mut trial, "127.0.0.1", 9, &id, epoch);
        trial.vote(epoch, &id);
    }
    assert_eq!((trial.sentinel.groups["main"].members.len(), trial.sentinel.context.epoch()), (2, 0));
}

#[test]
fn a_group_has_a_limited_number_of_sentinels() {
    let mut trial = Trial::new(1, "");
    (1..3000).for_each(|port| say(&mut trial, "127.0.0.1", port, &format!("{port:040}"), 0));
    assert_eq!(trial.sentinel.groups["main"].members.len(), 255);
    trial.pass(12);
    assert!(trial.has_seen("+too-many-sentinels"));
}
