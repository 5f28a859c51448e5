//! Which members and pairs of a line become attributes, and their keys if these occur twice.

use std::ops::Range;

use foldhash::{HashMap, HashSet};

use super::body::Item;
use super::layout::Place;
use crate::resources::Resource;

/// Gives the member of a wrapper a prefix if a later member or a pair has its key.
pub fn rename_hidden_members(items: &mut [Item], wrappers: Range<usize>, pairs: &[Item]) {
    if wrappers.is_empty() {
        return;
    }
    let mut later_keys = HashSet::from_iter(items[wrappers.end..].iter().chain(pairs).map(|item| &item.key[..]));
    let hidden = Vec::from_iter(wrappers.rev().filter(|&index| !later_keys.insert(&items[index].key)));
    for index in hidden {
        items[index].key = [b"wrapper.", &items[index].key[..]].concat().into();
    }
}

/// Removes the pairs whose key an item or the resource has, so that the text of a message hides neither.
pub fn remove_known_pairs(pairs: &mut Vec<Item>, items: &[Item], resource: &Resource) {
    if !pairs.is_empty() {
        let resource_keys = resource.attributes.stored().iter().map(|attribute| attribute.key);
        let known_keys = HashSet::from_iter(items.iter().map(|item| &item.key[..]).chain(resource_keys));
        pairs.retain(|pair| !known_keys.contains(&pair.key[..]));
    }
}

/// Returns where each item is stored. `columns` has the indexes of the items from which columns got their values.
///
/// A member that repeats an attribute is not stored. With another value, its key gets a suffix, as in Loki.
pub fn place_members(
    items: &mut [Item],
    attribute_count: usize,
    first_member: usize,
    columns: [(Option<usize>, Place); 4],
) -> Vec<Option<Place>> {
    let mut places = vec![Some(Place::Attribute); items.len()];
    let (attributes, members) = items.split_at_mut(attribute_count);
    let sent_texts = HashMap::from_iter(attributes.iter().map(|item| (&item.key[..], &item.text[..])));
    for (member, place) in members.iter_mut().zip(&mut places[attribute_count..]) {
        match sent_texts.get(&member.key[..]) {
            Some(&text) if *text == *member.text => *place = None,
            Some(_) => member.key.to_mut().extend_from_slice(b"_extracted"),
            None => {}
        }
    }
    for (index, column) in columns {
        if let Some(index) = index.filter(|&index| index >= first_member) {
            places[index] = Some(column);
        }
    }
    places
}

/// Removes the items that are not stored as attributes. Returns the new index of the line's first member.
pub fn keep_attributes(items: &mut Vec<Item>, places: &[Option<Place>], first_member: usize) -> usize {
    let is_attribute = |place: &Option<Place>| *place == Some(Place::Attribute);
    let count_attributes = |places: &[Option<Place>]| places.iter().filter(|place| is_attribute(place)).count();
    // A list of the exact size frees the larger one for the next record.
    let mut attributes = Vec::with_capacity(count_attributes(places));
    attributes.extend(items.drain(..).zip(places).filter(|(_, place)| is_attribute(place)).map(|(item, _)| item));
    *items = attributes;
    count_attributes(&places[..first_member])
}
