//! The items on this machine's disks and limits. They read `/proc`, and are not checked without it.

use std::{
    collections::BTreeSet,
    fs, io,
    os::unix::fs::MetadataExt as _,
    path::{Path, PathBuf},
};

use super::{Process, Review};

/// The file systems that do not outlast a reboot or a container.
const VOLATILE: [&str; 3] = ["tmpfs", "ramfs", "overlay"];
/// The prefixes of the file systems whose locks and syncs depend on a server.
const REMOTE: [&str; 6] = ["nfs", "cifs", "smb", "9p", "virtiofs", "fuse"];
const MIN_FREE_PERCENT: u64 = 20;
/// The descriptors that are assumed for connections.
const CONNECTIONS: usize = 10_000;

fn directories<'a>(review: &Review<'a>) -> BTreeSet<&'a String> {
    let config = review.config;
    config
        .logs
        .dirs
        .iter()
        .filter(|_| config.identity.roles.broker)
        .chain([&config.metadata_log.dir])
        .collect()
}

pub(super) fn disks(review: &mut Review<'_>) {
    for directory in directories(review) {
        if let Err(error) = volume(review, directory) {
            review.not_checked(format_args!("The volume of {directory}: {error}"));
        }
    }
    if review.config.auto_format() != Some(false) {
        review.risk(
            "ottla.storage.auto.format is not false, so a node whose disks are not mounted can start without its data if it has CLUSTER_ID, runs in the image, or listens only on loopback.",
            "Set ottla.storage.auto.format=false once the node is formatted.",
        );
    }
    if review.config.identity.roles.broker && review.config.scrub_interval().is_none() {
        review.risk(
            "With ottla.scrub.interval.ms=-1, damaged records are found only when they are read.",
            "Remove the setting.",
        );
    }
}

/// The real path of a directory, or of the parent in which it would be created.
fn existing(path: &str) -> io::Result<PathBuf> {
    let path = std::path::absolute(path)?;
    let mut found = path.ancestors().map(fs::canonicalize);
    let found = found.find(|it| {
        !it.as_ref()
            .is_err_and(|it| it.kind() == io::ErrorKind::NotFound)
    });
    found.unwrap_or_else(|| Err(io::ErrorKind::NotFound.into()))
}

fn device(path: &str) -> io::Result<u64> {
    Ok(fs::metadata(existing(path)?)?.dev())
}

fn volume(review: &mut Review<'_>, directory: &str) -> io::Result<()> {
    let path = existing(directory)?;
    let space = rustix::fs::statvfs(&path)?;
    // Reserved blocks count neither as used nor as free, as in df.
    let usable = space
        .f_blocks
        .saturating_sub(space.f_bfree)
        .saturating_add(space.f_bavail);
    if let Some(free) = space
        .f_bavail
        .saturating_mul(100)
        .checked_div(usable)
        .filter(|it| *it < MIN_FREE_PERCENT)
    {
        review.risk(
            format_args!("Only {free}% of the volume of {directory} is free."),
            format_args!("Keep {MIN_FREE_PERCENT}% free: grow the volume, shorten the retention, or add a broker."),
        );
    }
    let kind = file_system_of(&path)?;
    let fault = if let Some(fault) = volatility(&path, &kind) {
        fault
    } else if REMOTE.iter().any(|it| kind.starts_with(it)) {
        format!("is on {kind}, on which Ottla's locks and syncs are not tested")
    } else if matches!(kind.as_str(), "btrfs" | "zfs") {
        format!(
            "is on {kind}, where the node may stop if another writer or a snapshot fills the volume"
        )
    } else if device(directory)? == device("/")? {
        "shares the root file system, so other programs can fill it and delay its syncs".to_owned()
    } else {
        return Ok(());
    };
    review.risk(
        format_args!("{directory} {fault}."),
        "Give it a volume of its own, with XFS or ext4.",
    );
    Ok(())
}

/// The reason why the files at `path`, on a file system of this kind, may vanish.
fn volatility(path: &Path, kind: &str) -> Option<String> {
    if VOLATILE.contains(&kind) {
        return Some(format!(
            "is on {kind}, which loses its files with a reboot or with the container"
        ));
    }
    (path.starts_with("/tmp") || path.starts_with("/var/tmp"))
        .then(|| "is in a temporary directory, which the system may clean".to_owned())
}

fn file_system_of(path: &Path) -> io::Result<String> {
    let mounts = fs::read("/proc/self/mounts")?;
    file_system(&String::from_utf8_lossy(&mounts), path)
        .map(str::to_owned)
        .ok_or_else(|| io::Error::other("its mount point is not listed"))
}

/// The type of the file system that has `path`, by a table in the format of `/proc/self/mounts`.
fn file_system<'a>(mounts: &'a str, path: &Path) -> Option<&'a str> {
    let mounts = mounts.lines().filter_map(|line| {
        let mut fields = line.split(' ').skip(1);
        Some((fields.next()?.replace("\\040", " "), fields.next()?))
    });
    mounts
        .filter(|it| path.starts_with(&it.0))
        .max_by_key(|it| it.0.len())
        .map(|it| it.1)
}

/// Reviews a bucket that is a local directory.
pub(super) fn bucket(review: &mut Review<'_>) {
    let url = review.config.text("ottla.tiering.url").unwrap_or_default();
    let plugin = review.config.remote_store_properties();
    let Some(path) = url
        .strip_prefix("file://")
        .or_else(|| plugin.get("storage.root").map(String::as_str))
    else {
        return;
    };
    let fault = || -> io::Result<_> {
        let (real, own) = (fs::canonicalize(path)?, device(path)?);
        let is_shared = directories(review)
            .iter()
            .any(|it| device(it).is_ok_and(|it| it == own));
        Ok(match is_shared {
            true => {
                Some("is on the volume of a log directory, so one failure destroys both".to_owned())
            }
            false => volatility(&real, &file_system_of(&real)?),
        })
    };
    match fault() {
        Ok(Some(fault)) => review.risk(
            format_args!("The bucket {path} {fault}."),
            "Use an object store, or a volume of another machine.",
        ),
        Ok(None) => {}
        Err(error) => review.not_checked(format_args!("The volume of the bucket {path}: {error}")),
    }
}

pub(super) fn limits(review: &mut Review<'_>) {
    let Some(limit) = review.process.and_then(Process::open_files) else {
        return review.not_checked(
            "The server's limit of open files. Run the check beside the running node, as its user.",
        );
    };
    let id = review.config.identity.node_id.0;
    let partitions = review
        .cluster()
        .into_iter()
        .flat_map(|it| it.topics.values())
        .flat_map(|it| &it.replicas);
    let replicas = partitions.filter(|it| it.contains(&id)).count();
    // Connections and logs each get at most three quarters of the limit.
    let needed = (replicas + CONNECTIONS) * 4 / 3;
    if limit < needed {
        review.risk(
            format_args!("The server may open {limit} files, but {replicas} replicas and {CONNECTIONS} connections need {needed}."),
            "Raise the hard limit, with LimitNOFILE in systemd or --ulimit nofile in a container.",
        );
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_path_belongs_to_its_deepest_and_latest_mount() {
        let mounts = "a / ext4 rw\nb /my\\040data xfs rw\nc /my\\040data tmpfs rw\n";
        let kinds = ["/my data/logs", "/my database"].map(|it| file_system(mounts, Path::new(it)));
        assert_eq!(kinds, [Some("tmpfs"), Some("ext4")]);
    }
}
