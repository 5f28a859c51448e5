//! What a span says that it calls, by current and earlier semantic conventions, OpenTracing and OpenInference.

use std::borrow::Cow;
use std::net::{Ipv4Addr, Ipv6Addr};
use std::sync::LazyLock;

use regex::bytes::Regex;

use super::span::{Header, Kind};
use super::tags::tagged_database;
use super::topics::BACKEND;
use crate::attributes::Attributes;
use crate::conventions::{
    CLIENT_NAMESPACE, CLIENT_SERVICE, DB_NAMESPACE, DB_SYSTEM, PEER_ADDRESS, SERVER_ADDRESS, SERVER_NAMESPACE,
    SERVER_SERVICE, URL,
};

type Text<'a> = Cow<'a, [u8]>;

pub const PEER_TYPE: &str = "Enum8('none' = 0, 'service' = 1, 'database' = 2, 'messaging' = 3, 'external' = 4)";

const ANSWERING_MODEL_KEYS: [&str; 3] = ["llm.model_name", "embedding.model_name", "reranker.model_name"];
const CONTAINER_KEYS: &[&str] =
    &["k8s.pod.name", "k8s.pod.uid", "k8s.namespace.name", "container.id", "aws.ecs.task.arn", "faas.name"];
/// Separates a service from its namespace (`spanhouse_calls.qualified_names`).
const NAMESPACE_MARK: &[u8] = b"\x1fnamespace=";

#[derive(Clone, Copy, Default)]
pub enum PeerType {
    #[default]
    None,
    Service,
    Database,
    Messaging,
    External,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Backend {
    Database,
    Model,
}

/// Returns the service that a span calls, by its attributes.
pub fn named_server<'a>(attributes: &Attributes<'a>) -> Option<Text<'a>> {
    named_service(attributes, SERVER_SERVICE, SERVER_NAMESPACE)
}

/// Returns the service that has called a span, by its attributes.
pub fn named_client<'a>(attributes: &Attributes<'a>) -> Option<Text<'a>> {
    named_service(attributes, CLIENT_SERVICE, CLIENT_NAMESPACE)
}

fn named_service<'a>(attributes: &Attributes<'a>, name_keys: &[&str], namespace_keys: &[&str]) -> Option<Text<'a>> {
    let name = attributes.first_text(name_keys)?;
    match attributes.first_text(namespace_keys) {
        Some(namespace) => Some([&*name, NAMESPACE_MARK, &namespace].concat().into()),
        None => Some(name),
    }
}

/// Returns the keys with which a span names what it calls. The newest one is, on a SERVER span, its own service.
fn callee_keys(span: &Header) -> &'static [&'static str] {
    &SERVER_SERVICE[usize::from(span.kind == Kind::Server)..]
}

pub fn called_peer<'a>(span: &Header, attributes: &Attributes<'a>, queue: Option<Text<'a>>) -> (PeerType, Text<'a>) {
    let service = || named_service(attributes, callee_keys(span), SERVER_NAMESPACE);
    match (find_backend(span, attributes), queue) {
        (Some((Backend::Database, name)), _) if name.is_empty() => (PeerType::None, name.into()),
        (Some((Backend::Database, name)), _) => (PeerType::Database, name.into()),
        (_, Some(queue)) => (PeerType::Messaging, queue),
        _ if let Some(service) = service() => (PeerType::Service, service),
        (Some((Backend::Model, name)), _) => (PeerType::External, name.into()),
        _ => {
            let address = server_host(attributes).or_else(|| other_host(attributes)).map(normalize_host);
            let address = address.unwrap_or_default();
            (if address.is_empty() { PeerType::None } else { PeerType::External }, address)
        }
    }
}

/// Returns the database or model that a span names. The name is empty if the service of the span is that database.
pub fn find_backend(span: &Header, attributes: &Attributes) -> Option<(Backend, Vec<u8>)> {
    if !span.has_topic(BACKEND) {
        return None;
    }
    let database = attributes.first_text(DB_SYSTEM).map(|system| (system, None));
    let Some((system, tagged_namespace)) = database.or_else(|| tagged_database(attributes)) else {
        return Some((Backend::Model, [b"model:", &*model_name(attributes)?].concat()));
    };
    // A database reports its own work, or a program does so in its name.
    let given_name = attributes.first_text(callee_keys(span));
    let is_own_name = given_name.as_ref().map_or(!span.is_caller(), |name| *name == system);
    let is_database = *system == *span.service() && is_own_name;
    Some((
        Backend::Database,
        if is_database { Vec::new() } else { database_name(span, attributes, given_name, &system, tagged_namespace) },
    ))
}

/// Returns the language model that a span calls. Agents and tools can name a model without calling it.
fn model_name<'a>(attributes: &Attributes<'a>) -> Option<Text<'a>> {
    let is_other_operation = matches!(
        attributes.first_text(&["gen_ai.operation.name"]).as_deref(),
        Some(b"create_agent" | b"invoke_agent" | b"invoke_workflow" | b"execute_tool" | b"retrieval")
    );
    let kind = attributes.first_text(&["openinference.span.kind"]).map(|kind| kind.to_ascii_uppercase());
    let calls_model =
        !is_other_operation && matches!(kind.as_deref(), None | Some(b"LLM" | b"EMBEDDING" | b"RERANKER"));
    let model = attributes.first_text(&["gen_ai.request.model"]).or_else(|| requested_model(attributes));
    model.or_else(|| attributes.first_text(&ANSWERING_MODEL_KEYS)).filter(|_| calls_model)
}

/// OpenInference has the requested model only in JSON. Its other attributes come from the answer, so failures lack them.
fn requested_model<'a>(attributes: &Attributes<'a>) -> Option<Text<'a>> {
    static MODEL: LazyLock<Regex> = LazyLock::new(|| Regex::new(r#"(?-u)"model" *: *"([^"\\]+)""#).expect("is valid"));
    let parameters = attributes.first_text(&["llm.invocation_parameters", "embedding.invocation_parameters"])?;
    select(parameters, |json| Some(MODEL.captures(json)?.get(1)?.as_bytes()))
}

/// Returns `system:namespace@address`. The address follows the last @. A local one is replaced by `own_host`.
fn database_name(
    span: &Header,
    attributes: &Attributes,
    given_name: Option<Text>,
    system: &[u8],
    tagged_namespace: Option<Text>,
) -> Vec<u8> {
    let (mut name, address) = match given_name {
        Some(name) => (name.into_owned(), attributes.first_text(SERVER_NAMESPACE)),
        None => {
            let name = match attributes.first_text(DB_NAMESPACE).or(tagged_namespace) {
                Some(namespace) => [system, b":", &namespace].concat(),
                None => system.to_vec(),
            };
            (name, server_host(attributes).map(normalize_host))
        }
    };
    if address.is_some() || name.contains(&b'@') {
        name.push(b'@');
        let host = address.and_then(|address| if is_local(&address) { own_host(span) } else { Some(address) });
        name.extend_from_slice(&host.unwrap_or_default());
    }
    name
}

/// Returns the name of the machine that has sent a span. A container has none: it usually reaches a shared database
/// through a proxy beside it, and its name changes with each release.
fn own_host<'a>(span: &Header<'a>) -> Option<Text<'a>> {
    // SDKs without a detector for containers report only the name that Docker or Kubernetes has generated.
    static GENERATED_NAME: LazyLock<Regex> = LazyLock::new(|| {
        Regex::new(r"(?-u)^[0-9a-f]{12}$|-[bcdfghj-np-tv-xz24-9]{6,10}-[bcdfghj-np-tv-xz24-9]{5}$").expect("is valid")
    });
    let resource = &span.scope.resource.attributes;
    let host = resource.first_text(&["host.name"])?;
    let is_container = resource.first_value(CONTAINER_KEYS).is_some() || GENERATED_NAME.is_match(&host);
    (!is_container && !is_local(&host) && !host.contains(&b'@')).then_some(host)
}

fn is_local(address: &[u8]) -> bool {
    matches!(address, b"" | b"localhost" | b"::1" | [b'/', ..]) || address.starts_with(b"127.")
}

fn server_host<'a>(attributes: &Attributes<'a>) -> Option<Text<'a>> {
    attributes
        .first_text(SERVER_ADDRESS)
        .or_else(|| select(attributes.first_text(URL)?, url_host))
        .or_else(|| attributes.first_text(&["http.host"]))
}

/// Returns names that identify what an RPC calls, but not a database.
fn other_host<'a>(attributes: &Attributes<'a>) -> Option<Text<'a>> {
    attributes
        .first_text(&["rpc.service"])
        .or_else(|| select(attributes.first_text(&["rpc.method"])?, |method| Some(split_once(method, b'/')?.0)))
        .or_else(|| attributes.first_text(PEER_ADDRESS))
        .or_else(|| attributes.first_text(&["peer.hostname", "upstream_cluster"]))
}

/// Returns a part of a string, unless there is none or it is empty.
fn select<'a>(text: Text<'a>, part: fn(&[u8]) -> Option<&[u8]>) -> Option<Text<'a>> {
    let part = match text {
        Cow::Borrowed(text) => Cow::Borrowed(part(text)?),
        Cow::Owned(text) => Cow::Owned(part(&text)?.to_vec()),
    };
    Some(part).filter(|part| !part.is_empty())
}

/// Returns the host of a URL without user and port, and with its brackets if it is an IPv6 address.
fn url_host(url: &[u8]) -> Option<&[u8]> {
    let (scheme, rest) = split_once(url, b':')?;
    let is_scheme = scheme.first()?.is_ascii_alphabetic()
        && scheme.iter().all(|byte| byte.is_ascii_alphanumeric() || b"+.-".contains(byte));
    let mut rest = rest.strip_prefix(b"//").filter(|_| is_scheme)?;
    if let [b'@', host @ ..] = &rest[before_any(rest, b"/?#@").len()..] {
        rest = host;
    }
    match (rest, split_once(rest, b']')) {
        ([b'[', ..], Some((address, _))) => Some(&rest[..=address.len()]),
        _ => Some(before_any(rest, b"/?#:")),
    }
}

/// Removes brackets and port, and writes IPv6 addresses in their short form, mapped ones as IPv4 addresses.
fn normalize_host(host: Text) -> Text {
    if !host.contains(&b':') {
        return host;
    }
    let host = if host.starts_with(b"/") { &host } else { without_port(&host) };
    let text = String::from_utf8_lossy(host);
    let address = text.parse().map_or_else(|_| text.into_owned(), format_ipv6);
    address.replacen("::ffff:", "", 1).into_bytes().into()
}

fn without_port(host: &[u8]) -> &[u8] {
    let is_port = |text: &[u8]| text.iter().all(u8::is_ascii_digit);
    match (host.strip_prefix(b"[").and_then(|rest| split_once(rest, b']')), split_once(host, b':')) {
        (Some((address, [])), _) => address,
        (Some((address, [b':', port @ ..])), _) if is_port(port) => address,
        (_, Some((name, port))) if is_port(port) => name,
        _ => host,
    }
}

/// Formats an address like ClickHouse, which also writes the end of IPv4-compatible addresses with dots.
fn format_ipv6(address: Ipv6Addr) -> String {
    match u32::try_from(address.to_bits()) {
        Ok(bits @ 0x1_0000..) => format!("::{}", Ipv4Addr::from_bits(bits)),
        _ => address.to_string(),
    }
}

fn split_once(text: &[u8], separator: u8) -> Option<(&[u8], &[u8])> {
    let index = text.iter().position(|&byte| byte == separator)?;
    Some((&text[..index], &text[index + 1..]))
}

fn before_any<'a>(text: &'a [u8], separators: &[u8]) -> &'a [u8] {
    &text[..text.iter().position(|byte| separators.contains(byte)).unwrap_or(text.len())]
}
