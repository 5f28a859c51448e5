//! What the keys of a span's attributes are about. The first pass notes this, so that a rule which relates several
//! spans decodes only those that it concerns.

use crate::attributes::Attribute;
use crate::error::Result;

/// HTTP, an RPC or MCP.
pub const PROTOCOL: u8 = 1;
pub const MCP: u8 = 2;
/// A database or a model.
pub const BACKEND: u8 = 4;
pub const ISTIO: u8 = 8;
pub const DECLARED_ROLE: u8 = 16;

/// Returns the topics of a serialized `KeyValue`.
#[inline(always)]
pub fn find_topics(attribute: &[u8]) -> Result<u8> {
    Ok(topics_of_key(Attribute::read(attribute)?.key))
}

#[inline(always)]
pub fn topics_of_key(key: &[u8]) -> u8 {
    let starts_with = |prefix: &str| key.starts_with(prefix.as_bytes());
    match key.first() {
        Some(b'h' | b'r' | b'u') if ["http.", "rpc.", "url."].into_iter().any(starts_with) => PROTOCOL,
        Some(b'm') if starts_with("mcp.method.name") => PROTOCOL | MCP,
        Some(b'd' | b's' | b'j') if ["db.", "sql.query", "jdbc.query"].into_iter().any(starts_with) => BACKEND,
        Some(b'c' | b'm' | b'r') if ["cassandra.", "mongodb.", "redis."].into_iter().any(starts_with) => BACKEND,
        Some(b'g' | b'l' | b'o') if ["gen_ai.", "llm.", "openinference."].into_iter().any(starts_with) => BACKEND,
        Some(b'i') if starts_with("istio.canonical_service") => ISTIO,
        Some(b's') if starts_with("spanhouse.role") => DECLARED_ROLE,
        _ => 0,
    }
}
