//! Reads arbitrary text as redis.conf, and as parameters of CONFIG SET. There must be no panic, and a refused
//! change must change nothing. The output of CONFIG REWRITE must give the same configuration, and must not
//! change when it is rewritten again.
//!
//! Input: the text of a file, then a zero byte, then names and values for CONFIG SET, each ended by a line
//! feed.
#![no_main]

use libfuzzer_sys::fuzz_target;
use seawall::config::Config;

/// The configuration without `rename-command`, which is not a parameter.
fn parameters(config: &Config) -> Config {
    let mut parameters = config.clone();
    parameters.renames.clear();
    parameters
}

/// Whether the text is accepted. Every `include` matches no file.
fn load(config: &mut Config, text: &[u8]) -> bool {
    config.load("redis.conf", text, &mut |_| Ok(Vec::new())).is_ok()
}

fn set(config: &mut Config, words: &[u8]) {
    let words: Vec<&[u8]> = words.split(|&byte| byte == b'\n').collect();
    let pairs: Vec<(&[u8], &[u8])> = words.as_chunks::<2>().0.iter().map(|pair| (pair[0], pair[1])).collect();
    let before = parameters(config);
    if config.set(&pairs, true).is_err() {
        assert_eq!(parameters(config), before, "a refused change");
    }
}

fn check_rewriting(config: &Config, old: &[u8]) {
    let new = config.rewrite(old);
    let mut again = Config::default();
    let outcome = again.load("rewritten", &new, &mut |_| Ok(Vec::new()));
    assert!(outcome.is_ok(), "{}\n{}", String::from_utf8_lossy(&new), outcome.unwrap_err());
    assert_eq!(parameters(&again), parameters(config), "{}", String::from_utf8_lossy(&new));
    assert_eq!(again.rewrite(&new), new, "a second time");
}

fuzz_target!(|data: &[u8]| {
    let mut parts = data.splitn(2, |&byte| byte == 0);
    let (text, words) = (parts.next().unwrap_or_default(), parts.next().unwrap_or_default());
    let mut config = Config::default();
    let is_valid = load(&mut config, text);
    set(&mut config, words);
    config.rewrite(text);
    config.get(&[text, words]);
    // If the server refuses a file it does not start, so only valid files are rewritten.
    check_rewriting(&config, if is_valid { text } else { b"" });
});
