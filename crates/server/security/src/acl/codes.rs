//! The numbers of the ACL protocol. Unknown numbers are valid values, since a newer controller may store them.

use std::fmt;

macro_rules! codes {
    ($(#[$doc:meta])* $name:ident { $($constant:ident = $code:literal),* $(,)? }) => {
        $(#[$doc])*
        #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub struct $name(pub i8);

        impl $name {
            $(
                #[doc = concat!("Kafka's `", stringify!($constant), "`.")]
                pub const $constant: Self = Self($code);
            )*

            /// Kafka's name; `None` for an unknown number.
            #[must_use]
            pub const fn name(self) -> Option<&'static str> {
                match self.0 {
                    $($code => Some(stringify!($constant)),)*
                    _ => None,
                }
            }
        }

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str(self.name().unwrap_or("UNKNOWN"))
            }
        }

        impl fmt::Debug for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                write!(f, "{self}({})", self.0)
            }
        }
    };
}

codes! {
    /// The type of a resource. `ANY` is for filters only.
    ResourceType {
        ANY = 1, TOPIC = 2, GROUP = 3, CLUSTER = 4, TRANSACTIONAL_ID = 5, DELEGATION_TOKEN = 6, USER = 7,
    }
}

codes! {
    /// The way in which the resource name of an ACL is compared. `ANY` and `MATCH` are for filters only.
    PatternType { ANY = 1, MATCH = 2, LITERAL = 3, PREFIXED = 4 }
}

codes! {
    /// An operation on a resource. `ANY` is for filters only; an ACL with `ALL` covers every operation.
    AclOperation {
        ANY = 1, ALL = 2, READ = 3, WRITE = 4, CREATE = 5, DELETE = 6, ALTER = 7, DESCRIBE = 8, CLUSTER_ACTION = 9,
        DESCRIBE_CONFIGS = 10, ALTER_CONFIGS = 11, IDEMPOTENT_WRITE = 12, CREATE_TOKENS = 13, DESCRIBE_TOKENS = 14,
        TWO_PHASE_COMMIT = 15,
    }
}

codes! {
    /// The effect of an ACL. `ANY` is for filters only.
    Permission { ANY = 1, DENY = 2, ALLOW = 3 }
}

impl AclOperation {
    /// Whether an ALLOW of this operation also allows `other`.
    pub(super) fn implies(self, other: Self) -> bool {
        match other {
            Self::DESCRIBE => matches!(self, Self::READ | Self::WRITE | Self::DELETE | Self::ALTER),
            Self::DESCRIBE_CONFIGS => self == Self::ALTER_CONFIGS,
            _ => false,
        }
    }
}
