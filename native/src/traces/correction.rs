//! Judges stored spans again, together with the relatives that their segments lacked (docs/adr/0029).
//!
//! ```text
//! segment   span                       stored as                    together
//! 1         INTERNAL query Menu, fails no request                   the same
//! 2         SERVER   POST /graphql     the request `POST /graphql`  the failed request `query Menu`
//! 3         SERVER   POST /graphql     the request `POST /graphql`  a copy
//! ```
//!
//! The result changes the second row and deletes the third. Its block for `red_1m` has -2 requests `POST /graphql`, and
//! one failed request `query Menu`.

use std::borrow::Cow;
use std::collections::HashMap;

use super::arrivals::Arrivals;
use super::budget::Budgets;
use super::calls::sides;
use super::conversion::sort;
use super::copies::{find_copies, link_and_find_shared_ids};
use super::counting::Counting;
use super::decoding::read_content;
use super::entries::Entry;
use super::loose_ends::seeks;
use super::overrides::Overrides;
use super::red::Red;
use super::relations::Relations;
use super::span::{Header, Span, marks};
use super::stored_spans::{StoredSpan, Verdict, read_stored_spans};
use super::trace_index::TraceIndex;
use crate::attributes::Attributes;
use crate::block::Block;
use crate::error::Result;
use crate::frames::{Frame, start_of_minute};
use crate::resources::Resource;
use crate::scopes::Scope;

/// The fields of `Verdict`, with ids as numbers.
type Columns = (u8, u8, u8, u8, u32, u16, u64, u64, Vec<u8>);
/// The key of a row, its `ts`, its columns, and the new ones unless it is deleted.
pub type Change = (u64, i64, Columns, Option<Columns>);

/// Returns the rows to change, and for each shard the blocks that correct the other tables.
///
/// rows: whole traces. environments: by the id of a resource. Spans of other resources stay as they are.
pub fn correct(
    tenant: &[u8],
    rows: &[u8],
    environments: &HashMap<u64, Vec<u8>>,
    budgets: &mut Budgets,
) -> Result<(Vec<Change>, Vec<Vec<Block>>)> {
    let mut rows = read_stored_spans(rows)?;
    rows.sort_by_key(|row| row.arrived);
    let resources = Vec::from_iter(rows.iter().map(|row| resource_of(row, tenant, environments)));
    let scopes = Vec::from_iter(rows.iter().zip(&resources).map(|(row, resource)| scope_of(row, resource)));
    let mut all_headers = Vec::from_iter(rows.iter().zip(&scopes).map(|(row, scope)| row.header(scope)));
    let fixed = find_fixed_rows(&rows, environments);
    let must_stay = |row: usize| fixed[row];

    let shared = link_and_find_shared_ids(&mut all_headers);
    let copies = find_copies(&all_headers, &shared, must_stay)?;
    // What a span seeks depends on its segment. The span that stays goes on seeking for its copies.
    let mut seeks = Vec::from_iter(rows.iter().map(|row| row.verdict.seeks));
    copies.iter().for_each(|(&copy, &original)| seeks[original] |= rows[copy].verdict.seeks);
    let mut headers =
        Vec::from_iter((0..rows.len()).filter(|row| !copies.contains_key(row)).map(|row| all_headers[row]));
    sort(&mut headers, &[Frame { tenant, ..Frame::default() }]);
    let overrides = Overrides::default();
    let relations = Relations::find(&headers, &overrides)?;

    let shard_count = rows.iter().map(|row| row.shard + 1).max().unwrap_or(0);
    let mut shards = Vec::from_iter((0..shard_count).map(|_| Differences::default()));
    let mut changes = Vec::new();
    for &header in &headers {
        let Some(position) = scopes.element_offset(header.scope).filter(|&row| !must_stay(row)) else { continue };
        let row = &rows[position];
        let judged = relations.describe(header, read_content(header.message, Attributes::default())?);
        let verdict = new_verdict(Verdict { seeks: seeks[position], ..row.verdict }, &judged, budgets);
        if verdict != row.verdict {
            let (old, new) = (span_with(row.verdict, row, header)?, span_with(verdict, row, header)?);
            changes.push((row.key, header.ts, columns_of(row.verdict), Some(columns_of(verdict))));
            let shard = &mut shards[row.shard];
            shard.red.correct(&old, -1);
            shard.red.correct(&new, 1);
            shard.touched.push((new, row.arrived, 0));
        }
    }
    for (&copy, &original) in copies.iter().filter(|&(&copy, _)| !must_stay(copy)) {
        let (row, span) = (&rows[copy], span_with(rows[copy].verdict, &rows[copy], all_headers[copy])?);
        changes.push((row.key, span.header.ts, columns_of(row.verdict), None));
        let shard = &mut shards[row.shard];
        shard.red.correct(&span, -1);
        shard.index.add(&span, -1);
        shard.touched.push((span, row.arrived, -1));
        // The map finds the other spans of the call by the span that stays.
        let (row, header) = (&rows[original], all_headers[original]);
        shards[row.shard].touched.push((span_with(row.verdict, row, header)?, row.arrived, 0));
    }
    Ok((changes, shards.into_iter().map(Differences::into_blocks).collect()))
}

/// Returns for each row whether it must stay as it is.
///
/// No statement can tell rows with one key apart. A segment that is stored again after a power failure makes such rows.
fn find_fixed_rows(rows: &[StoredSpan], environments: &HashMap<u64, Vec<u8>>) -> Vec<bool> {
    let mut counts = HashMap::<u64, usize>::new();
    rows.iter().for_each(|row| *counts.entry(row.key).or_default() += 1);
    let is_known = |row: &StoredSpan| row.verdict.counting != 0 && environments.contains_key(&row.resource_id);
    rows.iter().map(|row| !is_known(row) || counts[&row.key] > 1).collect()
}

/// What a shard gets.
#[derive(Default)]
struct Differences<'a> {
    red: Red<'a>,
    index: TraceIndex<'a>,
    /// The arguments of `Arrivals::add`.
    touched: Vec<(Span<'a>, i64, i32)>,
}

impl Differences<'_> {
    fn into_blocks(mut self) -> Vec<Block> {
        let mut arrivals = Arrivals::default();
        self.touched.sort_by_key(|(span, arrived, _)| (start_of_minute(span.header.ts), *arrived));
        self.touched.iter().for_each(|(span, arrived, count)| arrivals.add(span, *arrived, *count));
        vec![self.index.into_block(), self.red.into_block(), arrivals.into_block()]
    }
}

/// Returns the stored verdict with what the other spans say now. The map needs no other change of `sides`.
fn new_verdict<'a>(stored: Verdict, judged: &'a Span, budgets: &mut Budgets) -> Verdict<'a> {
    let mut counting = Counting::decode(stored.counting);
    counting.has_nested_error_status = judged.entry.has_nested_error_status;
    if *judged.request != *stored.request {
        counting.names.request = budgets.name(&judged.header, &judged.request);
    }
    let repeats_call = judged.entry.repeats_call && stored.sides != 0;
    // The bit keeps `sides` from becoming 0, which would change the number of call spans in `arrivals`.
    let has_lost_call = stored.sides & !judged.call.sides & sides::CALLER != 0;
    let roles = if has_lost_call { stored.sides & !sides::CALLER | sides::ENCLOSING } else { stored.sides };
    Verdict {
        marks: stored.marks & !marks::RELATIONS | judged.marks & marks::RELATIONS,
        sides: if repeats_call { roles | sides::REPEAT } else { roles & !sides::REPEAT },
        class: judged.class,
        entry_type: judged.entry.entry_type,
        counting: counting.encode(),
        seeks: stored.seeks | judged.entry.seeks & (seeks::SHARED_CHILDREN | seeks::CHILDREN),
        request: &judged.request,
        span_id: judged.header.span_id,
        parent_id: judged.header.parent_id,
    }
}

/// Returns a stored span as it counts with a verdict.
fn span_with<'a>(verdict: Verdict, row: &StoredSpan, header: Header<'a>) -> Result<Span<'a>> {
    let Counting { has_nested_error_status, names, .. } = Counting::decode(verdict.counting);
    let entry =
        Entry { entry_type: verdict.entry_type, has_nested_error_status, seeks: verdict.seeks, ..Entry::default() };
    let header = Header { span_id: verdict.span_id, parent_id: verdict.parent_id, ..header };
    let mut span =
        Span::new(header, read_content(header.message, Attributes::default())?, entry, &Overrides::default());
    (span.marks, span.call.sides, span.class) = (verdict.marks, verdict.sides, verdict.class);
    (span.request, span.names, span.adjusted_count) = (verdict.request.to_vec().into(), names, row.adjusted_count);
    Ok(span)
}

fn columns_of(verdict: Verdict) -> Columns {
    let Verdict { marks, sides, class, entry_type, counting, seeks, request, span_id, parent_id } = verdict;
    let [span_id, parent_id] = [span_id, parent_id].map(u64::from_le_bytes);
    (marks, sides, class as u8, entry_type as u8, counting, seeks, span_id, parent_id, request.to_vec())
}

fn resource_of<'a>(row: &StoredSpan<'a>, tenant: &'a [u8], environments: &'a HashMap<u64, Vec<u8>>) -> Resource<'a> {
    Resource {
        frame: Frame { tenant, received_at: row.arrived, body: b"" },
        id: row.resource_id,
        service: row.service,
        environment: environments.get(&row.resource_id).map(Cow::from).unwrap_or_default(),
        scopes: Vec::new(),
        attributes: Attributes::default(),
        schema_url: b"",
    }
}

fn scope_of<'a>(row: &StoredSpan<'a>, resource: &'a Resource<'a>) -> Scope<'a> {
    let attributes = Attributes::default();
    Scope { resource, name: row.scope_name, version: b"", attributes, schema_url: b"", items: Vec::new() }
}
