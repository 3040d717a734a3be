//! [`AclIndex`]: the ACLs by resource, principal and host.
//!
//! Each resource type has a radix tree of resource names, so that one walk along a name finds its literal ACLs and
//! those of all its prefixes. All levels are persistent: a clone takes constant time, and a change copies one path.

use std::{fmt, net::IpAddr, sync::Arc};

use ottla_types::shared_map::SharedMap;

use super::{
    Acl, AddressRange, Client, PatternType, ResourceType,
    authorizer::JavaAddress,
    entry::{ANY_PRINCIPAL, WILDCARD, covers},
};

/// Longest key of the tree, which bounds its depth. Longer names share the node of their first bytes.
const MAX_KEY_LEN: usize = 255;

/// A set of ACLs, indexed for authorization. Cheap to clone.
///
/// An ACL that is inserted twice stays until it is removed twice.
#[derive(Clone, Default)]
pub struct AclIndex {
    roots: Vec<(ResourceType, Arc<Node>)>,
}

#[derive(Clone, Default)]
struct Node {
    /// The bytes between the parent and this node. Empty only in a root.
    label: Box<[u8]>,
    patterns: Vec<Pattern>,
    /// Ordered by the first byte of their labels, which is stored beside them.
    children: Vec<(u8, Arc<Self>)>,
}

/// The ACLs of one resource pattern. Never empty.
#[derive(Clone)]
pub(super) struct Pattern {
    pub(super) name: Arc<str>,
    pub(super) pattern_type: PatternType,
    /// By [`hash`] of the principal. Principals with the same hash share their lists.
    by_principal: SharedMap<u64, SharedMap<Host, Vec<Arc<Acl>>>>,
    /// Whether the pattern has ever had an ACL with an address range. Otherwise no check looks for one.
    has_ranges: bool,
}

/// Ranges are ordered before all other hosts.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Host {
    Range(AddressRange),
    Any,
    Address(IpAddr),
    /// A text that matches no client, such as a host name.
    Other,
}

impl Host {
    fn parse(text: &str) -> Self {
        if text == WILDCARD {
            return Self::Any;
        }
        if text.contains('/') {
            return AddressRange::parse(text).map_or(Self::Other, Self::Range);
        }
        // Apache Kafka compares texts, so other spellings of an address do not match.
        let address = text.parse().ok();
        let address = address.filter(|address| JavaAddress(*address).to_string() == text);
        address.map_or(Self::Other, Self::Address)
    }
}

impl AclIndex {
    /// Adds an ACL.
    pub fn insert(&mut self, acl: Acl) {
        let known = self.roots.iter().position(|it| it.0 == acl.resource_type);
        let at = known.unwrap_or_else(|| {
            self.roots.push((acl.resource_type, Arc::default()));
            self.roots.len() - 1
        });
        let node = Arc::make_mut(&mut self.roots[at].1).make(key(&acl.resource_name));
        let known = node.patterns.iter().position(|it| it.is_of(&acl));
        let at = known.unwrap_or_else(|| {
            node.patterns.push(Pattern {
                name: acl.resource_name.as_str().into(),
                pattern_type: acl.pattern_type,
                by_principal: SharedMap::default(),
                has_ranges: false,
            });
            node.patterns.len() - 1
        });
        node.patterns[at].insert(acl);
    }

    /// Removes an ACL, if it is there.
    pub fn remove(&mut self, acl: &Acl) {
        if let Some((_, root)) = self.roots.iter_mut().find(|it| it.0 == acl.resource_type) {
            Arc::make_mut(root).remove(key(&acl.resource_name), acl);
        }
    }

    /// Whether the index has this ACL.
    #[must_use]
    pub fn contains(&self, acl: &Acl) -> bool {
        let mut patterns = self.along(acl.resource_type, &acl.resource_name);
        let pattern = patterns.find(|pattern| pattern.is_of(acl));
        let hosts = pattern.and_then(|pattern| pattern.by_principal.get(&hash(&acl.principal)));
        let acls = hosts.and_then(|hosts| hosts.get(&Host::parse(&acl.host)));
        acls.is_some_and(|acls| acls.iter().any(|it| **it == *acl))
    }

    /// All ACLs, ordered by resource name within each type.
    pub fn iter(&self) -> impl Iterator<Item = &Acl> {
        let patterns = self.roots.iter().flat_map(|(kind, _)| self.patterns(*kind));
        let hosts = patterns.flat_map(|pattern| pattern.by_principal.iter());
        let acls = hosts.flat_map(|(_, hosts)| hosts.iter());
        acls.flat_map(|(_, acls)| acls).map(|acl| &**acl)
    }

    /// The patterns that apply to a resource, other than the wildcard.
    pub(super) fn covering<'a>(
        &'a self,
        resource_type: ResourceType,
        name: &str,
    ) -> impl Iterator<Item = &'a Pattern> {
        let patterns = self.along(resource_type, name);
        patterns.filter(move |it| !it.is_wildcard() && covers(&it.name, it.pattern_type, name))
    }

    /// The pattern that applies to all resources of a type, if it has ACLs.
    pub(super) fn wildcard(&self, resource_type: ResourceType) -> Option<&Pattern> {
        self.along(resource_type, WILDCARD)
            .find(|pattern| pattern.is_wildcard())
    }

    /// All patterns of a resource type.
    pub(super) fn patterns(&self, resource_type: ResourceType) -> impl Iterator<Item = &Pattern> {
        let mut unvisited = Vec::from_iter(self.root(resource_type));
        let nodes = std::iter::from_fn(move || {
            let node = unvisited.pop()?;
            unvisited.extend(node.children.iter().rev().map(|(_, child)| &**child));
            Some(node)
        });
        nodes.flat_map(|node| &node.patterns)
    }

    /// The patterns whose key is a prefix of `name`.
    fn along<'a>(
        &'a self,
        resource_type: ResourceType,
        name: &str,
    ) -> impl Iterator<Item = &'a Pattern> {
        let start = self.root(resource_type).map(|root| (root, name.as_bytes()));
        let path = std::iter::successors(start, |&(node, rest)| {
            let child = &*node.children[node.search(*rest.first()?).ok()?].1;
            Some((child, rest.strip_prefix(&*child.label)?))
        });
        path.flat_map(|(node, _)| &node.patterns)
    }

    fn root(&self, resource_type: ResourceType) -> Option<&Node> {
        let found = self.roots.iter().find(|it| it.0 == resource_type);
        found.map(|(_, root)| &**root)
    }
}

impl fmt::Debug for AclIndex {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.iter()).finish()
    }
}

fn key(name: &str) -> &[u8] {
    &name.as_bytes()[..name.len().min(MAX_KEY_LEN)]
}

/// FNV-1a. Numbers are much faster to search than names with a long common prefix.
const fn hash(principal: &str) -> u64 {
    let (mut hash, mut rest) = (0xcbf2_9ce4_8422_2325_u64, principal.as_bytes());
    while let [byte, others @ ..] = rest {
        hash = (hash ^ *byte as u64).wrapping_mul(0x100_0000_01b3);
        rest = others;
    }
    hash
}

impl Node {
    fn search(&self, first: u8) -> Result<usize, usize> {
        self.children.binary_search_by_key(&first, |child| child.0)
    }

    /// The node of `key` below this one, created if need be.
    fn make(&mut self, key: &[u8]) -> &mut Self {
        let Some(&first) = key.first() else {
            return self;
        };
        let at = self.search(first).unwrap_or_else(|at| {
            let leaf = Self {
                label: key.into(),
                ..Self::default()
            };
            self.children.insert(at, (first, Arc::new(leaf)));
            at
        });
        let child = Arc::make_mut(&mut self.children[at].1);
        let pairs = child.label.iter().zip(key);
        let common = pairs.take_while(|(one, other)| one == other).count();
        if common < child.label.len() {
            let mut lower = std::mem::take(child);
            child.label = key[..common].into();
            lower.label = lower.label[common..].into();
            child.children.push((lower.label[0], Arc::new(lower)));
        }
        child.make(&key[common..])
    }

    /// Removes `acl` from the node of `key` below this one, and the nodes that are then empty.
    fn remove(&mut self, key: &[u8], acl: &Acl) {
        let Some(&first) = key.first() else {
            if let Some(pattern) = self.patterns.iter_mut().find(|it| it.is_of(acl)) {
                pattern.remove(acl);
            }
            return self.patterns.retain(|it| !it.by_principal.is_empty());
        };
        let Ok(at) = self.search(first) else {
            return;
        };
        let child = Arc::make_mut(&mut self.children[at].1);
        if let Some(rest) = key.strip_prefix(&*child.label) {
            child.remove(rest, acl);
        }
        if child.patterns.is_empty() && child.children.is_empty() {
            self.children.remove(at);
        }
    }
}

impl Pattern {
    /// The first ACL that applies to the client and passes `test`.
    pub(super) fn find<'a>(
        &'a self,
        client: Client<'_>,
        mut test: impl FnMut(&'a Acl) -> bool,
    ) -> Option<&'a Acl> {
        let own = client.principal.as_str();
        for (principal, hash) in [
            (own, hash(own)),
            (ANY_PRINCIPAL, const { hash(ANY_PRINCIPAL) }),
        ] {
            let Some(by_host) = self.by_principal.get(&hash) else {
                continue;
            };
            let mut find_in = |acls: &'a Vec<Arc<Acl>>| {
                let mut acls = acls.iter().map(|acl| &**acl);
                acls.find(|acl| acl.principal == principal && test(acl))
            };
            for host in [Host::Any, Host::Address(client.host)] {
                if let Some(acl) = by_host.get(&host).and_then(&mut find_in) {
                    return Some(acl);
                }
            }
            if self.has_ranges {
                let ranges = by_host.iter().map_while(|(host, acls)| match host {
                    Host::Range(range) => Some((range, acls)),
                    Host::Any | Host::Address(_) | Host::Other => None,
                });
                let mut own = ranges.filter(|(range, _)| range.contains(client.host));
                if let Some(acl) = own.find_map(|(_, acls)| find_in(acls)) {
                    return Some(acl);
                }
            }
        }
        None
    }

    fn is_wildcard(&self) -> bool {
        self.pattern_type == PatternType::LITERAL && &*self.name == WILDCARD
    }

    fn is_of(&self, acl: &Acl) -> bool {
        self.pattern_type == acl.pattern_type && *self.name == *acl.resource_name
    }

    fn insert(&mut self, acl: Acl) {
        let (principal, host) = (hash(&acl.principal), Host::parse(&acl.host));
        self.has_ranges |= matches!(host, Host::Range(_));
        let mut by_host = self.by_principal.remove(&principal).unwrap_or_default();
        let mut acls = by_host.remove(&host).unwrap_or_default();
        acls.push(Arc::new(acl));
        by_host.insert(host, acls);
        self.by_principal.insert(principal, by_host);
    }

    fn remove(&mut self, acl: &Acl) {
        let host = Host::parse(&acl.host);
        let Some(by_host) = self.by_principal.get_mut(&hash(&acl.principal)) else {
            return;
        };
        let Some(acls) = by_host.get_mut(&host) else {
            return;
        };
        if let Some(at) = acls.iter().position(|it| **it == *acl) {
            acls.remove(at);
        }
        if acls.is_empty() {
            by_host.remove(&host);
        }
        if by_host.is_empty() {
            self.by_principal.remove(&hash(&acl.principal));
        }
    }
}
