//! Which spans are requests, and their names (docs/reference/requests.md).
//!
//! A segment cannot tell whether a service has other requests. So each span at which work enters (entries.rs) gets a
//! class, and queries choose among them.

use std::borrow::Cow;

use super::graphql::Operation;
use super::messaging::Message;
use super::nested_servers::InnerNames;
use super::overrides::Role;
use super::routes::{simplify_django_route, simplify_regex};
use super::span::{Kind, Span};
use crate::conventions::HTTP_METHOD;

pub const CLASS_TYPE: &str =
    "Enum8('unknown' = 0, 'none' = 1, 'request' = 2, 'stream' = 3, 'library' = 4, 'sidecar' = 5)";

/// Libraries for templates, files and sockets. One piece of work has any number of their spans, or none.
const DETAIL_LIBRARIES: [&str; 8] =
    ["jinja2", "jsp", "actionview", "activemodelserializers", "fs", "connections", "dns", "net"];

/// Libraries whose INTERNAL spans are steps of other work, also if that has no span. Those of schedulers are jobs.
const STEP_LIBRARIES: [&str; 15] = [
    "sqlalchemy",
    "graphql",
    "nestjs",
    "knex",
    "typeorm",
    "sequelize",
    "prisma",
    "mongoose",
    "dataloader",
    "generic",
    "hibernate",
    "mybatis",
    "jdbc",
    "spring-data",
    "activerecord",
];

#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Class {
    /// No request.
    #[default]
    None = 1,
    Request,
    /// A request whose duration is the life of a connection.
    Stream,
    /// A call of a library outside other work of its service. It is a request if its service has no others.
    Library,
    /// A request as a sidecar saw it. It counts if its workload sends no SERVER spans.
    Sidecar,
}

/// Returns the class of a span at which work enters its service.
pub fn classify_request(span: &Span) -> Class {
    let header = &span.header;
    match header.kind {
        _ if header.role == Some(Role::None) => Class::None,
        Kind::Server if header.is_sidecar() => Class::Sidecar,
        _ if header.is_sidecar() => Class::None,
        _ if header.role == Some(Role::Request) => Class::Request,
        Kind::Client | Kind::Producer if header.lasts_long() && span.is_stream() => Class::None,
        _ if !header.is_caller() && span.is_stream() => Class::Stream,
        Kind::Server => Class::Request,
        Kind::Consumer | Kind::Client if is_idle(span) => Class::None,
        Kind::Consumer => Class::Request,
        Kind::Client | Kind::Producer => Class::Library,
        Kind::Internal | Kind::Unspecified if is_step(span, &DETAIL_LIBRARIES) => Class::None,
        Kind::Internal | Kind::Unspecified if is_step(span, &STEP_LIBRARIES) => Class::Library,
        Kind::Internal | Kind::Unspecified => Class::Request,
    }
}

/// Returns the name of a request, or nothing if that is the name of its span.
pub fn request_name<'a>(span: &Span<'a>, graphql: Option<&Operation>, inner: Option<&InnerNames>) -> Cow<'a, [u8]> {
    let operation = graphql.map(|operation| &operation.name[..]).or_else(|| inner?.mcp_operation);
    let nested_route = inner.and_then(|names| names.route.as_deref());
    let name = operation.map(<[u8]>::to_vec).or_else(|| missing_route(span, nested_route)).unwrap_or_default();
    if span.class == Class::None || name == span.header.name { Cow::Borrowed(b"") } else { name.into() }
}

/// Returns method and route of a SERVER span whose name is only its method, a path, or a route that has a template.
fn missing_route(span: &Span, nested_route: Option<&[u8]>) -> Option<Vec<u8>> {
    let (name, attributes) = (span.header.name, &span.content.attributes);
    let route = attributes.first_text(&["http.route"]).or(nested_route.map(Cow::Borrowed));
    let route = route.filter(|_| span.header.kind == Kind::Server)?;
    let is_of_django = span.header.scope.name.ends_with(b".django");
    let template = if is_of_django { simplify_django_route(&route) } else { simplify_regex(&route) };
    if name.ends_with(&route) && template.is_none() {
        return None;
    }
    let method = attributes.first_text(HTTP_METHOD)?;
    let rest = name.strip_prefix(b"HTTP ").unwrap_or(name).strip_prefix(&*method)?;
    // A catch-all route says less than a path.
    let is_vague = rest.is_empty() || rest.starts_with(b" /") && !route.ends_with(b"*");
    let is_regex = rest.strip_prefix(b" ") == Some(&route);
    (is_vague || is_regex).then(|| [&method, &b" "[..], template.as_deref().unwrap_or(&route)].concat())
}

/// Returns whether a span handles no message, as an empty poll. One that fails counts, since no other span will.
fn is_idle(span: &Span) -> bool {
    Message::of(&span.header, &span.content).is_idle && !span.is_error()
}

/// Scopes end with their library, as in `@opentelemetry/instrumentation-fs` and `io.opentelemetry.hibernate-6.0`.
fn is_step(span: &Span, libraries: &[&str]) -> bool {
    let scope = String::from_utf8_lossy(span.header.scope.name).to_ascii_lowercase();
    let library = match scope.rsplit_once("instrumentation") {
        Some((_, library)) => library.trim_start_matches(['.', '-', ':', '/']),
        None => scope.strip_prefix("io.opentelemetry.").unwrap_or_default(),
    };
    let is_named =
        |name: &&str| library.strip_prefix(name).is_some_and(|rest| rest.is_empty() || rest.starts_with('-'));
    let runs_operation = span.content.attributes.first_text(&["graphql.operation.type"]).is_some();
    libraries.iter().any(is_named) && !runs_operation
}
