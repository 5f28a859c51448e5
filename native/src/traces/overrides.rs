//! What users declare about their spans: a role, by an attribute or a rule, and the attribute with a sampling weight.
//! Also how long they stay.

use memchr::memmem;

use super::decoding::read_content;
use super::span::Header;
use super::topics::DECLARED_ROLE;
use crate::attributes::Attributes;
use crate::error::Result;

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Role {
    Request,
    Stream,
    None,
}

impl Role {
    pub fn parse(name: &[u8]) -> Option<Self> {
        match &name.to_ascii_lowercase()[..] {
            b"request" => Some(Self::Request),
            b"stream" => Some(Self::Stream),
            b"none" => Some(Self::None),
            _ => None,
        }
    }
}

#[derive(Default)]
pub struct Overrides {
    /// Patterns for `service:name`, in which `*` matches any text. The first one that matches counts.
    pub roles: Vec<(String, Role)>,
    pub weight_key: Option<String>,
    /// How long spans are stored, in seconds.
    pub retention: Option<u32>,
}

impl Overrides {
    /// Returns the declared role of a span. A rule wins, so that the operator of a server can correct a sender.
    pub fn find_role(&self, span: &Header) -> Result<Option<Role>> {
        if !self.roles.is_empty() {
            let subject = [span.service(), b":", span.name].concat();
            if let Some(&(_, role)) = self.roles.iter().find(|(pattern, _)| matches_pattern(pattern, &subject)) {
                return Ok(Some(role));
            }
        }
        if !span.has_topic(DECLARED_ROLE) {
            return Ok(None);
        }
        let attributes = read_content(span.message, Attributes::default())?.attributes;
        Ok(attributes.first_text(&["spanhouse.role"]).and_then(|name| Role::parse(&name)))
    }
}

fn matches_pattern(pattern: &str, text: &[u8]) -> bool {
    let mut parts = pattern.split('*').map(str::as_bytes);
    let Some(rest) = parts.next().and_then(|first| text.strip_prefix(first)) else { return false };
    let Some(last) = parts.next_back() else { return rest.is_empty() };
    let rest = parts.try_fold(rest, |rest, part| Some(&rest[memmem::find(rest, part)? + part.len()..]));
    rest.is_some_and(|rest| rest.ends_with(last))
}
