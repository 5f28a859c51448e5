//! Instrumentation scopes, with their spans or log records.

use crate::attributes::Attributes;
use crate::error::Result;
use crate::resources::Resource;
use crate::wire::{Reader, Wire};

/// An instrumentation scope in a request.
pub struct Scope<'a> {
    pub resource: &'a Resource<'a>,
    pub name: &'a [u8],
    pub version: &'a [u8],
    pub attributes: Attributes<'a>,
    pub schema_url: &'a [u8],
    /// Serialized `Span` or `LogRecord` messages.
    pub items: Vec<&'a [u8]>,
}

pub fn read_scopes<'a>(resources: &'a [Resource<'a>]) -> Result<Vec<Scope<'a>>> {
    let scopes = resources.iter().flat_map(|resource| resource.scopes.iter().map(|scope| read_scope(resource, scope)));
    scopes.collect()
}

fn read_scope<'a>(resource: &'a Resource<'a>, message: &'a [u8]) -> Result<Scope<'a>> {
    let attributes = Attributes::default();
    let mut scope = Scope { resource, name: b"", version: b"", attributes, schema_url: b"", items: Vec::new() };
    let mut reader = Reader::new(message);
    while let Some(field) = reader.field()? {
        match field {
            (1, Wire::Bytes(message)) => read_instrumentation_scope(message, &mut scope)?,
            (2, Wire::Bytes(item)) => scope.items.push(item),
            (3, Wire::Bytes(url)) => scope.schema_url = url,
            _ => {}
        }
    }
    Ok(scope)
}

fn read_instrumentation_scope<'a>(message: &'a [u8], scope: &mut Scope<'a>) -> Result<()> {
    let mut reader = Reader::new(message);
    while let Some(field) = reader.field()? {
        match field {
            (1, Wire::Bytes(name)) => scope.name = name,
            (2, Wire::Bytes(version)) => scope.version = version,
            (3, Wire::Bytes(attribute)) => scope.attributes.push(attribute)?,
            _ => {}
        }
    }
    Ok(())
}

/// Estimates the bytes of scopes and their resources that are copied or compared for their items.
pub fn repeated_bytes(scopes: &[Scope]) -> usize {
    scopes.iter().map(repeated_bytes_of).fold(0, usize::saturating_add)
}

fn repeated_bytes_of(scope: &Scope) -> usize {
    const ATTRIBUTE_OVERHEAD: usize = 16;
    let Resource { service, frame, .. } = scope.resource;
    let texts = [frame.tenant, service, scope.name, scope.version, scope.schema_url].map(<[u8]>::len);
    let attributes =
        scope.attributes.stored().iter().map(|item| item.key.len() + item.value.text().len() + ATTRIBUTE_OVERHEAD);
    attributes.chain(texts).sum::<usize>().saturating_mul(scope.items.len())
}
