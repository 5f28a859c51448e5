"""Grammars for queries of up to the allowed size.

A query grows from a short one. A few rules, such as `abs(@)`, are applied to it in turn, each with the query so far in
place of `@`. Whether a rule makes it deep or wide, it does so until the query has about the size of one of the limits.
`#` becomes the number of the round, so that names differ.
"""

from collections.abc import Sequence
from itertools import cycle, islice

from hypothesis import strategies as st

MAX_LENGTH = 8192
MAX_PROMQL_LENGTH = 300_000  # a form of 1 MiB, in which a character can take three bytes

Texts = st.SearchStrategy[str]


def choice(*texts: str) -> Texts:
    return st.sampled_from(texts)


def rule(layout: str, *parts: Texts) -> Texts:
    """Generate a text with a part in place of each `%s`."""
    return st.tuples(*parts).map(lambda texts: layout % texts)


def _number(text: str, number: int) -> str:
    return text.replace("#", str(number))


@st.composite
def listing(draw: st.DrawFn, item: Texts, separator: str, counts: Sequence[int]) -> str:
    text = draw(item)
    return separator.join(_number(text, number) for number in range(draw(st.sampled_from(counts))))


@st.composite
def grown(draw: st.DrawFn, start: Texts, rules: Texts, rounds: Sequence[int], length: int = MAX_LENGTH - 200) -> str:
    text = _number(draw(start), 0)
    layouts = cycle(draw(st.lists(rules, min_size=1, max_size=3)))
    for number, layout in enumerate(islice(layouts, draw(st.sampled_from(rounds)))):
        longer = _number(layout, number).replace("@", text)
        if len(longer) > length:
            break
        text = longer
    return text


_REGEX = choice("(.*)", "h(.+)", "(x*.?){100}", "(" * 200 + ".*" + ")" * 200, "(.?)" * 300, "a|" * 500 + "b")
_LABELS = listing(choice("a", "host", "l#"), ",", (1, 9, 1000))
PROMQL = grown(
    choice("stock", "vector(time())", 'label_replace(stock, "a", "${1}xxxxxxxx", "host", "(.*)")')
    | rule("stock{%s}", listing(choice('l#!="x"', 'host=~"h#|.*"', r"l#!~`\w{200}`"), ",", (10, 999)))
    | rule("stock{%s}", listing(choice('host="h#"', 'l#=~"x.*"'), " or ", (10, 999))),
    st.one_of(
        choice("abs(@)", "(@)", "-@", "@ + 1", "@ * stock", "@ or @", "stock unless @", "@ > bool 1", "sort(@)"),
        choice("topk(3, @)", "histogram_quantile(0.5, @)", "absent(@)", "vector(scalar(@))", "timestamp(@)"),
        rule('count_values without () ("%s", @ * time())', choice("v", "v#", "v" * 10_000)),
        rule("%s((@)[%s])", choice("rate", "max_over_time", "mad_over_time"), choice("1m:10s", "1h:1s", "1y:1ms")),
        rule("%s %s (%s) (@)", choice("sum", "stddev"), choice("by", "without"), _LABELS),
        rule("stock * on () group_left (%s) topk(1, @)", _LABELS),
        rule(
            'label_join(@, "%s", "%s", %s)',
            choice("a", "l#", "n" * 10_000),
            choice("", "-" * 1000),
            listing(choice('"a"', '"host"'), ",", (2, 10, 1000)),
        ),
        rule(
            'label_replace(@, "%s", "%s", "a", "%s")',
            choice("a", "l#"),
            choice("$1$1", "$0" * 1000, "x" * 100_000),
            _REGEX,
        ),
    ),
    (1, 3, 8, 30, 90, 199, 399),
    MAX_PROMQL_LENGTH,
)

_ACTION = grown(
    choice("__line__", ".a", '"x"'),
    choice(
        *("(repeat 10 @)", "(repeat 100000 @)", "(print @ @)", "(b64enc @)", "(urlencode @)", '(printf "%99999s" @)'),
        *('(replace "" "xx" @)', '(regexReplaceAll "." @ "$0$0")', "(indent 9999 @)", "(alignLeft 99999 @)"),
        *("(trimAll @ @)", '(printf "%q" @)', "(lower @)", "(date @ now)"),
    ),
    (0, 1, 3, 20),
    1000,
)
_TEMPLATE = choice("{{.a}}{{.a}}", "{{__line__}}{{__line__}}", "x" * 2000) | rule("{{%s}}", _ACTION)
_LABEL_FILTER = grown(
    choice('a="1"', "a > 1"),
    choice('@ or l#="x"', "(@) and l# < 5s", '(b=~"x.*" or (@))', '@ or b = ip("10.0.0.#")', "@, a != #"),
    (0, 3, 38, 400),
    4000,
)
_PIPELINE = grown(
    choice('{service_name="web"}') | rule("{%s}", listing(choice('l#!="x"', 'l#=~".*"'), ",", (5, 400))),
    st.one_of(
        choice("@ | json", "@ | logfmt", "@ | unpack", "@ | decolorize", '@ | pattern "<l#> <_>"', '@ != "x#"'),
        choice('@ | regexp "(?P<l#>.*)"', "@ | label_format l#=a", '@ | drop a="#"', '@ | __error__=""'),
        rule("@ |~ `%s`", _REGEX),
        rule("@ |= %s", listing(choice('"a"', '"word#"', '"{#"', 'ip("10.0.#.0/24")'), " or ", (2, 200))),
        rule("@ | %s %s", choice("json", "logfmt", "keep", "drop"), listing(choice("l#"), ",", (2, 100))),
        rule("@ | line_format `%s`", _TEMPLATE),
        rule("@ | label_format %s", listing(rule("%s=`%s`", choice("a", "l#"), _TEMPLATE), ",", (1, 5, 50))),
        rule("@ | %s", _LABEL_FILTER),
    ),
    (1, 2, 4, 8, 16, 50, 100),
)
_RANGE = rule("%s(%s [1m])", choice("count_over_time", "bytes_rate"), _PIPELINE) | rule(
    "quantile_over_time(0.5, %s | unwrap a [1m])", _PIPELINE
)
LOGQL = _PIPELINE | grown(
    _RANGE,
    choice("sum by (a, l#) (@)", "@ + @", "topk(2, @)", "(@) * 2", 'label_replace(@, "a", "$1$1", "a", "(.*)")'),
    (0, 1, 5, 30, 199),
)

_RELATIONS = (">", ">>", "<", "<<", "~", "!>>", "!~")
_SPAN_CONDITION = grown(
    choice(".a > 0", "span.b = `x`", "parent.span.a = 1", "span:childCount > 0", "traceDuration > 1ms", "true"),
    choice("@ && .l# != 1", "@ || resource.l# =~ `x.*`", "!(@)", "(event.l# = 1 || (@))", ".a + .a * # > 0 && @"),
    (0, 0, 3, 18, 49, 99, 299),
    4000,
)
_SPANSET = rule("{%s}", _SPAN_CONDITION)
_NAMES = listing(choice(".l#", "span.l#", "resource.l#", "name"), ",", (1, 5, 50))
_SPANSETS = grown(
    _SPANSET,
    choice("@ && {}", "{.a > #} || (@)", "({} && (@))")
    | rule("%s %s %s", choice("@", "(@)"), choice(*_RELATIONS, "&>>", "&~"), choice("{}", "{.a > 0}"))
    | rule("{.a > 0} %s (@)", choice(*_RELATIONS, "&<<")),
    (0, 1, 2, 4, 8, 30),
)
TRACEQL = grown(
    _SPANSETS,
    choice("@ | count() > 0", "@ | max(duration) > 0", "@ | avg(.l#) != 1", "@ | by(.a) | coalesce()")
    | rule("@ | %s(%s)", choice("by", "select"), _NAMES)
    | rule("@ | %s", _SPANSET),
    (0, 1, 5, 10, 19),
)
TRACEQL_METRICS = rule("%s | compare(%s)", TRACEQL, _SPANSET) | grown(
    rule(
        "(%s | %s by (%s))",
        TRACEQL,
        choice("rate()", "histogram_over_time(duration)", f"quantile_over_time(.a{', .5' * 20})"),
        _NAMES,
    ),
    choice("@ + @", "(@ * 2)", "@ / ({} | rate())"),
    (0, 1, 3, 9, 39),
)

_CONDITION = st.one_of(
    choice("a > 0", "l# = x", "b:*x#*", "word#", '"some text #"', "resource.l# exists", "service = web"),
    rule("b =~ '%s'", _REGEX),
    rule("%s in (%s)", choice("a", "service", "status"), listing(choice("#", "ok", "v#"), ",", (2, 1000))),
    rule("%s = 1", listing(choice("l#"), ".", (2, 500))),
)
_FILTER_RULES = choice("not @", "(@)", "@ or @") | rule("%s %s %s", _CONDITION, choice("and", "or"), choice("@", "(@)"))
FILTERS = grown(_CONDITION, _FILTER_RULES, (1, 8, 19, 31, 39, 150, 299))
SPAN_FILTERS = grown(
    FILTERS | choice("kind = request", "root.a = 1", "trace.l# = 1", "parent.a = 1"),
    _FILTER_RULES | choice("innermost(@)", "@ and root.l# = 1", "parent.l# != 1 or @"),
    (0, 2, 5, 19, 39),
)
TRACE_FILTERS = SPAN_FILTERS | grown(
    rule("{%s}", SPAN_FILTERS) | rule("trace.services has (%s)", listing(choice("s#"), ",", (2, 299))),
    choice("not @", "{a > 0} and (@)", "@ or trace.spans > #", "not ({} and @)")
    | rule("(@) %s {}", choice(*_RELATIONS))
    | rule("{} %s (@)", choice(*_RELATIONS)),
    (1, 4, 8, 12, 19, 38),
)
