//! Access control entries, SCRAM credentials and delegation tokens.
//!
//! Here they are only stored. `ottla_security` evaluates them.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
};

use ottla_protocol::metadata::{
    AccessControlEntryRecord, DelegationTokenRecord, MetadataRecord,
    RemoveAccessControlEntryRecord, RemoveDelegationTokenRecord, RemoveUserScramCredentialRecord,
    UserScramCredentialRecord,
};
use ottla_security::acl::{Acl, AclIndex, AclOperation, PatternType, Permission, ResourceType};
use ottla_types::{Offset, Uuid, WallMs, shared_map::SharedMap};

use crate::{Position, ReplayFault, VersionedRecord};

/// One access control entry, in Kafka's numbers.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct AccessControlEntry {
    /// 2 topic, 3 group, 4 cluster, 5 transactional id, 6 delegation token, 7 user.
    pub resource_type: i8,
    /// Name or prefix of the resource.
    pub resource_name: String,
    /// 3 literal, 4 prefixed.
    pub pattern_type: i8,
    /// The principal, as `User:name`.
    pub principal: String,
    /// The client host, `*` for any.
    pub host: String,
    /// The operation.
    pub operation: i8,
    /// 2 deny, 3 allow.
    pub permission_type: i8,
}

impl AccessControlEntry {
    pub(crate) fn to_acl(&self) -> Acl {
        Acl::new(
            (
                ResourceType(self.resource_type),
                &self.resource_name,
                PatternType(self.pattern_type),
            ),
            (&self.principal, &self.host),
            AclOperation(self.operation),
            Permission(self.permission_type),
        )
    }
}

/// All access control entries. Clones share the entries that neither has changed.
#[derive(Clone, Debug, Default)]
pub struct Acls {
    entries: SharedMap<Uuid, AccessControlEntry>,
    /// Has each of `entries` once.
    index: AclIndex,
}

impl PartialEq for Acls {
    fn eq(&self, other: &Self) -> bool {
        self.entries == other.entries
    }
}

impl Eq for Acls {}

impl Acls {
    /// The entries in the form that an authorizer uses.
    #[must_use]
    pub const fn index(&self) -> &AclIndex {
        &self.index
    }

    /// Every entry by its id.
    pub fn iter(&self) -> impl Iterator<Item = (&Uuid, &AccessControlEntry)> {
        self.entries.iter()
    }

    /// The entry of that id.
    #[must_use]
    pub fn by_id(&self, id: Uuid) -> Option<&AccessControlEntry> {
        self.entries.get(&id)
    }

    /// Replaces an entry with the same id, as Apache Kafka does.
    pub(super) fn add(&mut self, record: &AccessControlEntryRecord<'_>) {
        let entry = AccessControlEntry {
            resource_type: record.resource_type,
            resource_name: record.resource_name.to_string(),
            pattern_type: record.pattern_type,
            principal: record.principal.to_string(),
            host: record.host.to_string(),
            operation: record.operation,
            permission_type: record.permission_type,
        };
        if let Some(replaced) = self.entries.get(&record.id) {
            self.index.remove(&replaced.to_acl());
        }
        self.index.insert(entry.to_acl());
        self.entries.insert(record.id, entry);
    }

    pub(super) fn remove(
        &mut self,
        record: &RemoveAccessControlEntryRecord<'_>,
    ) -> Result<(), ReplayFault> {
        let removed = self.entries.remove(&record.id);
        let removed = removed.ok_or(ReplayFault::UnknownAcl(record.id))?;
        self.index.remove(&removed.to_acl());
        Ok(())
    }

    pub(super) fn write_snapshot(&self, out: &mut Vec<VersionedRecord>) {
        let entries = self.entries.iter();
        out.extend(entries.map(|(id, entry)| acl_record(*id, &entry.to_acl())));
    }
}

/// The record that stores an ACL.
pub(crate) fn acl_record(id: Uuid, acl: &Acl) -> VersionedRecord {
    let record = AccessControlEntryRecord {
        id,
        resource_type: acl.resource_type.0,
        resource_name: acl.resource_name.clone().into(),
        pattern_type: acl.pattern_type.0,
        principal: acl.principal.clone().into(),
        host: acl.host.clone().into(),
        operation: acl.operation.0,
        permission_type: acl.permission.0,
        ..AccessControlEntryRecord::default()
    };
    VersionedRecord::new(MetadataRecord::AccessControlEntryRecord(record), 0)
}

/// The stored form of a user's password for one SCRAM mechanism. `Debug` shows no secrets.
#[derive(Clone, PartialEq, Eq)]
pub struct ScramCredential {
    /// Salt of the key derivation.
    pub salt: Vec<u8>,
    /// The stored key.
    pub stored_key: Vec<u8>,
    /// The server key.
    pub server_key: Vec<u8>,
    /// Rounds of the key derivation.
    pub iterations: i32,
}

impl fmt::Debug for ScramCredential {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ScramCredential")
            .field("iterations", &self.iterations)
            .finish_non_exhaustive()
    }
}

/// All SCRAM credentials, by mechanism (1 SHA-256, 2 SHA-512) and user.
///
/// A user exists from its first credential until its last one is removed.
#[derive(Clone, Debug, Default)]
pub struct ScramCredentials {
    mechanisms: BTreeMap<i8, BTreeMap<String, ScramCredential>>,
    /// The users, by the kind of their credentials.
    kinds: BTreeMap<CredentialKind, BTreeSet<String>>,
    /// The offset from which each user is known to exist.
    created: SharedMap<String, Offset>,
    /// The time of each deletion of a user, for [`DELETION_MEMORY_MS`].
    deleted: BTreeMap<String, WallMs>,
}

/// How long the deletion of a user is remembered. The requests that it has sent before arrive within this time.
const DELETION_MEMORY_MS: i64 = 60_000;

/// Ignores when users were created and deleted, which snapshots do not store.
impl PartialEq for ScramCredentials {
    fn eq(&self, other: &Self) -> bool {
        self.mechanisms == other.mechanisms
    }
}

impl Eq for ScramCredentials {}

/// The mechanism, the iteration count, the salt's length, and whether the salt has only digits and lower-case letters.
type CredentialKind = (i8, i32, usize, bool);

fn is_recent(deletion: WallMs, now: WallMs) -> bool {
    now.0.saturating_sub(deletion.0) < DELETION_MEMORY_MS
}

fn kind_of(mechanism: i8, credential: &ScramCredential) -> CredentialKind {
    let salt = &credential.salt;
    let is_text = salt
        .iter()
        .all(|it| it.is_ascii_digit() || it.is_ascii_lowercase());
    (mechanism, credential.iterations, salt.len(), is_text)
}

impl ScramCredentials {
    /// The credential of `user` for `mechanism`.
    #[must_use]
    pub fn of(&self, mechanism: i8, user: &str) -> Option<&ScramCredential> {
        self.mechanisms.get(&mechanism)?.get(user)
    }

    /// The offset from which `user` is known to exist. It stays when a password changes, and differs if the user is
    /// deleted and created again. The values of different nodes cannot be compared.
    #[must_use]
    pub fn created_at(&self, user: &str) -> Option<Offset> {
        self.created.get(user).copied()
    }

    /// The mechanisms for which `user` has a credential.
    pub(crate) fn mechanisms_of(&self, user: &str) -> impl Iterator<Item = i8> {
        let own = self.mechanisms.iter();
        own.filter_map(move |(mechanism, users)| users.contains_key(user).then_some(*mechanism))
    }

    /// Whether `user` was deleted a moment ago, and has not been created again.
    pub(crate) fn was_just_deleted(&self, user: &str, now: WallMs) -> bool {
        self.deleted.get(user).is_some_and(|at| is_recent(*at, now))
    }

    /// Takes the times of creation from `earlier`, for the users that still have one of their credentials.
    pub(super) fn continue_from(&mut self, earlier: &Self) {
        for (mechanism, user, credential) in earlier.iter() {
            if self.of(mechanism, user) == Some(credential)
                && let Some(offset) = earlier.created_at(user)
            {
                self.created.insert(user.to_owned(), offset);
            }
        }
    }

    /// Every credential: mechanism, user, credential.
    pub fn iter(&self) -> impl Iterator<Item = (i8, &str, &ScramCredential)> {
        self.mechanisms.iter().flat_map(|(mechanism, users)| {
            users
                .iter()
                .map(move |(user, credential)| (*mechanism, user.as_str(), credential))
        })
    }

    /// A sample credential of `mechanism` for each iteration count and form of salt. The call does not scan the users.
    pub fn examples(&self, mechanism: i8) -> impl Iterator<Item = &ScramCredential> {
        let kinds = self
            .kinds
            .iter()
            .filter(move |(kind, _)| kind.0 == mechanism);
        kinds.filter_map(move |(_, users)| self.of(mechanism, users.first()?))
    }

    fn forget_kind(&mut self, mechanism: i8, user: &str) {
        if let Some(kind) = self.of(mechanism, user).map(|it| kind_of(mechanism, it))
            && let Some(users) = self.kinds.get_mut(&kind)
            && users.remove(user)
            && users.is_empty()
        {
            self.kinds.remove(&kind);
        }
    }

    pub(super) fn put(&mut self, at: Position, record: &UserScramCredentialRecord<'_>) {
        if self.created_at(&record.name).is_none() {
            self.created.insert(record.name.to_string(), at.offset);
            self.deleted.remove(&*record.name);
        }
        let credential = ScramCredential {
            salt: record.salt.to_vec(),
            stored_key: record.stored_key.to_vec(),
            server_key: record.server_key.to_vec(),
            iterations: record.iterations,
        };
        self.forget_kind(record.mechanism, &record.name);
        let kind = self
            .kinds
            .entry(kind_of(record.mechanism, &credential))
            .or_default();
        kind.insert(record.name.to_string());
        let users = self.mechanisms.entry(record.mechanism).or_default();
        users.insert(record.name.to_string(), credential);
    }

    pub(super) fn remove(
        &mut self,
        at: Position,
        record: &RemoveUserScramCredentialRecord<'_>,
    ) -> Result<(), ReplayFault> {
        let unknown = || ReplayFault::UnknownScramCredential {
            user: record.name.to_string(),
            mechanism: record.mechanism,
        };
        self.forget_kind(record.mechanism, &record.name);
        let users = self
            .mechanisms
            .get_mut(&record.mechanism)
            .ok_or_else(unknown)?;
        users.remove(&*record.name).ok_or_else(unknown)?;
        if users.is_empty() {
            self.mechanisms.remove(&record.mechanism);
        }
        if self.mechanisms_of(&record.name).next().is_none() {
            self.created.remove(&*record.name);
            self.deleted.retain(|_, it| is_recent(*it, at.timestamp));
            self.deleted.insert(record.name.to_string(), at.timestamp);
        }
        Ok(())
    }

    pub(super) fn write_snapshot(&self, out: &mut Vec<VersionedRecord>) {
        out.extend(self.iter().map(|(mechanism, user, credential)| {
            let record = UserScramCredentialRecord {
                name: user.to_owned().into(),
                mechanism,
                salt: credential.salt.clone().into(),
                stored_key: credential.stored_key.clone().into(),
                server_key: credential.server_key.clone().into(),
                iterations: credential.iterations,
                ..UserScramCredentialRecord::default()
            };
            VersionedRecord::new(MetadataRecord::UserScramCredentialRecord(record), 0)
        }));
    }
}

/// A delegation token. Its secret is not stored, since it can be computed from the id and the cluster's key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DelegationToken {
    /// The owner of the token, as `User:name`.
    pub owner: String,
    /// The principal that requested the token.
    pub requester: String,
    /// The principals that may renew the token.
    pub renewers: Vec<String>,
    /// When it was issued, in milliseconds since the epoch.
    pub issue_timestamp: i64,
    /// Until when it can be renewed.
    pub max_timestamp: i64,
    /// When it expires unless renewed.
    pub expiration_timestamp: i64,
}

/// All delegation tokens, by id.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct DelegationTokens {
    tokens: SharedMap<String, DelegationToken>,
}

impl DelegationTokens {
    /// The token of that id.
    #[must_use]
    pub fn by_id(&self, id: &str) -> Option<&DelegationToken> {
        self.tokens.get(id)
    }

    /// Every token by its id.
    pub fn iter(&self) -> impl Iterator<Item = (&str, &DelegationToken)> {
        self.tokens.iter().map(|(id, token)| (id.as_str(), token))
    }

    pub(super) fn put(&mut self, record: &DelegationTokenRecord<'_>) {
        let token = DelegationToken {
            owner: record.owner.to_string(),
            requester: record.requester.to_string(),
            renewers: record.renewers.iter().map(ToString::to_string).collect(),
            issue_timestamp: record.issue_timestamp,
            max_timestamp: record.max_timestamp,
            expiration_timestamp: record.expiration_timestamp,
        };
        self.tokens.insert(record.token_id.to_string(), token);
    }

    /// The token may be gone already: Apache Kafka's controller can write a removal twice.
    pub(super) fn remove(&mut self, record: &RemoveDelegationTokenRecord<'_>) {
        self.tokens.remove(&*record.token_id);
    }

    pub(super) fn write_snapshot(&self, out: &mut Vec<VersionedRecord>) {
        out.extend(self.iter().map(|(id, token)| token_record(id, token)));
    }
}

/// The record that stores or replaces a token.
pub(crate) fn token_record(id: &str, token: &DelegationToken) -> VersionedRecord {
    let record = DelegationTokenRecord {
        owner: token.owner.clone().into(),
        requester: token.requester.clone().into(),
        renewers: token.renewers.iter().cloned().map(Into::into).collect(),
        issue_timestamp: token.issue_timestamp,
        max_timestamp: token.max_timestamp,
        expiration_timestamp: token.expiration_timestamp,
        token_id: id.to_owned().into(),
        ..DelegationTokenRecord::default()
    };
    VersionedRecord::new(MetadataRecord::DelegationTokenRecord(record), 0)
}
