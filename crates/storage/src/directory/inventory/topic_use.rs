//! The file `ottla.topic-use` in a log directory: when clients have last written and read each topic on this broker.

use std::{collections::BTreeMap, path::Path};

use ottla_records::crc32c;
use ottla_types::{BrokerEpoch, TopicId, WallMs, extensions::files};

use super::{HEADER, for_each_entry, replace};
use crate::{
    directory::{self, DirectoryError},
    fs::FileSystem,
};

/// The contents of the file.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct StoredUse {
    /// The time at which it was written.
    pub time: WallMs,
    /// The broker's epoch, if it had stopped serving clients.
    pub stopped_in: Option<BrokerEpoch>,
    /// The topics with a replica on the broker.
    pub topics: BTreeMap<TopicId, TopicUse>,
}

/// The use of one topic.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct TopicUse {
    /// A checksum of the brokers of all its partitions.
    pub placement: u32,
    /// The time from which the broker knows of every use that it has served.
    pub since: WallMs,
    /// Whether the topic was created at that time.
    pub is_since_creation: bool,
    /// The times of the last write and of the last read; 0 for none.
    pub times: [WallMs; 2],
}

impl StoredUse {
    /// Reads the file of a log directory. `None` if it is missing or damaged.
    ///
    /// # Errors
    /// When the disk fails, or the version is unknown.
    pub fn read(fs: &dyn FileSystem, log_dir: &Path) -> Result<Option<Self>, DirectoryError> {
        let path = log_dir.join(files::TOPIC_USE);
        let Some(bytes) = directory::read(fs, &path)? else {
            return Ok(None);
        };
        let mut stored = Self::default();
        for_each_entry(&path, &bytes, |words| _ = stored.take(words))?;
        // The text has a checksum, since a damaged time would make a topic look unused.
        Ok((stored.encode().as_bytes() == bytes).then_some(stored))
    }

    /// Replaces the file of a log directory, durably.
    ///
    /// # Errors
    /// When the disk fails.
    pub fn write(&self, fs: &dyn FileSystem, log_dir: &Path) -> Result<(), DirectoryError> {
        replace(fs, &log_dir.join(files::TOPIC_USE), &self.encode())
    }

    fn take(&mut self, words: &[&str]) -> Option<()> {
        let time = |word: &str| word.parse().ok().map(WallMs);
        match *words {
            ["running", at] => self.time = time(at)?,
            ["stopped", at, epoch] => {
                self.time = time(at)?;
                self.stopped_in = Some(BrokerEpoch(epoch.parse().ok()?));
            }
            ["topic", id, placement, origin, since, written, read] => {
                let topic = TopicUse {
                    placement: placement.parse().ok()?,
                    since: time(since)?,
                    is_since_creation: origin == "created",
                    times: [time(written)?, time(read)?],
                };
                self.topics.insert(id.parse().ok()?, topic);
            }
            _ => {}
        }
        Some(())
    }

    fn encode(&self) -> String {
        let mut text = match self.stopped_in {
            Some(epoch) => format!("{HEADER}stopped {} {}\n", self.time.0, epoch.0),
            None => format!("{HEADER}running {}\n", self.time.0),
        };
        text.extend(self.topics.iter().map(|(id, it)| {
            let origin = if it.is_since_creation {
                "created"
            } else {
                "since"
            };
            let [written, read] = it.times.map(|time| time.0);
            format!(
                "topic {id} {} {origin} {} {written} {read}\n",
                it.placement, it.since.0
            )
        }));
        let checksum = crc32c(text.as_bytes());
        format!("{text}checksum {checksum}\n")
    }
}

#[cfg(test)]
mod tests {
    use ottla_types::Uuid;

    use super::*;
    use crate::fs::MemoryFileSystem;

    #[test]
    fn a_damaged_file_has_no_times() {
        let (fs, directory) = (MemoryFileSystem::new(), Path::new("/data"));
        fs.create_dir_all(directory).unwrap();
        assert_eq!(StoredUse::read(&fs, directory).unwrap(), None);
        let topic = TopicUse {
            placement: 7,
            since: WallMs(100),
            is_since_creation: true,
            times: [WallMs(0), WallMs(300)],
        };
        let stored = StoredUse {
            time: WallMs(400),
            stopped_in: Some(BrokerEpoch(5)),
            topics: [(Uuid([3; 16]), topic)].into(),
        };
        stored.write(&fs, directory).unwrap();
        assert_eq!(StoredUse::read(&fs, directory).unwrap(), Some(stored));
        let path = directory.join(files::TOPIC_USE);
        let intact = fs.read(&path).unwrap();
        for bit in 8 * HEADER.len()..8 * intact.len() {
            let mut bytes = intact.clone();
            bytes[bit / 8] ^= 1 << (bit % 8);
            fs.replace(&path, &bytes).unwrap();
            assert_eq!(StoredUse::read(&fs, directory).unwrap(), None);
        }
        fs.replace(&path, b"version 2\n").unwrap();
        assert!(
            StoredUse::read(&fs, directory)
                .unwrap_err()
                .is_unknown_format()
        );
    }
}
