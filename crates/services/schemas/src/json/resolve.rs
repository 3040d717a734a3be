//! The targets of `$ref`: the schema itself, its imports, and the meta-schemas. A URI is only ever a key in a map.

use std::{collections::BTreeMap, sync::LazyLock};

use percent_encoding::percent_decode_str;
use referencing::uri;

use super::{excerpt, tree::Json};
use crate::{SchemaError, limits};

/// The base of a schema without `$id`.
const DEFAULT_BASE: &str = "json-schema:///";

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Draft {
    V4,
    V6,
    #[default]
    V7,
    V2019,
    V2020,
}

impl Draft {
    /// The draft that `$schema` names.
    fn of(schema: &Json) -> Option<Self> {
        match meta_path(schema.get("$schema")?.as_str()?.trim_end_matches('#'))? {
            "draft-04/schema" | "schema" => Some(Self::V4),
            "draft-06/schema" => Some(Self::V6),
            "draft-07/schema" => Some(Self::V7),
            "draft/2019-09/schema" => Some(Self::V2019),
            "draft/2020-12/schema" => Some(Self::V2020),
            _ => None,
        }
    }
}

/// A value in a document, and the index of the resource that it belongs to.
#[derive(Clone, Copy)]
pub(super) struct Place<'a> {
    pub(super) json: &'a Json,
    pub(super) resource: usize,
}

impl Place<'_> {
    /// The identity of the value, as long as its document lives.
    pub(super) fn address(self) -> usize {
        std::ptr::from_ref(self.json).addr()
    }
}

/// A document, or a part of one with its own `$id`.
pub(super) struct Resource<'a> {
    root: &'a Json,
    base: String,
    pub(super) draft: Draft,
    anchors: BTreeMap<&'a str, &'a Json>,
    /// The schemas with `$dynamicAnchor`. A root with `$recursiveAnchor` has the empty name.
    pub(super) dynamic_anchors: BTreeMap<&'a str, &'a Json>,
}

#[derive(Default)]
pub(super) struct Resolver<'a> {
    pub(super) resources: Vec<Resource<'a>>,
    by_uri: BTreeMap<String, usize>,
    /// The resources by the address of their root.
    by_root: BTreeMap<usize, usize>,
}

impl<'a> Resolver<'a> {
    /// Indexes the documents. `root` becomes resource 0.
    pub(super) fn new(root: &'a Json, imports: &'a [(&str, Json)]) -> Result<Self, SchemaError> {
        let mut resolver = Self::default();
        resolver.add_document(root, DEFAULT_BASE, Draft::default())?;
        let (base, draft) = (
            resolver.resources[0].base.clone(),
            resolver.resources[0].draft,
        );
        // Later imports are nearer to the root, so they win if a name is used twice.
        for (name, json) in imports.iter().rev() {
            let name = split_fragment(name).0;
            let plain = join(DEFAULT_BASE, name)?;
            let uri = join(&base, name)?;
            let resource = resolver.add_document(json, &uri, draft)?;
            resolver.by_uri.entry(plain).or_insert(resource);
        }
        Ok(resolver)
    }

    fn add_document(
        &mut self,
        root: &'a Json,
        uri: &str,
        draft: Draft,
    ) -> Result<usize, SchemaError> {
        let draft = Draft::of(root).unwrap_or(draft);
        let base = join(uri, split_fragment(id(root, draft).unwrap_or("")).0)?;
        let resource = self.add_resource(root, base, draft)?;
        self.by_uri.entry(uri.to_owned()).or_insert(resource);
        self.index(root, resource)?;
        Ok(resource)
    }

    fn add_resource(
        &mut self,
        root: &'a Json,
        base: String,
        draft: Draft,
    ) -> Result<usize, SchemaError> {
        let resource = self.resources.len();
        if resource == limits::JSON_IDS {
            return Err(SchemaError::new(format!(
                "The number of schemas with an $id exceeds the limit of {resource}"
            )));
        }
        self.by_uri.entry(base.clone()).or_insert(resource);
        let json = root;
        self.by_root
            .insert(Place { json, resource }.address(), resource);
        let recursive =
            draft == Draft::V2019 && matches!(root.get("$recursiveAnchor"), Some(Json::Bool(true)));
        self.resources.push(Resource {
            root,
            base,
            draft,
            anchors: BTreeMap::new(),
            dynamic_anchors: recursive.then_some(("", root)).into_iter().collect(),
        });
        Ok(resource)
    }

    /// Records the ids and anchors in `json`, which is a schema or a list of schemas.
    fn index(&mut self, json: &'a Json, resource: usize) -> Result<(), SchemaError> {
        if let Json::Array(items) = json {
            return items.iter().try_for_each(|item| self.index(item, resource));
        }
        let resource = self.index_names(json, resource)?;
        for member in json.members() {
            match &*member.name {
                "const" | "default" | "enum" | "examples" => {}
                "$defs" | "definitions" | "dependencies" | "dependentSchemas"
                | "patternProperties" | "properties" => {
                    for schema in member.value.members() {
                        self.index(&schema.value, resource)?;
                    }
                }
                _ => self.index(&member.value, resource)?,
            }
        }
        Ok(())
    }

    /// Records the id and the anchors of one schema, and returns its resource.
    fn index_names(&mut self, json: &'a Json, mut resource: usize) -> Result<usize, SchemaError> {
        let parent = &self.resources[resource];
        // Before 2019-09, `$ref` hides the keywords beside it.
        let hidden = parent.draft < Draft::V2019 && json.get("$ref").is_some();
        let own_id = id(json, parent.draft).filter(|_| !hidden);
        let (path, fragment) = split_fragment(own_id.unwrap_or(""));
        if !path.is_empty() && !std::ptr::eq(json, parent.root) {
            let draft = Draft::of(json).unwrap_or(parent.draft);
            resource = self.add_resource(json, join(&parent.base, path)?, draft)?;
        }
        let own = &mut self.resources[resource];
        let anchor = |keyword, since| {
            let name = json.get(keyword).and_then(Json::as_str);
            name.filter(|name| own.draft >= since && !name.is_empty())
        };
        let (plain, dynamic) = (
            anchor("$anchor", Draft::V2019),
            anchor("$dynamicAnchor", Draft::V2020),
        );
        let fragment = Some(fragment).filter(|name| !name.is_empty());
        for name in [fragment, plain, dynamic].into_iter().flatten() {
            own.anchors.entry(name).or_insert(json);
        }
        own.dynamic_anchors.extend(dynamic.map(|name| (name, json)));
        Ok(resource)
    }

    /// The place of `json`, which lies within `resource` and may begin a resource of its own.
    pub(super) fn place(&self, json: &'a Json, resource: usize) -> Place<'a> {
        let own = self.by_root.get(&Place { json, resource }.address());
        Place {
            json,
            resource: own.copied().unwrap_or(resource),
        }
    }

    /// The target of `reference`, which is written in `resource`.
    pub(super) fn resolve(
        &mut self,
        reference: &str,
        resource: usize,
    ) -> Result<Place<'a>, SchemaError> {
        let (path, fragment) = split_fragment(reference);
        let resource = match path {
            "" => resource,
            _ => self.document(path, resource)?.ok_or_else(|| {
                SchemaError::new(format!(
                    "The $ref \"{}\" is not among the schema's references. URLs and files are never read: \
                     register the target, and add it as a reference with this name",
                    excerpt(reference)
                ))
            })?,
        };
        self.fragment(&percent_decode(fragment), resource)
            .ok_or_else(|| {
                SchemaError::new(format!("The $ref \"{}\" has no target", excerpt(reference)))
            })
    }

    fn document(&mut self, path: &str, resource: usize) -> Result<Option<usize>, SchemaError> {
        let uri = join(&self.resources[resource].base, path)?;
        // The name of a reference is the text of the `$ref`, whatever the base is.
        let plain = join(DEFAULT_BASE, path)?;
        if let Some(found) = self.by_uri.get(&uri).or_else(|| self.by_uri.get(&plain)) {
            return Ok(Some(*found));
        }
        let Some(json) = meta_path(&uri).and_then(|path| META_SCHEMAS.get(path)) else {
            return Ok(None);
        };
        let json = json.as_ref().map_err(Clone::clone)?;
        self.add_document(json, &uri, Draft::default()).map(Some)
    }

    fn fragment(&self, fragment: &str, resource: usize) -> Option<Place<'a>> {
        let own = &self.resources[resource];
        if !fragment.is_empty() && !fragment.starts_with('/') {
            let json = own.anchors.get(fragment)?;
            return Some(Place { json, resource });
        }
        let json = own.root;
        let mut segments = fragment.split('/').skip(1);
        let found = segments.try_fold(Place { json, resource }, |place, segment| {
            let json = match place.json {
                Json::Array(items) => items.get(segment.parse::<usize>().ok()?)?,
                json => json.get(&segment.replace("~1", "/").replace("~0", "~"))?,
            };
            Some(self.place(json, place.resource))
        });
        // Generators write `#/` for the root, and ids that look like pointers.
        let named = || own.anchors.get(fragment).copied();
        found.or_else(|| {
            let json = named().or_else(|| (fragment == "/").then_some(json))?;
            Some(Place { json, resource })
        })
    }
}

fn id(schema: &Json, draft: Draft) -> Option<&str> {
    let keyword = if draft == Draft::V4 { "id" } else { "$id" };
    schema.get(keyword)?.as_str()
}

pub(super) fn split_fragment(reference: &str) -> (&str, &str) {
    reference.split_once('#').unwrap_or((reference, ""))
}

/// Resolves `path` against `base`. A path that cannot be resolved, as against a URN, stands for itself.
fn join(base: &str, path: &str) -> Result<String, SchemaError> {
    let resolved = uri::from_str(base).and_then(|base| uri::resolve_against(&base.borrow(), path));
    let joined = match resolved {
        _ if path.is_empty() => base.to_owned(),
        Ok(uri) => uri.into_string(),
        Err(_) => path.to_owned(),
    };
    if joined.len() > limits::JSON_URI_BYTES {
        return Err(SchemaError::new(format!(
            "The URI \"{}\" exceeds the limit of {} bytes",
            excerpt(&joined),
            limits::JSON_URI_BYTES
        )));
    }
    Ok(joined)
}

fn percent_decode(text: &str) -> String {
    percent_decode_str(text).decode_utf8_lossy().into_owned()
}

fn meta_path(uri: &str) -> Option<&str> {
    uri.strip_prefix("http://json-schema.org/")
        .or_else(|| uri.strip_prefix("https://json-schema.org/"))
}

/// The meta-schemas by their path. They are compiled into the `referencing` crate.
static META_SCHEMAS: LazyLock<BTreeMap<&str, Result<Json, SchemaError>>> = LazyLock::new(|| {
    use referencing::meta::*;
    [
        ("draft-04/schema", &DRAFT4),
        ("draft-06/schema", &DRAFT6),
        ("draft-07/schema", &DRAFT7),
        ("draft/2019-09/schema", &DRAFT201909),
        ("draft/2019-09/meta/applicator", &DRAFT201909_APPLICATOR),
        ("draft/2019-09/meta/content", &DRAFT201909_CONTENT),
        ("draft/2019-09/meta/core", &DRAFT201909_CORE),
        ("draft/2019-09/meta/format", &DRAFT201909_FORMAT),
        ("draft/2019-09/meta/meta-data", &DRAFT201909_META_DATA),
        ("draft/2019-09/meta/validation", &DRAFT201909_VALIDATION),
        ("draft/2020-12/schema", &DRAFT202012),
        ("draft/2020-12/meta/applicator", &DRAFT202012_APPLICATOR),
        ("draft/2020-12/meta/content", &DRAFT202012_CONTENT),
        ("draft/2020-12/meta/core", &DRAFT202012_CORE),
        (
            "draft/2020-12/meta/format-annotation",
            &DRAFT202012_FORMAT_ANNOTATION,
        ),
        (
            "draft/2020-12/meta/format-assertion",
            &DRAFT202012_FORMAT_ASSERTION,
        ),
        ("draft/2020-12/meta/meta-data", &DRAFT202012_META_DATA),
        ("draft/2020-12/meta/unevaluated", &DRAFT202012_UNEVALUATED),
        ("draft/2020-12/meta/validation", &DRAFT202012_VALIDATION),
    ]
    .into_iter()
    .map(|(path, value)| (path, Json::parse(&value.to_string())))
    .collect()
});
