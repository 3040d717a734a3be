//! The extensions of a certificate that limit its use (RFC 5280, section 4.2).

use std::collections::BTreeSet;

use x509_parser::{
    asn1_rs::{Oid, Tag},
    extensions::{DistributionPointName, GeneralName, KeyUsage, ParsedExtension, X509Extension},
    oid_registry::OID_X509_EXT_CERT_TYPE,
};

use super::AltName;
use crate::ber::Value;

const KEY_USAGE: &str = "2.5.29.15";
const ALT_NAME: &str = "2.5.29.17";
const BASIC_CONSTRAINTS: &str = "2.5.29.19";
const NAME_CONSTRAINTS: &str = "2.5.29.30";
const POLICIES: &str = "2.5.29.32";
const POLICY_MAPPINGS: &str = "2.5.29.33";
const POLICY_CONSTRAINTS: &str = "2.5.29.36";
const EXTENDED_KEY_USAGE: &str = "2.5.29.37";
const INHIBIT_ANY_POLICY: &str = "2.5.29.54";
/// The extensions that may be critical.
const PROCESSED: [&str; 9] = [
    KEY_USAGE,
    ALT_NAME,
    BASIC_CONSTRAINTS,
    NAME_CONSTRAINTS,
    POLICIES,
    POLICY_MAPPINGS,
    POLICY_CONSTRAINTS,
    EXTENDED_KEY_USAGE,
    INHIBIT_ANY_POLICY,
];
/// Microsoft's and Netscape's "server gated cryptography", which Java accepts in place of `serverAuth`.
const OLD_SERVER_PURPOSES: [&str; 2] = ["1.3.6.1.4.1.311.10.3.3", "2.16.840.1.113730.4.1"];

/// The decoded extensions. An absent extension limits nothing.
#[derive(Clone, Debug, Default)]
pub(crate) struct Extensions {
    /// The reason why Java cannot read the certificate, and refuses every chain that contains it.
    pub(crate) flaw: Option<String>,
    /// The reason why the certificate cannot be part of a path: an extension that it needs is not understood.
    pub(crate) defect: Option<String>,
    /// Whether the key usage or the name constraints are malformed. These count in a trusted certificate too.
    pub(crate) has_unreadable_limits: bool,
    pub(crate) is_ca: bool,
    pub(crate) max_path_length: Option<u32>,
    pub(crate) key_usage: Option<KeyUsage>,
    pub(crate) purposes: Option<Purposes>,
    pub(crate) netscape_type: Option<Purposes>,
    pub(crate) alt_names: Option<AltNames>,
    pub(crate) name_constraints: Option<NameConstraints>,
    pub(crate) policies: Policies,
    pub(crate) key_id: Option<Vec<u8>>,
    pub(crate) issuer_key_id: Option<Vec<u8>>,
    pub(crate) issuer_serial: Option<Vec<u8>>,
    /// The full names of the CRL distribution points.
    pub(crate) distribution_points: Vec<AltName>,
}

/// The roles that an extension allows.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Purposes {
    pub(crate) server: bool,
    pub(crate) client: bool,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct AltNames {
    pub(crate) names: Vec<AltName>,
    pub(crate) is_critical: bool,
    pub(crate) is_malformed: bool,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct NameConstraints {
    pub(crate) permitted: Vec<AltName>,
    pub(crate) excluded: Vec<AltName>,
}

/// The four extensions that concern certificate policies. Policies are object identifiers in dotted form.
#[derive(Clone, Debug, Default)]
pub(crate) struct Policies {
    pub(crate) asserted: BTreeSet<String>,
    /// The asserted policies that have qualifiers, if the extension is critical.
    pub(crate) critically_qualified: BTreeSet<String>,
    /// Pairs of the issuer's policy and the subject's.
    pub(crate) mappings: Vec<(String, String)>,
    pub(crate) require_explicit: Option<u32>,
    pub(crate) inhibit_mapping: Option<u32>,
    pub(crate) inhibit_any: Option<u32>,
}

impl Extensions {
    pub(crate) fn parse(all: &[X509Extension<'_>]) -> Self {
        let mut extensions = Self::default();
        let mut seen = BTreeSet::new();
        for extension in all {
            let oid = extension.oid.to_id_string();
            let is_processed = PROCESSED.contains(&oid.as_str());
            let is_read = extensions.read(extension).is_some();
            if !is_read && oid == ALT_NAME {
                extensions.alt_names.get_or_insert_default().is_malformed = true;
            }
            extensions.has_unreadable_limits |=
                !is_read && [KEY_USAGE, NAME_CONSTRAINTS].contains(&&*oid);
            // Without its alternative names or policies, a certificate only allows less.
            let is_limit = is_processed && oid != ALT_NAME && oid != POLICIES;
            let malformed = || Some(format!("has a malformed or unsupported extension {oid}"));
            if seen.contains(&oid) {
                extensions.flaw = Some(format!("has the extension {oid} twice"));
            } else if !is_read && extension.critical {
                extensions.flaw = malformed();
            } else if !is_read && is_limit {
                extensions.defect = malformed();
            } else if extension.critical && !is_processed {
                extensions.defect = Some(format!("has the unknown critical extension {oid}"));
            }
            seen.insert(oid);
        }
        extensions
    }

    /// Takes the values of one extension. Returns `None` if it is malformed.
    fn read(&mut self, extension: &X509Extension<'_>) -> Option<()> {
        use ParsedExtension as Parsed;
        match extension.parsed_extension() {
            Parsed::BasicConstraints(it) => {
                (self.is_ca, self.max_path_length) = (it.ca, it.path_len_constraint);
            }
            Parsed::KeyUsage(it) => self.key_usage = Some(*it),
            _ if extension.oid == OID_X509_EXT_CERT_TYPE => {
                // x509-parser reads only a value of one byte. The first byte counts the unused bits.
                let value =
                    Value::parse(extension.value).filter(|it| it.any.tag() == Tag::BitString)?;
                let bits = value.any.data.get(1).copied().unwrap_or(0);
                self.netscape_type = Some(Purposes {
                    client: bits & 0x80 != 0,
                    server: bits & 0x40 != 0,
                });
            }
            Parsed::ExtendedKeyUsage(it) => {
                let is_old = |oid: &Oid<'_>| OLD_SERVER_PURPOSES.contains(&&*oid.to_id_string());
                self.purposes = Some(Purposes {
                    server: it.any || it.server_auth || it.other.iter().any(is_old),
                    client: it.any || it.client_auth,
                });
            }
            Parsed::SubjectAlternativeName(it) => {
                let own = self.alt_names.insert(AltNames {
                    names: it.general_names.iter().filter_map(AltName::of).collect(),
                    is_critical: extension.critical,
                    is_malformed: false,
                });
                let is_whole = own.names.len() == it.general_names.len();
                let is_valid = own.names.iter().all(AltName::is_well_formed);
                (is_whole && is_valid && !own.names.is_empty()).then_some(())?;
            }
            Parsed::NameConstraints(_) => {
                self.name_constraints = Some(NameConstraints::parse(extension.value)?);
            }
            Parsed::CertificatePolicies(policies) => {
                for policy in policies {
                    let id = policy.policy_id.to_id_string();
                    if extension.critical && policy.policy_qualifiers.is_some() {
                        self.policies.critically_qualified.insert(id.clone());
                    }
                    self.policies.asserted.insert(id);
                }
            }
            Parsed::PolicyMappings(it) => {
                let pairs = it.mappings.iter().map(|it| {
                    let (from, to) = (&it.issuer_domain_policy, &it.subject_domain_policy);
                    (from.to_id_string(), to.to_id_string())
                });
                self.policies.mappings = pairs.collect();
            }
            Parsed::PolicyConstraints(it) => {
                self.policies.require_explicit = it.require_explicit_policy;
                self.policies.inhibit_mapping = it.inhibit_policy_mapping;
            }
            Parsed::InhibitAnyPolicy(it) => self.policies.inhibit_any = Some(it.skip_certs),
            Parsed::SubjectKeyIdentifier(it) => self.key_id = Some(it.0.to_vec()),
            Parsed::AuthorityKeyIdentifier(it) => {
                self.issuer_key_id = it.key_identifier.as_ref().map(|it| it.0.to_vec());
                self.issuer_serial = it.authority_cert_serial.map(super::serial_number);
            }
            Parsed::CRLDistributionPoints(points) => {
                let names = points
                    .iter()
                    .filter_map(|it| it.distribution_point.as_ref());
                self.distribution_points = names.flat_map(full_names).collect();
            }
            Parsed::ParseError { .. } => return None,
            _ => {}
        }
        Some(())
    }
}

/// The names of a distribution point. A name that is relative to the issuer gives none.
pub(crate) fn full_names(point: &DistributionPointName<'_>) -> Vec<AltName> {
    match point {
        DistributionPointName::FullName(names) => names.iter().filter_map(AltName::of).collect(),
        DistributionPointName::NameRelativeToCRLIssuer(_) => Vec::new(),
    }
}

impl NameConstraints {
    /// Decodes the extension's value. x509-parser would skip a malformed list, and the distances of a subtree, which
    /// RFC 5280 forbids.
    fn parse(der: &[u8]) -> Option<Self> {
        let mut constraints = Self::default();
        for list in Value::parse(der)?.elements()? {
            let names = match list.context_tag()? {
                0 => &mut constraints.permitted,
                1 => &mut constraints.excluded,
                _ => return None,
            };
            for subtree in list.elements()? {
                let elements = subtree.elements()?;
                let (base, distances) = elements.split_first()?;
                let is_default = |it: &Value<'_>| it.encoded == [0x80, 1, 0];
                let base = AltName::of(&GeneralName::try_from(base.any.clone()).ok()?)?;
                let is_valid = match &base {
                    AltName::Email(_) => base.is_well_formed(),
                    AltName::Uri(host) => {
                        crate::host::is_dns_name(host.strip_prefix('.').unwrap_or(host))
                    }
                    _ => true,
                };
                (is_valid && distances.iter().all(is_default)).then_some(())?;
                names.push(base);
            }
        }
        Some(constraints)
    }
}
