"""Functions of SQL, ISO GQL and APOC that MemQL lacks or writes differently, each with what to write instead."""

from collections.abc import Mapping
from types import MappingProxyType

_NAMES_BY_ALTERNATIVE = {
    "a + b, or a || b": "concat",
    "a =~ 'pattern'": "regexp_matches regexp_like",
    "CASE WHEN … THEN … ELSE … END": "if iif decode",
    "coll.distinct(x)": "toset",
    "coalesce(x, y)": "ifnull isnull nvl",
    "collect(x)": "array_agg list_agg",
    "COUNT { (n)--() }": "degree",
    "date()": "current_date curdate today",
    "date.truncate('month', x), datetime.truncate('hour', x)": "date_trunc trunc",
    "datetime()": "now current_timestamp getdate sysdate",
    "duration.between(a, b)": "datediff date_diff timediff age",
    "join(collect(x), ', ')": "group_concat string_agg listagg",
    "randomUUID()": "uuid gen_random_uuid",
    "percentileCont(x, 0.5)": "median",
    "size(x)": "len strlen array_length cardinality",
    "substring(x, 0, 3), counted from 0": "substr mid",
    "toString(x), or parts such as x.year": "format to_char date_format strftime",
    "x % y": "mod",
    "x ^ y": "pow power",
    "x CONTAINS 'part'": "contains instr charindex position",
    "x ENDS WITH 'part'": "ends_with endswith",
    "x STARTS WITH 'part'": "starts_with startswith",
    "x.year, x.month, x.day": "year month day extract date_part",
}
ALTERNATIVES: Mapping[str, str] = MappingProxyType(
    {name: alternative for alternative, names in _NAMES_BY_ALTERNATIVE.items() for name in names.split()}
)
"""What to write instead of each function, by its name in lower case."""
