//! The level in the header of a line of text.
//!
//! A header is a sequence of fields: times, numbers, and names of hosts, threads and loggers. Prose, a quote or a URL
//! ends it, because a visitor may have written the words that follow. A level is recognized by how it is marked, or
//! else by its position. The grammar is one regular expression, whose automaton is twice as fast as a loop over fields.

use std::sync::LazyLock;

use regex::bytes::Regex;

use super::text::{QUOTED, compile};

const CAPITALS: &str = "(?:TRACE|TRC|VERBOSE|VRB|FINEST|FINER|FINE|DEBUG|DEBU|DBUG|DBG|INFORMATION|INFO|INF|SUCCESS|\
    NOTICE|WARNING|WARN|WRN|ERROR|ERRO|EROR|ERR|SEVERE|FATAL|FATA|FTL|CRITICAL|CRIT|PANIC|EMERGENCY|EMERG)";
const ANY_CASE: &str = "(?i:trace|trce|verbose|debug|dbug|dbg|info|information|informational|notice|warn|warning|wrn|\
    error|err|fail|severe|fatal|critical|crit|dpanic|panic|emerg)";
/// Other names often start a sentence: `critical section entered`, `Debug mode is off`.
const LOWER_CASE: &str = "(?:verbose|debug|info|notice|warn|warning|err|error|crit|fatal)";
const LETTER: &str = "[VDIWEF]";
/// Of syslog. Other names before a dot are loggers or hosts: `uvicorn.error`, `shop.info`.
const FACILITY: &str = r"(?i:kern|user|mail|daemon|auth|authpriv|syslog|lpr|news|uucp|cron|ftp|local\d)";

const GAP: &str = r"[ \t|]+";
const WORD: &str = "[A-Za-z][a-z]*";
const BRACKETS: &str = r"\[[^\]\n]*\]";
/// A byte of a field outside of brackets.
const PLAIN: &str = r#"[^ \t\n"'?\[|=/]"#;
/// With the numbers of its date and zone.
const TIME: &str = r"[\d/.:T_-]*\d:\d\d:\d\d[\d.,:Z+-]*";
const DAY: &str = r"(?:[A-Z][a-z][a-z],? +){1,2}\d\d?";
const ADDRESS: &str = r"(?:\d+\.\d+\.\d+\.\d+|[0-9a-f:]*::[0-9a-f:.]*|(?:[0-9a-f]+:){7}[0-9a-f]+)";

/// Matches a line up to its level, which is the last word or sign of the match. Earlier alternatives win.
static UP_TO_LEVEL: LazyLock<Regex> = LazyLock::new(|| {
    let (header, marked, positioned) = (header(), marked_level(), positioned_level());
    // An access log begins with the name that a visitor gave. This match ends with a month, which is no level.
    let access = format!(r#"{ADDRESS} - [^"\n]*\[\d\d/[A-Z][a-z]+/"#);
    // Redis and its forks write a sign after the process, its role and the time.
    let sign = format!(r"(?:\d+:[A-Z]|\[\d+\]) \d+ {WORD} (?:\d+ )?{TIME} [.*#-] ");
    compile(&format!(r"^(?:{sign}|{WORD} {CAPITALS}\b|{header}(?:{access}|{marked})|{header}(?:{positioned}))"))
});

/// Returns the word in the place of the level. It can be an unknown name, as in `level=loud`.
pub fn find_level(line: &[u8]) -> Option<&[u8]> {
    match UP_TO_LEVEL.find(line)?.as_bytes() {
        [.., b'0'..=b'9', b' ', b'.' | b'-', b' '] => Some(b"debug"),
        [.., b' ', b'*', b' '] => Some(b"notice"),
        [.., b' ', b'#', b' '] => Some(b"warning"),
        text @ [.., b'0'..=b'9', b')'] => text.chunks(1).rfind(|letter| letter[0].is_ascii_uppercase()),
        text => text.rsplit(|byte| !byte.is_ascii_alphabetic()).find(|word| !word.is_empty()),
    }
}

/// Returns the pattern for as few fields as possible, each with the gap after it.
fn header() -> String {
    let rest = format!(r"(?:{PLAIN}|/\w|{BRACKETS})*");
    let fields = [
        // Not a plain word: `10:00:00`, `sshd[7]:`, `shop.cart`, `MainThread`
        format!(r"(?:[A-Za-z]*(?:[{PLAIN}--A-Za-z]|{BRACKETS})|[A-Za-z]+(?:[A-Z]|/\w)){rest}"),
        // `pid=7`, `/app/main.py:12`, `(main thread)`
        r"[\w.]+=[\w.:-]*|/[\w./-]+:\d+:?|\([\w #.:-]+\)".into(),
        // One plain word after a number, a dash or brackets is a host or a logger.
        // Between bars, tabs or dashes, there can be two.
        format!(r"(?:[0-9]{rest}|-|(?:{BRACKETS})+)(?:{GAP}{WORD}|(?: *\| *{WORD}(?: {WORD})?)+ *\||(?:\t{WORD})+)"),
        format!("- {WORD} {WORD} -"),
        format!(r"{DAY},?"),
    ];
    // `shop -`, `shop 10:00:00`
    let start = format!(r"{WORD} +(?:[A-Z][a-z][a-z] +)?[0-9|-][^ \t\n]*{GAP}");
    format!(r"[ \t]*(?:{start})??(?:(?:{}){GAP})*?", fields.join("|"))
}

/// Returns the pattern for a field in which capitals, punctuation or a key show that a word is the level.
fn marked_level() -> String {
    // Fields need no gap between them if they have punctuation.
    let joined = format!(r"(?:[\w.:,-]*{BRACKETS})*?");
    // In logfmt, a key without a value can follow.
    let pair = format!(r#"[\w.@-]+=(?:{QUOTED}|'[^'\n]*'|[^ \t\n"]*) +(?:\w+ +)??"#);
    [
        // Enclosed: `[error]`, `[12][proxy:error]`, `<Error>`
        format!(r"{joined}[\[<] *(?:\w*:)?(?:{ANY_CASE}|[Nn]ote|(?i:alert|emergency))\d? *[\]>]"),
        // Capitals after numbers and signs: `ERROR`, `[12]ERROR`, `*ERROR*`, `10:00:00:ERROR`
        format!(r"{joined}(?:[\dTZ:.,+*-]*[:,;*-]|[(<{{=#]+)?{CAPITALS}\b"),
        // Capitals in brackets: `[ WARN main]`, `[10:00:00 ERR]`, `[main/INFO]`
        format!(r"{joined}\[(?: *|[0-9][^\]\na-z]*[ :|]){CAPITALS}\b|\[[\w #.-]*\w[/|]{CAPITALS}\]"),
        // Capitals after a name: `eu-west.ERROR:`, `shop,ERROR,`
        format!(r"[\w.:,;-]+(?:[.:)](?:{CAPITALS}|ALERT):|[,;]{CAPITALS}[,;])"),
        // A label or a column: `error: `, `DEBUG2: `, `Info  `
        format!(r"{joined}{ANY_CASE}(?:\d?: |\t|  | ?\|)|LOG:  |Fatal |{LETTER}! "),
        // With a facility or a key: `daemon.err`, `level=error`
        format!(r"[\[<]?{FACILITY}\.(?:{ANY_CASE}|alert)[ \t\]>]"),
        format!(r#"(?:{pair})*?(?i:(?:log[._]?)?level|lvl|severity)=["']?[A-Za-z]+\b"#),
        // A letter next to the time, or after the ids that follow it: `E0105 10:00`, `[E 10:00`, `10:00:00 7 8 E`
        format!(r"(?:\[?{LETTER}\d{{4,8}} |\[{LETTER} (?:[\d/-]+ )?)\d\d:"),
        format!(r"{TIME} +(?:(?:\w+ +)?\d+[ -]+\d+ {LETTER} |{LETTER}  )|\d\d-\d\d {TIME} +{LETTER}/"),
    ]
    .join("|")
}

/// Returns the pattern for a level that is only near the time. It could be a logger, so a marked level wins.
fn positioned_level() -> String {
    let time = format!(r"(?:{TIME}(?: [A-Z]{{2,4}})?|\[[^\]\n]*{TIME}[^\]\n]*\]:?)");
    // A source, such as `7`, `-`, `web-1`, `[main]` or `shop:`
    let source = format!(r"(?:[\w.@<>-]*(?:[\d>:-]|{BRACKETS}:?))");
    let before = format!("(?:{DAY} {TIME} {WORD}|{time})(?:{GAP}{source})*?");
    [
        // After the time and its sources: `error sync`, `Error [main]`, `(error)`, `[E]`
        format!(r"{before}{GAP}(?:{LOWER_CASE} |(?:{ANY_CASE}|{LETTER}) ?[\t|\[<]|{ANY_CASE} +[:-] |{ANY_CASE}\(\d)"),
        format!(r"{before}[ \t|]*[\[(<](?:{ANY_CASE}|{LETTER})[\])>]"),
        // In one field with the time: `10:00:00,error,`, `[10:00:00 error]`
        format!(r"{TIME}[,;:]{ANY_CASE}[,;:]|\[[^\]\n]*{TIME} (?:\w*\d\w* )?(?:{ANY_CASE}|{LETTER})[ \]]"),
        // Before the date or time: `error 2026-01-05`, `[E] 10:00:00`, `E [05/Jan`
        format!(r"\[?(?:{ANY_CASE}|{LETTER})[\],]? +\[?(?:\d{{4}}[/-]\d\d[/-]|\d\d:\d\d:)|{LETTER} \[\d\d[/-]"),
        // In brackets with a thread: `10:00:00 [pool-1 INFO shop]`, `[10:00:00 pool-1 INFO]`
        format!(r"(?:{time} \[|\[(?:[\d/-]+ )?{TIME} )[\w.-]*\d +(?:{CAPITALS}|{LOWER_CASE})[ \]]"),
        // A letter after a full timestamp, or the neutral level of databases: `10:00:00+0000 E NETWORK`, `LOG closing`
        format!(r"{TIME}[+-]\d{{4}} {LETTER} |{before} LOG "),
        // A label with two spaces, after a prefix that has any fields: `10:00:00 ann shop ERROR:  `
        format!(r#"{TIME}[^"'\n]*?[ :](?:{CAPITALS}|LOG):  "#),
        // Two letters with a priority: `Wa(180)`
        format!(r"{time} (?:Db|In|Wa|Er)\(\d+\)"),
    ]
    .join("|")
}
