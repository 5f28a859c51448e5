//! The table `attribute_keys`: all keys of events, links and scopes, and the keys of spans with nested values.

use foldhash::HashMap;

use super::span::Span;
use crate::attributes::{Attribute, stored};
use crate::block::{Block, SECONDS, TEXT, sorted};
use crate::frames::SECOND;

/// Rows by tenant, key and scope.
#[derive(Default)]
pub struct AttributeKeys<'a>(HashMap<(&'a [u8], &'a [u8], &'static str), Row>);

#[derive(Default)]
struct Row {
    is_nested: bool,
    last_seen: u32,
}

impl<'a> AttributeKeys<'a> {
    pub fn add(&mut self, span: &Span<'a>) {
        let Span { header, content, .. } = span;
        let mut add = |scope, attribute: &Attribute<'a>| {
            let row = self.0.entry((header.tenant(), attribute.key, scope)).or_default();
            row.is_nested |= attribute.value.is_nested();
            row.last_seen = row.last_seen.max((header.ts / SECOND) as u32);
        };
        content.attributes.stored().iter().filter(|item| item.value.is_nested()).for_each(|item| add("span", item));
        header.scope.attributes.stored().iter().for_each(|item| add("instrumentation", item));
        stored(&content.events).iter().flat_map(|event| event.attributes.stored()).for_each(|item| add("event", item));
        stored(&content.links).iter().flat_map(|link| link.attributes.stored()).for_each(|item| add("link", item));
    }

    pub fn into_block(self) -> Block {
        let (keys, rows) = sorted(&self.0);
        let mut block = Block::new("attribute_keys", rows.len());
        block.column("tenant", TEXT).dictionary(keys.iter().map(|key| key.0));
        block.column("key", "String").strings(keys.iter().map(|key| key.1));
        block.column("scope", TEXT).dictionary(keys.iter().map(|key| key.2));
        block.column("is_nested", "UInt8").fixed(rows.iter().map(|row| row.is_nested));
        block.column("last_seen", SECONDS).fixed(rows.iter().map(|row| row.last_seen));
        block
    }
}
