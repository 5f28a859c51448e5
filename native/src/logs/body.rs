//! Attributes, and the members of JSON objects and maps, with dots in the keys of nested ones.
//!
//! If the keys with dots would give more than 1,024 attributes, the deepest levels stay one value each. So do all
//! further objects of a request whose keys have reached 256 MiB.

use std::borrow::Cow;

use super::json::Parser;
use crate::attributes::{Attribute, MAX_ITEMS, MAX_VALUE_BYTES, Value};
use crate::error::{Error, Result};
use crate::shortening::shorten_text;
use crate::wire::{Reader, Wire};

/// The key of an object or map is repeated for each of its members, so only this many characters are used.
const MAX_PREFIX_CHARACTERS: usize = 128;
/// A key has at most this many parts. Deeper objects and maps are stored as one value.
const MAX_DEPTH: usize = 8;

pub type Text<'a> = Cow<'a, [u8]>;

/// An attribute or a member of the body, as it is stored.
#[derive(Clone, Default)]
pub struct Item<'a> {
    pub key: Text<'a>,
    pub text: Text<'a>,
    pub letter: u8,
    pub is_cut: bool,
    /// For a member of JSON, the number of bytes from the start of its value to the end of the line.
    pub distance_to_end: u32,
}

impl<'a> Item<'a> {
    pub fn new(key: impl Into<Text<'a>>, value: Value<'a>) -> Self {
        Self {
            key: key.into(),
            text: value.text(),
            letter: value.type_letter(),
            is_cut: value.size() > MAX_VALUE_BYTES,
            distance_to_end: 0,
        }
    }

    pub fn from_text(key: impl Into<Text<'a>>, text: Text<'a>, letter: u8) -> Self {
        let is_cut = text.len() > MAX_VALUE_BYTES;
        let text = if is_cut { shorten_text(&text, MAX_VALUE_BYTES).into_owned().into() } else { text };
        Self { key: key.into(), text, letter, is_cut, distance_to_end: 0 }
    }

    pub fn into_owned<'b>(self) -> Item<'b> {
        let Self { key, text, letter, is_cut, distance_to_end } = self;
        Item { key: key.into_owned().into(), text: text.into_owned().into(), letter, is_cut, distance_to_end }
    }

    pub fn is_text(&self) -> bool {
        self.letter == b's' && !self.text.is_empty()
    }

    /// Returns the position of the key in a list.
    #[inline(always)]
    pub fn rank(&self, keys: &[&str]) -> Option<usize> {
        keys.iter().position(|key| key.as_bytes() == &*self.key)
    }
}

/// Calls `read` with the greatest depth at which it appends at most `MAX_ITEMS`, or else with a depth of two.
/// Without a budget for keys, the depth is one.
#[inline(always)]
pub fn read_deepest<'a, T>(
    items: &mut Vec<Item<'a>>,
    prefix_budget: &mut usize,
    read: impl Fn(usize, &mut Vec<Item<'a>>, &mut usize) -> T,
) -> T {
    let (start, budget) = (items.len(), *prefix_budget);
    let mut depth = if budget > 0 { MAX_DEPTH } else { 1 };
    loop {
        let result = read(depth, items, prefix_budget);
        if depth <= 2 || items.len() - start <= MAX_ITEMS {
            return result;
        }
        items.truncate(start);
        (*prefix_budget, depth) = (budget, depth - 1);
    }
}

/// Appends the members of a serialized map.
pub fn add_map<'a>(map: &'a [u8], items: &mut Vec<Item<'a>>, prefix_budget: &mut usize) -> Result<()> {
    let members = read_members(map)?;
    read_deepest(items, prefix_budget, |depth, items, budget| {
        members.iter().try_for_each(|member| add_flat(member.key.into(), member.value, depth, items, budget))
    })
}

/// Appends an attribute, or the members of its map with dots in their keys. A depth of one opens no map.
#[inline(always)]
pub fn add_flat<'a>(
    key: Text<'a>,
    value: Value<'a>,
    depth: usize,
    items: &mut Vec<Item<'a>>,
    prefix_budget: &mut usize,
) -> Result<()> {
    match value {
        Value::Map(map) if depth > 1 => add_inner_map(key, map, depth, items, prefix_budget),
        _ => {
            items.push(Item::new(key, value));
            Ok(())
        }
    }
}

fn add_inner_map<'a>(
    key: Text<'a>,
    map: &'a [u8],
    depth: usize,
    items: &mut Vec<Item<'a>>,
    prefix_budget: &mut usize,
) -> Result<()> {
    let members = read_members(map)?;
    for member in &members {
        let inner_key = join_keys(&key, member.key, prefix_budget).ok_or(Error::TooLarge)?;
        add_flat(inner_key.into(), member.value, depth - 1, items, prefix_budget)?;
    }
    if members.is_empty() {
        items.push(Item::new(key, Value::Map(b"")));
    }
    Ok(())
}

fn read_members(map: &[u8]) -> Result<Vec<Attribute<'_>>> {
    let (mut reader, mut members) = (Reader::new(map), Vec::new());
    while let Some(field) = reader.field()? {
        if let (1, Wire::Bytes(member)) = field {
            members.push(Attribute::read(member)?);
        }
    }
    Ok(members)
}

/// Appends the members of a text if it is a JSON object.
pub fn add_json<'a>(text: &'a [u8], depth: usize, items: &mut Vec<Item<'a>>, prefix_budget: &mut usize) -> Result<()> {
    let (start, mut parser) = (items.len(), Parser::new(text));
    let members = parser.object(|parser, key| {
        parser.is_read_twice = parser.peek()? == b'{';
        add_json_value(parser, key, depth, items, prefix_budget)
    });
    if members.is_some() && parser.peek().is_none() {
        return Ok(());
    }
    items.truncate(start);
    if *prefix_budget > 0 || depth == 1 { Ok(()) } else { Err(Error::TooLarge) }
}

fn add_json_value<'a>(
    parser: &mut Parser<'a>,
    key: Text<'a>,
    depth: usize,
    items: &mut Vec<Item<'a>>,
    prefix_budget: &mut usize,
) -> Option<()> {
    let is_object = parser.peek()? == b'{';
    let distance_to_end = parser.rest().len().try_into().ok()?;
    if depth == 1 || !is_object {
        let (text, letter) = parser.value()?;
        items.push(Item { distance_to_end, ..Item::from_text(key, text, letter) });
        return Some(());
    }
    let start = items.len();
    parser.object(|parser, inner_key| {
        add_json_value(parser, join_keys(&key, &inner_key, prefix_budget)?.into(), depth - 1, items, prefix_budget)
    })?;
    if items.len() == start {
        items.push(Item { distance_to_end, ..Item::from_text(key, b"{}".into(), b'j') });
    }
    Some(())
}

/// `prefix_budget` is how many bytes of repeated keys the segment may still create. Returns `None` if it is used up.
fn join_keys(outer: &[u8], inner: &[u8], prefix_budget: &mut usize) -> Option<Vec<u8>> {
    let mut character_starts = (0..outer.len()).filter(|&index| outer[index] & 0xC0 != 0x80);
    let prefix = &outer[..character_starts.nth(MAX_PREFIX_CHARACTERS).unwrap_or(outer.len())];
    *prefix_budget = prefix_budget.saturating_sub(prefix.len());
    (*prefix_budget > 0).then(|| [prefix, inner].join(&b'.'))
}
