//! The agreement of the two matchers.

use proptest::{prelude::*, sample::select};

use super::*;

fn patterns() -> impl Strategy<Value = String> {
    let atoms =
        r"a B é . .* a+ ^ $ \b \B \A \z \s \W \n \r [^a] [] [^] [^\Sb] \p{Lu} [\0-\udfff] (?:)";
    let atom = select(Vec::from_iter(atoms.split(' ').map(String::from)));
    let body = atom.prop_recursive(4, 12, 2, |inner| {
        prop_oneof![
            [inner.clone(), inner.clone()].prop_map(|parts| parts.concat()),
            [inner.clone(), inner.clone()].prop_map(|[a, b]| format!("({a}|{b})")),
            (inner, select(&["*", "+?", "?", "{2}", "{0,2}"]))
                .prop_map(|(a, count)| format!("({a}){count}")),
        ]
    });
    (r"\(\?i?m?s?\)\^?", body, select(&["", "$", r"\Z"]))
        .prop_map(|(start, body, end)| start + &body + end)
}

proptest! {
    #[test]
    fn the_automaton_agrees_with_backtracking(source in patterns(), texts in prop::collection::vec("[aAbé😀 \r\n\u{2028}]{0,4}", 30)) {
        let pattern = Pattern::new(&source, &mut Properties::default());
        let (mut automata, mut budget) = (Automata::new(), Budget::new(usize::MAX));
        for text in texts {
            let expected = backtrack::is_match(pattern.program.as_ref().unwrap(), &text, &mut budget);
            prop_assert_eq!(automata.is_match(&pattern.source, &text, &mut budget), expected.map(Some), "{:?}", text);
        }
    }
}
