#!/usr/bin/env bash
# Writes the test stores into the current directory, with openssl 3.0, a JDK and Maven. The keys protect nothing.
# Passwords are "secret", except where a command gives another one.
set -euo pipefail
out=$PWD
work=$(mktemp -d)
trap 'rm -r "$work"' EXIT
cd "$work"

request() { openssl req -new -newkey "${3:-rsa:2048}" -nodes -keyout "$1.key" -subj "$2" -utf8 -multivalue-rdn; }
# Without extensions, openssl 3.0 writes a certificate of version 1.
sign() {
  echo "${3:-}" > extensions
  openssl x509 -req -CA "$2.pem" -CAkey "$2.key" -days 36500 -out "$1.pem" ${3:+-extfile extensions}
}
import() { keytool -importkeystore -srckeystore "$1.p12" -srcstorepass secret -srcalias "$1" -noprompt "${@:2}"; }

openssl ecparam -name prime256v1 -out curve.parameters
ec=ec:curve.parameters
openssl req -x509 -newkey "$ec" -nodes -keyout ca.key -out ca.pem -subj /CN=ca -days 36500
request mid /CN=mid "$ec" | sign mid ca basicConstraints=CA:true
for name in one two curve; do
  request $name "/O=Acme/OU=Ops/CN=$name" "$([[ $name == curve ]] && echo "$ec")" |
    sign $name mid subjectAltName=DNS:localhost,IP:127.0.0.1
  cat $name.pem mid.pem ca.pem > chain.pem
  openssl pkcs12 -export -name $name -inkey $name.key -in chain.pem -passout pass:secret -out $name.p12
done

import one -destkeystore one.jks -deststoretype JKS -deststorepass secret
import one -destkeystore otherkeypass.jks -deststoretype JKS -deststorepass secret -destkeypass different
LC_ALL=C.UTF-8 import curve -destkeystore umlaut.jks -deststoretype JKS -deststorepass sécret€ -destkeypass sécret€
for name in one two curve; do import $name -destkeystore several.p12 -deststorepass secret; done
for name in two one; do import $name -destkeystore two-one.p12 -deststorepass secret; done
for store in alias-p-a rsa-p-curve-a; do import one -destkeystore $store.p12 -deststorepass secret -destalias p; done
import two -destkeystore alias-p-a.p12 -deststorepass secret -destalias a
import curve -destkeystore rsa-p-curve-a.p12 -deststorepass secret -destalias a
keytool -importcert -alias ca -file ca.pem -keystore trust.p12 -storepass secret -noprompt
keytool -importcert -alias ca -file ca.pem -keystore trust.jks -storetype JKS -storepass secret -noprompt
openssl pkcs12 -export -nokeys -in ca.pem -passout pass:secret -out trust-openssl.p12
openssl pkcs12 -export -legacy -inkey curve.key -in curve.pem -passout pass:secret -out legacy.p12

cat one.key one.pem mid.pem > one-all.pem
cat mid.pem one.pem one.key > wrong-order.pem
cat two.key one.pem > mismatch.pem
cat curve.key curve.pem mid.pem > curve-all.pem
cat <(openssl rsa -traditional -in one.key) one.pem > pkcs1.pem
cat <(openssl pkcs8 -topk8 -in one.key -passout pass:secret) one.pem mid.pem > encrypted.pem
cat <(openssl pkcs8 -topk8 -v1 PBE-SHA1-3DES -in one.key -passout pass:secret) one.pem mid.pem > encrypted-old.pem
cat <(openssl x509 -in one.pem -text) one.key > with-text.pem

request v1 /CN=localhost "$ec" | sign v1 mid
cat v1.key v1.pem mid.pem > version-1.pem
# Signed by a certificate that is no authority.
request forged /CN=localhost "$ec" | sign forged curve
cat forged.key forged.pem curve.pem mid.pem > forged-version-1.pem
openssl req -x509 -newkey "$ec" -nodes -keyout - -days 36500 -utf8 -multivalue-rdn \
  -subj '/DC=org/O=Acme, Inc./OU=a+UID=b/emailAddress=z@x/CN= Zoë=#1 ' > odd-subject.pem

import one -destkeystore one.jceks -deststoretype JCEKS -deststorepass secret -destkeypass different
openssl pkcs12 -export -legacy -certpbe PBE-SHA1-RC2-128 -keypbe PBE-SHA1-2DES -macalg sha512 -inkey one.key -in one.pem \
  -passout pass:secret -out old-ciphers.p12
openssl pkcs12 -export -legacy -inkey one.key -in one.pem -passout pass: -out empty-password.p12
cat one.pem <(openssl pkcs8 -topk8 -provider legacy -provider default -v1 PBE-MD5-DES -in one.key -passout pass:secret) \
  > encrypted-md5.pem
openssl x509 -in ca.pem -addtrust clientAuth -addtrust serverAuth -out trusted-ca.pem
# Bouncy Castle writes indefinite lengths. keytool cannot give the key of a PKCS12 store its own password, but Java can.
mvn -q dependency:copy -Dartifact=org.bouncycastle:bcprov-jdk18on:1.78 -DoutputDirectory=.
jshell --class-path bcprov-jdk18on-1.78.jar - << 'END'
import java.security.*;
var from = KeyStore.getInstance(new File("one.p12"), "secret".toCharArray());
void copy(KeyStore to, String file, String keyPassword) throws Exception {
  to.load(null, null);
  to.setKeyEntry("one", from.getKey("one", "secret".toCharArray()), keyPassword.toCharArray(), from.getCertificateChain("one"));
  try (var out = new FileOutputStream(file)) { to.store(out, "secret".toCharArray()); }
}
copy(KeyStore.getInstance("PKCS12", new org.bouncycastle.jce.provider.BouncyCastleProvider()), "indefinite.p12", "secret");
copy(KeyStore.getInstance("PKCS12"), "otherkeypass.p12", "different");
END

cp one.jceks {old-ciphers,empty-password,indefinite,otherkeypass}.p12 {encrypted-md5,trusted-ca}.pem "$out"
cp ./*.jks one.{p12,pem,key} {several,two-one,alias-p-a,rsa-p-curve-a,trust,trust-openssl,legacy}.p12 ca.pem \
  {one-all,wrong-order,mismatch,curve-all,pkcs1,encrypted,encrypted-old,with-text}.pem \
  {version-1,forged-version-1,odd-subject}.pem "$out"
