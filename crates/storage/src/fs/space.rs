//! The size of a volume, and the account of its space.

use std::{
    iter::Sum,
    ops::{Add, Sub},
};

const MIB: u64 = 1 << 20;

/// An amount of space. Its arithmetic saturates.
#[doc(hidden)]
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Footprint {
    /// The bytes.
    pub bytes: u64,
    /// The files and directories.
    pub inodes: u64,
}

impl Footprint {
    /// The space of `inodes` files and directories that take `bytes` together.
    #[must_use]
    pub const fn new(bytes: u64, inodes: u64) -> Self {
        Self { bytes, inodes }
    }

    /// Whether it has neither bytes nor inodes.
    #[must_use]
    pub const fn is_zero(self) -> bool {
        self.bytes == 0 && self.inodes == 0
    }
}

impl Add for Footprint {
    type Output = Self;

    fn add(self, other: Self) -> Self {
        Self::new(
            self.bytes.saturating_add(other.bytes),
            self.inodes.saturating_add(other.inodes),
        )
    }
}

impl Sub for Footprint {
    type Output = Self;

    fn sub(self, other: Self) -> Self {
        Self::new(
            self.bytes.saturating_sub(other.bytes),
            self.inodes.saturating_sub(other.inodes),
        )
    }
}

impl Sum for Footprint {
    fn sum<I: Iterator<Item = Self>>(all: I) -> Self {
        all.fold(Self::default(), Add::add)
    }
}

/// The time at which a file system counts appended bytes as used.
#[doc(hidden)]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Counting {
    /// At the write.
    Exact,
    /// Before the write, since it allocates blocks beyond the ends of growing files (XFS).
    Early,
    /// At the writeback (Btrfs).
    Late,
}

/// A measurement of the volume that holds a path.
#[doc(hidden)]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Volume {
    /// The number of the device, if it is known.
    pub device: Option<u64>,
    /// The time at which appended bytes leave `free`.
    pub counting: Counting,
    /// The size. It has 0 inodes if the file system does not limit them.
    pub total: Footprint,
    /// The space that an unprivileged process may still take.
    pub free: Footprint,
}

impl Volume {
    /// A volume on an unknown device.
    #[must_use]
    pub const fn new(total: Footprint, free: Footprint) -> Self {
        Self {
            device: None,
            counting: Counting::Exact,
            total,
            free,
        }
    }

    /// The account of this volume, if safety copies take `reclaimable` of it.
    #[must_use]
    pub fn account(self, reclaimable: Footprint) -> Account {
        let Self { total, free, .. } = self;
        let bytes = Balance {
            total: total.bytes,
            free: free.bytes,
            reclaimable: reclaimable.bytes,
            reserved: (total.bytes / 100)
                .clamp(16 * MIB, 256 * MIB)
                .min(total.bytes / 16),
        };
        // File systems without a limit report no inodes, or more free ones than they have.
        let inodes = (total.inodes >= free.inodes.max(1)).then(|| Balance {
            total: total.inodes,
            free: free.inodes,
            reclaimable: reclaimable.inodes,
            reserved: (total.inodes / 32).min(1024),
        });
        Account { bytes, inodes }
    }
}

/// The account of a volume's space.
#[doc(hidden)]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Account {
    /// The bytes.
    pub bytes: Balance,
    /// The inodes, unless the file system does not limit them.
    pub inodes: Option<Balance>,
}

impl Account {
    /// The inodes, if they are nearly used up while the bytes are not. XFS derives its free inodes from its free bytes.
    #[must_use]
    pub fn scarce_inodes(&self) -> Option<Balance> {
        self.inodes
            .filter(|it| it.is_nearly_full() && !self.bytes.is_nearly_full())
    }

    /// The space that safety copies take beyond their budget.
    #[must_use]
    pub fn over_budget(&self) -> Footprint {
        Footprint::new(
            self.bytes.over_budget(),
            self.inodes.map_or(0, Balance::over_budget),
        )
    }
}

/// The bytes or the inodes of an [`Account`].
#[doc(hidden)]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Balance {
    /// The size of the volume.
    pub total: u64,
    /// The free space, including what is left of the reserve.
    pub free: u64,
    /// The space of the safety copies that the node may remove.
    pub reclaimable: u64,
    /// The size of the reserve, which producers must leave free.
    pub reserved: u64,
}

impl Balance {
    /// The space that is neither free nor reclaimable.
    #[must_use]
    pub const fn used(self) -> u64 {
        self.total.saturating_sub(self.unused())
    }

    /// The space that producers may still take.
    #[must_use]
    pub const fn usable(self) -> u64 {
        self.unused().saturating_sub(self.reserved)
    }

    /// Whether less than 5% is usable.
    #[must_use]
    pub const fn is_nearly_full(self) -> bool {
        self.usable() < self.total / 20
    }

    const fn unused(self) -> u64 {
        self.free.saturating_add(self.reclaimable)
    }

    /// Safety copies may fill a volume to 80%. On a fuller one they get a hundredth of the usable space, so that small
    /// topics can still be undeleted.
    fn over_budget(self) -> u64 {
        let below_limit = self.unused().saturating_sub(self.total / 5);
        self.reclaimable
            .saturating_sub(below_limit.max(self.usable() / 100))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn account(total: u64, free: u64, copies: u64) -> Account {
        let mib = |count: u64| Footprint::new(count * MIB, 0);
        Volume::new(mib(total), mib(free)).account(mib(copies))
    }

    #[test]
    fn the_reserve_scales_with_the_volume() {
        let reserves = [32, 400, 10_000, 1 << 20].map(|it| account(it, 0, 0).bytes.reserved / MIB);
        assert_eq!(reserves, [2, 16, 100, 256]);
    }

    #[test]
    fn safety_copies_count_as_usable_and_stay_below_their_limit() {
        assert_eq!(account(1000, 300, 500).bytes.usable(), 784 * MIB);
        let excess = |free, copies| account(1000, free, copies).over_budget().bytes / MIB;
        assert_eq!(excess(200, 500), 0);
        assert_eq!(excess(150, 500), 50);
        assert_eq!(excess(115, 1), 0);
        assert_eq!(excess(66, 50), 49);
        assert_eq!(excess(10, 5), 5);
    }
}
