//! Builds the [`Graph`] of a schema, and checks the values of its keywords.
//!
//! Subschemas wait in a list, so a chain of references takes no stack. Definitions that nothing refers to are not read.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use super::{
    data, excerpt,
    graph::{Array, Assertions, Graph, Logic, Node, NodeId, Object, Reference, Rest, Type},
    pattern::{Pattern, Properties},
    resolve::{Draft, Place, Resolver, split_fragment},
    shape,
    tree::{Json, Member, Order},
};
use crate::{SchemaError, limits};

type Result<T> = std::result::Result<T, SchemaError>;

pub(super) fn graph(text: &str, imports: &[(String, String)]) -> Result<Graph> {
    let root = Json::parse(text)?;
    let imports = imports
        .iter()
        .map(|(name, text)| match Json::parse(text) {
            Ok(json) => Ok((name.as_str(), json)),
            Err(error) => Err(SchemaError::new(format!(
                "The reference \"{}\" cannot be read. {error}",
                excerpt(name)
            ))),
        })
        .collect::<Result<Vec<_>>>()?;
    let mut builder = Builder {
        resolver: Resolver::new(&root, &imports)?,
        ..Builder::default()
    };
    builder.id(Place {
        json: &root,
        resource: 0,
    })?;
    while let Some(&place) = builder.places.get(builder.graph.nodes.len()) {
        let node = builder.node(place)?;
        builder.graph.nodes.push(node);
    }
    follow_references(&mut builder.graph.nodes)?;
    builder.graph.nodes.shrink_to_fit();
    Ok(builder.graph)
}

/// Sets the `meaning` of every node.
fn follow_references(nodes: &mut [Node]) -> Result<()> {
    let mut meanings = vec![None; nodes.len()];
    for start in 0..nodes.len() {
        let mut chain = vec![start];
        let mut at = start;
        while let (None, [shape::Part::Reference(target)]) = (meanings[at], &*nodes[at].parts) {
            at = *target;
            chain.push(at);
            if chain.len() > nodes.len() {
                return Err(SchemaError::new(
                    "A chain of $ref leads back to itself without reaching a schema",
                ));
            }
        }
        let meaning = meanings[at].unwrap_or(at);
        for id in chain {
            meanings[id] = Some(meaning);
            nodes[id].meaning = meaning;
        }
    }
    Ok(())
}

#[derive(Default)]
struct Builder<'a> {
    resolver: Resolver<'a>,
    graph: Graph,
    /// The place of each node. Those beyond `graph.nodes` are still to be read.
    places: Vec<Place<'a>>,
    ids: BTreeMap<usize, NodeId>,
    /// The resources whose dynamic anchors have nodes.
    entered: BTreeSet<usize>,
    anchor_numbers: BTreeMap<&'a str, usize>,
    pattern_numbers: BTreeMap<&'a str, usize>,
    pattern_bytes: usize,
    properties: Properties,
}

/// The keywords of one schema.
#[derive(Clone, Copy)]
struct Keywords<'a> {
    place: Place<'a>,
    draft: Draft,
}

impl<'a> Keywords<'a> {
    /// The value of `keyword`, if the schema's draft knows it.
    fn get(self, keyword: &str) -> Option<&'a Json> {
        let known = match keyword {
            "const" | "contains" | "propertyNames" => self.draft >= Draft::V6,
            "if" | "then" | "else" => self.draft >= Draft::V7,
            "dependentRequired"
            | "dependentSchemas"
            | "maxContains"
            | "minContains"
            | "unevaluatedItems"
            | "unevaluatedProperties" => self.draft >= Draft::V2019,
            "$recursiveRef" => self.draft == Draft::V2019,
            "$dynamicRef" | "prefixItems" => self.draft == Draft::V2020,
            _ => true,
        };
        self.place.json.get(keyword).filter(|_| known)
    }

    fn has_any(self, keywords: &[&str]) -> bool {
        keywords.iter().any(|keyword| self.get(keyword).is_some())
    }

    fn read<T>(
        self,
        keyword: &str,
        expected: &str,
        convert: impl FnOnce(&'a Json) -> Option<T>,
    ) -> Result<Option<T>> {
        self.get(keyword)
            .map(|json| convert(json).ok_or_else(|| wrong(keyword, expected, json)))
            .transpose()
    }

    fn string(self, keyword: &str) -> Result<Option<&'a str>> {
        self.read(keyword, "a string", Json::as_str)
    }

    fn flag(self, keyword: &str) -> Result<bool> {
        let flag = self.read(keyword, "true or false", |json| match json {
            Json::Bool(flag) => Some(*flag),
            _ => None,
        })?;
        Ok(flag == Some(true))
    }

    fn number(self, keyword: &str) -> Result<Option<Value>> {
        self.read(keyword, "a number", |json| {
            Some(json.to_value()).filter(Value::is_number)
        })
    }

    /// A length or a count. Confluent accepts negative ones, which count as 0 here.
    fn count(self, keyword: &str) -> Result<Option<u64>> {
        self.read(keyword, "an integer", |json| {
            let value = json.to_value();
            let whole = value.as_f64().filter(|number| number.fract() == 0.0)?;
            #[expect(
                clippy::cast_possible_truncation,
                clippy::cast_sign_loss,
                reason = "the cast saturates"
            )]
            Some(value.as_u64().unwrap_or(whole as u64))
        })
    }

    fn list(self, keyword: &str) -> Result<Option<&'a [Json]>> {
        self.read(keyword, "an array", |json| match json {
            Json::Array(items) => Some(&**items),
            _ => None,
        })
    }

    fn members(self, keyword: &str) -> Result<&'a [Member]> {
        let members = self.read(keyword, "an object", |json| {
            matches!(json, Json::Object(_)).then(|| json.members())
        })?;
        Ok(members.unwrap_or(&[]))
    }
}

fn wrong(keyword: &str, expected: &str, found: &Json) -> SchemaError {
    SchemaError::new(format!(
        "Expected {expected} in \"{keyword}\", but found {}",
        excerpt(&found.print(Order::Given))
    ))
}

const OBJECT_KEYWORDS: &[&str] = &[
    "additionalProperties",
    "dependencies",
    "dependentRequired",
    "dependentSchemas",
    "maxProperties",
    "minProperties",
    "patternProperties",
    "properties",
    "propertyNames",
    "required",
    "unevaluatedProperties",
];
const ARRAY_KEYWORDS: &[&str] = &[
    "additionalItems",
    "contains",
    "items",
    "maxContains",
    "maxItems",
    "minContains",
    "minItems",
    "prefixItems",
    "unevaluatedItems",
    "uniqueItems",
];
const NUMBER_KEYWORDS: &[&str] = &[
    "exclusiveMaximum",
    "exclusiveMinimum",
    "maximum",
    "minimum",
    "multipleOf",
];
const STRING_KEYWORDS: &[&str] = &["format", "maxLength", "minLength", "pattern"];
const LOGIC_KEYWORDS: &[&str] = &["allOf", "anyOf", "oneOf", "not", "if", "then", "else"];

impl<'a> Builder<'a> {
    /// The id of the node for `place`, which is read later if it is new.
    fn id(&mut self, place: Place<'a>) -> Result<NodeId> {
        let next = self.places.len();
        let id = *self.ids.entry(place.address()).or_insert(next);
        if id == limits::JSON_SUBSCHEMAS {
            return Err(SchemaError::new(format!(
                "The number of subschemas exceeds the limit of {id}"
            )));
        }
        if id == next {
            self.places.push(place);
        }
        Ok(id)
    }

    fn child(&mut self, parent: Keywords<'a>, keyword: &str, json: &'a Json) -> Result<NodeId> {
        if !json.is_schema() {
            return Err(wrong(keyword, "a schema", json));
        }
        self.id(self.resolver.place(json, parent.place.resource))
    }

    fn schema(&mut self, parent: Keywords<'a>, keyword: &str) -> Result<Option<NodeId>> {
        let json = parent.get(keyword);
        json.map(|json| self.child(parent, keyword, json))
            .transpose()
    }

    fn schemas(&mut self, parent: Keywords<'a>, keyword: &str) -> Result<Option<Vec<NodeId>>> {
        let Some(items) = parent.list(keyword)? else {
            return Ok(None);
        };
        let ids = items.iter().map(|json| self.child(parent, keyword, json));
        ids.collect::<Result<_>>().map(Some)
    }

    fn rest(&mut self, parent: Keywords<'a>, keyword: &str) -> Result<Rest> {
        let rest = match parent.get(keyword) {
            None => return Ok(Rest::Absent),
            Some(Json::Bool(true)) => Rest::Allowed,
            Some(Json::Bool(false)) => Rest::Forbidden,
            Some(json) => Rest::Schema(self.child(parent, keyword, json)?),
        };
        self.graph.has_unevaluated |= keyword.starts_with("unevaluated");
        Ok(rest)
    }

    fn pattern(&mut self, source: &'a str) -> Result<usize> {
        let next = self.graph.patterns.len();
        let number = *self.pattern_numbers.entry(source).or_insert(next);
        if number == next {
            self.pattern_bytes += source.len();
            if self.pattern_bytes > limits::JSON_PATTERN_BYTES {
                return Err(SchemaError::new(format!(
                    "The patterns exceed the limit of {} bytes",
                    limits::JSON_PATTERN_BYTES
                )));
            }
            let pattern = Pattern::new(source, &mut self.properties);
            self.graph.patterns.push(pattern);
        }
        Ok(number)
    }

    fn anchor_number(&mut self, name: &'a str) -> usize {
        let next = self.anchor_numbers.len();
        *self.anchor_numbers.entry(name).or_insert(next)
    }

    fn add_dynamic_anchors(&mut self, resource: usize) -> Result<()> {
        if self.entered.insert(resource) {
            for (name, json) in self.resolver.resources[resource].dynamic_anchors.clone() {
                let key = (resource, self.anchor_number(name));
                let id = self.id(Place { json, resource })?;
                self.graph.dynamic_anchors.insert(key, id);
            }
        }
        Ok(())
    }

    fn node(&mut self, place: Place<'a>) -> Result<Node> {
        self.add_dynamic_anchors(place.resource)?;
        let draft = self.resolver.resources[place.resource].draft;
        let keywords = Keywords { place, draft };
        let mut node = Node {
            resource: place.resource,
            draft,
            never: matches!(place.json, Json::Bool(false)),
            references: self.references(keywords)?,
            has_default: keywords.get("default").is_some(),
            connect_bytes: keywords.get("connect.type").and_then(Json::as_str) == Some("bytes"),
            ..Node::default()
        };
        let mut implied = Vec::new();
        // Before 2019-09, `$ref` hides the keywords beside it.
        if draft >= Draft::V2019 || node.references.is_empty() {
            self.read_keywords(keywords, &mut node)?;
            let groups = [
                (Type::Array, ARRAY_KEYWORDS),
                (Type::Object, OBJECT_KEYWORDS),
                (Type::Number, NUMBER_KEYWORDS),
                (Type::String, STRING_KEYWORDS),
            ];
            let used = groups.iter().filter(|(_, group)| keywords.has_any(group));
            implied.extend(used.map(|(kind, _)| *kind));
        }
        let listed = matches!(keywords.get("type"), Some(Json::Array(_)));
        node.parts = shape::parts(&node, listed, &implied);
        Ok(node)
    }

    fn references(&mut self, keywords: Keywords<'a>) -> Result<Vec<Reference>> {
        let mut references = Vec::new();
        for keyword in ["$ref", "$recursiveRef", "$dynamicRef"] {
            let Some(text) = keywords.string(keyword)? else {
                continue;
            };
            let place = self.resolver.resolve(text, keywords.place.resource)?;
            if !place.json.is_schema() {
                return Err(SchemaError::new(format!(
                    "The target of the $ref \"{}\" is not a schema",
                    excerpt(text)
                )));
            }
            let name = split_fragment(text).1;
            let anchors = &self.resolver.resources[place.resource].dynamic_anchors;
            let dynamic = keyword != "$ref" && anchors.contains_key(name);
            references.push(Reference {
                target: self.id(place)?,
                dynamic: dynamic.then(|| self.anchor_number(name)),
            });
        }
        Ok(references)
    }

    fn read_keywords(&mut self, keywords: Keywords<'a>, node: &mut Node) -> Result<()> {
        let identity = |json: &Json| data::identity(&(&json.to_value()).into());
        node.types = keywords.read("type", "the name of a type, or a list of them", types)?;
        node.choices = keywords
            .list("enum")?
            .map(|values| values.iter().map(identity).collect());
        node.constant = keywords.get("const").map(identity);
        node.assertions = assertions(keywords)?;
        if let Some(source) = keywords.string("pattern")? {
            node.pattern = Some(self.pattern(source)?);
        }
        if keywords.has_any(LOGIC_KEYWORDS) {
            node.logic = Some(Box::new(self.logic(keywords)?));
        }
        if keywords.has_any(OBJECT_KEYWORDS) {
            node.object = Some(Box::new(self.object(keywords)?));
        }
        if keywords.has_any(ARRAY_KEYWORDS) {
            node.array = Some(Box::new(self.array(keywords)?));
        }
        Ok(())
    }

    fn logic(&mut self, keywords: Keywords<'a>) -> Result<Logic> {
        Ok(Logic {
            all_of: self.schemas(keywords, "allOf")?,
            any_of: self.schemas(keywords, "anyOf")?,
            one_of: self.schemas(keywords, "oneOf")?,
            not: self.schema(keywords, "not")?,
            condition: self.schema(keywords, "if")?,
            then: self.schema(keywords, "then")?,
            otherwise: self.schema(keywords, "else")?,
        })
    }

    fn object(&mut self, keywords: Keywords<'a>) -> Result<Object> {
        let required = keywords.read("required", "an array of strings", names)?;
        let mut object = Object {
            additional: self.rest(keywords, "additionalProperties")?,
            unevaluated: self.rest(keywords, "unevaluatedProperties")?,
            required: required.unwrap_or_default(),
            names: self.schema(keywords, "propertyNames")?,
            ..Object::default()
        };
        for member in keywords.members("properties")? {
            let id = self.child(keywords, "properties", &member.value)?;
            object.properties.insert(member.name.to_string(), id);
        }
        for member in keywords.members("patternProperties")? {
            let id = self.child(keywords, "patternProperties", &member.value)?;
            object.patterns.push((self.pattern(&member.name)?, id));
        }
        for keyword in ["dependencies", "dependentRequired", "dependentSchemas"] {
            for Member { name, value, .. } in keywords.members(keyword)? {
                match (keyword, names(value)) {
                    ("dependencies" | "dependentRequired", Some(names)) => {
                        let known = object.dependent_names.entry(name.to_string());
                        known.or_default().extend(names);
                    }
                    ("dependentRequired", None) => {
                        return Err(wrong(keyword, "an array of strings", value));
                    }
                    _ => {
                        let id = self.child(keywords, keyword, value)?;
                        object.dependent_schemas.insert(name.to_string(), id);
                    }
                }
            }
        }
        Ok(object)
    }

    fn array(&mut self, keywords: Keywords<'a>) -> Result<Array> {
        let mut array = Array {
            unevaluated: self.rest(keywords, "unevaluatedItems")?,
            unique: keywords.flag("uniqueItems")?,
            contains: self.schema(keywords, "contains")?,
            min_contains: keywords.count("minContains")?,
            max_contains: keywords.count("maxContains")?,
            tuple: self.schemas(keywords, "prefixItems")?,
            ..Array::default()
        };
        if array.tuple.is_some() {
            array.additional = self.rest(keywords, "items")?;
        } else if keywords.draft == Draft::V2020 {
            array.items = self.schema(keywords, "items")?;
        } else {
            array.additional = self.rest(keywords, "additionalItems")?;
            match keywords.get("items") {
                Some(Json::Array(_)) => array.tuple = self.schemas(keywords, "items")?,
                _ => array.items = self.schema(keywords, "items")?,
            }
        }
        Ok(array)
    }
}

fn types(json: &Json) -> Option<Vec<Type>> {
    let names = match json {
        Json::Array(names) => names,
        name => std::slice::from_ref(name),
    };
    let named = |name: &Json| {
        let name = name.as_str()?;
        Type::ALL.into_iter().find(|kind| kind.name() == name)
    };
    let types: BTreeSet<_> = names.iter().map(named).collect::<Option<_>>()?;
    Some(types.into_iter().collect())
}

fn names(json: &Json) -> Option<BTreeSet<String>> {
    let Json::Array(items) = json else {
        return None;
    };
    let name = |item: &Json| item.as_str().map(str::to_owned);
    items.iter().map(name).collect()
}

fn assertions(keywords: Keywords<'_>) -> Result<Option<Box<Assertions>>> {
    let mut assertions = Assertions::default();
    let mut add = |keyword: &'static str, value: Option<Value>| {
        let entry = value.map(|value| (keyword, value));
        assertions.keywords.extend(entry);
    };
    for keyword in [
        "maxItems",
        "maxLength",
        "maxProperties",
        "minItems",
        "minLength",
        "minProperties",
    ] {
        add(keyword, keywords.count(keyword)?.map(Value::from));
    }
    for (inclusive, exclusive) in [
        ("maximum", "exclusiveMaximum"),
        ("minimum", "exclusiveMinimum"),
    ] {
        add(inclusive, keywords.number(inclusive)?);
        if keywords.draft > Draft::V4 {
            add(exclusive, keywords.number(exclusive)?);
        } else if keywords.flag(exclusive)? {
            add(exclusive, keywords.number(inclusive)?);
        }
    }
    // From 2019-09 on, a format is only a note. `regex` would compile the record's text, at a cost that has no bound.
    let asserted = |format: &&str| keywords.draft < Draft::V2019 && *format != "regex";
    let format = keywords.string("format")?.filter(asserted);
    add("format", format.map(Value::from));
    add("multipleOf", keywords.number("multipleOf")?);
    assertions.multiple_of =
        keywords.read("multipleOf", "a positive number", |json| match json {
            Json::Number(number) if json.to_value().as_f64()? > 0.0 => Some(number.clone()),
            _ => None,
        })?;
    assertions.keywords.shrink_to_fit();
    Ok((!assertions.keywords.is_empty()).then(|| Box::new(assertions)))
}
