//! Compares the real rustdoc JSON of small workspaces.

use std::fs;

use tempfile::TempDir;

use super::*;
use crate::compat::{collect::listing, test_workspace::document};

/// The source of a module that the crate `top` can declare with `mod file;`.
const FILE: &str = "
    impl super::A { pub fn in_module() {} }
    impl super::Own for super::E {}";

/// The problems, when the crate `top` with the source `released` becomes the workspace `current`.
fn problems(released: &str, current: &[(&str, &str)]) -> Vec<String> {
    let (old, new) = (TempDir::new().unwrap(), TempDir::new().unwrap());
    for root in [&old, &new] {
        let source = root.path().join("crates/top/src");
        fs::create_dir_all(&source).unwrap();
        fs::write(source.join("file.rs"), FILE).unwrap();
    }
    let recorded = listing(&document(old.path(), &[("top", released)]), None).unwrap();
    let released = Listing::parse(&recorded.to_string()).unwrap();
    let current = listing(&document(new.path(), current), Some(&released)).unwrap();
    let problems = released.problems(&current);
    let short = problems.iter().map(|it| it.replace("ottla_top::", ""));
    short.collect()
}

#[test]
fn items_that_only_leave_the_html_pages_stay_in_the_record() {
    let released = "
        #![allow(unexpected_cfgs)]
        #[cfg_attr(not(api_check), doc(hidden))] pub fn stable() {}
        #[doc(hidden)] pub fn unstable() {}";
    let found = problems(released, &[("top", "")]);
    assert_eq!(found, ["fn stable was removed"]);
}

#[test]
fn removed_paths_and_implementations_are_found() {
    let kept = "
        pub struct A(u8);
        pub enum E { Variant }
        pub trait Own {}
        pub trait Bound {}
        impl<T: Bound> Own for T {}
        impl From<u16> for A { fn from(_: u16) -> A { A(0) } }";
    let removed = "
        pub type Id = u32;
        pub type Fallible<T> = Result<T, std::io::Error>;
        pub use std::{time::Duration, hint::*};
        pub use E::*;
        #[deprecated] pub type Old = A;
        pub mod module { pub type Inner = u8; }
        impl Own for A {}
        impl Default for A { fn default() -> A { A(0) } }
        impl From<u8> for A { fn from(_: u8) -> A { A(0) } }
        impl From<A> for u8 { fn from(_: A) -> u8 { 0 } }
        impl std::fmt::Display for A {
            fn fmt(&self, _: &mut std::fmt::Formatter) -> std::fmt::Result { Ok(()) }
        }";
    let expected = [
        "impl Default for A",
        "impl Display for A",
        "impl From<u8> for A",
        "impl Own for A",
        "type Duration",
        "type Fallible",
        "type Id",
        "type Old",
        "variant Variant",
        "module module",
        "type {core::hint::*}",
        "impl From<A> for u8",
    ];
    assert_eq!(
        problems(&format!("{kept}{removed}"), &[("top", kept)]),
        expected.map(|it| format!("{it} was removed"))
    );
}

#[test]
fn items_that_move_behind_a_feature_are_found() {
    let source = r#"
        GATE pub fn function() {}
        GATE pub mod module { pub fn inner() {} }
        GATE pub use std::time::Duration;
        pub struct A { GATE pub field: u8 }
        pub enum E { GATE Variant }
        pub trait Own { GATE fn provided() {} }
        impl A { GATE pub fn method() {} }
        GATE impl A { pub fn in_block() {} }
        GATE impl Own for A {}
        GATE mod file;
        #[cfg(feature = "tls")] pub fn always_gated() {}"#;
    let gated = source.replace("GATE", r#"#[cfg(all(feature = "tls", not(miri)))]"#);
    let expected = [
        "impl Own for A",
        "field A::field",
        "fn A::in_block",
        "fn A::in_module",
        "fn A::method",
        "type Duration",
        "impl Own for E",
        "variant E::Variant",
        "fn Own::provided",
        "fn function",
        "module module",
        "fn module::inner",
    ];
    assert_eq!(
        problems(&source.replace("GATE", ""), &[("top", &gated)]),
        expected.map(|it| format!("{it} now needs the feature `tls`"))
    );
}

#[test]
fn moved_renamed_and_hidden_items_are_accepted() {
    let released = r#"
        pub trait Own {}
        #[derive(Clone, Copy, PartialEq)] pub struct ToCrate;
        impl Own for ToCrate {}
        pub struct Old<T>(T);
        impl<T> Own for Old<T> {}
        impl<'a> From<&'a Old<u8>> for ToCrate { fn from(_: &Old<u8>) -> Self { Self } }
        pub type Id = u32;
        pub struct A;
        impl From<Id> for A { fn from(_: Id) -> A { A } }
        impl AsRef<A> for A { fn as_ref(&self) -> &A { self } }
        pub fn uses<T: Own + Copy>(old: Old<T>, id: Id) -> ToCrate { ToCrate }
        pub mod module { pub struct WithModule; }
        impl Drop for A { fn drop(&mut self) {} }
        pub fn becomes_hidden() {}
        #[cfg(feature = "tls")] pub fn becomes_ungated() {}

        struct Private;
        impl From<Private> for A { fn from(_: Private) -> A { A } }
        #[doc(hidden)] impl Own for A {}
        #[doc(hidden)] pub struct Hidden;
        impl Own for Hidden {}
        #[doc(hidden)] pub use std::time::Duration;
        #[doc(hidden)] pub mod internal { pub type Id = u8; }"#;
    let bottom = "
        pub trait Renamed {}
        pub mod moved { pub struct WithModule; }
        #[derive(Clone, Copy)] pub struct ToCrate;
        impl PartialEq for ToCrate { fn eq(&self, _: &Self) -> bool { true } }
        impl Renamed for ToCrate {}";
    let top = "
        pub use ottla_bottom::{Renamed as Own, ToCrate};
        pub struct New<U>(U);
        #[deprecated] pub type Old<T> = New<T>;
        impl<U> Own for New<U> {}
        impl From<&New<u8>> for ToCrate { fn from(_: &New<u8>) -> Self { Self } }
        mod private { pub type Id = u32; pub struct A; }
        pub use private::*;
        impl From<u32> for A { fn from(_: u32) -> A { A } }
        impl AsRef<Self> for A { fn as_ref(&self) -> &A { self } }
        pub const fn uses<U: Copy>(new: New<U>, number: u32) -> ToCrate where U: Own { ToCrate }
        pub use ottla_bottom::moved as module;
        #[doc(hidden)] pub fn becomes_hidden() {}
        pub fn becomes_ungated() {}
        #[doc(hidden)] pub struct Hidden;";
    assert_eq!(
        problems(released, &[("bottom", bottom), ("top", top)]),
        [""; 0]
    );
}

#[test]
fn new_exhaustive_types_are_refused() {
    let released = "
        pub enum Released { A }";
    let top = "
        pub enum Released { A }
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
        "Enum",
        "Globbed",
        "Imported",
        "Plain",
        "Tuple",
        "Unit",
        "nested::Released",
    ];
    let current = [("added", "pub struct InNewCrate;"), ("top", top)];
    assert_eq!(
        problems(released, &current),
        expected.map(|it| format!(
            "{it} is new and exhaustive: add #[non_exhaustive], or make a field private"
        ))
    );
}

#[test]
fn changed_signatures_are_found() {
    // A source, the released and the current text in place of its `@`, and the item to report.
    let cases = [
        ("pub fn f(_: @) {}", "u32", "u64", "fn M::f"),
        ("pub fn f(_: Option<&@ [u8]>) {}", "", "mut", "fn M::f"),
        ("pub fn f(_: &@ str) {}", "", "'static", "fn M::f"),
        ("pub fn f(_: impl Fn(@)) {}", "u8", "i8", "fn M::f"),
        ("pub fn f(_: fn() -> @) {}", "u8", "i8", "fn M::f"),
        ("pub fn f(_: Box<dyn Sync @>) {}", "", "+ Send", "fn M::f"),
        (
            "pub fn f(_: impl Iterator<Item = @>) {}",
            "u8",
            "i8",
            "fn M::f",
        ),
        ("pub fn f(_: [u8; @]) {}", "2", "3", "fn M::f"),
        ("pub fn f(_: std::@::Error) {}", "io", "fmt", "fn M::f"),
        ("pub fn f<T: @>(_: T) {}", "Clone", "Copy", "fn M::f"),
        ("pub fn f() -> @ { 0 }", "u8", "i8", "fn M::f"),
        ("pub @ fn f() {}", "", "async", "fn M::f"),
        ("pub @ fn f() {}", "const", "", "const fn M::f"),
        ("type Id = @; pub fn f(_: Id) {}", "u8", "i8", "fn M::f"),
        ("pub const C: @ = 0;", "u8", "i8", "const M::C"),
        (
            "pub struct S; impl S { pub fn f(@ self) {} }",
            "&",
            "&mut",
            "fn M::S::f",
        ),
        (
            "pub struct S; impl S { @ fn f() {} }",
            "pub",
            "",
            "fn M::S::f",
        ),
        ("pub struct S { pub a: @ }", "u8", "i8", "field M::S::a"),
        (
            "pub struct S { pub a: u8, @ }",
            "",
            "pub b: u8",
            "struct M::S",
        ),
        ("pub struct S { pub a: u8, @ }", "", "b: u8", "struct M::S"),
        (
            "pub struct S(@);",
            "u8",
            "std::rc::Rc<u8>",
            "impl Send for M::S",
        ),
        ("pub enum E { A, @ }", "", "B", "enum M::E"),
        ("pub enum E { A(@) }", "u8", "i8", "field M::E::A::0"),
        (
            "pub enum E { A { a: u8, @ } }",
            "",
            "b: u8",
            "variant M::E::A",
        ),
        ("@ pub enum E { A }", "#[non_exhaustive]", "", "enum M::E"),
        ("pub trait T { fn f(&self) @ }", "{}", ";", "trait M::T"),
        ("pub trait T @ {}", "", ": Send", "trait M::T"),
        ("pub trait T { @ }", "", "fn f() {}", "dyn M::T"),
        (
            "pub trait T { type A; } impl T for u8 { type A = @; }",
            "u8",
            "i8",
            "impl M::T for u8",
        ),
    ];
    let (mut released, mut current) = (String::new(), String::new());
    for (index, (source, old, new, _)) in cases.iter().enumerate() {
        released += &format!("pub mod m{index} {{ {} }}", source.replace('@', old));
        current += &format!("pub mod m{index} {{ {} }}", source.replace('@', new));
    }
    let problems = problems(&released, &[("top", &current)]);
    for (index, (source, .., item)) in cases.iter().enumerate() {
        let item = item.replace('M', &format!("m{index}")) + " ";
        assert!(
            problems.iter().any(|it| it.starts_with(&item)),
            "{source}: {problems:#?}"
        );
    }
    assert_eq!(problems[0], "fn m0::f has changed from `(u32)` to `(u64)`");
}

#[test]
fn a_new_variant_must_keep_the_casts_of_an_open_enum() {
    let source = |variants: &str| format!("#[non_exhaustive] pub enum E {{ {variants} }}");
    let after = |variants| problems(&source("A, B"), &[("top", &source(variants))]);
    assert_eq!(after("A, B, New"), [""; 0]);
    assert!(after("A, New = 5, B")[0].ends_with("from `1` to `6`"));
    assert_eq!(
        after("A, New, B"),
        ["discriminant E::B has changed from `1` to `2`"]
    );
    assert_eq!(after("A, B, New(u8)")[0], "discriminant E::A was removed");
}

#[test]
fn an_item_may_move_only_behind_the_first_default_feature() {
    let (plain, with_default) = ("pub fn f() {}", "pub fn f() {} // default");
    let gated = format!(r#"#[cfg(feature = "tls")] {with_default}"#);
    assert_eq!(problems(plain, &[("top", &gated)]), [""; 0]);
    assert_eq!(
        problems(with_default, &[("top", &gated)]),
        ["fn f now needs the feature `tls`"]
    );
    assert_eq!(
        problems(with_default, &[("top", plain)])[1],
        "feature tls in default for ottla_top was removed"
    );
}
