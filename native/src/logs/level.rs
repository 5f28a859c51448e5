//! The severity of a record that was sent without one.

use super::body::{Item, Text};
use super::header::find_level;
use super::text::level_of_stack;

/// In the order of preference. A name is better than a number, and `severity` often describes something else.
const LEVEL_KEYS: &[&str] = &[
    "levelname",
    "level_name",
    "level",
    "@level",
    "log.level",
    "record.level.name",
    "@l",
    "Level",
    "LEVEL",
    "lvl",
    "LogLevel",
    "logLevel",
    "loglevel",
    "log_level",
    "severity_text",
    "severity",
    "Severity",
    "s",
];
/// The severities of syslog, from 0 to 7.
const PRIORITIES: [&str; 8] = ["emerg", "alert", "crit", "err", "warning", "notice", "info", "debug"];
const MAX_SYSLOG_PRIORITY: usize = 191;

/// Returns the severity number for the name of a level in any case, or for a number of Pino. Otherwise returns 0.
pub fn severity(level: &[u8]) -> u8 {
    let level = level.split(|&byte| byte == b'+').next().unwrap_or_default(); // Go's slog has ERROR+4
    let mut buffer = [0; 16];
    let Some(name) = buffer.get_mut(..level.len()) else { return 0 };
    name.copy_from_slice(level);
    name.make_ascii_lowercase();
    match &*name {
        b"silly" | b"debug-4" | b"trace" | b"trce" | b"trc" | b"10" => 1,
        b"verbose" | b"vrb" | b"finest" | b"finer" | b"v" => 1,
        b"http" | b"debug" | b"debu" | b"dbug" | b"dbg" | b"fine" | b"d" | [b'd', b'1'..=b'5'] | b"20" => 5,
        b"info" | b"information" | b"informational" | b"inf" | b"note" | b"log" | b"success" | b"i" | b"30" => 9,
        b"notice" => 10,
        b"warn" | b"warning" | b"wrn" | b"w" | b"40" => 13,
        b"error" | b"erro" | b"eror" | b"err" | b"fail" | b"severe" | b"e" | b"50" => 17,
        b"fatal" | b"fata" | b"ftl" | b"critical" | b"crit" | b"dpanic" | b"panic" | b"f" | b"60" => 21,
        b"alert" => 22,
        b"emerg" | b"emergency" => 23,
        _ => 0,
    }
}

/// Returns the name of a level, and the index of the item that has it.
///
/// The items before `first_member` are preferred. `message` is empty if it only repeats the items.
pub fn derive_level<'a>(items: &[Item<'a>], first_member: usize, message: &[u8]) -> (Text<'a>, Option<usize>) {
    let find = |key: &[u8]| items.iter().find(|item| *item.key == *key);
    let candidates = items.iter().enumerate().filter_map(|(index, item)| {
        // `s` is the level in the logs of MongoDB, which also have `c`.
        let rank = item.rank(LEVEL_KEYS).filter(|_| *item.key != *b"s" || find(b"c").is_some())?;
        (severity(&item.text) > 0).then_some((index >= first_member, rank, index))
    });
    if let Some((_, _, index)) = candidates.min() {
        return (items[index].text.clone(), Some(index));
    }
    // Serilog's compact format, whose time is @t, omits this level.
    if find(b"@t").is_some() && find(b"@l").is_none() {
        return (b"Information".into(), None);
    }
    // The journal gives one priority to all that a program prints, so the line knows better.
    let in_journal = || match *find(b"PRIORITY")?.text {
        [digit @ b'0'..=b'7'] => Some(PRIORITIES[usize::from(digit - b'0')].as_bytes()),
        _ => None,
    };
    let in_header = || find_level(message).filter(|word| severity(word) > 0);
    let level = syslog_level(message).or_else(in_header).or_else(|| level_of_stack(message)).or_else(in_journal);
    (level.unwrap_or_default().to_vec().into(), None)
}

/// Returns the level of a line that starts with a priority, such as `<11>`.
fn syslog_level(line: &[u8]) -> Option<&[u8]> {
    let rest = line.strip_prefix(b"<")?;
    let digits =
        &rest[..rest.iter().take(4).position(|byte| !byte.is_ascii_digit()).filter(|&end| rest[end] == b'>')?];
    let priority = std::str::from_utf8(digits).ok()?.parse::<usize>().ok()?;
    (priority <= MAX_SYSLOG_PRIORITY).then(|| PRIORITIES[priority % 8].as_bytes())
}
