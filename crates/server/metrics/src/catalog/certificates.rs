//! The certificates and revocation lists of a node.

use crate::metric::declare;

declare! {
    title: "Certificates",
    introduction: "Served by every node, for each listener with TLS. Of several certificates or lists with the same labels, the \
        one that expires first is shown.",

    /// Expiry of a certificate that the listener presents, or of its issuer, in seconds since 1970.
    EXPIRY: Gauge ["listener", "subject"] = Ottla "ottla_certificate_expiry_timestamp_seconds";
    /// Issue time of a revocation list in `ottla.ssl.crl.location`, in seconds since 1970.
    LIST_ISSUED: Gauge ["issuer", "listener"] = Ottla "ottla_revocation_list_issue_timestamp_seconds";
    /// Expiry of a revocation list, in seconds since 1970. From then on, all certificates of its issuer are refused.
    LIST_EXPIRY: Gauge ["issuer", "listener"] = Ottla "ottla_revocation_list_expiry_timestamp_seconds";
}
