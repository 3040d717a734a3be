//! The memory limit of the control group of this process, in cgroup v1 and v2.

use std::{fs, io, path::Path};

use tracing::warn;

/// The lowest limit of the control group and its ancestors, in bytes. `root` is the root of the file system.
///
/// Inside a container the mounted hierarchy may begin at the container's own group, so missing directories are skipped.
pub(super) fn memory_limit(root: &Path) -> Option<u64> {
    let groups = read(&root.join("proc/self/cgroup"))?;
    let of_hierarchy = |line: &str| {
        let (controllers, group) = line.split_once(':')?.1.split_once(':')?;
        let files: &[&str] = match controllers {
            "" => &["memory.max", "memory.high"],
            _ if controllers.split(',').any(|name| name == "memory") => &["memory.limit_in_bytes"],
            _ => return None,
        };
        let mount = root.join("sys/fs/cgroup").join(controllers);
        let of_group = |group| {
            files
                .iter()
                .filter_map(|file| read_limit(&mount.join(group).join(file)))
                .min()
        };
        Path::new(group.trim_start_matches('/'))
            .ancestors()
            .filter_map(of_group)
            .min()
    };
    groups.lines().filter_map(of_hierarchy).min()
}

fn read_limit(path: &Path) -> Option<u64> {
    match read(path)?.trim() {
        "max" => None,
        bytes => bytes
            .parse()
            .inspect_err(|error| warn_unreadable(path, error))
            .ok(),
    }
}

fn read(path: &Path) -> Option<String> {
    match fs::read_to_string(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => None,
        text => text.inspect_err(|error| warn_unreadable(path, error)).ok(),
    }
}

fn warn_unreadable(path: &Path, error: &dyn std::error::Error) {
    warn!(
        "Cannot read the memory limit from {}: {error}. If there is one, set queued.max.request.bytes and \
         ottla.queued.max.response.bytes to fit it.",
        path.display()
    );
}

#[cfg(test)]
mod tests {
    use super::*;

    fn limit(groups: &str, files: &[(&str, &str)]) -> Option<u64> {
        let root = tempfile::tempdir().unwrap();
        let write = |path: &str, text| {
            let path = root.path().join(path);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, text).unwrap();
        };
        write("proc/self/cgroup", groups);
        for (path, text) in files {
            write(&format!("sys/fs/cgroup/{path}"), text);
        }
        memory_limit(root.path())
    }

    #[test]
    fn the_lowest_limit_of_a_group_and_its_ancestors_counts() {
        assert_eq!(limit("0::/\n", &[("memory.max", "max\n")]), None);
        assert_eq!(limit("0::/\n", &[("memory.max", "500\n")]), Some(500));
        let files = [
            ("a/b:c/memory.max", "900\n"),
            ("a/memory.high", "700\n"),
            ("other/memory.max", "1\n"),
        ];
        assert_eq!(limit("0::/a/b:c\n", &files), Some(700));
        assert_eq!(limit("garbage\n0::/\n", &[("memory.max", "-x")]), None);
    }

    #[test]
    fn version_1_is_read_on_the_host_and_in_a_container() {
        let groups = "5:cpu:/\n4:memory:/docker/1\n0::/\n";
        for file in [
            "memory/docker/1/memory.limit_in_bytes",
            "memory/memory.limit_in_bytes",
        ] {
            assert_eq!(limit(groups, &[(file, "300\n")]), Some(300));
        }
    }
}
