//! Links, anchors and source paths in the Markdown pages, and the pages that other files name.
//!
//! Fenced code blocks and links to other sites are not checked.

use std::path::{Path, PathBuf};

use super::{Finding, TidyError, entries, read};

/// Inline code that begins with one of these folders is a path from the root of the workspace.
const FOLDERS: [&str; 6] = ["crates", "bins", "benches", "docs", "interop", "packaging"];

/// Checks `files`, which are all text files below `root`, and the pages directly in `root`.
pub(super) fn check(root: &Path, files: &[PathBuf]) -> Result<Vec<Finding>, TidyError> {
    let top = entries(root)?;
    let mut findings = Vec::new();
    for path in files.iter().chain(top.iter().filter(|path| is_page(path))) {
        let place = path.strip_prefix(root).unwrap_or(path);
        // A symbolic link, or a fragment that source code includes, is checked as part of its page.
        if path.is_symlink() || (is_page(path) && place.iter().any(|part| part == "src")) {
            continue;
        }
        let text = read(path)?;
        let problems = if is_page(path) {
            check_page(root, files, path, &text)?
        } else {
            missing_pages(root, &text)
        };
        findings.extend(problems.into_iter().map(|what| Finding {
            place: place.display().to_string(),
            what,
        }));
    }
    Ok(findings)
}

fn is_page(path: &Path) -> bool {
    path.extension().is_some_and(|ending| ending == "md")
}

fn check_page(
    root: &Path,
    files: &[PathBuf],
    page: &Path,
    text: &str,
) -> Result<Vec<String>, TidyError> {
    let mut problems = Vec::new();
    for paragraph in prose_lines(text).join("\n").split("\n\n") {
        // The pieces alternate between prose and inline code.
        for (index, piece) in paragraph.split('`').enumerate() {
            if index % 2 == 0 {
                for link in links(piece) {
                    problems.extend(check_link(page, link)?);
                }
            } else if is_missing_source(root, files, page, piece) {
                problems.push(format!("`{piece}` does not exist"));
            }
        }
    }
    Ok(problems)
}

/// The lines outside fenced code blocks.
fn prose_lines(text: &str) -> Vec<&str> {
    let mut is_fenced = false;
    let is_prose = |line: &&str| {
        let is_fence = line.trim_start().starts_with("```");
        is_fenced ^= is_fence;
        !is_fence && !is_fenced
    };
    text.lines().filter(is_prose).collect()
}

/// The targets of the relative links.
fn links(prose: &str) -> impl Iterator<Item = &str> {
    let rests = prose.split("](").skip(1);
    let targets = rests.filter_map(|rest| Some(rest.split_once(')')?.0));
    targets.filter(|target| !target.contains(':'))
}

fn check_link(page: &Path, link: &str) -> Result<Option<String>, TidyError> {
    let (file, anchor) = link.split_once('#').unwrap_or((link, ""));
    let target = match file {
        "" => page.to_owned(),
        _ => page.with_file_name("").join(file),
    };
    if !target.exists() {
        return Ok(Some(format!("the link to {link} leads to no file")));
    }
    if anchor.is_empty() || !is_page(&target) {
        return Ok(None);
    }
    let is_known = anchors(&read(&target)?).iter().any(|it| it == anchor);
    Ok((!is_known).then(|| format!("the link to {link} leads to no heading")))
}

/// The anchors that GitHub gives to the headings of a page. A repeated heading gets a number.
fn anchors(text: &str) -> Vec<String> {
    let mut anchors = Vec::new();
    let lines = prose_lines(text).into_iter();
    for line in lines.filter(|line| line.starts_with('#')) {
        let mut title = line.trim_start_matches('#').trim().to_lowercase();
        title.retain(|c| c.is_alphanumeric() || " -_".contains(c));
        let base = title.replace(' ', "-");
        let (mut anchor, mut repeats) = (base.clone(), 0);
        while anchors.contains(&anchor) {
            repeats += 1;
            anchor = format!("{base}-{repeats}");
        }
        anchors.push(anchor);
    }
    anchors
}

fn is_path_character(c: char) -> bool {
    c.is_ascii_alphanumeric() || "/._-".contains(c)
}

/// Whether inline code is a path that does not exist. A shortened path, such as `log/open.rs`, must be relative
/// to the page, or the end of some file's path. A path with a placeholder, such as `<name>` or `NAME`, is skipped.
fn is_missing_source(root: &Path, files: &[PathBuf], page: &Path, code: &str) -> bool {
    let is_placeholder =
        |part: &str| !part.is_empty() && part.chars().all(|c| c.is_ascii_uppercase());
    if !code.chars().all(is_path_character) || code.split('/').any(is_placeholder) {
        return false;
    }
    match code.split_once('/') {
        Some((first, _)) if FOLDERS.contains(&first) => !root.join(code).exists(),
        _ => {
            let ending = Path::new(code).extension();
            let is_source = ending.is_some_and(|ending| ending == "rs" || ending == "py");
            let is_relative = page.with_file_name(code).exists();
            is_source && !is_relative && !files.iter().any(|file| file.ends_with(code))
        }
    }
}

/// The findings for pages that a source file or script names, and that do not exist.
fn missing_pages(root: &Path, text: &str) -> Vec<String> {
    let words = text.split(|c| !is_path_character(c));
    words
        .map(|word| word.trim_end_matches('.'))
        .filter(|word| word.starts_with("docs/") && is_page(Path::new(word)))
        .filter(|page| !root.join(page).exists())
        .map(|page| format!("`{page}` does not exist"))
        .collect()
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    /// The findings in a workspace with a page, a source file, and the file `name`.
    fn findings(name: &str, text: &str) -> Vec<String> {
        let root = tempfile::tempdir().unwrap();
        let page = "# Use `acks=all`, twice\n## Tests\n## Tests\n```sh\n# comment\n```\n";
        let mut files = Vec::new();
        for (name, text) in [
            ("docs/guide/tools.md", page),
            ("crates/a/src/log/open.rs", ""),
            (name, text),
        ] {
            let path = root.path().join(name);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(&path, text).unwrap();
            files.extend(name.contains('/').then_some(path));
        }
        let found = check(root.path(), &files).unwrap();
        found.into_iter().map(|finding| finding.what).collect()
    }

    #[test]
    fn valid_links_and_paths_pass() {
        let text = "# Top\n\
            [a](../../docs/guide/tools.md#use-acksall-twice) [`b`](../../docs/guide/tools.md#tests-1)\n\
            [c](#top) [d](src/log) [e](https://example.com/gone.md)\n\
            `crates/a/src/log/` `log/open.rs` `../a/src/log/open.rs`\n\
            `crates/NAME` `crates/<name>.rs` `RULE:[1](x)` `a.log`\n\
            ```\n[f](gone.md) `crates/gone`\n```\n";
        assert_eq!(findings("crates/a/README.md", text), [""; 0]);
    }

    #[test]
    fn broken_links_and_anchors_are_found() {
        let text = "[a](tools.md) [b](#top) [`c`](docs/guide/tools.md#comment)";
        assert_eq!(
            findings("README.md", text),
            [
                "the link to tools.md leads to no file",
                "the link to #top leads to no heading",
                "the link to docs/guide/tools.md#comment leads to no heading",
            ]
        );
    }

    #[test]
    fn moved_source_files_are_found() {
        assert_eq!(
            findings("README.md", "`crates/a/src/open.rs` and `src/open.rs`"),
            [
                "`crates/a/src/open.rs` does not exist",
                "`src/open.rs` does not exist",
            ]
        );
    }

    #[test]
    fn a_moved_page_is_found_in_a_comment() {
        // The name is split, so that the check does not find it in this file.
        let moved = ["docs", "tools.md"].join("/");
        let text = format!("// See docs/guide/tools.md, and {moved}.");
        assert_eq!(
            findings("crates/a/src/lib.rs", &text),
            [format!("`{moved}` does not exist")]
        );
    }
}
