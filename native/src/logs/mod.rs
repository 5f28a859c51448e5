//! Logs: validation of requests, and conversion of WAL segments to rows.

mod body;
mod check;
mod header;
mod json;
mod kubernetes;
mod layout;
mod level;
mod line;
mod members;
mod pairs;
mod record;
mod tables;
mod text;
mod words;

pub use check::check;
pub use json::Parser;
use record::Record;
pub use text::compile;

use crate::block::Block;
use crate::error::{Error, Result};
use crate::frames::{DAY, SECOND, read_frames};
use crate::repetition::{max_repeated_bytes, require_few_repetitions};
use crate::resources::{read_resources, resources_block};
use crate::scopes::{read_scopes, repeated_bytes};

/// Returns the blocks for each shard, in the order in which they must be inserted.
pub fn convert(segment: &[u8], shards: u32, retention: Option<u32>) -> Result<Vec<Vec<Block>>> {
    let frames = read_frames(segment)?;
    let resources = read_resources(&frames)?;
    let scopes = read_scopes(&resources)?;
    require_few_repetitions(repeated_bytes(&scopes), &frames)?;
    let mut records = Vec::with_capacity(scopes.iter().map(|scope| scope.items.len()).sum());
    let mut prefix_budget = max_repeated_bytes(&frames);
    for scope in &scopes {
        for message in &scope.items {
            let position = records.len() as u32;
            records.push(match Record::read(scope, message, position, &mut prefix_budget) {
                // A single request cannot be divided, so its remaining objects each stay one value.
                Err(Error::TooLarge) if frames.len() == 1 => Record::read(scope, message, position, &mut 0)?,
                record => record?,
            });
        }
    }
    // The receiver refuses such records. Releases up to 0.6.0 have acknowledged them, so the TTL must not delete them.
    if let Some(seconds) = retention {
        let max_age = (i64::from(seconds) * SECOND).max(30 * DAY);
        records.iter_mut().for_each(|record| record.limit_age(max_age));
    }
    let arrived = frames.first().map_or(0, |frame| frame.received_at);
    let blocks_of = |shard| {
        let rows = tables::sort(records.iter().filter(|record| shards == 1 || record.shard(shards) == shard));
        let (counts, arrivals) = tables::count_blocks(&rows, arrived);
        // As for spans, the records come first. `log_arrivals` tells queries that all other rows are there.
        let senders = resources_block("log_resources", &resources);
        // Queries do without the index of words until it has as many records as `log_arrivals`.
        let words = words::words_block(&rows);
        vec![tables::logs_block(&rows, arrived), counts, tables::keys_block(&rows), senders, arrivals, words]
    };
    Ok((0..shards).map(blocks_of).collect())
}
