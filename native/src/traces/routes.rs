//! Readable names for routes that are regular expressions, as those of Django's `re_path`.
//!
//! In `^orders/(?P<id>[0-9]+)/(\w+)\.pdf$`, the two groups become `{id}` and `{}`. Without anchors and backslashes, the
//! route is then `/orders/{id}/{}.pdf`.

use std::sync::LazyLock;

use regex::bytes::Regex;

/// Other routes have parentheses too, as `/(shop)/cart` in Next.js.
static SIGNS: LazyLock<Regex> = LazyLock::new(|| compile(r"^\^|\$$|\\Z$|\(\?P?<|(?:^|/)\([.\[\\]"));
static SYNTAX: LazyLock<Regex> = LazyLock::new(|| compile(r"^\^?/|\\Z|[$?\\^]"));
/// A group with up to three levels of groups in it, or a class of characters, with its repetition.
static VARIABLE: LazyLock<Regex> = LazyLock::new(|| {
    let class = r"\[(?:\\.|[^\\\]])*\]";
    let symbol = format!(r"\\.|{class}|[^()\[\\]");
    let content = (0..3).fold(format!("(?:{symbol})*"), |inner, _| format!(r"(?:{symbol}|\({inner}\))*"));
    compile(&format!(r"(?:\((?:\?P?<(\w+)>)?{content}\)|{class}|\\[dwS]|\.[*+])(?:[?*+]|\{{[\d,]+\}})*"))
});

/// A parameter of Django's `path`, such as `<int:id>`.
static PARAMETER: LazyLock<Regex> = LazyLock::new(|| compile(r"<(?:[^<>:]+:)?(\w+)>"));

fn compile(pattern: &str) -> Regex {
    Regex::new(&format!("(?-u){pattern}")).expect("the pattern is valid")
}

/// Returns nothing if a route is no regular expression.
pub fn simplify_regex(route: &[u8]) -> Option<Vec<u8>> {
    SIGNS.is_match(route).then(|| {
        let template = VARIABLE.replace_all(route, b"{${1}}");
        [&b"/"[..], &SYNTAX.replace_all(&template, b"")].concat()
    })
}

/// Gives the routes of Django's `path` the same form: `orders/<int:id>/` becomes `/orders/{id}/`.
pub fn simplify_django_route(route: &[u8]) -> Option<Vec<u8>> {
    let path = simplify_regex(route).unwrap_or_else(|| [b"/", route.strip_prefix(b"/").unwrap_or(route)].concat());
    let template = PARAMETER.replace_all(&path, b"{${1}}");
    (template != route).then(|| template.into_owned())
}
