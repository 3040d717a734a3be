//! Uses the names of commit 06610d8, as a program of that time does.

use ottla_protocol::{Fault, Fault::UnknownVersion, recode};

#[test]
fn recode_fails_with_a_fault() {
    let unknown: Result<Vec<u8>, Fault> = recode("NoSuchRequest", 0, &[]);
    assert_eq!(unknown, Err(Fault::UnknownMessage));
    assert_eq!(recode("ApiVersionsRequest", 99, &[]), Err(UnknownVersion));
}
