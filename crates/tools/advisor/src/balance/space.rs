//! The free space of log directories, and the part of it that new replicas will take.
//!
//! A replica must fit into one directory, and directories on the same volume share their free space.

use std::collections::BTreeMap;

use super::{BalanceError, BrokerLayout};

/// The part of a volume that has to stay free. A volume that is fuller already may still give a part of its free space,
/// since a few percent of a large disk hold many small replicas.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Margin {
    /// 10%, or nine tenths of its free space, for moves that only even out the brokers. It leaves room for growth until
    /// the move starts.
    Wide,
    /// 5%, below which a health check calls a disk nearly full, or half of its free space.
    Narrow,
}

#[derive(Clone, Copy, Debug)]
struct Volume {
    total: u64,
    free: u64,
    reserved: u64,
}

#[derive(Clone, Debug)]
struct Directory {
    /// `None` if the directories of the broker are unknown.
    path: Option<String>,
    volume: usize,
    /// The number of replicas in it, with the reserved ones.
    replicas: usize,
}

/// The space of some brokers, which are numbered from 0.
#[derive(Clone, Debug)]
pub(super) struct Space {
    volumes: Vec<Volume>,
    directories: Vec<Vec<Directory>>,
}

impl Volume {
    /// The space for new replicas, including those that are reserved.
    fn usable(&self, margin: Margin) -> u64 {
        let (of_total, of_free) = match margin {
            Margin::Wide => (10, 10),
            Margin::Narrow => (20, 2),
        };
        let above_margin = self.free.saturating_sub(self.total / of_total);
        above_margin.max(self.free / of_free)
    }

    fn room(&self, margin: Margin) -> u64 {
        self.usable(margin).saturating_sub(self.reserved)
    }
}

impl Space {
    pub(super) fn new<'a>(brokers: impl Iterator<Item = Option<&'a BrokerLayout>>) -> Self {
        let (mut volumes, mut numbers) = (Vec::new(), BTreeMap::new());
        let mut add = |total: Option<u64>, free: Option<u64>| {
            volumes.push(Volume {
                total: total.unwrap_or(0),
                free: free.unwrap_or(u64::MAX),
                reserved: 0,
            });
            volumes.len() - 1
        };
        let mut all = Vec::new();
        for broker in brokers {
            let mut directories = Vec::new();
            for it in broker.iter().flat_map(|it| &it.directories) {
                let number = numbers.entry(it.volume);
                directories.push(Directory {
                    path: Some(it.path.clone()),
                    volume: *number.or_insert_with(|| add(it.total_bytes, it.free_bytes)),
                    replicas: it.replicas,
                });
            }
            if directories.is_empty() {
                directories.push(Directory {
                    path: None,
                    volume: add(None, broker.and_then(|it| it.free_bytes)),
                    replicas: 0,
                });
            }
            all.push(directories);
        }
        Self {
            volumes,
            directories: all,
        }
    }

    fn volumes_of(&self, broker: usize) -> impl Iterator<Item = &Volume> {
        let directories = self.directories[broker].iter();
        directories.map(|it| &self.volumes[it.volume])
    }

    /// The size of the largest replica that `broker` can still take.
    pub(super) fn room(&self, broker: usize, margin: Margin) -> u64 {
        let rooms = self.volumes_of(broker).map(|it| it.room(margin));
        rooms.max().unwrap_or(0)
    }

    pub(super) fn fits(&self, broker: usize, size: u64, margin: Margin) -> bool {
        size <= self.room(broker, margin)
    }

    /// Reserves space for a replica that [fits](Self::fits), and returns the number of its directory.
    ///
    /// That is `wanted` if it has room. Otherwise it is the one with the most room, or for an empty replica, the one
    /// with the fewest replicas among those that are not nearly full.
    pub(super) fn reserve(
        &mut self,
        broker: usize,
        size: u64,
        wanted: Option<&str>,
    ) -> Option<usize> {
        let directories = self.directories[broker].iter_mut().enumerate();
        let (number, directory) = directories.max_by_key(|(_, it)| {
            let volume = &self.volumes[it.volume];
            let room = volume.room(Margin::Narrow);
            let is_wanted = wanted.is_some() && it.path.as_deref() == wanted;
            let wide = volume.room(Margin::Wide);
            let is_roomy = wide > volume.free / 10;
            let rank = if size == 0 { u64::from(is_roomy) } else { wide };
            (size <= room, is_wanted, rank, usize::MAX - it.replicas)
        })?;
        directory.replicas += 1;
        let volume = &mut self.volumes[directory.volume];
        volume.reserved = volume.reserved.saturating_add(size);
        Some(number)
    }

    pub(super) fn release(&mut self, broker: usize, directory: usize, size: u64) {
        let directory = &mut self.directories[broker][directory];
        directory.replicas -= 1;
        let volume = &mut self.volumes[directory.volume];
        volume.reserved = volume.reserved.saturating_sub(size);
    }

    /// The path of a directory, unless its broker has no other to choose.
    pub(super) fn path(&self, broker: usize, directory: usize) -> Option<&str> {
        let directories = &self.directories[broker];
        let path = directories[directory].path.as_deref();
        path.filter(|_| directories.len() > 1)
    }

    /// The error for a replica that does not fit on `broker`, whose node id is `id`.
    pub(super) fn refusal(
        &self,
        broker: usize,
        id: i32,
        size: u64,
        margin: Margin,
    ) -> BalanceError {
        let roomiest = self.volumes_of(broker).max_by_key(|it| it.room(margin));
        BalanceError::NoSpace {
            broker: id,
            needed: size.saturating_add(roomiest.map_or(0, |it| it.reserved)),
            free: roomiest.map_or(0, |it| it.usable(margin)),
        }
    }
}
