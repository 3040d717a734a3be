"""Certificates, JWTs and client settings for the scenarios about security. The keys come from `openssl`."""

from __future__ import annotations

import base64
import json
import shutil
import ssl
import time
from dataclasses import dataclass
from pathlib import Path

from . import process
from .process import Skipped

SECURITY = "org.apache.kafka.common.security"
ISSUER = "ottla-interop"
AUDIENCE = "kafka"
NEW_KEY = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes"]


@dataclass(frozen=True)
class Login:
    """The address and credentials of a client. Unused fields are empty."""

    bootstrap: str
    mechanism: str = ""
    user: str = ""
    password: str = ""
    # Whether the user and password are the id and HMAC of a delegation token.
    delegated: bool = False
    # The Kerberos name of the broker, without its host.
    service: str = ""
    # Paths. `ca` turns TLS on; the file `certificate` also holds the private key.
    jwt: str = ""
    keytab: str = ""
    ca: str = ""
    certificate: str = ""

    @property
    def protocol(self) -> str:
        return ("SASL_" if self.mechanism else "") + ("SSL" if self.ca else "PLAINTEXT")

    def write_properties(self, path: Path) -> Path:
        """Writes the settings of a Java client."""
        settings = {"bootstrap.servers": self.bootstrap, "security.protocol": self.protocol}
        if self.ca:
            settings |= {"ssl.truststore.type": "PEM", "ssl.truststore.location": self.ca}
        if self.certificate:
            settings |= {"ssl.keystore.type": "PEM", "ssl.keystore.location": self.certificate}
        if self.mechanism:
            options = {"username": self.user, "password": self.password}
            if self.delegated:
                options["tokenauth"] = "true"
            if self.jwt:
                options = {}
                settings["sasl.login.callback.handler.class"] = f"{SECURITY}.oauthbearer.OAuthBearerLoginCallbackHandler"
                settings["sasl.oauthbearer.token.endpoint.url"] = Path(self.jwt).as_uri()
            if self.keytab:
                options = {"useKeyTab": "true", "keyTab": self.keytab, "principal": self.user}
                settings["sasl.kerberos.service.name"] = self.service
            settings |= {"sasl.mechanism": self.mechanism, "sasl.jaas.config": jaas(self.mechanism, **options)}
        return write_properties(path, settings)


def write_properties(path: Path, settings: dict[str, str]) -> Path:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text("".join(f"{key}={value}\n" for key, value in settings.items()))
    return path


def jaas(mechanism: str, **options: str) -> str:
    """A JAAS entry with the login module of a mechanism."""
    module = {
        "PLAIN": f"{SECURITY}.plain.PlainLoginModule",
        "SCRAM-SHA-256": f"{SECURITY}.scram.ScramLoginModule",
        "SCRAM-SHA-512": f"{SECURITY}.scram.ScramLoginModule",
        "OAUTHBEARER": f"{SECURITY}.oauthbearer.OAuthBearerLoginModule",
        "GSSAPI": "com.sun.security.auth.module.Krb5LoginModule",
    }[mechanism]
    return " ".join([module, "required", *(f'{name}="{value}"' for name, value in options.items())]) + ";"


class CertificateAuthority:
    """A CA in a folder. All CAs have the same name, so that clients also offer a foreign certificate."""

    def __init__(self, home: Path, days: int = 2) -> None:
        home.mkdir(parents=True)
        self._home, self._days = home, str(days)
        self.certificate = str(home / "ca.pem")
        _openssl(home, "req", "-x509", *NEW_KEY, "-keyout", "ca.key", "-out", "ca.pem", "-subj", "/CN=ca", "-days", self._days,
                 "-addext", "keyUsage=keyCertSign")

    def issue(self, name: str) -> str:
        """The path of a PEM file with a new key and its certificate for CN=name, which is valid for loopback."""
        home = self._home
        (home / "extensions").write_text("subjectAltName=DNS:localhost,IP:127.0.0.1\nauthorityKeyIdentifier=keyid\n")
        _openssl(home, "req", *NEW_KEY, "-keyout", f"{name}.key", "-out", f"{name}.csr", "-subj", f"/CN={name}")
        certificate = _openssl(home, "x509", "-req", "-in", f"{name}.csr", "-CA", "ca.pem", "-CAkey", "ca.key",
                               "-CAcreateserial", "-days", self._days, "-extfile", "extensions")
        path = home / f"{name}.pem"
        path.write_text((home / f"{name}.key").read_text() + certificate)
        return str(path)

    def server_settings(self, name: str) -> dict[str, str]:
        """The TLS settings of a node, with a new PKCS12 key store."""
        _openssl(self._home, "pkcs12", "-export", "-in", self.issue(name), "-passout", "pass:store-secret", "-out", f"{name}.p12")
        return {
            "ssl.keystore.type": "PKCS12",
            "ssl.keystore.location": str(self._home / f"{name}.p12"),
            "ssl.keystore.password": "store-secret",
            "ssl.truststore.type": "PEM",
            "ssl.truststore.location": self.certificate,
        }

    def client_context(self) -> ssl.SSLContext:
        return ssl.create_default_context(cafile=self.certificate)


class TokenIssuer:
    """An RSA key in a folder, published in a JWKS file. All issuers have the same name and key id."""

    def __init__(self, home: Path) -> None:
        home.mkdir(parents=True)
        self._home = home
        _openssl(home, "genrsa", "-out", "key.pem", "2048")
        modulus = bytes.fromhex(_openssl(home, "rsa", "-in", "key.pem", "-noout", "-modulus").split("=")[1])
        key = {"kty": "RSA", "kid": "1", "use": "sig", "alg": "RS256", "n": _base64url(modulus), "e": "AQAB"}
        self.jwks = home / "jwks.json"
        self.jwks.write_text(json.dumps({"keys": [key]}))

    def issue(self, subject: str) -> str:
        """The path of a file with a signed JWT."""
        now = int(time.time())
        claims = {"iss": ISSUER, "aud": AUDIENCE, "sub": subject, "iat": now, "exp": now + 7200}
        signed = ".".join(_base64url(json.dumps(part).encode()) for part in ({"alg": "RS256", "kid": "1"}, claims))
        path = self._home / f"{subject}.jwt"
        path.write_text(signed)
        _openssl(self._home, "dgst", "-sha256", "-sign", "key.pem", "-out", "signature", path.name)
        path.write_text(f"{signed}.{_base64url((self._home / 'signature').read_bytes())}")
        return str(path)


def _openssl(folder: Path, *args: str) -> str:
    if shutil.which("openssl") is None:
        raise Skipped("no openssl on the PATH")
    return process.run(["openssl", *args], 60, cwd=folder)


def _base64url(data: bytes) -> str:
    return base64.urlsafe_b64encode(data).decode().rstrip("=")
