//! The layout of a line of JSON: its text, with placeholders for the stored values (0035_line_layouts.sql).

use super::body::Item;
use super::line::Line;

/// Before the placeholder of an attribute, it says that the layout has the value in the sender's spelling.
const UNUSED: u8 = 6;

/// Where the value of a member is stored. The numbers are the placeholders, which valid JSON cannot contain.
#[derive(Clone, Copy, PartialEq)]
pub enum Place {
    Attribute = 1,
    Body = 2,
    Level = 3,
    TraceId = 4,
    SpanId = 5,
}

#[derive(Default)]
pub struct Layout {
    pub text: Box<[u8]>,
    /// Whether the line has a backslash. Most have none, so that their strings are stored as they were written.
    pub has_escapes: bool,
}

/// `places` has an entry for each item, which is `None` if it is not stored. `level` is the column `severity_text`.
pub fn create_layout(line: &Line, items: &[Item], places: &[Option<Place>], level: &[u8]) -> Layout {
    let Some(json) = line.json.as_deref() else { return Layout::default() };
    let has_escapes = json.contains(&b'\\');
    let mut layout = Vec::with_capacity(json.len());
    let mut copied = 0;
    for (member, &place) in items.iter().zip(places).skip(line.first_member) {
        let Some(place) = place else { continue };
        let mut start = json.len() - member.distance_to_end as usize;
        let is_string = json[start] == b'"';
        start += usize::from(is_string);
        layout.extend_from_slice(&json[copied..start]);
        copied = start;

        let is_stored_as_read = match place {
            Place::Attribute | Place::Body => true,
            Place::Level => *member.text == *level && level.iter().all(u8::is_ascii_alphanumeric),
            Place::TraceId | Place::SpanId => !member.text.iter().any(u8::is_ascii_uppercase),
        };
        let spelling: &[u8] = if is_string && has_escapes { &escape(&member.text) } else { &member.text };
        // The rest of a value stays in the layout, such as the last digit of 19.90.
        if is_stored_as_read && json[start..].starts_with(spelling) {
            layout.push(place as u8);
            copied += spelling.len();
        } else if place == Place::Attribute {
            layout.extend([UNUSED, place as u8]);
        }
    }
    layout.extend_from_slice(&json[copied..json.len() - line.line_break]);
    // A copy has no spare capacity, and all records of a segment are in memory at once.
    Layout { text: layout.as_slice().into(), has_escapes }
}

/// Writes the escapes on which all libraries for JSON agree, as `log_lines.py` does.
pub fn escape(text: &[u8]) -> Vec<u8> {
    let mut escaped = Vec::with_capacity(2 * text.len());
    for &byte in text {
        match byte {
            b'"' | b'\\' => escaped.extend([b'\\', byte]),
            b'\n' => escaped.extend(b"\\n"),
            b'\r' => escaped.extend(b"\\r"),
            b'\t' => escaped.extend(b"\\t"),
            _ => escaped.push(byte),
        }
    }
    escaped
}
