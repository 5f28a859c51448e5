"""The functions that statements may call. Each depends only on its arguments, the clock or a random number.

None may have the name of a table function, take the name of a function or table as a text, or describe the engine,
its settings or its blocks. Names are compared in lower case, because ClickHouse accepts many in any case.
"""

import re

_OPERATORS = """
    plus minus multiply divide modulo negate intDiv intDivOrZero moduloOrZero positiveModulo mod
    equals notEquals less greater lessOrEquals greaterOrEquals isNotDistinctFrom isDistinctFrom and or not xor
    like notLike ilike notILike isNull isNotNull exists tuple tupleElement untuple grouping
    if multiIf caseWithExpression coalesce ifNull nullIf assumeNotNull toNullable greatest least throwIf toTypeName
"""
_NUMBERS = """
    abs sign round floor ceil ceiling trunc truncate roundDown roundToExp2 pow power sqrt exp exp2 exp10 ln log log2
    log10 log1p sin cos tan pi e isFinite isInfinite isNaN ifNotFinite widthBucket rand randCanonical bar
    bitAnd bitOr bitXor bitShiftLeft bitShiftRight bitTest cityHash64 sipHash64 xxHash64 MD5 SHA256
    formatReadableSize formatReadableDecimalSize formatReadableQuantity formatReadableTimeDelta
"""
_TEXTS = """
    length lengthUTF8 char_length empty notEmpty lower upper lowerUTF8 upperUTF8 concat concatWithSeparator concat_ws
    substring substringUTF8 substr substringIndex left right leftUTF8 rightUTF8 leftPad rightPad lpad rpad reverse
    trim trimBoth trimLeft trimRight ltrim rtrim startsWith endsWith position positionCaseInsensitive positionUTF8
    positionCaseInsensitiveUTF8 countSubstrings countMatches multiSearchAny multiSearchAnyCaseInsensitive hasToken
    hasTokenCaseInsensitive match extract extractAll extractGroups regexpExtract regexp_extract regexpQuoteMeta
    replace replaceOne replaceAll replaceRegexpOne replaceRegexpAll regexp_replace splitByChar splitByString
    splitByRegexp splitByWhitespace tokens hex unhex base64Encode base64Decode tryBase64Decode toValidUTF8 editDistance
    normalizeQuery normalizedQueryHash toString toFixedString toBool toUUID toUUIDOrNull
"""
_URLS = """
    protocol domain domainWithoutWWW topLevelDomain port path pathFull queryString fragment extractURLParameter
    extractURLParameters cutQueryString cutQueryStringAndFragment decodeURLComponent encodeURLComponent
    toIPv4 toIPv4OrNull toIPv6 toIPv6OrNull isIPv4String isIPv6String isIPAddressInRange
"""
_JSON = """
    isValidJSON JSONHas JSONLength JSONType JSONExtractString JSONExtractInt JSONExtractUInt
    JSONExtractFloat JSONExtractBool JSONExtractRaw JSONExtractArrayRaw JSONExtractKeys
    JSON_VALUE JSON_QUERY JSON_EXISTS simpleJSONExtractString simpleJSONExtractInt simpleJSONExtractFloat toJSONString
"""
_TIMES = """
    now now64 today yesterday current_date current_timestamp date toTimeZone toYear toQuarter toMonth toWeek toISOWeek
    toDayOfYear toDayOfMonth toDayOfWeek toHour toMinute toSecond toMillisecond year month day hour minute second
    toYYYYMM toYYYYMMDD toMonday toStartOfYear toStartOfQuarter toStartOfMonth toStartOfWeek toStartOfDay toStartOfHour
    toStartOfFifteenMinutes toStartOfTenMinutes toStartOfFiveMinutes toStartOfMinute toStartOfSecond
    toStartOfMillisecond toStartOfInterval dateTrunc date_trunc dateDiff date_diff timestampDiff timestamp_diff
    dateAdd dateSub age dateName formatDateTime parseDateTimeBestEffort parseDateTimeBestEffortOrNull
    parseDateTime64BestEffort parseDateTime64BestEffortOrNull
    toUnixTimestamp toUnixTimestamp64Milli toUnixTimestamp64Micro toUnixTimestamp64Nano
    fromUnixTimestamp fromUnixTimestamp64Milli fromUnixTimestamp64Micro fromUnixTimestamp64Nano
"""
_COLLECTIONS = """
    array arrayElement arrayElementOrNull arrayJoin range has hasAll hasAny indexOf countEqual arrayConcat arraySlice
    arrayDistinct arrayUniq arrayCompact arrayFlatten arrayIntersect arrayZip arrayEnumerate arrayDifference
    arrayReverse arrayPushBack arrayPushFront arrayPopBack arrayPopFront arrayStringConcat transform
    map mapKeys mapValues mapContains mapContainsKey mapContainsValue mapContainsKeyLike mapExtractKeyLike mapConcat
    mapFromArrays
"""
_WINDOWS = """
    row_number rank dense_rank denseRank percent_rank percentRank cume_dist ntile nth_value lag lead lagInFrame
    leadInFrame nonNegativeDerivative
"""
_AGGREGATES = """
    count sum avg min max any anyLast first_value last_value argMin argMax avgWeighted median medianExact
    quantile quantiles quantileExact quantilesExact quantileExactInclusive quantileExactWeighted quantileTDigest
    quantilesTDigest quantileTDigestWeighted quantileBFloat16 quantileBFloat16Weighted histogram topK topKWeighted
    uniq uniqExact uniqCombined uniqCombined64 groupArray groupUniqArray groupArraySorted groupConcat array_agg
    stddevPop stddevSamp stddev_pop stddev_samp varPop varSamp var_pop var_samp corr covarPop covarSamp
    simpleLinearRegression deltaSum intervalLengthSum maxIntersections windowFunnel sequenceMatch sequenceCount
"""
_HIGHER_ORDER = """
    arrayMap arrayFilter arrayExists arrayAll arrayCount arraySum arrayAvg arrayMin arrayMax arrayCumSum arrayFirst
    arrayLast arrayFirstIndex arraySort arrayReverseSort mapFilter mapApply mapExists mapAll mapSort
"""
_TYPES = "Int8 Int16 Int32 Int64 UInt8 UInt16 UInt32 UInt64 Float32 Float64 Decimal64 Date DateTime DateTime64"
_UNITS = "Nanosecond Microsecond Millisecond Second Minute Hour Day Week Month Quarter Year"
_COMBINATORS = re.compile("(distinct|array|map|foreach|ornull|ordefault|if){1,4}$")


def _names(*lists: str) -> frozenset[str]:
    return frozenset(" ".join(lists).lower().split())


HIGHER_ORDER = _names(_HIGHER_ORDER)
"""Those whose first of several arguments is a function."""
MEMBERSHIP = _names("in notIn globalIn globalNotIn")
"""Those whose second argument can be a table."""
CONVERSIONS = _names("CAST accurateCastOrNull JSONExtract JSONExtractKeysAndValues")
"""Those whose last argument is a type."""
AGGREGATES = _names(_AGGREGATES)
FUNCTIONS = (
    _names(_OPERATORS, _NUMBERS, _TEXTS, _URLS, _JSON, _TIMES, _COLLECTIONS, _WINDOWS)
    | {f"to{name}{ending}" for name in _names(_TYPES) for ending in ("", "ornull", "orzero")}
    | {form % unit for unit in _names(_UNITS) for form in ("tointerval%s", "add%ss", "subtract%ss")}
    | HIGHER_ORDER
    | MEMBERSHIP
    | CONVERSIONS
    | AGGREGATES
)


def is_allowed(function: str) -> bool:
    """Return whether a function is listed, or is a listed aggregate with combinators, such as `sumIf`."""
    name = function.lower()
    if name in FUNCTIONS:
        return True
    return any(name.startswith(base) and _COMBINATORS.match(name, len(base)) for base in AGGREGATES)
