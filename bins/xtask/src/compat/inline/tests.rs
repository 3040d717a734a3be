//! Inlines the real rustdoc JSON of a small workspace.

use tempfile::TempDir;

use super::*;
use crate::compat::test_workspace::document;

const BOTTOM: &str = "pub struct Deep { pub depth: u8 }";

const MIDDLE: &str = "
    mod private {
        #[derive(Clone)]
        pub struct Moved { pub field: u8 }
        impl Moved { pub fn method(&self) {} }
    }
    pub use private::Moved;
    pub enum Renamed { Variant }
    pub struct NotReexported;
    pub mod module { pub use ottla_bottom::Deep; }";

const TOP: &str = "
    pub use ottla_middle::{Moved, module};
    pub use ottla_bottom as bottom;
    pub use std::time::Duration;
    pub type Old = ottla_middle::Renamed;";

fn item<'a>(json: &'a Value, id: &Value) -> &'a Value {
    &json["index"][id.to_string()]
}

fn items<'a>(json: &'a Value, ids: &'a Value) -> impl Iterator<Item = &'a Value> {
    ids.as_array().unwrap().iter().map(|id| item(json, id))
}

fn names<'a>(json: &'a Value, ids: &'a Value) -> Vec<&'a str> {
    let names = items(json, ids).map(|item| item["name"].as_str().unwrap());
    names.collect()
}

/// The target of the `use` or type alias `name` in a module. Null if the JSON does not contain it.
fn target<'a>(json: &'a Value, module: &'a Value, name: &str) -> &'a Value {
    let mut members = items(json, &module["inner"]["module"]["items"]);
    let member = members.find(|it| it["name"] == name || it["inner"]["use"]["name"] == name);
    let inner = &member.unwrap()["inner"];
    let aliased = inner.pointer("/type_alias/type/resolved_path/id");
    item(json, aliased.unwrap_or_else(|| &inner["use"]["id"]))
}

#[test]
fn reexported_items_are_copied_with_their_fields_methods_and_traits() {
    let root = TempDir::new().unwrap();
    let docs = document(
        root.path(),
        &[("bottom", BOTTOM), ("middle", MIDDLE), ("top", TOP)],
    );
    let plain = docs.get("ottla_top").unwrap();
    assert!(target(plain, item(plain, &plain["root"]), "Moved").is_null());

    let json = &with_reexports(&docs, "ottla_top", &|_| true).unwrap();
    let top = item(json, &json["root"]);

    let moved = &target(json, top, "Moved")["inner"]["struct"];
    assert_eq!(names(json, &moved["kind"]["plain"]["fields"]), ["field"]);
    let impls = || items(json, &moved["impls"]).map(|it| &it["inner"]["impl"]);
    let inherent = impls().find(|it| it["trait"].is_null()).unwrap();
    assert_eq!(names(json, &inherent["items"]), ["method"]);
    let trait_path = |it: &Value| &json["paths"][it["trait"]["id"].to_string()]["path"];
    assert!(impls().any(|it| *trait_path(it) == json!(["core", "clone", "Clone"])));

    let renamed = &target(json, top, "Old")["inner"]["enum"];
    assert_eq!(names(json, &renamed["variants"]), ["Variant"]);

    let deep = &target(json, target(json, top, "module"), "Deep")["inner"]["struct"];
    assert_eq!(names(json, &deep["kind"]["plain"]["fields"]), ["depth"]);

    let bottom = &target(json, top, "bottom")["inner"]["module"];
    assert_eq!(bottom["items"], json!([]));
    assert!(target(json, top, "Duration").is_null());
    let index = table(json, "index").unwrap();
    assert!(index.values().all(|it| it["name"] != "NotReexported"));
}
