use super::{commands::columns, tree::Node};
use crate::io::Io;

fn root() -> Node {
    let names = ["a.b", "a*", "axb", "{x"];
    let files = names.map(|name| (name, Node::file(name)));
    Node::directory([("dir", Node::directory(files)), ("docs", Node::file(""))])
}

#[test]
fn paths_match_with_wildcards() {
    let root = root();
    let matched = |path| {
        let found = root.resolve(&["dir".to_owned()], path).into_iter();
        found.map(|(path, _)| path.join("/")).collect::<Vec<_>>()
    };
    assert_eq!(matched("a?b"), ["dir/a.b", "dir/axb"]);
    assert_eq!(matched("*.b"), ["dir/a.b"]);
    assert_eq!(matched("?\\*"), ["dir/a*"]);
    assert_eq!(matched("../../{docs,dir}/."), ["dir", "docs"]);
    assert_eq!(matched("/d*/{x"), ["dir/{x"]);
    assert!(matched("/docs/*").is_empty());
}

#[test]
fn names_fill_the_columns_that_fit() {
    let names = ["one", "two", "three", "four", "five"];
    assert_eq!(columns(&names, Some(18)), ["one  three  five", "two  four"]);
    assert_eq!(columns(&names, Some(8)), names);
    assert_eq!(columns(&names, None), names);
}

#[test]
fn a_file_without_metadata_is_refused() -> std::io::Result<()> {
    for (content, reason) in [
        ("", "holds no metadata records"),
        ("node.id=1\n", "holds no metadata records"),
    ] {
        let file = tempfile::NamedTempFile::new()?;
        std::fs::write(&file, content)?;
        let (io, captured) = Io::captured(b"");
        let arguments = vec!["-s".into(), file.path().into(), "ls".into()];
        assert_eq!(super::run(arguments, io), 1);
        assert!(captured.err().contains(reason), "{}", captured.err());
    }
    Ok(())
}

#[test]
fn a_cut_snapshot_is_shown_with_a_warning_and_a_damaged_one_is_refused() -> std::io::Result<()> {
    let directory = tempfile::tempdir()?;
    let (config, data) = (
        directory.path().join("config"),
        directory.path().join("data"),
    );
    let settings = "process.roles=controller\nnode.id=1\ncontroller.quorum.voters=1@localhost:9093\n\
        listeners=CONTROLLER://localhost:9093\ncontroller.listener.names=CONTROLLER";
    std::fs::write(&config, format!("{settings}\nlog.dirs={}", data.display()))?;
    let format = ["format", "-t", "q1Sh-9_ISia_zwGINzRvyQ", "-c"].map(Into::into);
    let format = [&format[..], &[config.into()]].concat();
    assert_eq!(crate::tools::storage::run(format, Io::captured(b"").0), 0);
    let file = data.join("bootstrap.checkpoint");
    let show = |bytes: &[u8]| {
        std::fs::write(&file, bytes)?;
        let (io, captured) = Io::captured(b"");
        let arguments = vec!["-s".into(), file.clone().into(), "ls".into()];
        std::io::Result::Ok((super::run(arguments, io), captured.err()))
    };
    let mut bytes = std::fs::read(&file)?;
    let last = bytes.len() - 1;
    let (code, err) = show(&bytes[..last])?;
    assert!(code == 0 && err.contains("incomplete batch"), "{err}");
    bytes[last] ^= 1;
    let (code, err) = show(&bytes)?;
    assert!(code == 1 && err.contains("no valid record batch"), "{err}");
    Ok(())
}
