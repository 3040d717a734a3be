//! Checks that no crate has a debug assertion that the `dev` profile turns off.

use super::{Finding, crates};

/// Checks the source file at `place`. `manifest` is the text of the workspace's `Cargo.toml`.
pub(super) fn check(manifest: &str, place: &str, text: &str) -> Option<Finding> {
    const MARKS: [&str; 3] = ["debug_assert!", "debug_assert_", "debug_assertions"];
    let (name, _) = crates::within_group(place)?.split_once('/')?;
    let setting = format!("ottla-{name} = {{ debug-assertions = false");
    let mark = MARKS.iter().find(|it| text.contains(*it))?;
    manifest.contains(&setting).then(|| Finding {
        place: place.to_owned(),
        what: format!(
            "has `{mark}`, so remove `debug-assertions = false` of ottla-{name} from Cargo.toml"
        ),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_assertion_that_would_never_run_is_found() {
        let manifest = "ottla-cli = { debug-assertions = false, strip = \"symbols\" }";
        assert!(
            check(
                manifest,
                "crates/tools/cli/src/lib.rs",
                "debug_assert_eq!(a, b);"
            )
            .is_some()
        );
        assert!(check(manifest, "crates/tools/cli/src/lib.rs", "assert!(a);").is_none());
        assert!(
            check(
                manifest,
                "crates/server/node/src/lib.rs",
                "debug_assert!(a);"
            )
            .is_none()
        );
    }
}
