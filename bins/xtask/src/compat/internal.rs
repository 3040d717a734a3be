//! Refuses new public items in the crates that only connect Ottla's other crates, since a release would freeze them.

use std::collections::BTreeSet;

use super::{
    listing::{Fact, Listing},
    names::crate_of,
};

const INTERNAL_CRATES: [&str; 4] = [
    "ottla_links",
    "ottla_node",
    "ottla_operations",
    "ottla_quorum",
];

/// One line for each item of an internal crate that is visible in `current`, but not in `released`.
pub(super) fn problems(released: &Listing, current: &Listing) -> Vec<String> {
    let types = released.type_names();
    // Moving or renaming a released type gives it a further path, and freezes no further member.
    let is_released_type = |fact: &Fact| {
        let target = fact.signature.strip_prefix("= ");
        target.is_some_and(|it| types.contains(it))
    };
    let added = current.visible().filter(|it| {
        INTERNAL_CRATES.contains(&crate_of(&it.subject))
            && is_item(&it.kind)
            && !released.has(&it.subject, &it.kind)
            && !is_released_type(it)
    });
    let added = BTreeSet::from_iter(added.map(|it| it.subject.as_str()));
    // Hiding a module or a type also hides its members.
    let is_outermost = |path: &&&str| {
        let mut ends = path.match_indices("::");
        !ends.any(|(at, _)| added.contains(&path[..at]))
    };
    let problem = |path: &&str| {
        let name = crate_of(path);
        format!(
            "{path} is new, and the API of {name} must not grow: make it private, or add #[doc(hidden)]"
        )
    };
    added.iter().filter(is_outermost).map(problem).collect()
}

/// Whether a kind of fact is an item that can be hidden. The others are properties of an item or a crate. A trait implementation is one
/// of those, since derived and automatic ones take no attribute.
fn is_item(kind: &str) -> bool {
    !["crate", "const fn", "discriminant", "dyn"].contains(&kind)
        && !kind.starts_with("impl ")
        && !kind.starts_with("feature ")
}

#[cfg(test)]
mod tests {
    use tempfile::TempDir;

    use super::*;
    use crate::compat::{collect::listing, test_workspace::document};

    /// The problems, when the workspace `released` becomes `current`.
    fn found(released: &[(&str, &str)], current: &[(&str, &str)]) -> Vec<String> {
        let (old, new) = (TempDir::new().unwrap(), TempDir::new().unwrap());
        let recorded = listing(&document(old.path(), released), None).unwrap();
        let released = Listing::parse(&recorded.to_string()).unwrap();
        let current = listing(&document(new.path(), current), Some(&released)).unwrap();
        problems(&released, &current)
    }

    #[test]
    fn new_items_are_refused_until_they_are_hidden() {
        let released = "
            #[non_exhaustive] pub struct Old { pub size: u8 }
            #[non_exhaustive] pub enum Kind { A }
            pub trait Own {}
            #[doc(hidden)] pub fn revealed() {}";
        let source = "
            #[non_exhaustive] pub struct Old { pub size: u8, HIDE pub field: u8 }
            #[non_exhaustive] pub enum Kind { A, HIDE B }
            pub trait Own { HIDE fn provided(&self) {} }
            impl Old { HIDE pub fn size(&self) {} }
            HIDE pub fn revealed() {}
            HIDE pub const LIMIT: u8 = 1;
            HIDE pub type Id = u32;
            HIDE pub mod module { pub fn inner() {} }
            mod private { #[derive(Clone)] pub struct New { pub field: u8 } }
            HIDE pub use private::New;";
        let after = |attribute| {
            let source = source.replace("HIDE", attribute);
            found(&[("node", released)], &[("node", &source)])
        };
        let expected = [
            "Id",
            "Kind::B",
            "LIMIT",
            "New",
            "Old::field",
            "Old::size",
            "Own::provided",
            "module",
            "revealed",
        ];
        let advice = "must not grow: make it private, or add #[doc(hidden)]";
        let problem = |it| format!("ottla_node::{it} is new, and the API of ottla_node {advice}");
        assert_eq!(after(""), expected.map(problem));
        assert_eq!(after("#[doc(hidden)]"), [""; 0]);
    }

    #[test]
    fn implementations_moved_types_and_other_crates_are_accepted() {
        let released = "
            pub struct Moved { pub field: u8 }
            pub struct Old;
            pub fn becomes_const() {}";
        let node = "
            pub use ottla_quorum::Moved;
            #[derive(Clone)] pub struct Renamed;
            #[deprecated] pub type Old = Renamed;
            impl From<u8> for Renamed { fn from(_: u8) -> Self { Self } }
            pub const fn becomes_const() {}
            pub(crate) fn private() {} // default";
        let current = [
            ("client", "pub fn added() {}"),
            ("quorum", "pub struct Moved { pub field: u8 }"),
            ("node", node),
        ];
        assert_eq!(found(&[("node", released)], &current), [""; 0]);
    }
}
