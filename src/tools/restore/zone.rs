//! Time zones: in a time that was typed, and in the variable TZ.

use std::io::Read;
use std::path::Path;

use chrono::FixedOffset;

/// Where chrono looks for the file of a zone.
const DIRECTORIES: [&str; 4] =
    ["/usr/share/zoneinfo", "/share/zoneinfo", "/etc/zoneinfo", "/usr/share/lib/zoneinfo"];
/// What `date` prints. A name with several meanings is there several times.
const ABBREVIATIONS: &str = "wet+0 west+1 bst+1 cet+1 cest+2 eet+2 eest+3 msk+3 wat+1 cat+2 sast+2 eat+3 idt+3 pkt+5 \
    wib+7 hkt+8 sgt+8 jst+9 kst+9 awst+8 acst+9:30 acdt+10:30 aest+10 aedt+11 nzst+12 nzdt+13 hst-10 akst-9 akdt-8 \
    pdt-7 mst-7 mdt-6 est-5 edt-4 adt-3 pst-8 pst+8 cst-6 cst-5 cst+8 cdt-5 cdt-4 ast-4 ast+3 ist+5:30 ist+2 ist+1";

/// The offsets that a word in lower case can mean, as `z`, `+01:00`, `-0530`, `utc+1` or `cet`.
pub fn meanings(word: &str) -> Vec<FixedOffset> {
    match ["utc", "gmt", "z"].iter().find_map(|name| word.strip_prefix(name)).unwrap_or(word) {
        "" => Vec::from_iter(FixedOffset::east_opt(0)),
        rest if rest.starts_with(['+', '-']) => Vec::from_iter(offset(rest)),
        _ => ABBREVIATIONS.split(' ').filter_map(|it| offset(it.strip_prefix(word)?)).collect(),
    }
}

fn offset(text: &str) -> Option<FixedOffset> {
    let digits = text.strip_prefix(['+', '-'])?;
    let joined = || digits.split_at_checked(2).filter(|_| digits.len() == 4);
    let (hours, minutes) = digits.split_once(':').or_else(joined).unwrap_or((digits, "0"));
    let (hours, minutes) = (hours.parse::<u8>().ok()?, minutes.parse::<u8>().ok().filter(|it| *it < 60)?);
    let seconds = i32::from(hours) * 3600 + i32::from(minutes) * 60;
    FixedOffset::east_opt(if text.starts_with('-') { -seconds } else { seconds })
}

/// The value of TZ, if chrono would silently take another zone for it.
pub fn unknown_local() -> Option<String> {
    let name = std::env::var_os("TZ")?.to_string_lossy().into_owned();
    let file = name.strip_prefix(':').unwrap_or(&name);
    // An image without zone files runs in UTC.
    let is_utc = ["UTC", "GMT"].contains(&file.trim_start_matches("Etc/"))
        && chrono::Local::now().offset().local_minus_utc() == 0;
    let has_file = DIRECTORIES.iter().any(|it| is_zone_file(&Path::new(it).join(file)));
    (!name.is_empty() && !is_utc && !has_file && !is_rule(&name)).then_some(name)
}

fn is_zone_file(path: &Path) -> bool {
    let mut magic = [0; 4];
    std::fs::File::open(path).and_then(|mut file| file.read_exact(&mut magic)).is_ok() && magic == *b"TZif"
}

/// The form of POSIX, as in `JST-9` or `CET-1CEST,M3.5.0,M10.5.0/3`.
fn is_rule(text: &str) -> bool {
    let quoted = text.strip_prefix('<').and_then(|it| it.split_once('>'));
    let (name, rest) =
        quoted.unwrap_or(text.split_at(text.bytes().take_while(u8::is_ascii_alphabetic).count()));
    let (hours, summer) = rest.split_at(rest.bytes().take_while(|it| b"+-:0123456789".contains(it)).count());
    let is_offset = |hours: &str| hours.parse::<i8>().is_ok_and(|it| (-23..=23).contains(&it));
    (3..=7).contains(&name.len())
        && hours.split(':').next().is_some_and(is_offset)
        && (summer.is_empty() || summer.matches(',').count() == 2)
}
