//! A bucket in a directory, and its key pairs.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    path::{Path, PathBuf},
};

use aws_lc_rs::{
    encoding::AsDer as _,
    rsa::{KeySize, PrivateDecryptingKey},
};
use base64::{Engine as _, prelude::BASE64_STANDARD};
use ottla_backup::restore::Source;
use ottla_objects::{Bucket, Segments, StoreSettings};
use tempfile::TempDir;

pub(crate) const PAIRS: [&str; 2] = ["first", "second"];

/// A directory with the files of all [`PAIRS`].
pub(crate) fn key_pairs() -> TempDir {
    let directory = TempDir::new().unwrap();
    for id in PAIRS {
        let key = PrivateDecryptingKey::generate(KeySize::Rsa2048).unwrap();
        let write = |half: &str, der: &[u8]| {
            let (label, text) = (half.to_uppercase(), BASE64_STANDARD.encode(der));
            let pem = format!("-----BEGIN {label} KEY-----\n{text}\n-----END {label} KEY-----\n");
            fs::write(directory.path().join(format!("{id}.{half}")), pem).unwrap();
        };
        write("private", key.as_der().unwrap().as_ref());
        write("public", key.public_key().as_der().unwrap().as_ref());
    }
    directory
}

#[derive(Clone)]
pub(crate) struct Store {
    pub(crate) directory: PathBuf,
    pub(crate) keys: PathBuf,
    /// The configured key pairs. The last one encrypts.
    pub(crate) pairs: &'static [&'static str],
}

impl Store {
    /// An empty bucket without encryption, and the directory that contains it.
    pub(crate) fn temporary(keys: &Path) -> (TempDir, Self) {
        // Syncs cost nothing in memory.
        let home = TempDir::new_in("/dev/shm")
            .or_else(|_| TempDir::new())
            .unwrap();
        let store = Self {
            directory: home.path().join("bucket"),
            keys: keys.to_owned(),
            pairs: &[],
        };
        fs::create_dir(&store.directory).unwrap();
        (home, store)
    }

    pub(crate) fn url(&self) -> String {
        format!("file://{}", self.directory.display())
    }

    /// The settings of the encryption, without the prefix `rsm.config.`.
    pub(crate) fn encryption(&self) -> BTreeMap<String, String> {
        let mut all = BTreeMap::new();
        let mut set =
            |key: &str, value: &str| all.insert(format!("encryption.{key}"), value.to_owned());
        for id in self.pairs {
            set("enabled", "true");
            set("key.pairs", &self.pairs.join(","));
            set("key.pair.id", id);
            for half in ["private", "public"] {
                let file = self.keys.join(format!("{id}.{half}"));
                set(
                    &format!("key.pairs.{id}.{half}.key.file"),
                    file.to_str().unwrap(),
                );
            }
        }
        all
    }

    fn settings(&self) -> StoreSettings {
        let mut all = self.encryption();
        all.insert("url".to_owned(), self.url());
        StoreSettings::parse(&all).unwrap()
    }

    pub(crate) fn bucket(&self) -> Bucket {
        Bucket::open(&self.settings()).unwrap()
    }

    pub(crate) fn source(&self) -> Source {
        let bucket = self.bucket();
        Source::new(bucket.clone(), Segments::new(bucket, &self.settings()))
    }

    /// The files of all objects.
    pub(crate) fn objects(&self) -> BTreeSet<PathBuf> {
        let (mut files, mut folders) = (BTreeSet::new(), vec![self.directory.clone()]);
        while let Some(folder) = folders.pop() {
            // The broker may delete a folder meanwhile.
            for path in fs::read_dir(folder)
                .into_iter()
                .flatten()
                .flatten()
                .map(|it| it.path())
            {
                match path.is_dir() {
                    true => folders.push(path),
                    false => drop(files.insert(path)),
                }
            }
        }
        files
    }

    /// The times of the kept backups of one cluster, in ascending order.
    pub(crate) fn times(&self, backup: &str) -> Vec<i64> {
        let states = fs::read_dir(self.directory.join(format!("ottla/backup/{backup}/states")));
        let names = states.unwrap().map(|it| it.unwrap().file_name());
        let mut times = Vec::from_iter(names.filter_map(|it| it.to_str()?.parse().ok()));
        times.sort_unstable();
        times
    }
}
