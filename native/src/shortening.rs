//! Values beyond the limit keep their beginning and their end, with a note between them.
//!
//! A text becomes `beginning[… 900 bytes left out …]end`. A list keeps its first and last elements, each up to a quarter
//! of the limit. The next element on either side is shortened to the space that is left, and the note replaces those
//! between the two. So a conversation with one huge message keeps all other messages, and both ends of that one.

use std::borrow::Cow;

use crate::attributes::{Attribute, Value};
use crate::wire::{Reader, Wire, write_field};

/// Enough for the note, and for the tags and lengths around it and two shortened elements.
const RESERVED_BYTES: usize = 128;

/// Returns a string or bytes in at most `limit` bytes. Characters stay whole.
pub fn shorten_text(text: &[u8], limit: usize) -> Cow<'_, [u8]> {
    if text.len() <= limit {
        return text.into();
    }
    let half = limit.saturating_sub(RESERVED_BYTES) / 2;
    // A character has up to three bytes after its first.
    let continuations = |bytes: &[u8]| bytes.iter().take(3).take_while(|&&byte| byte & 0xC0 == 0x80).count();
    let next_character = |index: usize| index + continuations(&text[index..]);
    let (head_end, tail_start) = (next_character(half), next_character(text.len() - half));
    let note = note(tail_start.saturating_sub(head_end));
    [&text[..head_end], note.as_bytes(), &text[tail_start..]].concat().into()
}

/// Returns a serialized array or map in at most `limit` bytes. In a map, the note has the key `…`.
pub fn shorten_list(list: &[u8], is_map: bool, limit: usize) -> Cow<'_, [u8]> {
    if list.len() <= limit {
        return list.into();
    }
    let elements = read_elements(list);
    let (head, rest) = elements.split_at(count_fitting(elements.iter(), limit / 4));
    let (middle, tail) = rest.split_at(rest.len() - count_fitting(rest.iter().rev(), limit / 4));
    let space = limit.saturating_sub(size_of(head) + size_of(tail) + RESERVED_BYTES);
    let shorten = |element, limit| shorten_element(element, is_map, limit);
    let replacements = match middle {
        [] => vec![],
        _ if space < 8 * RESERVED_BYTES => vec![note_element(middle, is_map)],
        [only] => vec![shorten(only, space)],
        [first, last] => vec![shorten(first, space / 2), shorten(last, space / 2)],
        [first, omitted @ .., last] => {
            vec![shorten(first, space / 2), note_element(omitted, is_map), shorten(last, space / 2)]
        }
    };
    let mut output = Vec::with_capacity(limit);
    for element in head.iter().copied().chain(replacements.iter().map(Vec::as_slice)).chain(tail.iter().copied()) {
        write_field(&mut output, 1, element);
    }
    output.into()
}

/// Returns the serialized values of an array, or entries of a map. The request was validated, so they are readable.
fn read_elements(list: &[u8]) -> Vec<&[u8]> {
    let (mut reader, mut elements) = (Reader::new(list), Vec::new());
    while let Ok(Some(field)) = reader.field() {
        if let (1, Wire::Bytes(element)) = field {
            elements.push(element);
        }
    }
    elements
}

/// Returns the most bytes that elements can take with their tags and lengths.
fn size_of(elements: &[&[u8]]) -> usize {
    elements.iter().map(|element| element.len() + if element.len() < 0x80 { 2 } else { 6 }).sum()
}

fn count_fitting<'a>(elements: impl Iterator<Item = &'a &'a [u8]>, limit: usize) -> usize {
    let totals = elements.scan(0, |total, element| {
        *total += size_of(&[element]);
        Some(*total)
    });
    totals.take_while(|&total| total <= limit).count()
}

fn shorten_element(element: &[u8], is_map: bool, limit: usize) -> Vec<u8> {
    if element.len() <= limit {
        return element.to_vec();
    }
    if !is_map {
        return shorten_value(Value::read(element).unwrap_or_default(), limit);
    }
    let Attribute { key, value } = Attribute::read(element).unwrap_or_default();
    let key = shorten_text(key, limit / 2);
    encode_entry(&key, &shorten_value(value, limit - key.len()))
}

/// Returns a serialized `AnyValue`.
fn shorten_value(value: Value, limit: usize) -> Vec<u8> {
    let (number, content) = match value {
        Value::String(bytes) | Value::Bytes(bytes) => (value.field_number(), shorten_text(bytes, limit)),
        Value::Array(list) => (value.field_number(), shorten_list(list, false, limit)),
        Value::Map(list) => (value.field_number(), shorten_list(list, true, limit)),
        // Only its key was too long.
        _ => (1, value.text()),
    };
    let mut output = Vec::new();
    write_field(&mut output, number.into(), &content);
    output
}

fn note_element(omitted: &[&[u8]], is_map: bool) -> Vec<u8> {
    let text = note(omitted.iter().map(|element| element.len()).sum());
    let value = shorten_value(Value::String(text.as_bytes()), RESERVED_BYTES);
    if is_map { encode_entry("…".as_bytes(), &value) } else { value }
}

fn encode_entry(key: &[u8], value: &[u8]) -> Vec<u8> {
    let mut entry = Vec::new();
    write_field(&mut entry, 1, key);
    write_field(&mut entry, 2, value);
    entry
}

fn note(omitted_bytes: usize) -> String {
    format!("[… {omitted_bytes} bytes left out …]")
}
