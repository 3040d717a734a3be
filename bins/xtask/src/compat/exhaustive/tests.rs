//! Compares the real rustdoc JSON of small workspaces.

use tempfile::TempDir;

use super::*;
use crate::compat::{inline::with_reexports, rustdoc::Docs, test_workspace::document};

fn types(docs: &Docs, baseline: &Docs) -> ExhaustiveTypes {
    let mut types = ExhaustiveTypes::default();
    for name in docs.crates() {
        types
            .add_crate(&with_reexports(docs, name, baseline).unwrap())
            .unwrap();
    }
    types
}

/// The types that the check refuses, when the crate `top` with the source `released` becomes the workspace `current`.
fn refused(released: &str, current: &[(&str, &str)]) -> Vec<String> {
    let (old, new) = (TempDir::new().unwrap(), TempDir::new().unwrap());
    let baseline = document(old.path(), &[("top", released)]);
    let current = types(&document(new.path(), current), &baseline);
    let mut paths = current.not_in(&types(&baseline, &baseline));
    paths.sort_unstable();
    paths.into_iter().map(str::to_owned).collect()
}

#[test]
fn new_exhaustive_types_are_refused() {
    let released = "
        pub enum Released { A }
        #[non_exhaustive] pub enum Frozen { A }";
    let top = "
        pub enum Released { A }
        pub enum Frozen { A }
        pub enum Enum { A }
        pub struct Plain { pub a: u8 }
        pub struct Tuple(pub u8);
        pub struct Unit;
        pub mod nested { pub enum Released { A } pub use crate::nested as cycle; }
        mod private { pub struct Named; pub struct Unreachable; }
        mod all { pub struct Globbed; }
        pub use {all::*, private::Named as Imported};

        #[non_exhaustive] pub enum OpenEnum { A }
        #[non_exhaustive] pub struct OpenStruct { pub a: u8 }
        pub struct PrivateField { pub a: u8, pub(crate) b: u8 }
        pub struct PrivateTuple(pub u8, u8);
        pub(crate) enum Internal { A }
        pub use std::cmp::Ordering;";
    let expected = [
        "ottla_added::InNewCrate",
        "ottla_top::Enum",
        "ottla_top::Frozen",
        "ottla_top::Globbed",
        "ottla_top::Imported",
        "ottla_top::Plain",
        "ottla_top::Tuple",
        "ottla_top::Unit",
        "ottla_top::nested::Released",
    ];
    let current = [("added", "pub struct InNewCrate;"), ("top", top)];
    assert_eq!(refused(released, &current), expected);
}

#[test]
fn released_types_can_move_and_be_renamed() {
    let released = "
        pub enum ToModule { A }
        pub struct ToCrate { pub a: u8 }
        pub struct Old(pub u8);
        pub mod module { pub struct WithModule; }";
    let bottom = "
        pub struct ToCrate { pub a: u8 }
        pub mod moved { pub struct WithModule; }";
    let top = "
        pub mod folder { pub enum ToModule { A } }
        pub use folder::ToModule;
        pub use ottla_bottom::{ToCrate, moved as module};
        pub struct New(pub u8);
        #[deprecated] pub type Old = New;";
    assert_eq!(
        refused(released, &[("bottom", bottom), ("top", top)]),
        [""; 0]
    );
}
