"""Generated values for dynamic settings: boundaries, odd numbers, invisible characters, lists, patterns and class names."""

from __future__ import annotations

from typing import NamedTuple

# The `configType` of DescribeConfigs, from 1.
TYPES = ["boolean", "string", "int", "short", "long", "double", "list", "class", "password"]
BOOLEAN, STRING, INT, SHORT, LONG, DOUBLE, LIST, CLASS, PASSWORD = range(1, 10)

# Java trims the characters up to U+0020, and no others.
BLANKS = [" ", "\t", "\n", "\0", "\x1f", "\x7f", "\x85", "\xa0", "\xad", "\u2003", "\u200b", "\u2028", "\u2060", "\u3000", "\ufeff"]
WHOLE_NUMBERS = [
    *(str(number) for number in (-3, -2, -1, 0, 1, 2, 3, 4, 9, 10, 13, 14, 17, 18, 22, 23, 99, 100, 1000, 60_000, 3_600_000, 3_600_001)),
    *(str(sign * (2**bits + step)) for bits in (15, 17, 20, 31, 63) for sign in (1, -1) for step in (-1, 0, 1)),
    *("+5", "-0", "+-1", "007", "0x10", "1e3", "1.0", "1_000", "1,000", "1 000", "5L", "1k", "\u22121", "\u0665", "\uff15", "\U0001d7d3"),
]
FRACTIONS = [
    *("0", "1", "-1", "2", "0.5", "-0.0", "1.0000001", "-1e-400", "1e-400", "1e400", "1.7976931348623157E308", ".5", "5.", ".", "1e", "0,5"),
    *("NaN", "nan", "-NaN", "Infinity", "-Infinity", "infinity", "inf", "0.5d", "0.5F", "0.5dd", "0x1p-1", "0x.8", "1_0", "50%", "\u0660.5"),
]
BOOLEANS = ["true", "false", "TRUE", "False", "yes", "on", "1", "0", "t", "fal\u017fe", "\uff54rue"]
CLASSES = [
    "org.apache.kafka.common.metrics.JmxReporter",
    "org.apache.kafka.common.metrics.JMXReporter",
    "org.apache.kafka.common.metrics.MetricsReporter",
    "org.apache.kafka.common.security.authenticator.DefaultKafkaPrincipalBuilder",
    "org.apache.kafka.common.security.ssl.DefaultSslEngineFactory",
    "org.apache.kafka.Missing",
    "com.example.Missing",
    "java.lang.String",
]
PATTERNS = [
    *("a.*", "", "(", ")", "[", "]", "[]", "[]a]", "[^]", "[z-a]", "[a&&]", "[[a]", r"[\d-z]", r"[a-\d]", "*", "+a", "?", "a**", "a*+", "a|*"),
    *("{", "}", "a{", "a{,2}", "a{2,1}", "a{1", "a{x}", "{1}", "a{99999999999}", "(?P<n>a)", "(?<n>a)", "(?<n>a)(?<n>b)", "(?<1>a)", "(?<n_>a)"),
    *("(?i)a", "(?z)a", "(?#c)", "(?", "(?<!a*)b", "(?<!(ab)*)c", "(?>a)", "(?|a)", "(?R)", "(*)", "(?x) a # )", "(?x)(a # )", "[[:alpha:]]"),
    *("\\", r"\y", r"\_", r"\1", r"\0", r"\08", r"\k<n>", r"\p{L}", r"\p{Missing}", r"\p{Greek}", r"\pX", r"\p", r"\x", r"\xZZ", r"\x{110000}"),
    *(r"\u12", r"\u{41}", r"\U00000041", r"\c", r"\N{missing}", r"\Q(\E", r"(\Q)\E", r"\E", r"\b{start}", r"[\b]", r"\K", r"\<", "a=b"),
]
REPLICAS = ["*", "0:1", "0:1,1:2", "*,0:1", "0:1,*", "0", "0:", ":1", "0:1:2", "-1:1", "+0:1", "a:b", "0: 1", "0:99999999999", "\u0660:1"]
ENDPOINTS = ["PLAINTEXT://127.0.0.1:99999", "PLAINTEXT://127.0.0.1", "plaintext://127.0.0.1:-1", "OTHER://127.0.0.1:0", "127.0.0.1:0"]
# Texts for the keys that end with these words. The first one is valid.
TEXTS = {
    "cleanup.policy": ["compact", "delete", "compact,delete", "Compact", "none", "[compact,delete]"],
    "compression.type": ["zstd", "producer", "uncompressed", "none", "GZIP"],
    "timestamp.type": ["LogAppendTime", "CreateTime", "createtime", "NoTimestampType"],
    "throttled.replicas": REPLICAS,
    "offset.reset": ["earliest", "LATEST", "none", "by_duration"]
    + [f"by_duration:{text}" for text in ("PT1H", "pt1h", "P1D", "P1W", "P1M", "PT", "P", "P1DT", "-PT1H", "PT-1H", "-PT-1H", "PT1H-61M")]
    + [f"by_duration:{text}" for text in ("PT0,5S", "PT1.S", "PT.5S", "PT0.0000000001S", "PT1.5H", "PT1S1H", " PT1H", f"P{2**63 - 1}D")],
    "isolation.level": ["read_committed", "READ_COMMITTED", "committed"],
    "match": [f"client_id={pattern}" for pattern in PATTERNS] + ["client_id", "=a", "Client_Id=a", "client_id =a", "client_id\xa0=a", "host=a"],
    "metrics": ["org.apache.kafka.", "*"],
    "reporters": CLASSES,
    "listeners": ENDPOINTS,
    "protocol.map": ["CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT", "CONTROLLER:PLAINTEXT,PLAINTEXT:SSL", "CONTROLLER:PLAINTEXT", "A:B", "A"],
    "overrides": ["127.0.0.1:5", "127.0.0.1:0", "127.0.0.1:-1", "127.0.0.1:x", "127.0.0.1", "127.0.0.1:2147483648", "127.0.0.1:5\xa0", "[::1]:5"],
    "client.auth": ["required", "REQUESTED", "need"],
    "mechanisms": ["PLAIN", "plain", "SCRAM-SHA-1"],
    "rules": ["DEFAULT", "default", "RULE:", "RULE:[1:$1](.*)s/(//", "RULE:(/a/"],
    "jaas.config": ["org.apache.kafka.common.security.plain.PlainLoginModule required;", "Module required", "Module sometimes;"],
}


class Key(NamedTuple):
    name: str
    type: int
    # The value that DescribeConfigs shows.
    current: str | None


def plain(key: Key) -> list[str]:
    """The values of a key without added blanks."""
    current = [] if key.current is None else [key.current]
    if key.type in (INT, SHORT, LONG):
        numbers = [int(text) for text in current]
        near = [str(it) for number in numbers for it in (number, number - 1, number + 1, number // 2 - 1, number // 2, number * 2, number * 2 + 1)]
        return near + WHOLE_NUMBERS
    by_name = [text for ending, texts in TEXTS.items() if key.name.endswith(ending) for text in texts]
    return by_name + current + {BOOLEAN: BOOLEANS, DOUBLE: FRACTIONS, CLASS: CLASSES}.get(key.type, ["text"])


def values(key: Key) -> list[str | None]:
    """All values of a key, without repetitions."""
    texts = plain(key)
    valid = texts[0]
    padded = [text for blank in BLANKS for text in (valid + blank, blank + valid)] + [valid[:1] + "\u200b" + valid[1:]]
    lists = [f"{valid},", f",{valid}", f"{valid},{valid}", f"{valid},,{valid}", ",", f"{valid};{valid}"]
    if key.type == LIST:
        other = texts[1] if len(texts) > 1 else "other"
        lists += [text for blank in BLANKS for text in (f"{valid},{blank}{other}", f"{valid}{blank},{other}")]
    return list(dict.fromkeys([*texts, *padded, *lists, None, "", " ", "\xa0", "null", "${missing:key}", f'"{valid}"', valid.upper()]))
