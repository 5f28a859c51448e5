//! Resources, which describe the senders of data, and the tables `resources` and `log_resources`.

use std::borrow::Cow;

use crate::attributes::{Attributes, Value};
use crate::block::{Block, MILLISECONDS, group_by};
use crate::conventions::ENVIRONMENT;
use crate::error::Result;
use crate::frames::{Frame, MILLISECOND};
use crate::hash::SipHash;
use crate::wire::{Reader, Wire};

/// As in spanhouse_storage/semantics/service_names.py. The first one that a resource has counts.
const SERVICE_KEYS: [&str; 7] = [
    "service.name",
    "k8s.deployment.name",
    "k8s.statefulset.name",
    "k8s.daemonset.name",
    "k8s.cronjob.name",
    "k8s.job.name",
    "k8s.container.name",
];

/// A `ResourceSpans`, `ResourceMetrics` or `ResourceLogs` message.
pub struct Resource<'a> {
    pub frame: Frame<'a>,
    pub id: u64,
    pub service: &'a [u8],
    pub environment: Cow<'a, [u8]>,
    /// Serialized `ScopeSpans`, `ScopeMetrics` or `ScopeLogs` messages.
    pub scopes: Vec<&'a [u8]>,
    pub attributes: Attributes<'a>,
    pub schema_url: &'a [u8],
}

pub fn read_resources<'a>(frames: &[Frame<'a>]) -> Result<Vec<Resource<'a>>> {
    let mut resources = Vec::new();
    for &frame in frames {
        let mut reader = Reader::new(frame.body);
        while let Some(field) = reader.field()? {
            if let (1, Wire::Bytes(message)) = field {
                resources.push(read_resource(frame, message)?);
            }
        }
    }
    Ok(resources)
}

/// Returns the resources of a request that is not in the WAL yet.
pub fn read_request(body: &[u8]) -> Result<Vec<Resource<'_>>> {
    read_resources(&[Frame { body, ..Frame::default() }])
}

fn read_resource<'a>(frame: Frame<'a>, message: &'a [u8]) -> Result<Resource<'a>> {
    let (mut attributes, mut scopes, mut schema_url) = (Attributes::default(), Vec::new(), &[][..]);
    let mut reader = Reader::new(message);
    while let Some(field) = reader.field()? {
        match field {
            (1, Wire::Bytes(resource)) => read_attributes(resource, &mut attributes)?,
            (2, Wire::Bytes(scope)) => scopes.push(scope),
            (3, Wire::Bytes(url)) => schema_url = url,
            _ => {}
        }
    }
    let service = find_service(&attributes);
    let environment = attributes.first_text(ENVIRONMENT).unwrap_or_default();
    Ok(Resource {
        frame,
        id: resource_id(&attributes, schema_url),
        service,
        environment,
        scopes,
        attributes,
        schema_url,
    })
}

fn find_service<'a>(attributes: &Attributes<'a>) -> &'a [u8] {
    let name = |key: &&str| match attributes.all.iter().find(|attribute| attribute.key == key.as_bytes())?.value {
        Value::String(name) if !name.is_empty() => Some(name),
        _ => None,
    };
    SERVICE_KEYS.iter().find_map(name).unwrap_or(b"unknown_service")
}

fn read_attributes<'a>(resource: &'a [u8], attributes: &mut Attributes<'a>) -> Result<()> {
    let mut reader = Reader::new(resource);
    while let Some(field) = reader.field()? {
        match field {
            (1, Wire::Bytes(attribute)) => attributes.push(attribute)?,
            (2, Wire::Varint(count)) => attributes.reported_dropped = count as u32,
            _ => {}
        }
    }
    Ok(())
}

/// Returns `sipHash64(keys, values, dropped_attributes_count, schema_url)`, which stored rows have as their id.
///
/// The attributes are sorted by key, because the Collector's processor for Kubernetes adds them in a random order.
fn resource_id(attributes: &Attributes, schema_url: &[u8]) -> u64 {
    let mut sorted = Vec::from_iter(&attributes.all);
    sorted.sort_by_key(|attribute| attribute.key);
    let length = SipHash::array_length(sorted.len());
    let keys = sorted.iter().map(|attribute| SipHash::of(attribute.key));
    let values = sorted.iter().map(|attribute| hash_value(attribute.value));
    let rest = [SipHash::of(&attributes.reported_dropped.to_le_bytes()), SipHash::of(schema_url)];
    keys.chain([length]).chain(values).chain(rest).fold(length, SipHash::and).0
}

/// Hashes the tuple that ClickHouse reads an `AnyValue` into: the number of the field, and then all seven fields.
fn hash_value(value: Value) -> SipHash {
    let number = value.field_number();
    let mut fields: [&[u8]; 8] = [&[number], b"", &[0], &[0; 8], &[0; 8], b"", b"", b""];
    let bits;
    fields[usize::from(number)] = match value {
        Value::Empty | Value::Bool(false) => &[0],
        Value::Bool(true) => &[1],
        Value::Int(integer) => {
            bits = integer.to_le_bytes();
            &bits
        }
        Value::Double(double) => {
            bits = double.to_le_bytes();
            &bits
        }
        Value::String(bytes) | Value::Array(bytes) | Value::Map(bytes) | Value::Bytes(bytes) => bytes,
    };
    fields[1..].iter().map(|field| SipHash::of(field)).fold(SipHash::of(fields[0]), SipHash::and)
}

pub fn resources_block(table: &'static str, resources: &[Resource]) -> Block {
    let groups = group_by(resources, |resource| (resource.frame.tenant, resource.id));
    let rows = || groups.iter().map(|(_, group)| group[0]);
    let arrivals = || groups.iter().map(|(_, group)| group.iter().map(|row| row.frame.received_at / MILLISECOND));
    let attributes = || rows().flat_map(|row| row.attributes.stored());
    let types = rows().map(|row| Vec::from_iter(row.attributes.stored().iter().map(|item| item.value.type_letter())));

    let mut block = Block::new(table, groups.len());
    block.column("tenant", "LowCardinality(String)").dictionary(rows().map(|row| row.frame.tenant));
    block.column("id", "UInt64").fixed(rows().map(|row| row.id));
    block.column("service", "String").strings(rows().map(|row| row.service));
    block
        .column("attributes", "Map(String, String)")
        .offsets(rows().map(|row| row.attributes.stored().len()))
        .strings(attributes().map(|attribute| attribute.key))
        .strings(attributes().map(|attribute| attribute.value.text()));
    block.column("attribute_types", "String").strings(types);
    block.column("dropped_attributes", "UInt32").fixed(rows().map(|row| row.attributes.dropped()));
    block.column("schema_url", "String").strings(rows().map(|row| row.schema_url));
    block.column("first_seen", MILLISECONDS).fixed(arrivals().filter_map(Iterator::min));
    block.column("last_seen", MILLISECONDS).fixed(arrivals().filter_map(Iterator::max));
    block
}
