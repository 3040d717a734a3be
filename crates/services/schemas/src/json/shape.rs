//! Schemas as a comparison sees them.
//!
//! Confluent's rules compare schemas of the same kind. A schema with keywords of several kinds, such as `type` and `enum`,
//! counts as an `allOf` of its parts, and a list of types as an `anyOf`.

use super::graph::{Graph, Node, NodeId, Type};

/// A group of keywords of one node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Part {
    Empty,
    Never,
    Reference(NodeId),
    Type(Type),
    Const,
    Enum,
    Not,
    Conditional,
    Combined(Combiner),
    /// The list in `type`.
    Types,
    /// All parts of a node that has several.
    Whole,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Combiner {
    All,
    Any,
    One,
}

/// The parts of `node`. `listed` tells whether `type` is a list, and `implied` are the types whose keywords it has.
pub(super) fn parts(node: &Node, listed: bool, implied: &[Type]) -> Vec<Part> {
    let targets = node.references.iter();
    let mut parts: Vec<_> = targets.map(|to| Part::Reference(to.target)).collect();
    match &node.types {
        Some(_) if listed => parts.push(Part::Types),
        types => {
            let types = types.as_deref().unwrap_or(implied);
            parts.extend(types.iter().copied().map(Part::Type));
        }
    }
    let mut add = |present: bool, part| parts.extend(present.then_some(part));
    add(node.never, Part::Never);
    add(node.constant.is_some(), Part::Const);
    add(node.choices.is_some(), Part::Enum);
    if let Some(logic) = &node.logic {
        add(logic.all_of.is_some(), Part::Combined(Combiner::All));
        add(logic.any_of.is_some(), Part::Combined(Combiner::Any));
        add(logic.one_of.is_some(), Part::Combined(Combiner::One));
        add(logic.not.is_some(), Part::Not);
        let conditional = logic.condition.or(logic.then).or(logic.otherwise);
        add(conditional.is_some(), Part::Conditional);
    }
    parts
}

/// One part of one node. It is never a [`Part::Reference`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Shape {
    pub(super) node: NodeId,
    pub(super) part: Part,
}

impl Shape {
    pub(super) fn of(graph: &Graph, node: NodeId) -> Self {
        let node = graph.nodes[node].meaning;
        let part = match *graph.nodes[node].parts {
            [] => Part::Empty,
            [part] => part,
            _ => Part::Whole,
        };
        Self { node, part }
    }

    /// The keyword and the branches of a combined schema.
    pub(super) fn branches(self, graph: &Graph) -> Option<(Combiner, Vec<Self>)> {
        let node = &graph.nodes[self.node];
        let own = |part| match part {
            Part::Reference(target) => Self::of(graph, target),
            part => Self { part, ..self },
        };
        match self.part {
            Part::Whole => Some((Combiner::All, node.parts.iter().copied().map(own).collect())),
            Part::Types => {
                let types = node.types.iter().flatten().copied();
                Some((Combiner::Any, types.map(Part::Type).map(own).collect()))
            }
            Part::Combined(combiner) => {
                let logic = node.logic.as_ref()?;
                let ids = match combiner {
                    Combiner::All => &logic.all_of,
                    Combiner::Any => &logic.any_of,
                    Combiner::One => &logic.one_of,
                };
                let shapes = ids.iter().flatten().map(|&id| Self::of(graph, id));
                Some((combiner, shapes.collect()))
            }
            _ => None,
        }
    }
}
