"""Generated tokens, and generated sets of `oauth.*` options."""

from __future__ import annotations

import time
from random import Random
from typing import Any

from .provider import BROKER_ID, BROKER_SECRET, BROKER_TOKEN, Claims, Provider, Token

Options = dict[str, str]

ISSUER = "https://login.example.com/realms/a"
ABSENT = object()
NAMES: list[Any] = ["ann", "Bob Smith", " padded ", "zoë@example.com", "a:b,c=d", "", 42, True, ["x"], {"y": 1}, None, ABSENT, ABSENT]
# The values of the claims that the generated checks read.
VALUES: list[Any] = ["a", "ab", "B", "7", "7.0", "", 7, 8, -1, True, False, None, [], ["a"], ["a", "b"], ["b", 7], ["7"], {"x": "a"},
                     [{"x": "a"}], ABSENT]
PATHS = ["@.p", "@.q", "@.r.x", "@['r']['x']", "@.['k.io'].n-s", "@.p[0]"]
LITERALS = ["'a'", "'b'", "'7'", "''", "7", "8", "-1", "7.5", "true", "false", "null"]
LISTS = ["['a']", "['a', 'b']", "[7, 'ab']", "['7', true]", "[]"]


def present(claims: Claims) -> Claims:
    return {name: value for name, value in claims.items() if value is not ABSENT}


def token(random: Random, provider: Provider, number: int) -> Token:
    """A token of which each part is usually valid."""

    def usually(valid: Any, *others: Any) -> Any:
        return valid if random.random() < 0.93 else random.choice(others)

    now = int(time.time())
    claims = present({
        "jti": str(number),
        "exp": usually(now + 3600, now - 5, str(now + 3600), now + 3600.5, "soon", ABSENT),
        "nbf": usually(ABSENT, now - 60, now + 3000),
        "iat": usually(now, ABSENT),
        "iss": usually(ISSUER, ISSUER + "/", [ISSUER], None, ABSENT),
        "typ": usually("Bearer", "ID", "bearer", None, ABSENT, ABSENT),
        "token_type": random.choice(["Bearer", "Bearer", "Bearer", "refresh", ABSENT]),
        "aud": usually(random.choice([BROKER_ID, ["web", BROKER_ID], f"web {BROKER_ID}"]), "web", [f"web {BROKER_ID}"], 7, ABSENT),
        "sub": usually(f"id-{number}", *NAMES),
        "name": random.choice(NAMES),
        "client.id": random.choice(["app", *NAMES]),
        "user": present({"login": random.choice(NAMES), "mails": random.choice([["m@example.com"], [], "m"])}),
        "p": random.choice(VALUES),
        "q": random.choice(VALUES),
        "r": random.choice([present({"x": random.choice(VALUES)})] * 4 + ["r", ABSENT]),
        "k.io": present({"n-s": random.choice(VALUES)}),
    })
    header = present({"alg": usually("RS256", "RS384", "none"), "kid": usually("sig", "enc", "any", "any", "other", ABSENT)})
    text = provider.sign(header, claims)
    if random.random() < 0.03:
        text = text.rsplit(".", 1)[0] + "." + provider.sign(header, {}).rsplit(".", 1)[1]
    user_info = present({"sub": random.choice([f"info-{number}", ABSENT]), "name": random.choice(NAMES)})
    return Token(text, claims, usually(True, False), user_info)


def claim_check(random: Random, depth: int) -> str:
    if depth > 0 and random.random() < 0.6:
        form = random.choice(["{} && {}", "{} || {}", "{} || {}", "({} || {})", "!({}) && {}", "!({} && {})"])
        return form.format(claim_check(random, depth - 1), claim_check(random, depth - 1))
    path, other = random.choice(PATHS), random.choice(PATHS)
    literal, items = random.choice(LITERALS), random.choice(LISTS)
    comparison = random.choice(["==", "!=", "<", "<=", ">", ">="])
    return random.choice([
        random.choice([path, f"!{path}"]),
        f"{path} {comparison} {literal}",
        f"{literal} {comparison} {path}",
        f"{path} {comparison} {other}",
        f"{path} {random.choice(['in', 'nin', 'subsetof', 'anyof', 'noneof', '==', '!='])} {items}",
        f"{path} {random.choice(['in', 'nin', 'subsetof', 'anyof', 'noneof', 'contains'])} {other}",
        f"{literal} {random.choice(['in', 'nin'])} {path}",
        f"{path} contains {literal}",
        f"{path} =~ {random.choice(['/a.*/', '/b/i', '/[0-9]+/', '/.*/', '/true|a/'])}",
    ])


def options(random: Random, provider: Provider, number: int) -> Options:
    """The options of one listener. Those with an odd number have a claim check and little else, so that it decides."""

    def sometimes(more: Options, share: float = 0.4) -> bool:
        is_chosen = random.random() < share
        chosen.update(more if is_chosen else {})
        return is_chosen

    chosen = {"config.id": f"set-{number}"}
    if number % 2:
        return chosen | {"jwks.endpoint.uri": f"{provider.http}/keys", "check.issuer": "no", "check.access.token.type": "0",
                         "custom.claim.check": claim_check(random, random.randrange(3))}
    has_tls = sometimes({"ssl.truststore.type": "PEM", "ssl.truststore.location": str(provider.certificate)}, 0.2)
    base = provider.https if has_tls else provider.http
    if not sometimes({"valid.issuer.uri": ISSUER}, 0.7) or random.random() < 0.2:
        chosen["check.issuer"] = "false"
    has_id = sometimes({"check.audience": "true", "client.id": BROKER_ID, "client.secret": BROKER_SECRET})
    if sometimes({"jwks.endpoint.uri": f"{base}/keys"}, 0.6):
        sometimes({"check.access.token.type": "false"})
        sometimes({"jwks.ignore.key.use": "true"})
    else:
        field = "value" if sometimes({"introspection.token.param.name": "value"}) else "token"
        chosen["introspection.endpoint.uri"] = f"{base}/introspect/{field}"
        if not has_id and not sometimes({"server.bearer.token": BROKER_TOKEN}):
            chosen |= {"client.id": BROKER_ID, "client.secret": BROKER_SECRET}
        sometimes({"userinfo.endpoint.uri": f"{base}/userinfo"}, 0.5)
        sometimes({"valid.token.type": "Bearer"})
    claims = ["name", "name", "client.id", "['user'].['login']", "['user'].mails[0]", "['client.id']"]
    if sometimes({"force.jsonpath.username.extraction": "true"}, 0.15):
        claims = ["name", "$.user.login", "user.mails[0]", "$['client.id']"]
    if sometimes({"username.claim": random.choice(claims)}, 0.75):
        sometimes({"username.prefix": "user-"})
        if sometimes({"fallback.username.claim": random.choice(claims)}, 0.6):
            sometimes({"fallback.username.prefix": "client-"})
    if sometimes({"token.endpoint.uri": f"{base}/token"}, 0.6):
        sometimes({"scope": "kafka rw"})
    sometimes({"custom.claim.check": claim_check(random, 1)}, 0.15)
    sometimes({"include.accept.header": "false"}, 0.2)
    return chosen
