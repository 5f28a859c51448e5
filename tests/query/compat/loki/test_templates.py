import pytest
from spanhouse_query.compat.loki.templates import FAILED, LineTemplate

LABELS = {
    "path": "/api/Users",
    "n": "7",
    "x": "2.5",
    "json": '{"items":[{"a":1},{"a":2}]}',
    "__timestamp__": "1700000000123000000",
}


@pytest.mark.parametrize(
    ("action", "expected"),
    [
        ("add .n 1 2", "10"),
        ("sub .n 10 | mul 2", "-6"),
        ("print (div -7 2) (mod -7 2) (max .n 9) (min .n .none)", "-3 -1 9 0"),
        ("print (addf .x 1) (subf .x 1) (mulf .x 2) (divf .n 2) (maxf .x 1) (minf .x 1)", "3.5 1.5 5 3.5 2.5 1"),
        ("print (ceil .x) (floor .x) (round 1.256 2) (int .x) (float64 .n)", "3 2 1.26 2 7"),
        ("print (lower .path) (ToUpper .path) (title .path)", "/api/users/API/USERS/Api/Users"),
        (
            'print (trim " a ") (trimAll "/s" .path) (trimPrefix "/api" .path) (trimSuffix "s" .path)',
            "aapi/User/Users/api/User",
        ),
        ('print (Trim .path "/") (TrimLeft .path "/a") (TrimRight .path "rs")', "api/Userspi/Users/api/Use"),
        ('print (TrimPrefix .path "/api") (TrimSuffix .path "Users")', "/Users/api/"),
        ('print (contains "api" .path) (hasPrefix "api" .path) (hasSuffix "s" .path)', "true false true"),
        ('print (replace "/" "." .path) (Replace .path "/" "" 1)', ".api.Usersapi/Users"),
        ('print (repeat 2 "a") (indent 1 "b\\nc") (nindent 2 "d")', "aa b\n c\n  d"),
        ("print (alignLeft 3 .n) (alignRight 3 .n) (alignRight 2 .path)", "7    7rs"),
        ("print (trunc 4 .path) (trunc -2 .path) (substr 1 4 .path) (substr 5 -1 .path)", "/apirsapiUsers"),
        ('print (.none | default "-") (default "-" .n) (index . "x")', "-72.5"),
        ('regexReplaceAll "/(a)pi" .path "${1}$1"', "aa/Users"),
        ('print (regexReplaceAllLiteral "/(a)pi" .path "$1") (count "s|/" .path)', "$1/Users4"),
        ('print (b64enc .n) (b64dec "Nw") (urlencode "a b/") (urldecode "a%2F")', "Nw==7a+b%2Fa/"),
        ("range $item := (fromJson .json).items }}{{ $item.a }}{{ .a }}{{ $.n }}{{ end", "117227"),
        ('print (bytes "2 KiB") (duration "1m30s")', "2048 90"),
        ('__timestamp__ | date "2006-01-02 15:04:05.000"', "2023-11-14 22:13:20.123"),
        (
            "print (unixEpochMillis __timestamp__) (unixEpochNanos (unixToTime `1700000000`))",
            "17000000001231700000000000000000",
        ),
        ('toDate "2006-01-02" "1970-01-02" | unixEpoch', "86400"),
        ('toDateInZone "2006-01-02" "Asia/Tokyo" "1970-01-02" | unixEpoch', "54000"),
        ('if gt now.Year 2000 }}{{ printf "%-3s|" .n }}{{ end', "7  |"),
        ("div .n 0", FAILED),
        ("lower 1", FAILED),
        ("repeat 100000000 .path", FAILED),
        ("range 100000000 }}{{ end", FAILED),
    ],
)
def test_function(action, expected):
    template = LineTemplate(f"{{{{ {action} }}}}")
    assert template.expand([LABELS.get(name, "") for name in template.inputs]) == expected


def test_trimming_counts_the_search_for_each_character():
    characters = '(print (repeat 100000 "b") "a")'

    assert LineTemplate(f'{{{{ trimAll {characters} "aca" }}}}').expand([]) == "c"
    assert LineTemplate(f'{{{{ trimAll {characters} (repeat 100000 "a") }}}}').expand([]) == FAILED
