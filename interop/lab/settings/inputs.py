"""Seeded inputs. Each kind mixes ordinary text with the characters that are special to its reader."""

from __future__ import annotations

import re
from collections.abc import Sequence
from pathlib import Path
from random import Random

LINE_ENDS = ("\n", "\n", "\r\n", "\r")
WORDS = ("a", "User:bob", "CN=x", "1", "true", "/var/k", "RULE:^(.*)$/$1/", "u00e9", "n")
SPECIAL = (" ", "  ", "\t", "\f", "=", ":", "#", "!", ";", '"', "'", "${a}")
ESCAPES = ("\\\\", "\\\\", "\\n", "\\t", "\\r", "\\f", "\\w", "\\,", "\\ ", "\\=", "\\u00e9", "\\u00E9", "\\uD83D\\uDE00")
BREAKS = ("\\\n", "\\\n   ", "\\\r\n\t", "\\\r", "\\\n\n", "\\\n#", "\n", "\r\n", "\r", "\\\\\n")
BROKEN = ("\\", "\\u12", "\\users", "\\u+123")

KEYS = ("a", "b.c", "super.users", "a\\ b", "a\\=b", "\\u0061", "d\\\n  e", "", "#f", "!g")
NAMES = ("SUPER_USERS", "A", "B_C", "B__C", "B___C", "B____C", "B_____C", "b_c", "B.C", "B._C", "_D", "D_", "É", "KAFKA_E", "F G")
EXCLUDED = ("VERSION", "HEAP_OPTS", "LOG4J_OPTS", "OPTS", "JMX_OPTS", "JVM_PERFORMANCE_OPTS", "GC_LOG_OPTS", "JMX_HOSTNAME",
            "LOG4J_ROOT_LOGLEVEL", "LOG4J_LOGGERS", "TOOLS_LOG4J_LOGLEVEL")

CLASSES = ("a.B", "org.apache.kafka.common.security.plain.PlainLoginModule", "a.B$C", '"a.D"')
FLAGS = ("required", "REQUIRED", "optional", "Sufficient", "requisite", '"required"')
OPTION_KEYS = ("username", "user_a-1", "user_é", "a.b", '"user_a@b c"', "$a", "password")
BARE_VALUES = ("true", "a1", "a-b.c", "_a", "é", "$")
QUOTED_PARTS = ("a", " ", "é", "😀", "'", ";", "//", "/*", "\\\\", '\\"', "\\n", "\\q", "\\101", "\\477", "\\0", "\\u0041",
                "\\\n", "${set}", "${/}", "${{a}}", "${{a}", "${", "$", "}", "${empty}")
GAPS = (" ",) * 8 + ("\n", "\r\n  ", "\t", " // c\n", " /* c\n*/ ", "/**/", " / c\n", " //\r")
JAAS_MISTAKES = ("", "*", "a*", "'a'", "1", "-", "1a", "/\n", "/*", '"', "#", ";", "=", "{", "}", "a/b", "a@b", "\ufeff", "\xa0",
                 '"${unset}"', '"${empty}"', "“a”", "\\", "\0")

SHELL_VARIABLES = ("KAFKA_HEAP_OPTS", "KAFKA_JVM_PERFORMANCE_OPTS", "KAFKA_GC_LOG_OPTS", "KAFKA_JMX_OPTS", "KAFKA_LOG4J_OPTS",
                   "KAFKA_OPTS", "EXTRA_ARGS")
JAVA_VARIABLES = ("JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS", "_JAVA_OPTIONS")
OPTION_PARTS = ("a", "b", "=", "\\", "\\n", "@", '"c"', "'d'", "\"'\"", '""')
QUOTED_OPTION_PARTS = ('"e f"', "' #'", '"g\\\\h"', '"i\\\n  j"', '"\\t"')


def pieces(random: Random, choices: Sequence[str], most: int) -> str:
    return "".join(random.choices(choices, k=random.randint(0, most)))


def value(random: Random, letters: Sequence[str]) -> str:
    choices = [*WORDS * 3, *SPECIAL, *ESCAPES, *BREAKS, *letters]
    return pieces(random, choices, 6) + (random.choice(BROKEN) if random.random() < 0.04 else "")


def properties(random: Random, letters: Sequence[str]) -> str:
    """The text of a file, whose only characters beyond ASCII are `letters`."""
    lines = []
    for _ in range(random.randint(1, 5)):
        separator = random.choice(("=", "=", " = ", ":", " ", "\t: ", "==", ""))
        indent = pieces(random, " \t\f", 2)
        lines.append(indent + random.choice(KEYS) + separator + value(random, letters) + random.choice(LINE_ENDS))
    # Ottla continues a list after a backslash with stray blanks, as docs/reference/differences.md says.
    text = re.sub(r",(?=\s*\\[ \t\f]+[\r\n])", ",x", "".join(lines))
    return text.rstrip("\r\n") if random.random() < 0.3 else text


def variables(random: Random) -> dict[str, str]:
    names = [f"KAFKA_{name}" for name in random.sample(NAMES, random.randint(1, 3))]
    names += [f"KAFKA_{random.choice(EXCLUDED)}", "OTHER", "kafka_h"]
    return {name: value(random, ("é", "데", "😀", "\xa0")) for name in names}


def module(random: Random) -> list[str]:
    tokens = [random.choice(CLASSES), random.choice(FLAGS)]
    for _ in range(random.randint(0, 3)):
        quoted = '"' + pieces(random, QUOTED_PARTS, 4) + '"'
        tokens += [random.choice(OPTION_KEYS), "=", quoted if random.random() < 0.7 else random.choice(BARE_VALUES)]
    return [*tokens, ";"]


def jaas_text(random: Random, tokens: list[str]) -> str:
    """The tokens with gaps between them. In half of the texts, one is replaced or added."""
    if random.random() < 0.5:
        place = random.randrange(len(tokens))
        tokens[place:place + random.randint(0, 1)] = [random.choice(JAAS_MISTAKES)]
    return "".join(token + random.choice(GAPS) for token in tokens)


def jaas_entry(random: Random) -> str:
    return jaas_text(random, module(random))


def jaas_file(random: Random) -> str:
    tokens = []
    for name in random.sample(("KafkaServer", "a.KafkaServer", '"b-1.KafkaServer"', "'KafkaServer'", "Client"), random.randint(1, 2)):
        tokens += [name, "{", *(token for _ in range(random.randint(0, 2)) for token in module(random)), "}", ";"]
    return jaas_text(random, tokens)


def jvm_options(random: Random, files: Path) -> dict[str, str]:
    """Variables with JVM options. The files that they name are written with the prefix `files`."""

    def options(parts: Sequence[str], gaps: Sequence[str]) -> str:
        words = (f"-Dtest.{random.choice('abcdef')}={pieces(random, parts, 3)}" for _ in range(random.randint(1, 2)))
        return "".join(word + random.choice(gaps) for word in words)

    quoted = OPTION_PARTS + QUOTED_OPTION_PARTS
    chosen = {name: options(OPTION_PARTS, " \t\n") for name in random.sample(SHELL_VARIABLES, 2)}
    chosen.update({name: options(quoted, " \t\n") for name in random.sample(JAVA_VARIABLES, random.randint(1, 3))})
    arguments, vm_options = files.with_suffix(".args"), files.with_suffix(".vm")
    arguments.write_bytes(options(quoted, (" ", "\n", "\r\n", " # -Dtest.a=comment\n", '"open\n')).encode())
    vm_options.write_bytes(options(quoted, " \n").encode())
    launcher = [name for name in chosen if name in (*SHELL_VARIABLES, "JDK_JAVA_OPTIONS")]
    chosen[random.choice(launcher)] += f"@{arguments} "
    chosen[random.choice(list(chosen))] += random.choice(("", f"-XX:VMOptionsFile={vm_options}", f"-XX:VMOptionsFile={vm_options}", "-Dtest.g='"))
    return chosen
