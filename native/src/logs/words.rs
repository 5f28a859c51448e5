//! The block of `log_words`, which says in which minutes the records of a service have a word (0031_log_words.sql).

use base64::prelude::{BASE64_STANDARD, Engine};
use foldhash::{HashMap, HashSet};

use super::layout::escape;
use super::record::Record;
use crate::block::{Block, SECONDS, TEXT};
use crate::frames::{MINUTE, start_of_minute};

const MIN_LETTERS: usize = 4;
const MAX_LETTERS: usize = 128;
/// A service may have this many words in a minute of a segment, and one more for every second record.
const BASE_WORDS: usize = 2000;
/// Stands for every word, in a minute that has too many or too long ones.
const ANY_WORD: &[u8] = b"*";

/// `records` must be sorted, so that those of a service and minute are mostly adjacent.
pub fn words_block(records: &[&Record]) -> Block {
    let mut rows = HashMap::<_, (u64, u64)>::default();
    let is_same_minute = |a: &&Record, b: &&Record| {
        a.ts / MINUTE == b.ts / MINUTE && a.service() == b.service() && a.tenant() == b.tenant()
    };
    for group in records.chunk_by(is_same_minute) {
        let (first, second) = (group[0], start_of_minute(group[0].ts));
        let (hour, minute) = (second - second % 3600, second % 3600 / 60);
        for word in Words::of(group) {
            rows.entry((first.tenant(), hour, word, first.service())).or_default().0 |= 1 << minute;
        }
        let count = rows.entry((first.tenant(), hour, format!("~{minute:02}").into_bytes(), &b""[..])).or_default();
        *count = (1 << minute, count.1 + group.len() as u64);
    }
    let mut rows = Vec::from_iter(rows);
    rows.sort_unstable();
    let mut block = Block::new("log_words", rows.len());
    block.column("tenant", TEXT).dictionary(rows.iter().map(|(key, _)| key.0));
    block.column("hour", SECONDS).fixed(rows.iter().map(|(key, _)| key.1));
    block.column("word", "String").strings(rows.iter().map(|(key, _)| &key.2));
    block.column("service", TEXT).dictionary(rows.iter().map(|(key, _)| key.3));
    block.column("minutes", "UInt64").fixed(rows.iter().map(|(_, value)| value.0));
    block.column("records", "UInt64").fixed(rows.iter().map(|(_, value)| value.1));
    block
}

/// The distinct words of some records, as they were written.
#[derive(Default)]
struct Words(HashSet<Vec<u8>>);

impl Words {
    /// Returns the words in lower case. They are from all that a search or a line filter reads.
    fn of(records: &[&Record]) -> Vec<Vec<u8>> {
        let (mut words, mut keys) = (Self::default(), HashSet::default());
        for record in records {
            words.add(&record.body);
            words.add(&record.severity_text);
            for item in &record.attributes {
                match item.letter {
                    b'a' | b'k' => words.add(&BASE64_STANDARD.decode(&item.text).unwrap_or_default()),
                    b'i' | b'n' => {}
                    _ => words.add(&item.text),
                }
            }
            keys.extend(record.attributes.iter().skip(record.first_member.into()).map(|item| &item.key[..]));
            if !record.layout.text.is_empty() {
                keys.insert(&record.layout.text);
            }
            if record.layout.has_escapes {
                words.add_escaped(record);
            }
            if words.0.len() > BASE_WORDS + records.len() / 2 {
                return vec![ANY_WORD.into()];
            }
        }
        keys.into_iter().for_each(|key| words.add(key));
        Vec::from_iter(words.0.into_iter().map(|word| word.to_ascii_lowercase()))
    }

    /// In a line of JSON, the letter of an escape such as `\n` begins the next word.
    fn add_escaped(&mut self, record: &Record) {
        let strings = record.attributes.iter().filter(|item| item.is_text()).map(|item| &item.text);
        for text in strings.chain([&record.body]).filter(|text| text.iter().any(u8::is_ascii_control)) {
            self.add(&escape(text));
        }
    }

    fn add(&mut self, text: &[u8]) {
        if text.is_ascii() {
            return self.add_ascii_words(text);
        }
        // A search in any case takes the Kelvin sign and the long s for letters of ASCII.
        let folded = String::from_utf8_lossy(text).replace('\u{212A}', "k").replace('\u{17F}', "s");
        self.add_ascii_words(folded.as_bytes());
    }

    /// A word has a letter beyond f, so that hexadecimal ids have none.
    fn add_ascii_words(&mut self, text: &[u8]) {
        for word in text.split(|byte| !byte.is_ascii_alphabetic()).filter(|word| word.len() >= MIN_LETTERS) {
            let word = if word.len() > MAX_LETTERS { ANY_WORD } else { word };
            if (word == ANY_WORD || word.iter().any(|letter| letter | 0x20 > b'f')) && !self.0.contains(word) {
                self.0.insert(word.into());
            }
        }
    }
}
